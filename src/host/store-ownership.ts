/**
 * Tracks whether this tab holds the lock of a group's store, which makes it the primary. After the group stops, the
 * lock is released only when all pending changes to the store have completed.
 */
import type { StoreLock } from './platform.ts';

export interface OwnershipListener {
  /** Called when another tab has preempted the lock. */
  lost(): void;
  /** Called just before the final release, when the group has stopped and no change to its stores is pending. */
  unused(): void;
}

export class StoreOwnership {
  readonly #listener: OwnershipListener;
  #held: StoreLock | null = null;
  /** The number of store changes in progress. */
  #changes = 0;
  #isStopped = false;

  constructor(listener: OwnershipListener) {
    this.#listener = listener;
  }

  get isHeld(): boolean {
    return this.#held !== null;
  }

  /** Takes over a lock that this tab has acquired. Returns false if the group has stopped, and needs it no longer. */
  hold(lock: StoreLock): boolean {
    this.#held = lock;
    lock.whenLost(() => {
      if (this.#held === lock) this.#listener.lost();
    });
    this.#releaseIfUnused();
    return !this.#isStopped;
  }

  /** Releases the lock, so that another tab can become the primary. */
  release(): void {
    this.#held?.release();
    this.#held = null;
  }

  /** Runs a change to the store. If the group stops meanwhile, the lock is held until the change completes. */
  async whileChanging(change: () => Promise<void>): Promise<void> {
    this.#changes++;
    try {
      await change();
    } finally {
      this.#changes--;
      this.#releaseIfUnused();
    }
  }

  /** Marks the group as stopped in this tab, and releases the lock once pending changes have completed. */
  end(): void {
    this.#isStopped = true;
    this.#releaseIfUnused();
  }

  #releaseIfUnused(): void {
    if (this.#changes > 0 || !this.#isStopped) return;
    this.#listener.unused();
    this.release();
  }
}
