/**
 * Applies membership changes on every replica, and makes the leader leave a joint configuration (dissertation, chapter
 * 4). `membership-proposals.ts` proposes the changes.
 *
 * As in etcd-io/raft, a change takes effect when it is applied. This is safe because a leader has at most one unapplied
 * change (M1) and proposes none before it has committed an entry in its term (M2), and because a replica with a
 * committed but unapplied change does not campaign (E16).
 */
import { advanceCommit } from './commitment.ts';
import { CatchUp, type Progress } from './progress.ts';
import {
  type MembershipChange,
  decodeConfiguration,
  encodeConfiguration,
  exclusionOf,
  isJoint,
  isMember,
  leftJoint,
  membersOf,
} from './configuration.ts';
import { confirmPair } from './two-voters.ts';
import { confirmReads } from './read-index.ts';
import type { Leader } from './role-state.ts';
import type { RaftState } from './raft-state.ts';
import { appendAsLeader, becomeFollower, newProgress } from './roles.ts';
import { reconcileLeadershipTransfer } from './leadership-transfer.ts';
import type { Configuration, Entry, Index, NodeId } from './types.ts';

export function mayChange({ rules, log, term }: RaftState): boolean {
  return rules.mayChangeMembership({ commitTerm: log.termAt(log.commit), term });
}

export function isChangeFree({ rules, log }: RaftState, { pendingChangeIndex }: Leader): boolean {
  return rules.isChangeFree({ pendingChangeIndex, applied: log.applied });
}

/**
 * Appends a membership change to the leader's log and returns its index. The limit on uncommitted bytes (R18) does not
 * apply.
 */
export function appendChange(
  replica: RaftState,
  leader: Leader,
  change: MembershipChange,
  next: Configuration,
  reason?: string,
): Index {
  const { term } = replica;
  const index = next.version;
  leader.pendingChangeIndex = index;
  appendAsLeader(replica, leader, [{ index, term, kind: 'configuration', data: encodeConfiguration(next) }]);
  if (replica.tracing) replica.emit({ name: 'ChangeConf', change, ...(reason !== undefined && { reason }) });
  return index;
}

/**
 * Proposes leaving a joint configuration that has `autoLeave` set, as soon as a change is allowed. Any leader does
 * this, not only the one that entered it (M5).
 */
export function leaveJointIfDue(replica: RaftState, leader: Leader): void {
  const { configuration, log } = replica;
  if (!isJoint(configuration) || !configuration.autoLeave) return;
  if (!isChangeFree(replica, leader) || !mayChange(replica)) return;
  const next = leftJoint(configuration, log.lastIndex + 1);
  appendChange(replica, leader, { kind: 'leave-joint' }, next);
}

type NotifyRemoved = (replica: RaftState, to: NodeId, progress: Progress) => void;

/**
 * Applies a membership change entry, making its configuration the current one. Ignores an entry that cannot be decoded.
 * @param notifyRemoved notifies a removed member that its removal is committed (M12); omitted until peers are enabled
 */
export function applyChange(replica: RaftState, { index, data }: Entry, notifyRemoved?: NotifyRemoved): void {
  const next = decodeConfiguration(data, index);
  if (next === null) return;
  const { role, id, configuration: before } = replica;
  if (role.name === 'leader' && notifyRemoved !== undefined) {
    for (const [member, progress] of role.progress) {
      if (member !== id && !isMember(next, member)) notifyRemoved(replica, member, progress);
    }
  }
  replica.configuration = next;
  // M20: persist the commit index, because a removed member shuts down only once enough voters would remember its
  // removal after a restart.
  replica.mustSaveCommit = true;
  if (replica.tracing) replica.emit({ name: 'ApplyConfChange', configuration: next });
  // M23: an evicted learner is not excluded, and may join again.
  const isEvicted = isLearner(before, id) && exclusionOf(next, id) === null;
  if (isMember(before, id) && !isMember(next, id) && !isEvicted) replica.isRemoved = true;
  if (role.name === 'leader') updateLeaderForConfiguration(replica, role, before);
  else if (role.name !== 'follower' && !replica.canLead) becomeFollower(replica, replica.term, null);
}

/**
 * Updates the leader's state for a new configuration. Re-evaluates commits and reads, because the existing
 * acknowledgements may now form a quorum (R22).
 */
function updateLeaderForConfiguration(replica: RaftState, leader: Leader, before: Configuration): void {
  const { configuration, log } = replica;
  const known = leader.progress;
  leader.progress = new Map(
    membersOf(configuration).map((id) => [id, known.get(id) ?? newProgress(replica, id, true)]),
  );
  for (const [id, progress] of leader.progress) {
    replica.subscribers.delete(id);
    progress.dirty = true;
    progress.catchUp = isLearner(configuration, id)
      ? (progress.catchUp ?? new CatchUp(log.lastIndex, replica.electionTicks))
      : null;
  }
  confirmPair(replica, leader, before);
  advanceCommit(replica, leader);
  confirmReads(replica, leader);
  reconcileLeadershipTransfer(replica, leader);
}

function isLearner({ learners }: Configuration, id: NodeId): boolean {
  return learners.includes(id);
}
