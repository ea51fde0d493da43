/** Decides whether the groups of a namespace can be closed without a handover, and without leaving work undone (Z2). */
import { isOnlyVoter } from '../../../core/configuration.ts';
import { isPair } from '../../../core/two-voters.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import type { GroupId } from '../../../ids.ts';
import type { ServerCore } from '../../hosting/server-core.ts';
import type { ProblemCause } from '../../hosting/groups/readiness.ts';

/** The problems that last until a browser arrives or writes, or the operator acts. Each of those wakes the server. */
const lastingProblems: readonly string[] = [
  'too-large',
  'no-data',
  'no-majority',
  'needs-restore',
] satisfies ProblemCause[];

/**
 * Returns a text that changes with each log entry and read. Returns null unless the server has only lasting problems,
 * and each group without one has been replicated to its connected members and would be led by the server again after a
 * restart.
 */
export function settledState(core: ServerCore): string | null {
  const { status, problems = {} } = core.readiness();
  const causes = [...(status === 'ok' ? [] : [status]), ...Object.keys(problems)];
  if (!causes.every((cause) => lastingProblems.includes(cause))) return null;
  const served = causes.length === 0 ? core.groups : core.groups.filter(({ id }) => !isStranded(core, id));
  const states = served.map(({ id }) => {
    const replica = core.deps.host.replicaOf(id);
    if (replica === null || !isSettled(replica)) return null;
    const { lastIndex, requestedReads } = replica.member.components.raft;
    return `${id} ${lastIndex} ${requestedReads}`;
  });
  return states.includes(null) ? null : states.join();
}

/** Returns whether a group has a problem, and neither follows the server nor awaits a recovery that it can start. */
function isStranded({ deps: { groups, host } }: ServerCore, id: GroupId): boolean {
  if (groups.problemOf(id) === null || groups.awaitsRecovery(id)) return false;
  return host.replicaOf(id)?.member.components.raft.role !== 'leader';
}

/** Returns whether hibernating could leave a divergence unnoticed (C7). That does not restart the idle period. */
export function isComparingStates({ groups, deps }: ServerCore): boolean {
  return groups.some(({ id }) => deps.host.replicaOf(id)?.member.components.peerServices.stateComparison.isDeciding);
}

function isSettled({ member }: GroupReplica): boolean {
  const { raft, snapshots, receipts } = member.components;
  if (receipts.held.isHolding) return false;
  const { configuration, lastIndex } = raft;
  // W6: in a pair, `hasVoteToLeave` means that the store records that the server may lead alone.
  const leadsAgain = isOnlyVoter(configuration, member.id) || (isPair(configuration) && raft.hasVoteToLeave);
  if (raft.role !== 'leader' || !leadsAgain) return false;
  if (raft.commit < lastIndex || raft.durableIndex < lastIndex || raft.pendingReads > 0) return false;
  if (snapshots.copies.isArriving) return false;
  const others = member.status().members.filter(({ connected, isSelf }) => connected && !isSelf);
  return others.every(({ id }) => (raft.progressOf(id)?.match ?? lastIndex) === lastIndex);
}
