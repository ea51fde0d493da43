/**
 * Reports what a recovery has dropped from a replaced member, until the application has received that report.
 * A recovery names only the last entry that it started from. A member that lacks this entry may merely be
 * behind, or may have a history that the recovering host never had, for example a server that was rolled back. The old
 * log is therefore retained as a local group, and compared by client session when the new member has caught up (I4).
 */
import { deleteStored } from '../../host/delete-stored.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { randomOf } from '../../host/platform.ts';
import type { GroupId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { LogProgress } from '../../member/member-status.ts';
import type { Member } from '../../member/member.ts';
import { entriesOf, type GroupRecord, storeOf, type Database } from '../../storage/database.ts';
import { digestOf, logComparison, lostEntries, lostIds } from './log-comparison.ts';
import { resultsToKeep } from './replaced-results.ts';
import { replaceClonedMember } from './new-generation.ts';
import type { LossReports } from './loss-reports.ts';
import type { RetainedLog } from '../../storage/retained-log.ts';

/** Records a log whose losses the application has yet to learn of. */
export async function addRetainedLog(database: Database, group: GroupId, log: RetainedLog): Promise<void> {
  const { retainedLogs = [] } = (await database.group(group)) ?? {};
  await database.updateGroup(group, { retainedLogs: [...retainedLogs, log] });
}

async function removeRetainedLog(database: Database, group: GroupId, retained: GroupId): Promise<void> {
  const { retainedLogs = [] } = (await database.group(group)) ?? {};
  await database.updateGroup(group, { retainedLogs: retainedLogs.filter((log) => log.group !== retained) });
}

/**
 * Removes the record of a reported log once the application has the group. If the page closes while its opening call
 * is still waiting, the next opening repeats the report.
 */
export function settleWhenReceived({ record, platform, group, replicas }: FeatureContext, retained: GroupId): void {
  const remove = (): Promise<void> => removeRetainedLog(platform.database, record.group, retained);
  const settle = async (): Promise<void> => {
    if (replicas.isPrimary() && !replicas.isStopped()) await replicas.change(remove);
  };
  // A storage error has the same effect.
  group.control.received.then(settle).catch(() => undefined);
}

/**
 * Replaces the stored member with an empty one, and retains its log. A log-only member retains nothing, because it has
 * no application to report to.
 * @param record the group's record with the new generation
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export function replaceRecoveredMember(
  { platform, machine, replicas }: FeatureContext,
  record: GroupRecord,
  progress: LogProgress,
): Promise<void> {
  const { database } = platform;
  const isNeeded = !isLogOnly(machine.version);
  const retain = (group: GroupId): Promise<void> => addRetainedLog(database, record.group, { ...progress, group });
  const retention = { stored: retain, digestState: () => digestOf(machine, replicas.networked.member) };
  return replaceClonedMember(database, record, randomOf(platform), () => (isNeeded ? retention : null));
}

/**
 * Reports each retained log that has commands which the group lacks. Deletes the others, unless they may have a lost
 * result.
 * @param member has just completed a linearizable read
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT; the remaining logs are then compared after the next opening
 */
export async function compareRetainedLogs(
  context: FeatureContext,
  member: Member<unknown, never, unknown>,
  losses: LossReports,
): Promise<void> {
  const { record, platform, replicas } = context;
  const { database } = platform;
  const { retainedLogs = [] } = (await database.group(record.group)) ?? {};
  for (const log of retainedLogs) {
    const retained = await database.group(log.group);
    if (retained !== null) {
      const entries = await entriesOf(database, storeOf(retained));
      if (replicas.isStopped()) return;
      const missing = logComparison.missingCommands(member, log, entries);
      if (missing !== null) {
        await database.updateGroup(log.group, { lost: lostEntries(member, log, entries, missing) });
        losses.report(log.group, missing, lostIds(member, log, entries));
        settleWhenReceived(context, log.group);
        continue;
      }
      const kept = resultsToKeep(context, member, entries);
      if (kept === null) await deleteStored(platform, 'discardCopy', log.group);
      else
        await database.updateGroup(log.group, {
          lost: kept.lost,
          replaced: { ...retained.replaced, cause: kept.cause },
        });
    }
    await removeRetainedLog(database, record.group, log.group);
  }
}
