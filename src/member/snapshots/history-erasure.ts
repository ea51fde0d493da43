/**
 * Discards a member's log, snapshots and command history up to the group's last erasure (P41), or up to a newcomer's
 * arrival (K28). The work follows from stored data, so it resumes after a restart, and a member that was offline does
 * it when it catches up.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index } from '../../core/types.ts';
import type { Storage } from '../../storage/storage.ts';
import type { ReplayedLog } from './replayed-log.ts';
import type { SnapshotCopier } from './snapshot-copier.ts';

export interface HistoryErasureInit {
  readonly raft: Raft;
  readonly storage: Storage;
  readonly machine: { readonly erasedAt: Index };
  readonly replayedLog: Pick<ReplayedLog, 'discardThrough'>;
  readonly copies: SnapshotCopier;
  readonly take: () => void;
  /** Drops the commands up to an index from the history that `commands()` reads. */
  readonly forgetCommands: (index: Index) => void;
}

/** The least number of ticks between two snapshots, which may keep failing. */
const retryTicks = 5;

export class HistoryErasure {
  readonly #init: HistoryErasureInit;
  #takenAt = Number.NEGATIVE_INFINITY;
  #completed: Index = 0;

  constructor(init: HistoryErasureInit) {
    this.#init = init;
  }

  get #erasedAt(): Index {
    return Math.max(this.#init.machine.erasedAt, this.#init.replayedLog.discardThrough);
  }

  /** Whether this member still has data that it should discard. */
  get isPending(): boolean {
    return this.#completed !== this.#erasedAt;
  }

  advance(): void {
    if (!this.isPending) return;
    const { raft, storage, copies, forgetCommands } = this.#init;
    const erasedAt = this.#erasedAt;
    const { snapshot } = raft;
    copies.requireAfter(erasedAt - 1);
    if (storage.retention !== undefined) storage.retention.notBefore = erasedAt;
    if (snapshot === null || snapshot.index < erasedAt || snapshot === copies.aheadOfFeeds) {
      this.#take();
      return;
    }
    // Waiting for the snapshot has let the application's iterators consume the last commands.
    forgetCommands(erasedAt);
    if (raft.startIndex >= erasedAt && storage.hasDataThrough?.(erasedAt) !== true) this.#completed = erasedAt;
    else if (raft.startIndex < snapshot.index) raft.compactWholly();
    // A stored record can hold entries on both sides of the snapshot, and goes only with a later one.
    else this.#take();
  }

  #take(): void {
    const { raft, take } = this.#init;
    if (raft.ticks - this.#takenAt < retryTicks) return;
    this.#takenAt = raft.ticks;
    take();
  }
}
