/**
 * Restores the committed state of a store from a file; called by `host/host.ts` and `flotilla inspect --import`. The
 * member that wrote the file never comes back: since then it may have voted and acknowledged what the file does not
 * have, and it may still run elsewhere (D9). A new member gets the state up to the commit index, which is final,
 * without the vote and without the entries behind it.
 */
import { foundingConfiguration } from '../core/configuration.ts';
import type { Configuration, PersistentState } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { newAccess } from '../identity/derived-keys.ts';
import type { RandomBytes } from '../ids.ts';
import type { Database, GroupRecord } from './database.ts';
import { inspectStore } from './inspection.ts';
import { newGroupId, newMemberId, storeNewMember } from './new-member.ts';
import { type CommittedState, committedIn } from './cross-tab-database.ts';
import type { StoreFile } from './read-backup.ts';

export const restoreKinds = ['member', 'group'] as const;

/**
 * How a backup is restored. `member`: as a new member of the original group, which shows the backed-up state but does
 * not participate until the group admits it. `group`: as the only member of a new, independent group that starts from
 * the backed-up state.
 */
export type RestoreAs = (typeof restoreKinds)[number];

/**
 * Restores a store into a database that has no member of the group.
 * @returns the record of the new member, which is in the database
 * @throws RaftError NOT_SUPPORTED for a new group from one with people, whose commands are signed for that;
 * INVALID_ARGUMENT when the group is there already, or when there is nothing to restore;
 * STORAGE_CORRUPT when the store in the file is damaged; STORAGE_FAILED, QUOTA_EXCEEDED. Nothing is stored then.
 */
export async function restoreStore(
  database: Database,
  file: StoreFile,
  as: RestoreAs,
  random: RandomBytes,
): Promise<GroupRecord> {
  const { state, read } = await agreedIn(file);
  const member = newMemberId(database.host, random);
  const isNew = as === 'group';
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
    isNew ? withConfiguration(state, foundingConfiguration([member])) : state,
    read,
  );
  return record;
}

/**
 * The committed state in a file, which is final.
 * @throws RaftError STORAGE_CORRUPT, and INVALID_ARGUMENT for an empty store
 */
export async function agreedIn(file: StoreFile): Promise<CommittedState> {
  const { problems } = await inspectStore(file.record, file);
  if (problems.length > 0) {
    throw new RaftError('STORAGE_CORRUPT', `the backup is corrupt and was not restored: ${problems.join('; ')}`);
  }
  const committed = await committedIn(file);
  if (committed === null) throw new RaftError('INVALID_ARGUMENT', 'the backup contains no data');
  return committed;
}

/** The same state in a group that begins with a configuration of its own. */
export function withConfiguration(
  { start, snapshot = null, entries, hardState }: PersistentState,
  configuration: Configuration,
): PersistentState {
  return {
    hardState,
    start: { ...start, configuration },
    snapshot: snapshot && { ...snapshot, configuration },
    // The membership of the other group means nothing here.
    entries: entries.map((entry) =>
      entry.kind === 'configuration' ? { ...entry, kind: 'empty', data: new Uint8Array(0) } : entry,
    ),
  };
}
