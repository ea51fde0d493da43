/**
 * Lets a follower commit a round trip before the leader could notify it (R28). Among two or three voters, the leader
 * and one follower are a majority. So once the leader has stored an entry, it adds an offer to its next append: this
 * entry is committed as soon as you have stored it. The follower then concludes what the leader will conclude from its
 * acknowledgement, and needs no commit notification.
 *
 * The leader's commit index can therefore be behind a follower's, which is at most the leader's `offered` index. Reads
 * take that into account (Q10, `read-index.ts`).
 */
import { commitTo, knowsCommit } from './commitment.ts';
import type { Progress } from './progress.ts';
import { isQuorum } from './quorum.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';
import { isSecondCopy } from './two-voters.ts';
import type { Index, NodeId } from './types.ts';

/**
 * Returns the index that the leader may offer to a member; 0 if it may offer nothing that is uncommitted.
 * @param lastSent the last index that the member has been sent, including the append that would carry the offer
 */
export function offerFor(replica: RaftState, to: NodeId, progress: Progress, lastSent: Index): Index {
  const { id, role: leader, log, configuration, offerRules, offerRequests } = replica;
  if (leader.name !== 'leader' || progress.state !== 'replicate' || !offerRequests.asksForOffers(to)) return 0;
  const index = offerRules.offeredIndex({ durable: log.durable, lastSent });
  if (index <= log.commit) return 0;
  const isQuorumWithLeader = isQuorum(configuration, (voter) => voter === id || voter === to);
  const mayOffer = offerRules.mayOffer({
    completesCommit: isQuorumWithLeader || isSecondCopy(replica, leader, to),
    knowsCommit: knowsCommit(replica, replica.untracedRules),
    hasUnappliedChange: leader.pendingChangeIndex > log.applied,
    backlogBytes: Math.max(leader.uncommittedBytes, progress.inflights.bytes),
  });
  return mayOffer ? index : 0;
}

/** Like `offerFor`, but also records that the member may commit the returned index from now on. */
export function makeOffer(replica: RaftState, to: NodeId, progress: Progress, lastSent: Index): Index {
  const { role } = replica;
  const offered = offerFor(replica, to, progress, lastSent);
  if (role.name === 'leader' && offered > role.offered) role.offered = offered;
  return offered;
}

/** Marks the members that may be due an offer. Called when the leader has stored entries. */
export function scheduleOffers({ offerRequests }: RaftState, leader: Leader): void {
  for (const [id, progress] of leader.progress) progress.dirty ||= offerRequests.asksForOffers(id);
}

/**
 * Records the leader's offer on a follower. It is forgotten with that leader.
 * @param verified the last index at which the append proves that this log matches the leader's
 */
export function takeOffer(replica: RaftState, offered: Index, verified: Index): void {
  const { role, offerRules } = replica;
  if (role.name !== 'follower') return;
  role.offered = Math.max(role.offered ?? 0, offerRules.acceptedOffer({ offered, verified }));
  commitOffered(replica);
}

/** Commits the offered entries that this follower has stored. Called after each offer and each write. */
export function commitOffered(replica: RaftState): void {
  const { role, log, offerRules } = replica;
  if (role.name !== 'follower' || role.offered === undefined) return;
  commitTo(replica, offerRules.earlyCommit({ offered: role.offered, durable: log.durable }));
}
