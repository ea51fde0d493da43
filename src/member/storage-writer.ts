/**
 * Writes the core's batches to the store. When the store is full, this keeps the refused batches in order, compacts the
 * log as far as possible, and writes them again, once. If that fails as well the member stops, because it must not go
 * on without knowing what is stored (D8).
 */
import type { Raft } from '../core/raft.ts';
import type { Write } from '../core/effects.ts';
import type { Index, LogStart } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { Storage } from '../storage/storage.ts';

export interface WriterInit {
  readonly storage: Storage;
  /** A batch is durable. Called in the order of the batches. */
  readonly durable: (write: Write) => void;
  /** Compacts the log as far as possible. Returns where it begins now; null if nothing could be dropped. */
  readonly compact: () => LogStart | null;
  /** The store has failed for good. */
  readonly fail: (error: RaftError) => void;
}

export class Writer {
  readonly #init: WriterInit;
  /** The refused batches, and those that came after them. */
  #held: Write[] = [];
  /** `full`: the store has refused a batch, and will refuse all after it. `relieved`: all of them are written again. */
  #state: 'open' | 'full' | 'relieved' = 'open';
  #onTheirWay = 0;
  /** Where the stored log began after the last compaction by this class. */
  #relievedTo: Index = 0;

  constructor(init: WriterInit) {
    this.#init = init;
  }

  write(write: Write): void {
    if (this.#state === 'full') this.#held.push(write);
    else this.#issue(write, false);
  }

  #issue(write: Write, resumes: boolean): void {
    this.#onTheirWay++;
    // Leaves out an earlier compaction that was refused: the store has compacted further since.
    const isPast = write.start !== null && write.start.index <= this.#relievedTo;
    const batch = { ...write, ...(isPast && { start: null }), ...(resumes && { resumes }) };
    this.#init.storage.write(batch, (error) => {
      this.#onTheirWay--;
      this.#completed(write, error);
    });
  }

  #completed(write: Write, error: RaftError | null): void {
    const { durable, fail } = this.#init;
    if (error === null) {
      this.#state = 'open';
      durable(write);
    } else if (error.code !== 'QUOTA_EXCEEDED' || this.#state === 'relieved') {
      fail(error);
    } else {
      // Batches that were written while this one was in flight depend on it, and are refused as well.
      const held = this.#state === 'full' ? this.#held : [];
      this.#state = 'full';
      this.#held = [...held, write].sort((a, b) => a.id - b.id);
      if (this.#onTheirWay === 0) this.#relieve();
    }
  }

  #relieve(): void {
    const { storage, compact, fail } = this.#init;
    const start = compact();
    if (start === null) {
      this.#retry();
      return;
    }
    storage.write({ start, hardState: null, truncateFrom: null, entries: [] }, (error) => {
      if (error === null) {
        this.#relievedTo = start.index;
        this.#retry();
      } else {
        fail(error);
      }
    });
  }

  #retry(): void {
    const held = this.#held;
    this.#held = [];
    this.#state = 'relieved';
    held.forEach((write, i) => this.#issue(write, i === 0));
  }
}

/**
 * D14: persists the commit index on demand, when the member leaves or its store is about to be read. Applied entries
 * are always durable (R21), but a reader of the store only sees those up to the stored commit index.
 */
export class CommitFlusher {
  readonly #raft: Pick<Raft, 'hardStateWithCommit'>;
  readonly #storage: Storage;
  #pending = 0;
  /** `sealed`: the core's output is being discarded, so its state may no longer match the store. */
  #state: 'open' | 'sealed' | 'closing' = 'open';

  constructor(raft: Pick<Raft, 'hardStateWithCommit'>, storage: Storage) {
    this.#raft = raft;
    this.#storage = storage;
    storage.onFlush?.(() => this.#flush());
  }

  #flush(): void {
    const hardState = this.#state === 'open' ? this.#raft.hardStateWithCommit : null;
    if (hardState === null) return;
    this.#pending++;
    // An error needs no handling here: a failed store also fails the member's next write.
    this.#storage.write({ hardState, truncateFrom: null, entries: [] }, () => {
      if (--this.#pending === 0 && this.#state === 'closing') this.#storage.close();
    });
  }

  /** Persists the commit index for the last time. */
  seal(): void {
    this.#flush();
    if (this.#state === 'open') this.#state = 'sealed';
  }

  /** Closes the store after the commit index is written. Closing earlier would cancel that write. */
  closeStorage(): void {
    this.#state = 'closing';
    if (this.#pending === 0) this.#storage.close();
  }
}

/** Ticks without a write after which the commit index is written on its own. */
const restTicks = 4;

/**
 * Makes the commit index durable, so that a member that is opened alone knows how far its state is committed. It goes
 * along with other changes, or in a write of its own after a moment without any, or when a caller waits for it.
 */
export class CommitSaver {
  readonly #raft: Pick<Raft, 'commit' | 'savedCommit' | 'durableCommit' | 'saveCommit'>;
  #ticksSinceWrite = 0;
  #saved: (() => void) | null = null;

  constructor(raft: Pick<Raft, 'commit' | 'savedCommit' | 'durableCommit' | 'saveCommit'>) {
    this.#raft = raft;
  }

  tick(ticks: number): void {
    this.#ticksSinceWrite += ticks;
    if (this.#ticksSinceWrite >= restTicks && this.#raft.savedCommit < this.#raft.commit) this.#raft.saveCommit();
  }

  writing(): void {
    this.#ticksSinceWrite = 0;
  }

  /** Saves the commit index now. `tell` calls `saved`, perhaps more than once. */
  save(saved: () => void): void {
    this.#saved = saved;
    this.#raft.saveCommit();
  }

  /** Calls `saved` if the present commit index is durable. */
  tell(): void {
    if (this.#raft.durableCommit >= this.#raft.commit) this.#saved?.();
  }
}
