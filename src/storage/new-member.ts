/**
 * Stores a new member when a group is created, joined or restored from a backup. The state is written first and the
 * group record last, because a host finds its members through their records. A crash in between thus leaves no member
 * at all, rather than a member with empty storage that could bootstrap the group a second time (rule M15).
 */
import type { PersistentState } from '../core/types.ts';
import { toBase64Url } from '../encoding/base64url.ts';
import {
  type GroupId,
  groupIdBytes,
  type HostId,
  memberSuffixBytes,
  memberId,
  type NodeId,
  type RandomBytes,
} from '../ids.ts';
import type { Database, GroupRecord } from './database.ts';
import { recordBytes } from './record-format.ts';
import { emptyOutbox, loadFrom, type OutboxContent, resultOf, type Storage } from './storage.ts';

export const newGroupId = (random: RandomBytes): GroupId => toBase64Url(random(groupIdBytes)) as GroupId;

export const newMemberId = (host: HostId, random: RandomBytes): NodeId =>
  memberId(host, toBase64Url(random(memberSuffixBytes)));

/** Reads a byte range of the state's snapshot. */
export type SnapshotReader = (offset: number, length: number) => Promise<Uint8Array>;

export const noSnapshot: SnapshotReader = () => Promise.resolve(new Uint8Array(0));

/**
 * Stores a new member's initial state and its group record, in one write if the database can. Replaces any existing
 * record of the group, and the store named after its id.
 * @throws RaftError STORAGE_FAILED, QUOTA_EXCEEDED; the new member is not stored in that case
 */
export async function storeNewMember(
  database: Database,
  record: GroupRecord,
  state: PersistentState,
  read: SnapshotReader = noSnapshot,
): Promise<void> {
  const { group } = record;
  if (!state.snapshot && database.addMember && (await database.addMember(record, state))) return;
  // An interrupted earlier attempt may have left a store without a record.
  await database.removeGroup(group);
  await writeMember(database, group, state, read);
  try {
    await database.addGroup(record);
  } catch (cause) {
    await database.removeGroup(group);
    throw cause;
  }
}

/**
 * Writes a member's initial state and outbox to a new store.
 * @throws RaftError STORAGE_FAILED, QUOTA_EXCEEDED; nothing is stored in that case
 */
export async function writeMember(
  database: Database,
  store: GroupId,
  state: PersistentState,
  read: SnapshotReader,
  outbox: OutboxContent = emptyOutbox,
): Promise<void> {
  const storage = database.storage(store);
  try {
    await fillStorage(storage, state, read);
    const { placement, commands } = outbox;
    if (commands.length > 0) {
      await resultOf<null>((done) => storage.keep({ add: commands, remove: [], placement }, done));
    }
  } catch (cause) {
    await database.removeGroup(store);
    throw cause;
  } finally {
    storage.close();
  }
}

/** Loads an empty store, and writes a member's initial state to it, including the snapshot. */
export async function fillStorage(storage: Storage, state: PersistentState, read: SnapshotReader): Promise<void> {
  const { start, snapshot = null, hardState, entries } = state;
  await loadFrom(storage);
  for (let offset = 0; snapshot !== null && offset < snapshot.bytes; offset += recordBytes) {
    const data = await read(offset, recordBytes);
    await resultOf<null>((done) => storage.stage({ snapshot, offset, data }, done));
  }
  await resultOf<null>((done) => storage.write({ start, snapshot, hardState, truncateFrom: null, entries }, done));
}
