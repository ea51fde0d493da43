/** Derives log events from two consecutive results of `group.status()`. Called by `GroupLog`. */
import type { RaftError } from '../../errors.ts';
import type { Cause } from '../../group/cause.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { Emit, EventFields } from '../../host/log-events.ts';

/** @param before null for the first status, which is reported in full */
export function logStatusChange(emit: Emit, before: GroupStatus | null, now: GroupStatus): void {
  if (now.stopped !== null) {
    logStop(emit, now.stopped);
    return;
  }
  for (const log of [logStorage, logMembership, logElection, logAvailability]) log(emit, before, now);
}

function logStop(emit: Emit, { code, cause }: RaftError): void {
  if (code.startsWith('STORAGE_') || code === 'QUOTA_EXCEEDED')
    emit('storage.failed', { code, reason: systemCodeOf(cause) });
  if (code === 'CLOSED' || code === 'SIGNED_OUT') emit('group.closed');
  else emit('group.stopped', { code });
}

/** Returns the name of a browser's error, or the code of one from the operating system or LevelDB. */
function systemCodeOf(cause: unknown): string | undefined {
  const name = cause instanceof DOMException ? cause.name : (cause as { readonly code?: unknown } | undefined)?.code;
  return typeof name === 'string' && /^(E[A-Z]{2,12}|LEVEL_[A-Z_]+|[A-Z][A-Za-z]+Error)$/.test(name) ? name : undefined;
}

function logStorage(emit: Emit, before: GroupStatus | null, { storageProblem, durability, member }: GroupStatus): void {
  const hasProblem = storageProblem !== undefined;
  if (hasProblem !== (before?.storageProblem !== undefined))
    emit(hasProblem ? 'storage.degraded' : 'storage.recovered', { durability });
  if (member.snapshotError?.code === 'SNAPSHOT_FAILED' && before?.member.snapshotError?.code !== 'SNAPSHOT_FAILED')
    emit('storage.snapshot-failed', { code: member.snapshotError.code });
}

function logMembership(emit: Emit, before: GroupStatus | null, { member, phase }: GroupStatus): void {
  if (before === null) return;
  const known = new Map(before.member.members.map(({ id, kind }) => [id, kind]));
  for (const { id: peer, kind } of member.members) {
    const was = known.get(peer);
    known.delete(peer);
    if (was === undefined) emit('membership.added', { peer, kind });
    else if (was !== kind) emit('membership.changed', { peer, kind, was });
  }
  for (const [peer, was] of known) emit('membership.removed', { peer, was });
  if (before.phase === 'joining' && phase === 'running') emit('membership.joined');
}

function logElection(emit: Emit, before: GroupStatus | null, { member, quorum, server }: GroupStatus): void {
  const { role, term, leader } = member;
  const was = before?.member;
  const isNewRole = role !== was?.role || term !== was.term;
  if (isNewRole && was?.role === 'leader') emit('election.stepped-down', { term: was.term });
  if (server?.isHibernating === true) {
    // The missing leader is expected, and the group counts as available.
    if (before?.server?.isHibernating !== true) emit('server.hibernating');
    return;
  }
  if (was?.leader && leader === null) emit('election.leader-lost', { leader: was.leader, term: was.term });
  if (isNewRole && role === 'pre-candidate') emit('election.pre-vote', { term });
  if (isNewRole && role === 'candidate') emit('election.started', { term });
  if (isNewRole && role === 'leader') emit('election.won', { term });
  if (leader !== null && (leader !== was?.leader || term !== was.term))
    emit('election.leader-changed', { leader, term });
  if (quorum.reached === (before?.quorum.reached ?? false)) return;
  if (quorum.reached) emit('election.quorum-reached', { term });
  else emit('election.quorum-lost', { term, missingVoters: quorum.missing.length });
}

/** Returns the codes of a cause. Its other fields have names from presence, or text from the server. */
export const causeFields = (cause: Cause): EventFields => ({
  cause: cause.kind,
  reason: 'reason' in cause ? cause.reason : undefined,
});

const keyOf = (cause: Cause | undefined): string => JSON.stringify(cause && causeFields(cause));

function logAvailability(emit: Emit, before: GroupStatus | null, { cause, member }: GroupStatus): void {
  const code = member.halted?.code;
  if (code !== before?.member.halted?.code) emit(code === undefined ? 'group.resumed' : 'group.halted', { code });
  if (code === 'DIVERGED' && code !== before?.member.halted?.code) emit('group.diverged');
  const { dueError, replayDifference } = member;
  if (replayDifference && replayDifference.index !== before?.member.replayDifference?.index)
    emit('group.replay-differed', { index: replayDifference.index });
  if (dueError && dueError !== before?.member.dueError) emit('group.due-failed', { code: dueError.code });
  if (before !== null && keyOf(cause) === keyOf(before.cause)) return;
  if (cause === undefined) emit('group.ready');
  else if (cause.kind === 'due-backlog') emit('group.due-backlog', causeFields(cause));
  else if (cause.kind === 'clock-behind') emit('group.clock-behind', { ...causeFields(cause), until: cause.until });
  else emit(cause.kind === 'stalled' ? 'group.stalled' : 'group.waiting', causeFields(cause));
}
