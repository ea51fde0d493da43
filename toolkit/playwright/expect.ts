/** Playwright matchers for clusters and histories. */
import type { Expect, MatcherReturnType } from 'playwright/test';
import { explainVerdict } from '../linearizability/explanation.ts';
import { type KeyValueOperation, keyValueModel } from '../linearizability/key-value-model.ts';
import { checkLinearizable } from '../linearizability/linearizability.ts';
import type { Cluster, WaitOptions } from '../testing/cluster.ts';
import { evidenceOf, withEvidence } from '../testing/evidence.ts';
import { checkMachineHistory, type MachineVerdict } from '../testing/machine-chaos/check-history.ts';
import type { MachineHistory } from '../testing/machine-chaos/machine-history.ts';
import { playwright } from './installed-playwright.ts';

/** The part of a `Cluster` that the matchers use. */
type AnyCluster = Pick<Cluster<unknown, unknown, unknown>, 'untilLeader' | 'untilConverged'>;

/** The options of a matcher that waits. */
interface MatcherOptions {
  /** The timeout in milliseconds; 0 disables it, as in Playwright's matchers. Default: the cluster's `timeoutMs`. */
  readonly timeout?: number;
}

/**
 * Matchers for clusters, which wait until they hold. `toHaveOneLeader`: one member is the leader and all
 * other open members follow it. `toAgree`: all open members have applied the same log and have the same state.
 */
type ClusterMatchers = Record<
  'toHaveOneLeader' | 'toAgree',
  (cluster: AnyCluster, options?: MatcherOptions) => Promise<MatcherReturnType>
>;

/** A history of register and list operations, or the `MachineHistory` of any machine. */
type AnyHistory = readonly KeyValueOperation[] | Pick<MachineHistory<unknown, unknown, unknown>, 'seed' | 'start'>;

/**
 * `toBeLinearizable` checks the history from `runChaos`, or any history of register and list operations. Without a
 * verdict it fails, also after `not`.
 */
type HistoryMatchers = Record<'toBeLinearizable', (history: AnyHistory) => MatcherReturnType>;

function checkHistory(history: AnyHistory): Pick<MachineVerdict, 'verdict' | 'explanation'> {
  if ('machine' in Object(history)) return checkMachineHistory(history as MachineHistory<unknown, unknown, unknown>);
  const found = checkLinearizable(keyValueModel, history as readonly KeyValueOperation[]);
  const verdict = found.verdict === 'gave-up' ? 'inconclusive' : found.verdict;
  const result = { verdict, explanation: explainVerdict(found) } as const;
  return verdict === 'linearizable' ? result : withEvidence(result, 'history.txt', { ...found, history });
}

function waitOptions({ timeout }: MatcherOptions = {}): WaitOptions {
  return { timeoutMs: timeout === 0 ? Infinity : timeout };
}

async function within(wait: Promise<unknown>, otherwise: string): Promise<MatcherReturnType> {
  try {
    await wait;
    return { pass: true, message: () => otherwise };
  } catch (error) {
    return {
      pass: false,
      message: () => (error instanceof Error ? error.message : String(error)),
      ...evidenceOf(error),
    };
  }
}

/** Playwright's `expect`, extended with `toHaveOneLeader`, `toAgree` and `toBeLinearizable`. */
export const expect: Expect<ClusterMatchers & HistoryMatchers> = playwright.expect.extend<
  ClusterMatchers & HistoryMatchers
>({
  toHaveOneLeader: (cluster: AnyCluster, options?: MatcherOptions) =>
    within(cluster.untilLeader(undefined, waitOptions(options)), 'the members follow one leader'),
  toAgree: (cluster: AnyCluster, options?: MatcherOptions) =>
    within(cluster.untilConverged(waitOptions(options)), 'the members agree'),
  toBeLinearizable(this: { readonly isNot: boolean }, history: AnyHistory) {
    const found = checkHistory(history);
    const pass = found.verdict === 'inconclusive' ? this.isNot : found.verdict === 'linearizable';
    return { pass, message: () => found.explanation, ...evidenceOf(found) };
  },
});
