/**
 * A tab's view of a group's kept changes: the rows of the `KeptTable`, and those that only this page's memory has,
 * because there is no table or their write has not succeeded. A row in memory replaces the stored one of its id, and a
 * tombstone hides both permanently.
 */
import type { KeptRow } from '../storage/kept-table.ts';
import type { SyncContext } from './context.ts';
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

  get rows(): readonly KeptRow[] {
    const byId = new Map([...this.#stored, ...this.#context.host.memory.rows]);
    return [...byId.values()].sort(inOrder);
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
    const valid = rows.filter((row) => isRow(row) && !this.isTaken(row.id));
    const listed = valid.filter(({ user = host.user }) => user === host.user);
    // A stopped tab of the previous user can write after her group has been deleted (P25).
    const late = valid.filter((row) => !listed.includes(row)).map(({ id }) => ({ group: group.id, take: id }));
    if (late.length > 0 && group.status().stopped === null) host.table.write(late).catch(() => undefined);
    this.#stored = new Map(listed.map((row) => [row.id, row]));
    this.isLoaded = true;
    this.changed();
  }

  /**
   * Runs `step` on freshly read rows, while no other step of this browser runs. Calls must not be nested.
   * @throws RaftError STORAGE_FAILED, or the error that has stopped the group
   */
  locked<Value>(step: () => Promise<Value>): Promise<Value> {
    const result = this.#turn.then(async () => {
      const { environment, host, group } = this.#context;
      const release = host.table && (await environment.lock(`flotilla.kept.${group.id}`, lockWaitMs));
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
    const { user } = host;
    const writes = rows.map((row) => ({ group: group.id, put: { ...row, ...(user !== undefined && { user }) } }));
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

  /** Like `take`, but a full disk does not keep the user from deleting a row that never reached it. */
  async discard(id: string): Promise<void> {
    try {
      await this.take([id]);
    } catch (error) {
      if (this.isOnDisk(id)) throw error;
      this.wereTaken([id]);
    }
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
    const { memory, failures } = this.#context.host;
    const unstored = [...memory.rows.values()].filter(
      ({ id, review }) => review?.fate !== 'result' && !this.isOnDisk(id),
    );
    failures.unstored = unstored.length;
    this.#context.changed();
  }
}
