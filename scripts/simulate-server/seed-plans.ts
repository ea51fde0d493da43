/** The names of the ranges of seeds, for `--plan`. A seed's number alone decides which features its run has. */
import {
  firstAccountSeed,
  firstAdoptionSeed,
  firstBackendSeed,
  firstClusterSeed,
  firstHibernationSeed,
  firstMixedSeed,
  firstNodeHibernationSeed,
  firstPeopleSeed,
  firstPersonalLinkSeed,
  firstReceiptSeed,
  firstReleaseSeed,
} from '../../test/server-simulation/plan.ts';
import { maxSeed } from '../shared/command-line.ts';

export type PlanName =
  | 'serve'
  | 'backend'
  | 'accounts'
  | 'cluster'
  | 'hibernation'
  | 'node-hibernation'
  | 'mixed'
  | 'people'
  | 'receipts'
  | 'adoption'
  | 'releases'
  | 'personal-links';

/** Each range includes `first` and excludes `end`. */
const ranges: Readonly<Record<PlanName, { readonly first: number; readonly end: number }>> = {
  serve: { first: 0, end: firstBackendSeed },
  backend: { first: firstBackendSeed, end: firstAccountSeed },
  accounts: { first: firstAccountSeed, end: firstClusterSeed },
  cluster: { first: firstClusterSeed, end: firstHibernationSeed },
  hibernation: { first: firstHibernationSeed, end: firstNodeHibernationSeed },
  'node-hibernation': { first: firstNodeHibernationSeed, end: firstMixedSeed },
  mixed: { first: firstMixedSeed, end: firstPeopleSeed },
  people: { first: firstPeopleSeed, end: firstReceiptSeed },
  receipts: { first: firstReceiptSeed, end: firstAdoptionSeed },
  adoption: { first: firstAdoptionSeed, end: firstReleaseSeed },
  releases: { first: firstReleaseSeed, end: firstPersonalLinkSeed },
  'personal-links': { first: firstPersonalLinkSeed, end: maxSeed + 1 },
};

export const planNames = Object.keys(ranges) as readonly PlanName[];

/** Returns the first seed of a batch that skips `skip` seeds of a plan; null if `count` seeds would leave the plan. */
export function firstSeedOf(plan: PlanName, skip: number, count: number): number | null {
  const { first, end } = ranges[plan];
  return first + skip + count <= end ? first + skip : null;
}
