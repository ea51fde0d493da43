/**
 * Reports what a recovery has dropped from a member with an unshared store, such as a Node process.
 * A recovery names only the last entry that it started from. A member that lacks this entry may merely be
 * behind, or may have a history that the recovering host never had, for example a server that was rolled back. The old
 * log is therefore retained as a local group, and compared by client session when the new member has caught up (I4).
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import { randomOf } from '../../host/platform.ts';
import { deleteMember } from '../../host/stored-member.ts';
import type { GroupId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log-command.ts';
import type { LogProgress } from '../../member/member-status.ts';
import type { Member } from '../../member/member.ts';
import { type GroupRecord, storeOf } from '../../storage/database.ts';
import { loadFrom } from '../../storage/storage.ts';
import { logComparison, lostIds } from './log-comparison.ts';
import { replaceClonedMember } from './new-generation.ts';
import type { LossReports } from './loss-reports.ts';

/**
 * Replaces the stored member with an empty one, and retains its log. A log-only member retains nothing, because it has
 * no application to report to.
 * @param record the group's record with the new generation
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export function replaceRecoveredMember(
  { platform, machine }: FeatureContext,
  record: GroupRecord,
  progress: LogProgress,
): Promise<void> {
  const { database } = platform;
  const isNeeded = !isLogOnly(machine.version);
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
  { record, platform, replicas }: FeatureContext,
  member: Member<unknown, never, unknown>,
  losses: LossReports,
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
      else losses.report(log.group, missing, lostIds(member, log, state?.entries ?? []));
    }
    await database.updateGroup(record.group, { retainedLogs: retainedLogs.slice(position + 1) });
  }
}
