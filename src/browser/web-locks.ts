/**
 * Implements the store locks with the Web Locks API. The browser releases a lock when its page closes or crashes, but
 * not when the page is frozen, paused in a debugger, or stuck. Waiting tabs therefore ping the holder over a
 * BroadcastChannel, and steal the lock if it stops responding. This is safe: the store rejects the old holder's writes,
 * and the old holder confirms no read without first checking that it still owns the store (D13).
 */
import { browserRequests } from '../browser-requests.ts';
import { type Clock, pause } from '../clock.ts';
import { RaftError } from '../errors.ts';
import type { StoreLock, StoreLocks } from '../host/platform.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { withLock } from '../with-lock.ts';

/** The interval at which a waiting tab pings the lock holder. */
const pingIntervalMs = 500;

/** How long the holder may be unresponsive before its lock is stolen. It allows for a briefly busy page. */
const unresponsiveMs = 2000;

/**
 * How long the `.relief` lock is held after stealing a store lock, so that other waiting tabs learn of the new holder.
 */
const announceMs = 250;

/** How long a reloaded page waits for a lock that the previous page may still be releasing. */
const reloadGraceMs = 300;

/** How long a borrower may take for its last writes. It needs milliseconds, unless its page is frozen. */
const returnMs = 1000;

/** Returns the name of a store's lock, which is also that of the channel for its pings. */
export const nameOf = (store: GroupId): string => `flotilla.store.${store}`;

/** Returns the name of the lock which shows that a group's lock is only borrowed. */
const borrowedMark = (group: GroupId): string => `${nameOf(group)}.borrowed`;

interface PingChannel extends Pick<BroadcastChannel, 'postMessage' | 'close'> {
  onmessage: ((event: MessageEvent) => void) | null;
}

/** The globals of a page that `WebLocks` uses. A simulated tab provides its own. */
export interface PageApis {
  openChannel(name: string): PingChannel;
  /** Returns `sessionStorage`, which a worker does not have. */
  session(): Pick<Storage, 'getItem' | 'setItem'> | undefined;
  /** Starts a timer that outlives the host's clock, so that a host that closes leaves no lock or request behind. */
  after(milliseconds: number, callback: () => void): void;
}

const globalApis: PageApis = {
  openChannel: (name) => new BroadcastChannel(name),
  session: () => (globalThis as Partial<typeof globalThis>).sessionStorage,
  after: (milliseconds, callback) => void setTimeout(callback, milliseconds),
};

export class WebLocks implements StoreLocks {
  readonly #locks: LockManager;
  readonly #clock: Pick<Clock, 'now' | 'every'>;
  readonly #page: PageApis;
  /** For each group whose lock this tab is waiting for, the function that steals that lock. */
  readonly #waits = new Map<GroupId, () => Promise<void>>();

  constructor(locks: LockManager, clock: Pick<Clock, 'now' | 'every'>, page: PageApis = globalApis) {
    this.#locks = locks;
    this.#clock = clock;
    this.#page = page;
  }

  async take(store: GroupId): Promise<StoreLock | null> {
    const lock = await this.#request(store, { ifAvailable: true });
    if (lock !== null) return lock;
    const isReturning = isGroupId(store) && (await this.#askBack(store));
    const wasHere = this.#page.session()?.getItem(nameOf(store)) === '';
    // A borrower may have finished between the request and the question.
    if (!isReturning && !wasHere) return isGroupId(store) ? this.#request(store, { ifAvailable: true }) : null;
    const grace = new AbortController();
    this.#page.after(isReturning ? returnMs : reloadGraceMs, () => grace.abort());
    return this.#request(store, { signal: grace.signal });
  }

  async borrow(group: GroupId, wanted: () => void): Promise<StoreLock | null> {
    // It listens before it shows the mark, and has the mark for as long as it has the lock.
    const pings = this.#page.openChannel(nameOf(group));
    pings.onmessage = ({ data }: { readonly data: unknown }) => data === 'ask' && wanted();
    let mark: StoreLock | null = null;
    let lock: StoreLock | null = null;
    const release = (): void => {
      pings.close();
      lock?.release();
      mark?.release();
    };
    try {
      mark = await requestLock(this.#locks, borrowedMark(group), { ifAvailable: true }, () => () => undefined);
      lock = mark && (await this.#request(group, { ifAvailable: true }));
    } finally {
      if (lock === null) release();
    }
    return lock && { ...lock, release };
  }

  /** Asks for a group's lock if it is only borrowed, and returns whether it is. */
  async #askBack(group: GroupId): Promise<boolean> {
    const { held = [] } = await browserRequests.track('locks', this.#locks.query());
    if (held.every(({ name }) => name !== borrowedMark(group))) return false;
    const pings = this.#page.openChannel(nameOf(group));
    pings.postMessage('ask');
    pings.close();
    return true;
  }

  waitFor(group: GroupId, signal: AbortSignal): Promise<StoreLock | null> {
    return new Promise((resolve, reject) => {
      // Aborted when this tab acquires the lock or stops waiting. That cancels the lock request and the pings.
      const finished = new AbortController();
      const granted = (lock: StoreLock | null): void => {
        if (finished.signal.aborted) lock?.release();
        finished.abort();
        resolve(lock);
      };
      const leave = (): void => {
        granted(null);
      };
      signal.addEventListener('abort', leave);
      finished.signal.addEventListener('abort', () => signal.removeEventListener('abort', leave));
      if (signal.aborted) {
        leave();
        return;
      }
      this.#request(group, { signal: finished.signal }).then(granted, reject);
      const relieve = async (): Promise<void> => {
        granted(await this.#request(group, { steal: true }));
      };
      this.#waits.set(group, relieve);
      finished.signal.addEventListener('abort', () => this.#waits.delete(group));
      this.#watch(group, finished.signal, relieve);
    });
  }

  preempt(group: GroupId): void {
    void this.#waits.get(group)?.();
  }

  /**
   * Pings the lock holder until `signal` aborts, and calls `relieve` to steal the lock if the holder is unresponsive.
   */
  #watch(group: GroupId, signal: AbortSignal, relieve: () => Promise<void>): void {
    const channel = this.#page.openChannel(nameOf(group));
    let answeredAt = this.#clock.now();
    let checkedAt = answeredAt;
    /** Whether the last attempt found that another tab held the `.relief` lock. */
    let wasRefused = false;
    channel.onmessage = ({ data }: { readonly data: unknown }) => {
      if (data !== 'here') return;
      answeredAt = this.#clock.now();
      wasRefused = false;
    };
    const stop = this.#clock.every(pingIntervalMs, () => {
      const now = this.#clock.now();
      // This tab's own timer was delayed, so responses may still be queued. Restart the timeout.
      if (now - checkedAt > 2 * pingIntervalMs) answeredAt = now;
      checkedAt = now;
      if (now - answeredAt < unresponsiveMs) {
        channel.postMessage('ask');
        return;
      }
      answeredAt = now;
      // The `.relief` lock ensures that only one waiting tab steals. If that tab freezes while holding it, the next
      // attempt steals the `.relief` lock too.
      const request: LockOptions = wasRefused ? { steal: true } : { ifAvailable: true };
      const relief = withLock(this.#locks, `${nameOf(group)}.relief`, request, async (granted) => {
        wasRefused = granted === null;
        if (granted === null || signal.aborted) return;
        await relieve();
        await pause(this.#page, announceMs);
      });
      relief.catch(() => undefined);
    });
    signal.addEventListener('abort', () => {
      stop();
      channel.close();
    });
  }

  /**
   * Responds to pings from waiting tabs until the returned function is called. Responses are sent from a timer, because
   * a frozen Chromium page still receives messages while its timers, and so its member, are stopped.
   */
  #respondToPings(store: GroupId): () => void {
    const channel = this.#page.openChannel(nameOf(store));
    let stopTimer: (() => void) | null = null;
    const answer = (): void => {
      stopTimer?.();
      stopTimer = null;
      channel.postMessage('here');
    };
    channel.onmessage = ({ data }: { readonly data: unknown }) => {
      if (data === 'ask') stopTimer ??= this.#clock.every(1, answer);
    };
    answer();
    return () => {
      stopTimer?.();
      channel.close();
    };
  }

  /** Records in `sessionStorage` that this tab held the lock, so that it waits briefly for it after a reload. */
  #remember(store: GroupId): void {
    try {
      this.#page.session()?.setItem(nameOf(store), '');
    } catch {
      // `sessionStorage` is full or blocked. After a reload, the tab starts as a secondary until the lock is free.
    }
  }

  #request(store: GroupId, options: LockOptions): Promise<StoreLock | null> {
    return requestLock(this.#locks, nameOf(store), options, () => {
      this.#remember(store);
      // Only group locks respond to pings, because an outbox lock is never stolen.
      return isGroupId(store) ? this.#respondToPings(store) : () => undefined;
    });
  }
}

/**
 * Requests a Web Lock. Resolves to null if it is unavailable (`ifAvailable`) or the request's signal aborts.
 * @param granted called when the lock is acquired; returns a function to call when it is released
 * @throws RaftError NOT_SUPPORTED
 */
export function requestLock(
  locks: LockManager,
  name: string,
  options: LockOptions,
  granted: () => () => void,
): Promise<StoreLock | null> {
  const answer = new Promise<StoreLock | null>((resolve, reject) => {
    let isHeld = false;
    let lost = (): void => undefined;
    const request = withLock(locks, name, options, (lock) => {
      if (lock === null) {
        resolve(null);
        return undefined;
      }
      isHeld = true;
      const released = granted();
      return new Promise<void>((done) => {
        const release = (): void => {
          if (isHeld) released();
          isHeld = false;
          done();
        };
        resolve({ whenLost: (callback) => (lost = callback), release });
      });
    });
    request.catch((error: unknown) => {
      if (isHeld) lost();
      else if (error instanceof DOMException && ['AbortError', 'TimeoutError'].includes(error.name)) resolve(null);
      else reject(new RaftError('NOT_SUPPORTED', `the Web Locks request failed: ${String(error)}`, { cause: error }));
    });
  });
  // A request with a signal has its own deadline, or queues behind the primary tab for as long as that is open.
  return options.signal === undefined ? browserRequests.track('locks', answer) : answer;
}
