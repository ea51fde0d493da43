/** The output of the voter policy, and its description for the status and the trace. */
import type { NodeId } from '../../core/types.ts';

/** Why a voter loses its vote. */
export type DemotionReason = 'left' | 'vanished' | 'hidden' | 'surplus' | 'less-stable' | 'resigned' | 'guest';

export type VoterChange =
  | { readonly kind: 'promote'; readonly id: NodeId; readonly reason: 'free-seat' | 'better' | 'always-on' }
  | { readonly kind: 'demote'; readonly id: NodeId; readonly reason: DemotionReason }
  /** Demotes `id` and promotes `successor` in one joint change. */
  | { readonly kind: 'replace'; readonly id: NodeId; readonly successor: NodeId; readonly reason: DemotionReason }
  /** Transfers the leadership to the voter `id`. */
  | { readonly kind: 'transfer'; readonly id: NodeId; readonly reason: 'leader-hidden' };

export type VoterDecision =
  | VoterChange
  | {
      readonly kind: 'none';
      readonly reason:
        /** Too few voters are responsive to commit a change. */
        | 'no-majority'
        /** A voter is offline, but still within its grace period. */
        | 'awaiting-return'
        /** A member will be promoted once it has been online long enough and has caught up. */
        | 'awaiting-candidate'
        /** The only vote is moving to an always-on member, which has yet to become the leader. */
        | 'awaiting-handover'
        /** A voter is offline, and keeps its vote because of `minVoters`. */
        | 'at-minimum'
        | 'settled';
    };

const sentences: Readonly<Record<VoterDecision['reason'], string>> = {
  'free-seat': 'promoted: the group needs more voters',
  better: 'promoted: replaces a less stable voter',
  'always-on': 'promoted: keeps the group available without a page',
  left: 'demoted: its page was closed',
  vanished: 'demoted: away for too long',
  surplus: 'demoted: the group needs fewer voters',
  resigned: 'demoted: it is signing out',
  guest: 'demoted: it is a guest',
  hidden: 'demoted: its page is hidden on a phone',
  'leader-hidden': "takes over the leadership: the leader's page is hidden on a phone",
  'less-stable': 'demoted: a more stable member is online',
  'at-minimum': 'an offline voter keeps its vote because of `minVoters`',
  'no-majority': 'too few voters are reachable to change the voters',
  'awaiting-return': 'a voter is unreachable, but within its grace period',
  'awaiting-candidate': 'a member will be promoted once it is stable and has caught up',
  'awaiting-handover': 'an always-on member is about to become the leader',
  settled: 'no change of voters is needed',
};

/** Describes a decision in one sentence, for the status and the trace. */
export function explainDecision(decision: VoterDecision): string {
  const sentence = sentences[decision.reason];
  if (decision.kind === 'replace') return `${decision.id} ${sentence}; ${decision.successor} replaces it`;
  return decision.kind === 'none' ? sentence : `${decision.id} ${sentence}`;
}
