/**
 * The locks on the stores that all tabs of this browser share, as Web Locks. The browser frees them when a page is
 * closed or crashes, but not while it is frozen, stopped in a debugger, or stuck. So the tab that runs the member of a
 * group answers the others on a BroadcastChannel, and one that is silent for too long is relieved of its lock. That is
 * safe: the store refuses what it still writes, and it confirms no read before it has asked the store (D13).
 */
import type { Clock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import type { StoreLock, StoreLocks } from '../host/platform.ts';
import { type GroupId, isGroupId } from '../ids.ts';

/** How often a tab that waits for a lock asks whether its holder is there. */
const askEveryMs = 500;

/** A holder that has not answered for so long is relieved. A page may be busy for a moment. */
const silentMs = 2000;

/** In which all other tabs hear of a new holder. */
const newsMs = 250;

/** After a reload the page before may still be releasing its locks. */
const reloadGraceMs = 300;

const nameOf = (store: GroupId): string => `flotilla.store.${store}`;

/** A page that is loaded again waits a moment for the locks that it had. */
function remember(store: GroupId): void {
  try {
    sessionStorage.setItem(nameOf(store), '');
  } catch {
    // The application has filled it: the page follows first, and takes over when the lock is free.
  }
}

export class WebLocks implements StoreLocks {
  readonly #locks: LockManager;
  readonly #clock: Pick<Clock, 'now' | 'every'>;
  /** The functions that take a lock from its holder, by the group whose lock this tab waits for. */
  readonly #waits = new Map<GroupId, () => Promise<void>>();

  constructor(locks: LockManager, clock: Pick<Clock, 'now' | 'every'>) {
    this.#locks = locks;
    this.#clock = clock;
  }

  async take(store: GroupId): Promise<StoreLock | null> {
    const lock = await this.#request(store, { ifAvailable: true });
    const wasHere = sessionStorage.getItem(nameOf(store)) !== null;
    return lock ?? (wasHere ? this.#request(store, { signal: AbortSignal.timeout(reloadGraceMs) }) : null);
  }

  waitFor(group: GroupId, signal: AbortSignal): Promise<StoreLock | null> {
    return new Promise((resolve, reject) => {
      // Aborted when this tab has the lock, or waits for it no more: ends the request and the watch.
      const over = new AbortController();
      const granted = (lock: StoreLock | null): void => {
        if (over.signal.aborted) lock?.release();
        over.abort();
        resolve(lock);
      };
      const leave = (): void => {
        granted(null);
      };
      signal.addEventListener('abort', leave);
      over.signal.addEventListener('abort', () => signal.removeEventListener('abort', leave));
      if (signal.aborted) {
        leave();
        return;
      }
      this.#request(group, { signal: over.signal }).then(granted, reject);
      const relieve = async (): Promise<void> => {
        granted(await this.#request(group, { steal: true }));
      };
      this.#waits.set(group, relieve);
      over.signal.addEventListener('abort', () => this.#waits.delete(group));
      this.#watch(group, over.signal, relieve);
    });
  }

  relieve(group: GroupId): void {
    void this.#waits.get(group)?.();
  }

  /** Relieves the holder of a lock when it is silent. */
  #watch(group: GroupId, signal: AbortSignal, relieve: () => Promise<void>): void {
    const channel = new BroadcastChannel(nameOf(group));
    let answeredAt = this.#clock.now();
    let lookedAt = answeredAt;
    /** Another tab was relieving the holder. */
    let wasRefused = false;
    channel.onmessage = ({ data }: { readonly data: unknown }) => {
      if (data !== 'here') return;
      answeredAt = this.#clock.now();
      wasRefused = false;
    };
    const stop = this.#clock.every(askEveryMs, () => {
      const now = this.#clock.now();
      // If this tab was silent itself, answers may still be on their way.
      if (now - lookedAt > 2 * askEveryMs) answeredAt = now;
      lookedAt = now;
      if (now - answeredAt < silentMs) {
        channel.postMessage('ask');
        return;
      }
      answeredAt = now;
      // One tab does it, and the others hear of the new holder. If that one is frozen at once, it keeps this lock too.
      const request: LockOptions = wasRefused ? { steal: true } : { ifAvailable: true };
      const relief = this.#locks.request(`${nameOf(group)}.relief`, request, async (granted) => {
        wasRefused = granted === null;
        if (granted === null || signal.aborted) return;
        await relieve();
        await new Promise((resolve) => setTimeout(resolve, newsMs));
      });
      relief.catch(() => undefined);
    });
    signal.addEventListener('abort', () => {
      stop();
      channel.close();
    });
  }

  /**
   * Tells the tabs that wait for a lock that its holder is there. A frozen page of Chromium still gets messages from
   * other pages, but its timers stand still, and so does its member: so a timer gives the answer.
   */
  #answer(store: GroupId): () => void {
    const channel = new BroadcastChannel(nameOf(store));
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

  #request(store: GroupId, options: LockOptions): Promise<StoreLock | null> {
    return requestLock(this.#locks, nameOf(store), options, () => {
      remember(store);
      // An outbox is never taken from a tab that is there.
      return isGroupId(store) ? this.#answer(store) : () => undefined;
    });
  }
}

/**
 * Asks for a Web Lock. Null when another tab has it, or once the signal in the options is aborted.
 * @param granted called when this tab has the lock; returns what is called when it releases the lock
 * @throws RaftError NOT_SUPPORTED
 */
export function requestLock(
  locks: LockManager,
  name: string,
  options: LockOptions,
  granted: () => () => void,
): Promise<StoreLock | null> {
  return new Promise((resolve, reject) => {
    let isHeld = false;
    let lost = (): void => undefined;
    const request = locks.request(name, options, (lock) => {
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
}
