/**
 * The outbox of a host without shared stores, such as a Node process. It is part of the stored member's store, but
 * outlives that member: `ReplicaSwitch` moves it when the store is abandoned, and again when the store is replaced.
 */
import type { RaftError } from '../errors.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import {
  type Durability,
  emptyOutbox,
  loadFrom,
  type OutboxChange,
  type OutboxContent,
  type Storage,
} from '../storage/storage.ts';

type Done = (error: RaftError | null) => void;

/** `borrowed`: a running member owns the store. `owned`: the store is abandoned, and open only for the outbox. */
type Target =
  | { readonly kind: 'borrowed' | 'owned'; readonly storage: Storage }
  | { readonly kind: 'moving' | 'closed'; readonly storage?: undefined };

export class MemberOutbox implements Pick<Storage, 'outbox' | 'keep'> {
  /** That of the latest store. All stores of a member are in one database. */
  durability: Durability = 'unknown';
  #target: Target = { kind: 'moving' };
  /** The change that waits for the next store. `Outbox` writes one change at a time. */
  #held: { readonly change: OutboxChange; readonly done: Done } | null = null;
  #lastWrite: Promise<void> = Promise.resolve();

  get outbox(): OutboxContent {
    return this.#target.storage?.outbox ?? emptyOutbox;
  }

  keep(change: OutboxChange, done: Done): void {
    const target = this.#target;
    const { storage } = target;
    if (storage === undefined) {
      this.#held = { change, done };
      return;
    }
    this.#lastWrite = new Promise((resolve) => {
      storage.keep(change, (error) => {
        resolve();
        if (error !== null && target !== this.#target) this.#held = { change, done };
        else done(error);
      });
    });
  }

  /** Continues in the store of a member that is about to start. */
  borrow(storage: Storage): void {
    if (this.#target.kind === 'moving') this.#continueIn('borrowed', storage);
  }

  /**
   * Continues in an abandoned store, so that commands stay durable while the group is replicated again.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED
   */
  async openAbandoned(database: Database, record: GroupRecord): Promise<void> {
    await this.release();
    const store = storeOf((await database.group(record.group)) ?? record);
    await database.flush?.(store);
    const storage = database.storage(store);
    try {
      await loadFrom(storage);
      if (this.#target.kind === 'moving') this.#continueIn('owned', storage);
    } finally {
      if (this.#target.storage !== storage) storage.close();
    }
  }

  #continueIn(kind: 'borrowed' | 'owned', storage: Storage): void {
    const held = this.#held;
    this.#target = { kind, storage };
    this.durability = storage.durability;
    this.#held = null;
    if (held === null) return;
    // A write that failed while its store was closing may still have taken effect.
    const stored = new Set(storage.outbox.commands.map(({ number }) => number));
    const add = held.change.add.filter(({ number }) => !stored.has(number));
    // Taking a kept row for the second time would abort the write.
    const hasTaken = held.change.kept && add.length < held.change.add.length;
    this.keep({ ...held.change, add, ...(hasTaken && { kept: [] }) }, held.done);
  }

  /** Holds further changes for the next store. Resolves when the last write to the current one has ended. */
  release(): Promise<void> {
    if (this.#target.kind !== 'closed') this.#leave('moving');
    return this.#lastWrite;
  }

  close(): void {
    this.#leave('closed');
  }

  #leave(kind: 'moving' | 'closed'): void {
    if (this.#target.kind === 'owned') this.#target.storage.close();
    this.#target = { kind };
  }
}
