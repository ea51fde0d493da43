/** Mutants of the autopilot's policy for promoting and demoting voters. */
import {
  type DecideVoters,
  type KnownMember,
  nextVoterChange,
  type VoterDecision,
} from '../../../src/member/voter-policy.ts';
import type { Mutant } from './mutant.ts';

/** Returns the correct policy, applied to member facts that `change` has falsified. */
const seeing =
  (change: (member: KnownMember) => Partial<KnownMember>): DecideVoters =>
  (members, policy) =>
    nextVoterChange(
      members.map((member) => ({ ...member, ...change(member) })),
      policy,
    );

/** Returns the correct policy, overridden whenever `decide` returns a decision. */
const before =
  (decide: (members: readonly KnownMember[], right: VoterDecision) => VoterDecision | null): DecideVoters =>
  (members, policy) => {
    const right = nextVoterChange(members, policy);
    return decide(members, right) ?? right;
  };

function candidate(members: readonly KnownMember[]): KnownMember | undefined {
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
    decideVoters: seeing(({ id }) => ({ browser: id })),
  },
  {
    name: 'restoring-counts-as-gone',
    breaks: 'V4',
    bug: 'a voter that is busy with a snapshot loses its vote',
    decideVoters: seeing(() => ({ isRestoring: false })),
  },
  {
    name: 'gone-voters-stay',
    breaks: 'V5',
    bug: 'a voter that is gone is left out of the facts, and keeps its vote for ever (scylladb#30801)',
    decideVoters: seeing(({ liveness: presence }) =>
      presence.kind === 'here' ? {} : { liveness: { kind: 'vanished', forMs: 0 } },
    ),
  },
];
