/**
 * Tracks whether a member's newest snapshot is unreadable, and has `Snapshots` replace it (K11). An error code cannot
 * tell damage from an outage: an encrypting store, for example, throws for both. A read that has failed is therefore
 * repeated until it succeeds or the snapshot is replaced, and each further failure requests a replacement.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index, Snapshot } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { SnapshotRange, Storage } from '../../storage/storage.ts';

interface SnapshotDamageInit {
  readonly raft: Pick<Raft, 'snapshot' | 'ticks'>;
  readonly storage: Storage;
  /** The minimum ticks between two checks, which limits the writes to a disk that damages every snapshot. */
  readonly retryTicks: number;
  readonly react: (action: () => void) => void;
  readonly replace: () => void;
}

/** Reads that fail for this long are taken for damage, not for an outage: 30 s at the default tick. */
const outageTicks = 600;

interface Suspicion extends SnapshotRange {
  /** The tick of the first failed read. */
  readonly since: number;
  isPermanent: boolean;
  /** Whether the snapshot is readable, but holds a wrong state (K15). */
  readonly isWrong?: true;
  /** Null until the read has failed again. */
  error: RaftError | null;
}

export class SnapshotDamage {
  readonly #init: SnapshotDamageInit;
  #suspicion: Suspicion | null = null;
  #isChecking = false;
  #checkAt = 0;
  /** The most recent `error`. It outlasts the repair, so that a log that samples it misses no brief fault. */
  lastError: RaftError | null = null;

  constructor(init: SnapshotDamageInit) {
    this.#init = init;
    init.storage.onUnreadable?.((range) => init.react(() => this.suspect(range)));
  }

  get #current(): Suspicion | null {
    return this.#suspicion?.snapshot === this.#init.raft.snapshot ? this.#suspicion : null;
  }

  /** Why the newest snapshot is unreadable; null if it is not known to be. */
  get error(): RaftError | null {
    return this.#current?.error ?? null;
  }

  /** The newest snapshot if it is unreadable; otherwise null. */
  get unreadable(): Snapshot | null {
    return this.error === null ? null : this.#init.raft.snapshot;
  }

  /** Whether the newest snapshot is corrupt, or has been unreadable for too long to wait for it. */
  get isPermanent(): boolean {
    return this.#current?.isPermanent === true;
  }

  /** The index that the next snapshot must exceed. An idle group has no entry after its unreadable snapshot. */
  get coveredIndex(): Index {
    const index = this.#init.raft.snapshot?.index ?? 0;
    return this.error === null ? index : index - 1;
  }

  /** Reports a failed read. Ignores older snapshots, whose receivers start again with the newest. */
  suspect({ snapshot: { id }, offset, length }: SnapshotRange): void {
    const { snapshot, ticks } = this.#init.raft;
    if (snapshot?.id !== id || this.#current !== null) return;
    this.#suspicion = { snapshot, offset, length, since: ticks, isPermanent: false, error: null };
    this.checkIfDue();
  }

  /** Treats the newest snapshot as corrupt, because it holds a wrong state (K15). */
  reject(error: RaftError): void {
    const { snapshot, ticks } = this.#init.raft;
    if (snapshot === null) return;
    this.#suspicion = { snapshot, offset: 0, length: 0, since: ticks, isPermanent: true, isWrong: true, error: null };
    this.#report(this.#suspicion, error);
  }

  /** Returns whether a snapshot holds a wrong state, and must not be sent. */
  isRejected({ id }: Pick<Snapshot, 'id'>): boolean {
    return this.#suspicion?.isWrong === true && this.#suspicion.snapshot.id === id;
  }

  /** Repeats the failed read, if there is one. Called periodically. */
  checkIfDue(): void {
    const { raft, storage, react, retryTicks } = this.#init;
    const suspicion = this.#current;
    if (suspicion === null || this.#isChecking || raft.ticks < this.#checkAt) return;
    if (suspicion.isWrong) {
      this.#checkAt = raft.ticks + retryTicks;
      this.#init.replace();
      return;
    }
    this.#isChecking = true;
    storage.readSnapshot(suspicion.snapshot, suspicion.offset, suspicion.length, (result) => {
      react(() => {
        this.#isChecking = false;
        this.#checkAt = raft.ticks + retryTicks;
        if (this.#current !== suspicion) return;
        if (result instanceof RaftError) this.#confirm(suspicion, result);
        else this.#dismiss(suspicion);
      });
    });
  }

  #confirm(suspicion: Suspicion, cause: RaftError): void {
    const { index } = suspicion.snapshot;
    const failingTicks = this.#init.raft.ticks - suspicion.since;
    suspicion.isPermanent ||= cause.code === 'STORAGE_CORRUPT' || failingTicks >= outageTicks;
    if (suspicion.error === null) {
      const message = `the stored snapshot at index ${index} cannot be read, so new members wait until it is replaced`;
      this.#report(suspicion, new RaftError(cause.code, message, { cause }));
    }
    this.#init.replace();
  }

  #report(suspicion: Suspicion, error: RaftError): void {
    const { retention } = this.#init.storage;
    suspicion.error = error;
    this.lastError = error;
    if (retention) retention.corrupt = [...retention.corrupt, suspicion.snapshot.id];
  }

  #dismiss({ snapshot }: Suspicion): void {
    const { retention } = this.#init.storage;
    this.#suspicion = null;
    if (retention) retention.corrupt = retention.corrupt.filter((id) => id !== snapshot.id);
  }
}
