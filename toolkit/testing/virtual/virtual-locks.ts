/** Simulates the Web Locks that the tabs of a virtual browser share. */
import type { StoreLock, StoreLocks } from '../../../src/host/platform.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import type { VirtualClock } from '../../world/virtual-clock.ts';

/** How long a tab may be unresponsive before its lock is preempted, in milliseconds. Matches `browser/web-locks.ts`. */
const silentMs = 2000;
const pollEveryMs = 500;

/** The part of a tab's process that the lock manager uses: whether it is awake, and a way to run code in it. */
type Tab = Pick<ProcessClock, 'isAwake' | 'run'>;

interface Held {
  readonly tab: Tab;
  /** The time since which the holder has been unresponsive; null while it is awake. */
  silentSince: number | null;
  lost: () => void;
}

interface Waiting {
  readonly tab: Tab;
  readonly granted: (lock: StoreLock) => void;
}

export class VirtualLocks {
  readonly #clock: VirtualClock;
  readonly #held = new Map<GroupId, Held>();
  /** The pending requests for each lock, in arrival order. */
  readonly #waiting = new Map<GroupId, readonly Waiting[]>();

  constructor(clock: VirtualClock) {
    this.#clock = clock;
    clock.every(pollEveryMs, () => {
      this.#preemptUnresponsive();
    });
  }

  of(tab: Tab): StoreLocks {
    return {
      take: (store) => Promise.resolve(this.#held.has(store) ? null : this.#hold(store, tab)),
      waitFor: (group, signal) =>
        new Promise((resolve) => {
          const waiting = { tab, granted: resolve };
          this.#waiting.set(group, [...this.#waitingFor(group), waiting]);
          signal.addEventListener('abort', () => {
            this.#waiting.set(
              group,
              this.#waitingFor(group).filter((one) => one !== waiting),
            );
            resolve(null);
          });
          this.#passOn(group);
        }),
      preempt: (group) => {
        this.#preempt(group);
      },
    };
  }

  /** How many locks are held. */
  get held(): number {
    return this.#held.size;
  }

  #waitingFor(store: GroupId): readonly Waiting[] {
    return this.#waiting.get(store) ?? [];
  }

  #hold(store: GroupId, tab: Tab): StoreLock {
    const held: Held = { tab, silentSince: null, lost: () => undefined };
    this.#held.set(store, held);
    return {
      whenLost: (lost) => {
        held.lost = lost;
      },
      release: () => {
        if (this.#held.get(store) !== held) return;
        this.#held.delete(store);
        this.#passOn(store);
      },
    };
  }

  /** Grants the lock, if it is free, to the longest-waiting tab that is awake. */
  #passOn(store: GroupId): void {
    const next = this.#waitingFor(store).find(({ tab }) => tab.isAwake);
    if (next === undefined || this.#held.has(store)) return;
    this.#waiting.set(
      store,
      this.#waitingFor(store).filter((one) => one !== next),
    );
    next.granted(this.#hold(store, next.tab));
  }

  /** Releases the locks and cancels the lock requests of a crashed tab, as a browser does. */
  gone(tab: Tab): void {
    for (const [store, waiting] of this.#waiting) {
      this.#waiting.set(
        store,
        waiting.filter((one) => one.tab !== tab),
      );
    }
    for (const [store, held] of [...this.#held]) {
      if (held.tab !== tab) continue;
      this.#held.delete(store);
      this.#passOn(store);
    }
  }

  #preemptUnresponsive(): void {
    const now = this.#clock.now();
    for (const [store, held] of [...this.#held]) {
      held.silentSince = held.tab.isAwake ? null : (held.silentSince ?? now);
      if (held.silentSince !== null && now - held.silentSince >= silentMs) this.#preempt(store);
    }
    for (const store of this.#waiting.keys()) this.#passOn(store);
  }

  /** Preempts a lock if another tab that is awake is waiting for it. The holder is notified once it is awake. */
  #preempt(store: GroupId): void {
    const held = this.#held.get(store);
    if (held === undefined || !this.#waitingFor(store).some(({ tab }) => tab.isAwake && tab !== held.tab)) return;
    this.#held.delete(store);
    this.#passOn(store);
    held.tab.run(() => {
      held.lost();
    });
  }
}
