/**
 * One tab's handle on the store lock of a group. The tab either holds the lock and is the primary, or waits for it.
 * After the group stops, the lock is released only when all pending changes to the store have completed. Owned by
 * `Takeovers`.
 */
import type { GroupId } from '../ids.ts';
import type { StoreLock, StoreLocks } from './platform.ts';

export interface MemberLockInit {
  readonly group: GroupId;
  /** The lock, if this tab already holds it. Null if another tab does. */
  readonly held: StoreLock | null;
  /** The lock manager. Undefined if the store is not shared with other tabs. */
  readonly locks: StoreLocks | undefined;
  /** Called when another tab has preempted the lock. */
  readonly lost: () => void;
  /** Called just before the final release, when the group has stopped and no change to its stores is pending. */
  readonly unused: () => void;
}

export class MemberLock {
  readonly #init: MemberLockInit;
  #held: StoreLock | null = null;
  /** Aborts the pending lock request. Null while this tab is not waiting. */
  #wait: AbortController | null = null;
  /** The number of store changes in progress. */
  #changes = 0;
  #isStopped = false;

  constructor(init: MemberLockInit) {
    this.#init = init;
    if (init.held !== null) this.#hold(init.held);
  }

  #hold(lock: StoreLock): void {
    this.#held = lock;
    lock.whenLost(() => {
      if (this.#held === lock) this.#init.lost();
    });
  }

  get isHeld(): boolean {
    return this.#held !== null;
  }

  /**
   * Waits until the tab that holds the lock releases it or becomes unresponsive. Resolves to whether this call acquired
   * the lock.
   */
  async wait(): Promise<boolean> {
    const { group, locks } = this.#init;
    if (locks === undefined || this.#held !== null || this.#wait !== null || this.#isStopped) return false;
    this.#wait = new AbortController();
    const lock = await locks.waitFor(group, this.#wait.signal);
    this.#wait = null;
    if (lock === null) return false;
    this.#hold(lock);
    this.#releaseIfUnused();
    return !this.#isStopped;
  }

  stopWaiting(): void {
    this.#wait?.abort();
  }

  /** Preempts the lock from the tab that holds it. Has an effect only while this tab is waiting for the lock. */
  preempt(): void {
    this.#init.locks?.preempt(this.#init.group);
  }

  /** Releases the lock, so that another tab can become the primary. */
  release(): void {
    this.#held?.release();
    this.#held = null;
  }

  /** Runs a change to the stored member. If the group stops meanwhile, the lock is held until the change completes. */
  async whileChanging(change: () => Promise<void>): Promise<void> {
    this.#changes++;
    try {
      await change();
    } finally {
      this.#changes--;
      this.#releaseIfUnused();
    }
  }

  /**
   * Marks the group as stopped in this tab: stops waiting, and releases the lock once pending changes have completed.
   */
  end(): void {
    this.#isStopped = true;
    this.stopWaiting();
    this.#releaseIfUnused();
  }

  #releaseIfUnused(): void {
    if (this.#changes > 0 || !this.#isStopped) return;
    this.#init.unused();
    this.release();
  }
}
