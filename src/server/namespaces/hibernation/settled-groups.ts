/** Decides whether the groups of a namespace can be closed without a handover, and without leaving work undone (Z2). */
import { isOnlyVoter } from '../../../core/configuration.ts';
import { isPair } from '../../../core/two-voters.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import type { ServerCore } from '../../hosting/server-core.ts';

/**
 * Returns a text that changes with each log entry and read. Returns null unless the server has no problem, and each
 * group has been replicated to its connected members and would be led by the server again after a restart.
 */
export function settledState(core: ServerCore): string | null {
  const { status, problems } = core.readiness();
  if (status !== 'ok' || problems !== undefined) return null;
  const states = core.groups.map(({ id }) => {
    const replica = core.deps.host.replicaOf(id);
    if (replica === null || !isSettled(replica)) return null;
    const { lastIndex, requestedReads } = replica.member.components.raft;
    return `${id} ${lastIndex} ${requestedReads}`;
  });
  return states.includes(null) ? null : states.join();
}

/** Returns whether hibernating could leave a divergence unnoticed (C7). That does not restart the idle period. */
export function isComparingStates({ groups, deps }: ServerCore): boolean {
  return groups.some(({ id }) => deps.host.replicaOf(id)?.member.components.peerServices.stateComparison.isDeciding);
}

function isSettled({ member }: GroupReplica): boolean {
  const { raft, snapshots } = member.components;
  const { configuration, lastIndex } = raft;
  // W6: in a pair, `hasVoteToLeave` means that the store records that the server may lead alone.
  const leadsAgain = isOnlyVoter(configuration, member.id) || (isPair(configuration) && raft.hasVoteToLeave);
  if (raft.role !== 'leader' || !leadsAgain) return false;
  if (raft.commit < lastIndex || raft.durableIndex < lastIndex || raft.pendingReads > 0) return false;
  if (snapshots.copies.isArriving) return false;
  const others = member.status().members.filter(({ connected, isSelf }) => connected && !isSelf);
  return others.every(({ id }) => (raft.progressOf(id)?.match ?? lastIndex) === lastIndex);
}
