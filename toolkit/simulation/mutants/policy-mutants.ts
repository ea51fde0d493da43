/** Mutants of the autopilot's policy for promoting and demoting voters. */
import { defaultVoterPolicy } from '../../../src/member/member-options.ts';
import type { MemberFacts } from '../../../src/member/membership/member-facts.ts';
import type { VoterDecision } from '../../../src/member/membership/voter-decision.ts';
import { type DecideVoters, nextVoterChange } from '../../../src/member/membership/voter-policy.ts';
import type { Mutant } from './mutant.ts';

/** Member options with an autopilot that reacts within a short run. The autopilot needs CheckQuorum. */
const quickAutopilot = {
  autopilot: { ...defaultVoterPolicy, voters: 5, votersOfTwo: 2, stableMs: 0, vanishedMs: 1_000 },
  raft: { checkQuorum: true },
} as const;

/** Member options under which a follower soon needs a snapshot, and its transfer outlasts the autopilot's delay. */
const longTransfers = {
  ...quickAutopilot,
  snapshots: { entries: 10, bytes: 1e9 },
  raft: {
    ...quickAutopilot.raft,
    trailingEntries: 0,
    maxInflightMessages: 1,
    snapshotPartBytes: 50,
    snapshotWindowBytes: 50,
    snapshotTimeoutTicks: 60,
  },
};

/** Returns the correct policy, applied to member facts that `change` has falsified. */
const seeing =
  (change: (member: MemberFacts) => Partial<MemberFacts>): DecideVoters =>
  (members, policy) =>
    nextVoterChange(
      members.map((member) => ({ ...member, ...change(member) })),
      policy,
    );

/** Returns the correct policy, overridden whenever `decide` returns a decision. */
const before =
  (decide: (members: readonly MemberFacts[], right: VoterDecision) => VoterDecision | null): DecideVoters =>
  (members, policy) => {
    const right = nextVoterChange(members, policy);
    return decide(members, right) ?? right;
  };

function candidate(members: readonly MemberFacts[]): MemberFacts | undefined {
  return members.find(
    ({ isVoter, mayVote, isCaughtUp, liveness: presence }) =>
      !isVoter && mayVote && isCaughtUp && presence.kind === 'here',
  );
}

export const mutantsOfPolicies: readonly Mutant[] = [
  {
    name: 'equals-take-votes',
    breaks: 'V1',
    bug: 'the best voters are chosen afresh, and a member that is only as good takes the vote of another (scylladb#23888)',
    showsIn: { members: 4, faults: [], chaosMs: 5_000, clients: 1, options: quickAutopilot },
    decideVoters: before((members, right) => {
      const other = right.reason === 'settled' ? candidate(members) : undefined;
      return other === undefined ? null : { kind: 'promote', id: other.id, reason: 'better' };
    }),
  },
  {
    name: 'promotes-before-it-demotes',
    breaks: 'V2',
    bug: 'a new voter is added while one of an odd number is gone (hashicorp/raft-autopilot#55)',
    decideVoters: before((members, right) => {
      const other = right.kind === 'none' && right.reason !== 'awaiting-return' ? undefined : candidate(members);
      return other === undefined ? null : { kind: 'promote', id: other.id, reason: 'free-seat' };
    }),
  },
  {
    name: 'tabs-count-as-browsers',
    breaks: 'V3',
    bug: 'one browser gets several votes while another has none',
    showsIn: { members: 2, faults: ['add'], chaosMs: 15_000, clients: 1, options: quickAutopilot },
    decideVoters: seeing(({ id }) => ({ browser: id })),
  },
  {
    name: 'restoring-counts-as-gone',
    breaks: 'V4',
    bug: 'a voter that is busy with a snapshot loses its vote',
    showsIn: { members: 5, faults: ['freeze'], chaosMs: 20_000, options: longTransfers },
    decideVoters: seeing(() => ({ isRestoring: false })),
  },
  {
    name: 'gone-voters-stay',
    breaks: 'V5',
    bug: 'a voter that is gone is left out of the facts, and keeps its vote for ever (scylladb#30801)',
    showsIn: { members: 5, faults: ['eviction'], chaosMs: 10_000, clients: 1, options: quickAutopilot },
    decideVoters: seeing(({ liveness: presence }) =>
      presence.kind === 'here' ? {} : { liveness: { kind: 'vanished', forMs: 0 } },
    ),
  },
];
