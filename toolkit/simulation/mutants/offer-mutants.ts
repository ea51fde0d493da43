/**
 * Mutants that break one condition of commit offers (R28, Q10, W9). `test/core/commit-offers.test.ts` breaks the
 * conditions that random runs rarely depend on.
 */
import { type OfferRules, standardOfferRules as standard } from '../../../src/core/offer-rules.ts';
import { Raft } from '../../../src/core/raft.ts';
import type { PlanOptions } from '../plan-options.ts';
import type { Mutant } from './mutant.ts';

const allAsk: PlanOptions = { offers: { askingPercent: 100, hasServer: false } };
const amongThree: PlanOptions = { ...allAsk, members: 3 };
const withServer: PlanOptions = { offers: { askingPercent: 100, hasServer: true } };

type Row = readonly [name: string, breaks: string, bug: string, offerRules: Partial<OfferRules>, showsIn: PlanOptions];

const rows: readonly Row[] = [
  [
    'offer-without-quorum',
    'R28',
    'an offer goes to a member that is no quorum with the leader',
    { mayOffer: (of) => standard.mayOffer({ ...of, completesCommit: true }) },
    allAsk,
  ],
  [
    'offer-behind-change',
    'R28',
    'an offer covers a membership change that the leader has not applied',
    { mayOffer: (of) => standard.mayOffer({ ...of, hasUnappliedChange: false }) },
    amongThree,
  ],
  [
    'offer-of-older-term',
    'R28',
    'a new leader offers the entries of earlier terms',
    // A new leader treats all of its log as a possible membership change (M1), so each condition covers for the other.
    {
      mayOffer: (of) =>
        standard.mayOffer({ ...of, knowsCommit: true, hasUnappliedChange: of.hasUnappliedChange && of.knowsCommit }),
    },
    // A follower must acknowledge an earlier term's entry without the leader's first one.
    { ...amongThree, options: { raft: { maxMessageBytes: 1, maxInflightMessages: 1 } } },
  ],
  [
    'offer-before-disk',
    'R28',
    'a leader offers entries that it has not stored',
    { offeredIndex: ({ lastSent }) => lastSent },
    amongThree,
  ],
  [
    'early-commit-before-disk',
    'R28',
    'a follower commits offered entries that it has not stored',
    { earlyCommit: ({ offered }) => offered },
    amongThree,
  ],
  [
    'read-misses-offer',
    'Q10',
    'the read index leaves out entries that a follower may have committed',
    { readIndex: ({ commit }) => commit },
    amongThree,
  ],
  [
    'page-counts-learner',
    'W9',
    'a leader that may vote in advance counts a learner as its second copy',
    { countsLearner: (of) => standard.countsLearner({ ...of, isServer: true }) },
    { ...allAsk, members: 2 },
  ],
  [
    'learner-counts-in-any-group',
    'W9',
    'a server that may not commit alone counts a learner as its second copy',
    { countsLearner: (of) => standard.countsLearner({ ...of, mayCommitAlone: true }) },
    withServer,
  ],
  [
    'guest-counts-as-copy',
    'W9',
    'a server counts a guest as its second copy',
    { countsLearner: (of) => standard.countsLearner({ ...of, isRecoverySource: true }) },
    { ...withServer, members: 2, options: { autopilot: null } },
  ],
];

export const mutantsOfOffers: readonly Mutant[] = [
  ...rows.map(([name, breaks, bug, offerRules, showsIn]): Mutant => ({
    name,
    breaks,
    bug,
    showsIn,
    createRaft: (init) => new Raft({ ...init, offerRules }),
  })),
  {
    name: 'offer-unasked',
    breaks: 'R28',
    bug: 'an offer goes to a member that has not asked for one',
    showsIn: { members: 3 },
    createRaft: (init) =>
      new Raft({ ...init, offerRequests: { asksForOffers: () => true, isRecoverySource: () => false } }),
  },
];
