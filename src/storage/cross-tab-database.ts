/**
 * What the tabs of one browser need beyond `Database`, since they share one. One tab runs the browser's member of a
 * group and writes its store. The others begin with a copy in memory, and keep their commands in outboxes beside it.
 */
import type { PersistentState } from '../core/types.ts';
import type { GroupId } from '../ids.ts';
import type { Database } from './database.ts';
import type { RecordReader } from './record-tables.ts';
import type { SnapshotReader } from './new-member.ts';
import { StoredState } from './stored-state.ts';

export interface SharedDatabase extends Database {
  /** The committed state in a store, read without taking the store from its member; null for an empty one. */
  committed(store: GroupId): Promise<CommittedState | null>;
  /** The outboxes of a group that hold commands, by their numbers. */
  outboxes(group: GroupId): Promise<readonly number[]>;
}

/** The committed part of a member's stored state, without its vote and without uncommitted entries. */
export interface CommittedState {
  readonly state: PersistentState;
  readonly read: SnapshotReader;
}

/** The name of the store with an outbox, of which each tab has one: for `Database.storage`. */
export const outboxStore = (group: GroupId, number: number): GroupId => `${group}.${number}` as GroupId;

/** The numbers of the outboxes of a group among these stores. */
export const outboxNumbers = (group: GroupId, stores: readonly GroupId[]): readonly number[] =>
  stores.filter((store) => store.startsWith(`${group}.`)).map((store) => Number(store.slice(group.length + 1)));

export function committedPart({ start, snapshot = null, hardState, entries }: PersistentState): PersistentState {
  const committed = entries.filter(({ index }) => index <= hardState.commit);
  const term = committed.at(-1)?.term ?? start.term;
  return { start, snapshot, entries: committed, hardState: { term, vote: null, commit: hardState.commit } };
}

/** @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED */
export async function committedIn(records: RecordReader): Promise<CommittedState | null> {
  const stored = await storedIn(records);
  return stored && { ...stored, state: committedPart(stored.state) };
}

/** Like `committedIn`, but includes the entries that are not known to be committed. */
export async function storedIn(records: RecordReader): Promise<CommittedState | null> {
  const stored = new StoredState();
  const state = stored.load(await records.read(), Number.MAX_SAFE_INTEGER);
  if (state === null) return null;
  const { snapshot = null } = state;
  return {
    state,
    read: (offset, length) =>
      snapshot === null ? Promise.resolve(new Uint8Array(0)) : stored.snapshots.read(records, snapshot, offset, length),
  };
}
