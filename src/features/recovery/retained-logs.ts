/**
 * Reports what a recovery has dropped from a member with an unshared store, such as a Node process, if its own log
 * cannot tell. A recovery names only the last entry that it started from. A member that lacks this entry may merely be
 * behind, or may have a history that the recovering host never had, for example a server that was rolled back. The old
 * log is therefore retained as a local group, and compared by client session when the new member has caught up (I4).
 */
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { randomOf } from '../../host/platform.ts';
import { deleteMember } from '../../host/stored-member.ts';
import type { Recovery } from '../../identity/group-generation.ts';
import type { GroupId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log-command.ts';
import type { LogEntry, LogProgress } from '../../member/member-status.ts';
import type { Member } from '../../member/member.ts';
import { type GroupRecord, storeOf } from '../../storage/database.ts';
import { loadFrom } from '../../storage/storage.ts';
import { logComparison } from './log-comparison.ts';
import { replaceClonedMember } from './new-generation.ts';

/**
 * Returns whether our log shows exactly which of its entries `recovery` includes: it has the entry that the recovery
 * started from, or ends before that entry in the same term.
 */
function sharesHistory({ index, term }: Recovery, log: readonly LogEntry<unknown>[]): boolean {
  const last = log.findLast((entry) => entry.index <= index);
  return last?.term === term;
}

/**
 * Replaces the stored member with an empty one, and retains its log if `recovery` may have dropped more than the log
 * shows. A log-only member retains nothing, because it has no application to report to.
 * @param record the group's record with the new generation
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export function replaceRecoveredMember(
  { platform, machine }: FeatureContext,
  record: GroupRecord,
  recovery: Recovery | undefined,
  { log, progress }: { readonly log: readonly LogEntry<unknown>[]; readonly progress: LogProgress },
): Promise<void> {
  const { database } = platform;
  const isNeeded = recovery !== undefined && !sharesHistory(recovery, log) && !isLogOnly(machine.version);
  const retain = async (group: GroupId): Promise<void> => {
    const { retainedLogs = [] } = (await database.group(record.group)) ?? record;
    await database.updateGroup(record.group, { retainedLogs: [...retainedLogs, { ...progress, group }] });
  };
  return replaceClonedMember(database, record, randomOf(platform), () => (isNeeded ? retain : null));
}

/**
 * Reports each retained log that has commands which the group lacks, and deletes the others.
 * @param member has just completed a linearizable read
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT; the remaining logs are then compared after the next opening
 */
export async function compareRetainedLogs(
  { record, platform, group, replicas }: FeatureContext,
  member: Member<unknown, never, unknown>,
): Promise<void> {
  const { database } = platform;
  const { retainedLogs = [] } = (await database.group(record.group)) ?? {};
  for (const [position, log] of retainedLogs.entries()) {
    const retained = await database.group(log.group);
    if (retained !== null) {
      const storage = database.storage(storeOf(retained));
      const state = await loadFrom(storage).finally(() => storage.close());
      if (replicas.isStopped()) return;
      const missing = logComparison.missingCommands(member, log, state?.entries ?? []);
      if (missing === null) await deleteMember(platform, retained);
      else group.control.reportConflict(log.group, cloneConflict(log.group, missing));
    }
    await database.updateGroup(record.group, { retainedLogs: retainedLogs.slice(position + 1) });
  }
}

export function cloneConflict(retained: GroupId, missing: unknown): RaftError {
  const message =
    'a store was cloned or rolled back, or the group was recovered, and this host has commands that the ' +
    `group lacks. They are saved as group ${retained}: open it to review them, then delete it with forgetGroup`;
  return new RaftError('COPIED', message, { cause: missing });
}
