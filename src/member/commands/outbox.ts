/**
 * Persists commands in the member's store until their outcome is known, so that they survive a reload. Changes made
 * during a write are batched into the next write. A command that settles before its write starts is never written.
 */
import type { RaftError } from '../../errors.ts';
import type { KeptWrite } from '../../storage/kept-table.ts';
import type {
  Durability,
  OutboxChange,
  OutboxContent,
  Placement,
  Storage,
  StoredProposal,
} from '../../storage/storage.ts';
import type { Index } from '../../core/types.ts';

/** Called with null when a change is durable, or with QUOTA_EXCEEDED if the store is full. */
type Done = (error: RaftError | null) => void;

interface Addition {
  readonly command: StoredProposal;
  readonly done: Done;
  readonly kept: KeptWrite | undefined;
}

interface Removal {
  readonly number: number;
  readonly isUrgent: boolean;
  readonly done: () => void;
  readonly kept: KeptWrite | undefined;
}

interface PlacementChange {
  readonly placement: Placement | null;
  /** Called when the placement is durable or the store is full; null if no command waits for the write. */
  readonly done: Done | null;
}

/** Changes that are written together. */
interface OutboxChanges {
  /** By the command's number. */
  readonly add: Map<number, Addition>;
  readonly remove: Removal[];
  placementChange: PlacementChange | null;
}

/** The member whose commands the outbox holds. */
export interface OutboxListener {
  /** Called when there is something to send or store, or when the list of proposals has changed. */
  changed(): void;
  /** Called when the store that holds the outbox has failed permanently. */
  failed(error: RaftError): void;
  /**
   * Returns whether the member's stored commit index covers an applied entry. If not, it writes that index, and
   * flushes the outbox afterwards.
   */
  storesCommit(index: Index): boolean;
}

const noChanges = (): OutboxChanges => ({ add: new Map(), remove: [], placementChange: null });

export class Outbox {
  /** The contents of the outbox at startup. */
  readonly restored: OutboxContent;
  /** Whether the stored commands outlive this page or process. */
  readonly isPersistent: boolean;
  readonly #storage: Pick<Storage, 'keep'>;
  #lastNumber: number;
  #queued: OutboxChanges = noChanges();
  #isWriting = false;
  /** Whether writes are paused until the next tick, because the store was full. */
  #isPaused = false;
  /** Whether a tick has passed since a queued removal. */
  #isRemovalDue = false;
  /** The last entry that has applied a command whose removal is queued; 0 if there is none. */
  #appliedAt: Index = 0;

  constructor(storage: Pick<Storage, 'outbox' | 'keep'>, durability: Durability) {
    const { placement } = storage.outbox;
    // A command can be stored after one with a higher number, and a custom store may list them as they were added.
    const commands = [...storage.outbox.commands].sort((one, other) => one.number - other.number);
    this.restored = { placement, commands };
    this.isPersistent = durability !== 'memory';
    this.#storage = storage;
    this.#lastNumber = Math.max(placement?.last ?? 0, commands.at(-1)?.number ?? 0);
  }

  /** Whether a write can start now: none is in flight, and writes are not paused. */
  get mayWrite(): boolean {
    return !this.#isWriting && !this.#isPaused;
  }

  /** Whether no write is in flight or needed. A queued placement that no command waits for does not count. */
  get isIdle(): boolean {
    const { add, remove, placementChange } = this.#queued;
    return !this.#isWriting && add.size + remove.length === 0 && (placementChange?.done ?? null) === null;
  }

  /** Returns whether the command with this outbox number is still queued for the next write. */
  isQueued(number: number): boolean {
    return this.#queued.add.has(number);
  }

  /** Returns the number of a new command, which fixes its place in the order even if it is stored only later. */
  reserve(): number {
    return ++this.#lastNumber;
  }

  /**
   * Queues a command for the next write.
   * @param kept written in the same transaction, or not at all
   */
  add(command: StoredProposal, done: Done, kept?: KeptWrite): void {
    this.#queued.add.set(command.number, { command, done, kept });
  }

  /** Cancels the addition of a command. Returns false if its write has already started. */
  cancel(number: number): boolean {
    return this.#queued.add.delete(number);
  }

  /**
   * Queues the removal of a command, and calls `done` once the removal is durable.
   * @param isUrgent whether a caller is waiting. If not, the removal is written with the next change or at the next
   *   tick.
   * @param kept written in the same transaction
   * @param appliedAt the entry that has applied the command, if any
   */
  remove(number: number, isUrgent: boolean, done: () => void, kept?: KeptWrite, appliedAt: Index = 0): void {
    this.#appliedAt = Math.max(this.#appliedAt, appliedAt);
    this.#queued.remove.push({ number, isUrgent, done, kept });
  }

  /**
   * Queues a placement (the session and sequence numbers of the stored commands), replacing any queued one.
   * @param done called after the write; null if no command waits for it, in which case it is written with the next
   *   change
   */
  setPlacement(placement: Placement | null, done: Done | null): void {
    this.#queued.placementChange = { placement, done };
  }

  /**
   * Writes all queued changes if a caller or an unsent command waits for one of them. A tick also writes non-urgent
   * removals.
   * @param mayCommandsWait true if new commands alone should not trigger a write
   */
  flush(mayCommandsWait: boolean, isTick: boolean, listener: OutboxListener): void {
    const { add, remove, placementChange } = this.#queued;
    if (isTick) this.#isPaused = false;
    this.#isRemovalDue ||= isTick && remove.length > 0;
    const isCommandDue = (placementChange?.done ?? null) !== null || (add.size > 0 && !mayCommandsWait);
    if (!this.mayWrite || !(isCommandDue || this.#isRemovalDue || remove.some(({ isUrgent }) => isUrgent))) return;
    // D21: a restart would hide a saved command that is neither here nor below the stored commit index. A new command
    // cannot wait for that write, and its sequence number is right only together with the removals.
    const isCommitStored = this.#appliedAt === 0 || listener.storesCommit(this.#appliedAt);
    if (isCommitStored || isCommandDue) this.#store(listener);
  }

  #store(listener: OutboxListener): void {
    this.#isRemovalDue = false;
    this.#appliedAt = 0;
    const changes = this.#queued;
    this.#queued = noChanges();
    this.#isWriting = true;
    this.#storage.keep(asChange(changes), (error) => {
      this.#isWriting = false;
      if (error === null) this.#stored(changes);
      else if (error.code === 'QUOTA_EXCEEDED') this.#refused(changes, error);
      else {
        listener.failed(error);
        return;
      }
      listener.changed();
    });
  }

  #stored({ add, remove, placementChange }: OutboxChanges): void {
    for (const { done } of add.values()) done(null);
    placementChange?.done?.(null);
    for (const { done } of remove) done();
  }

  /**
   * Handles a write that failed because the store is full. New commands fail, unless they may already have been sent.
   * Those commands, their placement and all removals are queued again.
   */
  #refused({ add, remove, placementChange }: OutboxChanges, error: RaftError): void {
    this.#isPaused = true;
    this.#queued.remove.unshift(...remove);
    let sentTo = 0;
    if (placementChange?.done === null) {
      sentTo = placementChange.placement?.last ?? 0;
      this.#queued.placementChange ??= placementChange;
    } else placementChange?.done(error);
    for (const [number, addition] of add) if (number <= sentTo) this.#queued.add.set(number, addition);
    for (const [number, { done }] of add) if (number > sentTo) done(error);
  }
}

function asChange({ add, remove, placementChange }: OutboxChanges): OutboxChange {
  const additions = [...add.values()];
  const kept = [...additions, ...remove].flatMap((change) => change.kept ?? []);
  return {
    add: additions.map(({ command }) => command),
    remove: remove.map(({ number }) => number),
    ...(placementChange && { placement: placementChange.placement }),
    ...(kept.length > 0 && { kept }),
  };
}
