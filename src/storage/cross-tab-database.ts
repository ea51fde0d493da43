/**
 * The additional methods of a `Database` that the tabs of one browser share. For each group, the primary tab runs the
 * member and writes its store. Secondary tabs start from an in-memory copy of that store, and persist their commands in
 * separate outboxes.
 */
import type { Index, PersistentState } from '../core/types.ts';
import type { GroupId } from '../ids.ts';
import type { Database, GroupRecord, WholeLog } from './database.ts';
import type { RecordReader } from './record-tables.ts';
import type { SnapshotReader } from './new-member.ts';
import type { OutboxContent, StoredDigest } from './storage.ts';
import { StoredState } from './stored-state.ts';

export interface SharedDatabase extends Database {
  /** Reads the committed state of a store without fencing off the member that writes it; null if the store is empty. */
  committed(store: GroupId): Promise<CommittedState | null>;
  /** Returns the numbers of the group's per-tab outboxes that contain commands. */
  outboxes(group: GroupId): Promise<readonly number[]>;
  /** Reads an outbox without fencing off the tab that writes it. @internal */
  readOutbox(store: GroupId): Promise<OutboxContent>;
  /** Like `outboxes`, but includes the empty ones that a tab has opened. @internal */
  openedOutboxes?(group: GroupId): Promise<readonly number[]>;
  /** Returns a group's record without validating it. @internal */
  uncheckedRecord?(group: GroupId): Promise<Partial<GroupRecord> | undefined>;
}

/** The committed part of a member's stored state, without its vote and without uncommitted entries. */
export interface CommittedState {
  readonly state: PersistentState;
  readonly read: SnapshotReader;
  /** @internal */
  readonly digest?: StoredDigest | null;
}

/** Returns the name of the store that holds a tab's outbox, for use with `Database.storage`. */
export const outboxStore = (group: GroupId, number: number): GroupId => `${group}.${number}` as GroupId;

export const isOutboxStore = (store: GroupId): boolean => store.includes('.');

/** Returns the numbers of the outboxes of `group` among the given store names. The inverse of `outboxStore`. */
export const outboxNumbers = (group: GroupId, stores: readonly GroupId[]): readonly number[] =>
  stores.filter((store) => store.startsWith(`${group}.`)).map((store) => Number(store.slice(group.length + 1)));

/** Returns the log up to `last`, which must not precede the commit index, for a new member: without the vote. */
export function logUpTo({ start, snapshot = null, hardState, entries }: PersistentState, last: Index): PersistentState {
  const kept = entries.filter(({ index }) => index <= last);
  const { term } = kept.at(-1) ?? start;
  return { start, snapshot, entries: kept, hardState: { term, vote: null, commit: hardState.commit } };
}

export const committedPart = (state: PersistentState): PersistentState => logUpTo(state, state.hardState.commit);

/**
 * Reads the committed state from a store's records; null if the store is empty.
 * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED
 */
export async function committedIn(records: RecordReader): Promise<CommittedState | null> {
  const stored = await storedIn(records);
  return stored && { ...stored, state: committedPart(stored.state) };
}

/** Like `committedIn`, but includes the entries that are not known to be committed. */
export async function storedIn(records: RecordReader): Promise<WholeLog | null> {
  const stored = new StoredState();
  const state = stored.load(await records.read(), Number.MAX_SAFE_INTEGER);
  if (state === null) return null;
  const { snapshot = null } = state;
  return {
    state,
    digest: stored.digest,
    read: (offset, length) =>
      snapshot === null ? Promise.resolve(new Uint8Array(0)) : stored.snapshots.read(records, snapshot, offset, length),
  };
}

/** @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED */
export async function outboxIn(records: RecordReader): Promise<OutboxContent> {
  const stored = new StoredState();
  stored.load(await records.read(), Number.MAX_SAFE_INTEGER);
  return stored.outbox.loaded;
}
