/**
 * Restores a store from a backup file. Used by `host/host.ts` and `flotilla inspect --import`.
 *
 * The member id in the file is never reused. That member may since have cast votes and acknowledged entries that the
 * file lacks, and it may still be running elsewhere; a member with an outdated store must not vote (rule D9). Instead,
 * a new member receives the log, without the vote.
 *
 * The commit index is persisted late, so the entries beyond it may be acknowledged commands. A member of the original
 * group keeps them uncommitted, for the group to confirm or overwrite. A new group commits them, like a recovery.
 */
import { bootstrapConfiguration } from '../core/configuration.ts';
import type { Configuration, PersistentState } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { newAccess } from '../identity/derived-keys.ts';
import type { RandomBytes } from '../ids.ts';
import type { Database, GroupRecord } from './database.ts';
import { inspectStore } from './inspection.ts';
import { newGroupId, newMemberId, storeNewMember } from './new-member.ts';
import { type CommittedState, logUpTo, storedIn } from './cross-tab-database.ts';
import type { BackupFile } from './read-backup.ts';

export const restoreKinds = ['member', 'group'] as const;

/**
 * How a backup is restored. `member`: as a new member of the original group, which shows the backed-up state but does
 * not participate until the group admits it. `group`: as the only member of a new, independent group that starts from
 * the backed-up state.
 */
export type RestoreAs = (typeof restoreKinds)[number];

/**
 * Restores a backup into a database that does not have the group yet. Nothing is stored if it fails.
 * @returns the stored record of the new member
 * @throws RaftError NOT_SUPPORTED if an access-controlled group is restored as a new group, because its commands are
 *   signed for the original group id; INVALID_ARGUMENT if the group is already stored or the backup is empty;
 *   STORAGE_CORRUPT if the backup is corrupt; STORAGE_FAILED, QUOTA_EXCEEDED
 */
export async function restoreStore(
  database: Database,
  file: BackupFile,
  as: RestoreAs,
  random: RandomBytes,
): Promise<GroupRecord> {
  const { state, read } = await verifiedStateIn(file);
  const isNew = as === 'group';
  const ofGroup = isNew ? undefined : await database.groupIdentities?.current(file.record.group);
  const member = newMemberId((ofGroup ?? database).host, random);
  const { keys, ...stored } = file.record;
  if (isNew && (keys !== undefined || stored.generation?.[0]?.index === 0)) {
    const remedy = "restore it with `as: 'member'` to read its data";
    throw new RaftError('NOT_SUPPORTED', `an access-controlled group cannot be restored as a new group: ${remedy}`);
  }
  const record: GroupRecord = {
    ...stored,
    ...(isNew && {
      group: newGroupId(random),
      access: newAccess(random),
      generation: [],
      isCreator: true,
    }),
    member,
  };
  const { group } = record;
  if ((await database.group(group)) !== null) {
    throw new RaftError('INVALID_ARGUMENT', `group ${group} is already stored here, so nothing was restored`);
  }
  await storeNewMember(
    database,
    record,
    isNew ? withAllCommitted(state, bootstrapConfiguration([member])) : state,
    read,
  );
  return record;
}

/**
 * Verifies a backup file and returns its whole log, including entries beyond the commit index, without the vote.
 * @throws RaftError STORAGE_CORRUPT if the backup is corrupt, INVALID_ARGUMENT if it is empty
 */
export async function verifiedStateIn(file: BackupFile): Promise<CommittedState> {
  const { problems, snapshots } = await inspectStore(file.record, file);
  // Only the newest snapshot is restored. Each damaged older one accounts for one problem.
  const harmless = snapshots.slice(0, -1).filter(({ problem }) => problem !== null);
  if (problems.length > harmless.length) {
    throw new RaftError('STORAGE_CORRUPT', `the backup is corrupt and was not restored: ${problems.join('; ')}`);
  }
  const stored = await storedIn(file);
  if (stored === null) throw new RaftError('INVALID_ARGUMENT', 'the backup contains no data');
  return { ...stored, state: logUpTo(stored.state, Infinity) };
}

/**
 * Returns the state with its whole log committed, without a vote, and with `configuration` as its only configuration:
 * configuration entries in the log become no-ops.
 */
export function withAllCommitted(
  { start, snapshot = null, entries, hardState }: PersistentState,
  configuration: Configuration,
): PersistentState {
  return {
    hardState: { term: hardState.term, vote: null, commit: (entries.at(-1) ?? start).index },
    start: { ...start, configuration },
    snapshot: snapshot && { ...snapshot, configuration },
    // The original group's membership changes do not apply to the new configuration.
    entries: entries.map((entry) =>
      entry.kind === 'configuration' ? { ...entry, kind: 'empty', data: new Uint8Array(0) } : entry,
    ),
  };
}
