/**
 * A tab's view of a group's kept changes: the rows of the `KeptTable`, and those that only this page's memory has,
 * because there is no table or their write has not succeeded. A row in memory replaces the stored one of its id, and a
 * tombstone hides both permanently.
 */
import type { KeptRow, KeptWrite } from '../storage/kept-table.ts';
import type { SyncContext } from './context.ts';
import { decodeRow, encodeRow, isFormRow, isInForm } from './drafts/form-rows.ts';
import { kindOf, type RowKind } from './kept-rows.ts';
import { whenUserChanges } from './user-change.ts';

/** How long a frozen tab can hold up the others. The lock only avoids repeated work: tombstones give the safety. */
const lockWaitMs = 5000;

const isOptional = (value: unknown, type: string): boolean => value === undefined || typeof value === type;

function isRow(row: Partial<KeptRow> | null | undefined): boolean {
  return (
    typeof row?.id === 'string' &&
    typeof row.time === 'number' &&
    (row.payload === undefined || ArrayBuffer.isView(row.payload)) &&
    isOptional(row.error?.userMessage, 'string') &&
    isOptional(row.review?.text, 'string')
  );
}

const inOrder = (one: KeptRow, other: KeptRow): number => one.time - other.time || (one.id < other.id ? -1 : 1);

interface SortedRows {
  readonly all: readonly KeptRow[];
  readonly byKind: Map<RowKind | null, readonly KeptRow[]>;
  /** An erasure, or the tracker from before a reopening, changes the page's memory without telling this list. */
  readonly countInMemory: number;
  /** Whether each row of a form had its draft. Drafts come and go without telling this list too. */
  readonly inForm: ReadonlyMap<KeptRow, boolean>;
}

export class KeptList {
  readonly #context: SyncContext;
  readonly #idPrefix: string;
  #lastNumber = 0;
  #stored = new Map<string, KeptRow>();
  readonly #taken = new Set<string>();
  /** The end of this tab's last call of `locked`. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The rows whose write is in flight. */
  readonly #writing = new Set<KeptRow>();
  /** Null after a change. */
  #sorted: SortedRows | null = null;
  isLoaded: boolean;

  constructor(context: SyncContext) {
    this.#context = context;
    this.#idPrefix = context.environment.randomId();
    this.isLoaded = context.host.table === undefined;
    context.signal.addEventListener('abort', () =>
      whenUserChanges(context, () => {
        this.#stored.clear();
        this.changed();
      }),
    );
  }

  /** Returns an id that sorts after this list's earlier ones. */
  newId(): string {
    return `${this.#idPrefix}.${String(++this.#lastNumber).padStart(8, '0')}`;
  }

  /** The rows that no form is correcting: the same array until the list changes. */
  get rows(): readonly KeptRow[] {
    return this.#sort().all;
  }

  /** Returns the rows of one kind: the same array until the list changes. */
  ofKind(kind: RowKind | null): readonly KeptRow[] {
    const { all, byKind } = this.#sort();
    const rows = byKind.get(kind) ?? all.filter((row) => kindOf(row) === kind);
    byKind.set(kind, rows);
    return rows;
  }

  /** Whether a change from before `row` is kept, and so may still be sent. */
  followsChange(row: KeptRow): boolean {
    return ([null, 'waiting', 'refused'] as const).some((kind) => {
      const [first] = this.ofKind(kind);
      return first !== undefined && inOrder(first, row) < 0;
    });
  }

  /** The ids of the needless changes that no retry can make necessary. */
  get obsolete(): readonly string[] {
    const needless = this.ofKind('needless');
    const firstNeeded = needless.findIndex((row) => this.followsChange(row));
    return (firstNeeded < 0 ? needless : needless.slice(0, firstNeeded)).map(({ id }) => id);
  }

  #sort(): SortedRows {
    const inMemory = this.#context.host.memory.rows;
    const isCurrent = ([row, hadDraft]: [KeptRow, boolean]): boolean => isInForm(this.#context, row) === hadDraft;
    if (this.#sorted?.countInMemory === inMemory.size && [...this.#sorted.inForm].every(isCurrent)) return this.#sorted;
    const rows = [...new Map([...this.#stored, ...inMemory]).values()];
    const inForm = new Map(rows.filter(isFormRow).map((row) => [row, isInForm(this.#context, row)]));
    const all = rows.filter((row) => inForm.get(row) !== true).sort(inOrder);
    this.#sorted = { all, inForm, byKind: new Map(), countInMemory: inMemory.size };
    return this.#sorted;
  }

  /** The rows whose write has failed, here or before the group was reopened. */
  get unwritten(): readonly KeptRow[] {
    const { table, memory } = this.#context.host;
    return table === undefined ? [] : [...memory.rows.values()].filter((row) => !this.#writing.has(row));
  }

  get(id: string): KeptRow | undefined {
    return this.#context.host.memory.rows.get(id) ?? this.#stored.get(id);
  }

  isTaken(id: string): boolean {
    return this.#taken.has(id) || this.#context.host.memory.taken.has(id);
  }

  /** Whether the row of `id` is listed, or has been. */
  knows(id: string): boolean {
    return this.get(id) !== undefined || this.isTaken(id);
  }

  isOnDisk(id: string): boolean {
    return this.#stored.has(id);
  }

  /** @throws RaftError STORAGE_FAILED, CLOSED */
  async read(): Promise<void> {
    const { host, group } = this.#context;
    if (host.table === undefined) return;
    const { rows, taken } = await host.table.read(group.id);
    for (const id of taken) this.#forget(id);
    const valid = rows.map(decodeRow).filter((row) => isRow(row) && !this.isTaken(row.id));
    const isOwn = ({ user = host.user }: KeptRow): boolean => user === host.user;
    const listed = valid.filter(isOwn);
    // A stopped tab of the previous user can write after her group has been deleted (P25).
    const late = valid.filter((row) => !isOwn(row)).map(({ id }) => ({ group: group.id, take: id }));
    if (late.length > 0 && group.status().stopped === null) host.table.write(late).catch(() => undefined);
    this.#stored = new Map(listed.map((row) => [row.id, row]));
    this.isLoaded = true;
    this.changed();
  }

  /**
   * Runs `step` on freshly read rows, while no other step of this browser runs. Calls must not be nested.
   * @throws RaftError STORAGE_FAILED, or the error that has stopped the group
   */
  locked<Value>(step: () => Promise<Value>, waitMs: number = lockWaitMs): Promise<Value> {
    const result = this.#turn.then(async () => {
      const { environment, host, group } = this.#context;
      const release = host.table && (await environment.lock(`flotilla.kept.${group.id}`, waitMs));
      try {
        await this.read();
        const { stopped } = group.control.replica().member;
        if (stopped !== null) throw stopped;
        return await step();
      } finally {
        release?.();
      }
    });
    this.#turn = result.catch(() => undefined);
    return result;
  }

  /** Lists a row without writing it. The group's next tracker does that. */
  putInMemory(row: KeptRow): void {
    this.#context.host.memory.rows.set(row.id, row);
    this.changed();
  }

  /** Lists rows at once, and writes them. Resolves with false if the table lacks them, so that they stay in memory. */
  async put(rows: readonly KeptRow[]): Promise<boolean> {
    const { host, group, environment } = this.#context;
    if (rows.length === 0) return true;
    const { stopped } = group.control.replica().member;
    if (stopped?.code === 'SIGNED_OUT') return false;
    for (const row of rows) host.memory.rows.set(row.id, row);
    this.changed();
    if (host.table === undefined) return true;
    // The group's data may just have been deleted, and then nothing would ever delete these rows.
    if (stopped !== null && ['STORAGE_LOST', 'REMOVED', 'BANNED'].includes(stopped.code)) return false;

    for (const row of rows) this.#writing.add(row);
    const writes = rows.map((row) => this.#writeOf(row));
    const isWritten = await host.table.write(writes).catch(() => false);
    for (const row of rows) {
      this.#writing.delete(row);
      if (!isWritten || host.memory.rows.get(row.id) !== row) continue;
      host.memory.rows.delete(row.id);
      this.#stored.set(row.id, row);
    }
    if (isWritten) environment.broadcast(group.id);
    this.changed();
    return isWritten;
  }

  /**
   * Permanently deletes rows. Resolves with false, having changed nothing, if another tab has taken one of them.
   * @throws RaftError QUOTA_EXCEEDED, STORAGE_FAILED, CLOSED
   */
  async take(ids: readonly string[]): Promise<boolean> {
    const { host, group } = this.#context;
    if (ids.length === 0) return true;
    if (host.table === undefined) {
      for (const id of ids) host.memory.taken.add(id);
    } else if (!(await host.table.write(ids.map((take) => ({ group: group.id, take }))))) {
      await this.read();
      return false;
    }
    this.wereTaken(ids);
    return true;
  }

  /** Like `take`, but adds `row` in the same transaction. */
  async exchange(id: string, row: KeptRow): Promise<boolean> {
    const { host, group } = this.#context;
    if (host.table === undefined) return (await this.take([id])) && this.put([row]);
    if (!(await host.table.write([{ group: group.id, take: id }, this.#writeOf(row)]))) {
      await this.read();
      return false;
    }
    this.#stored.set(row.id, row);
    this.wereTaken([id]);
    return true;
  }

  #writeOf(row: KeptRow): KeptWrite {
    const { user } = this.#context.host;
    return { group: this.#context.group.id, put: encodeRow({ ...row, ...(user !== undefined && { user }) }) };
  }

  discard(id: string): Promise<void> {
    return this.discardAll([id]);
  }

  /**
   * Like `take`, but skips the rows that another tab has taken, and a full disk does not keep the user from deleting
   * rows that never reached it.
   */
  async discardAll(ids: readonly string[]): Promise<void> {
    try {
      if (await this.take(ids)) return;
    } catch (error) {
      const unstored = ids.filter((id) => !this.isOnDisk(id));
      if (unstored.length > 0) this.wereTaken(unstored);
      if (unstored.length < ids.length) throw error;
      return;
    }
    const left = ids.filter((id) => !this.isTaken(id));
    if (left.length < ids.length) await this.discardAll(left);
  }

  /** Records that a transaction of this tab has taken rows. */
  wereTaken(ids: readonly string[]): void {
    for (const id of ids) this.#forget(id);
    this.#context.environment.broadcast(this.#context.group.id);
    this.changed();
  }

  #forget(id: string): void {
    this.#taken.add(id);
    this.#stored.delete(id);
    this.#context.host.memory.rows.delete(id);
  }

  /** Updates the status, and the count that a sign-out reads. */
  changed(): void {
    this.#sorted = null;
    const { memory, failures } = this.#context.host;
    const unstored = [...memory.rows.values()].filter(
      ({ id, review }) => review?.fate !== 'result' && !this.isOnDisk(id),
    );
    failures.unstored = unstored.length;
    this.#context.changed();
  }
}
