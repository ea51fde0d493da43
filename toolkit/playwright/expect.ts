/** Playwright matchers for clusters and histories. The cluster matchers wait up to the cluster's `timeoutMs`. */
import { expect as base, type Expect, type MatcherReturnType } from 'playwright/test';
import { checkPackageVersion } from '../../src/optional-package.ts';
import { explainVerdict } from '../linearizability/explanation.ts';
import { type KeyValueOperation, keyValueModel } from '../linearizability/key-value-model.ts';
import { checkLinearizable } from '../linearizability/linearizability.ts';
import type { Cluster } from '../testing/cluster.ts';

// This is the first module of `flotilla/playwright` that calls Playwright.
checkPackageVersion('playwright');

/** The part of a `Cluster` that the matchers use. */
type AnyCluster = Pick<Cluster<unknown, unknown, unknown>, 'untilLeader' | 'untilConverged'>;

/**
 * Matchers for clusters, which wait up to the cluster's timeout. `toHaveOneLeader`: one member is the leader and all
 * other open members follow it. `toAgree`: all open members have applied the same log and have the same state.
 */
type ClusterMatchers = Record<'toHaveOneLeader' | 'toAgree', (cluster: AnyCluster) => Promise<MatcherReturnType>>;

/**
 * `toBeLinearizable` checks a history of register and list operations for linearizability. For other data types, use
 * `flotilla/linearizability`.
 */
type HistoryMatchers = Record<'toBeLinearizable', (history: readonly KeyValueOperation[]) => MatcherReturnType>;

async function within(wait: Promise<unknown>, otherwise: string): Promise<MatcherReturnType> {
  try {
    await wait;
    return { pass: true, message: () => otherwise };
  } catch (error) {
    return { pass: false, message: () => (error instanceof Error ? error.message : String(error)) };
  }
}

/** Playwright's `expect`, extended with `toHaveOneLeader`, `toAgree` and `toBeLinearizable`. */
export const expect: Expect<ClusterMatchers & HistoryMatchers> = base.extend<ClusterMatchers & HistoryMatchers>({
  toHaveOneLeader: (cluster: AnyCluster) => within(cluster.untilLeader(), 'the members follow one leader'),
  toAgree: (cluster: AnyCluster) => within(cluster.untilConverged(), 'the members agree'),
  toBeLinearizable(history: readonly KeyValueOperation[]) {
    const verdict = checkLinearizable(keyValueModel, history);
    return { pass: verdict.verdict === 'linearizable', message: () => explainVerdict(verdict) };
  },
});
