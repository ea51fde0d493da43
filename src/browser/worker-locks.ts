/**
 * The store locks of a dedicated Web Worker. A worker has no WebRTC, so as the primary it would disconnect its
 * browser's member from other browsers. It therefore gives the lock up to any tab that waits for it, and continues as a
 * secondary that syncs through that tab.
 */
import type { Clock } from '../clock.ts';
import type { StoreLock, StoreLocks } from '../host/platform.ts';
import type { GroupId } from '../ids.ts';
import { nameOf } from './web-locks.ts';

/** A worker holds this lock in shared mode while it waits for a store, so that it is not mistaken for a tab. */
const workerMark = 'flotilla.worker';

/**
 * The first pause before the lock goes to the same tab again. It doubles each time, because a tab may keep losing the
 * lock to this worker, for example if it runs an older machine version.
 */
const firstPauseMs = 4000;

interface Handover {
  readonly at: number;
  readonly pauseMs: number;
}

export class WorkerLocks implements StoreLocks {
  readonly #stores: StoreLocks;
  readonly #locks: LockManager;
  readonly #clock: Pick<Clock, 'now'>;
  /** The latest handover for each lock and tab. */
  readonly #handovers = new Map<string, Handover>();

  /** @param stores the locks as a tab would use them */
  constructor(stores: StoreLocks, locks: LockManager, clock: Pick<Clock, 'now'>) {
    this.#stores = stores;
    this.#locks = locks;
    this.#clock = clock;
  }

  async take(store: GroupId): Promise<StoreLock | null> {
    return this.#yielding(store, await this.#stores.take(store));
  }

  async waitFor(group: GroupId, signal: AbortSignal): Promise<StoreLock | null> {
    const { promise: waited, resolve: unmark } = Promise.withResolvers<void>();
    this.#locks.request(workerMark, { mode: 'shared' }, () => waited).catch(() => undefined);
    return this.#yielding(group, await this.#stores.waitFor(group, signal).finally(unmark));
  }

  preempt(group: GroupId): void {
    this.#stores.preempt(group);
  }

  /** Wraps a lock, so that it is reported as lost when a tab waits for it. Its holder then releases it. */
  #yielding(store: GroupId, lock: StoreLock | null): StoreLock | null {
    if (lock === null) return null;
    let lost: (() => void) | null = null;
    const lose = (): void => {
      const callback = lost;
      lost = null;
      callback?.();
    };
    lock.whenLost(lose);
    // A waiting tab pings the holder on this channel, unless it is frozen.
    const pings = new BroadcastChannel(nameOf(store));
    pings.onmessage = ({ data }: { readonly data: unknown }) => {
      if (data !== 'ask') return;
      this.#waitingTabs(store).then(
        (tabs) => lost !== null && tabs.some((tab) => this.#claimHandover(`${store} ${tab}`)) && lose(),
        () => undefined,
      );
    };
    return {
      whenLost: (callback) => (lost = callback),
      release() {
        lost = null;
        pings.close();
        lock.release();
      },
    };
  }

  /** Returns the client ids of the tabs that wait for a store's lock. */
  async #waitingTabs(store: GroupId): Promise<readonly (string | undefined)[]> {
    const { held = [], pending = [] } = await this.#locks.query();
    const workers = new Set(held.filter(({ name }) => name === workerMark).map(({ clientId }) => clientId));
    return pending.flatMap(({ name, clientId }) =>
      name === nameOf(store) && !workers.has(clientId) ? [clientId] : [],
    );
  }

  /** Records a handover and returns true, unless the pause after the previous one has not passed. */
  #claimHandover(key: string): boolean {
    const at = this.#clock.now();
    const last = this.#handovers.get(key);
    if (last !== undefined && at - last.at < last.pauseMs) return false;
    const isRepeated = last !== undefined && at - last.at < 2 * last.pauseMs;
    this.#handovers.set(key, { at, pauseMs: isRepeated ? 2 * last.pauseMs : firstPauseMs });
    return true;
  }
}
