/** Implements `SyncEnvironment.lock`: with Web Locks, or within one page where those are missing or blocked. */
import type { Clock } from '../clock.ts';
import { withLock } from '../with-lock.ts';
import type { SyncEnvironment } from './environment.ts';

type RequestLock = SyncEnvironment['lock'];

export function localLocks(clock: Clock): RequestLock {
  /** The requests for each lock. The first one holds it. */
  const queues = new Map<string, Set<() => void>>();
  return (name, waitMs) =>
    new Promise((resolve) => {
      const queue = queues.get(name) ?? new Set();
      let cancelTimeout: (() => void) | undefined;
      const release = (): void => {
        if (!queue.delete(grant)) return;
        const [next] = queue;
        if (next === undefined) queues.delete(name);
        else next();
      };
      const grant = (): void => {
        cancelTimeout?.();
        resolve(release);
      };
      const giveUp = (): void => {
        queue.delete(grant);
        resolve(null);
      };
      queues.set(name, queue.add(grant));
      if (queue.size === 1) grant();
      else if (waitMs === 0) giveUp();
      else if (waitMs !== Infinity) cancelTimeout = clock.after(waitMs, giveUp);
    });
}

const requestWebLock = (name: string, options: LockOptions): ReturnType<RequestLock> =>
  new Promise((resolve, reject) => {
    const hold = (lock: Lock | null): Promise<void> | undefined => {
      if (lock !== null) return new Promise((release) => resolve(release));
      resolve(null);
      return undefined;
    };
    withLock(navigator.locks, name, options, hold).catch(reject);
  });

export function browserLocks(clock: Clock): RequestLock {
  const fallback = localLocks(clock);
  return async (name, waitMs) => {
    try {
      if (waitMs === Infinity) return await requestWebLock(name, {});
      const waited =
        waitMs === 0 ? null : await requestWebLock(name, { signal: AbortSignal.timeout(waitMs) }).catch(() => null);
      // A busy browser can miss the deadline for a free lock, so a timeout does not show that it is held.
      return waited ?? (await requestWebLock(name, { ifAvailable: true }));
    } catch {
      return fallback(name, waitMs);
    }
  };
}
