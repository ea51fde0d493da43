/** Implements `SyncEnvironment.lock`: with Web Locks, or within one page where those are missing or blocked. */
import type { Clock } from '../clock.ts';
import { withLock } from '../with-lock.ts';
import type { SyncEnvironment } from './environment.ts';

type RequestLock = SyncEnvironment['lock'];

export function localLocks(clock: Clock): RequestLock {
  /** The requests for each lock. The first one holds it. */
  const queues = new Map<string, Set<() => void>>();
  return (name, wait, mode) =>
    new Promise((resolve) => {
      if (mode === 'shared') {
        resolve(() => undefined);
        return;
      }
      const queue = queues.get(name) ?? new Set();
      let stopWaiting: (() => void) | undefined;
      const release = (): void => {
        if (!queue.delete(grant)) return;
        const [next] = queue;
        if (next === undefined) queues.delete(name);
        else next();
      };
      const grant = (): void => {
        stopWaiting?.();
        resolve(release);
      };
      const giveUp = (): void => {
        queue.delete(grant);
        resolve(null);
      };
      queues.set(name, queue.add(grant));
      if (queue.size === 1) grant();
      else if (typeof wait === 'number' ? wait === 0 : wait.aborted) giveUp();
      else if (typeof wait !== 'number') {
        wait.addEventListener('abort', giveUp);
        stopWaiting = () => wait.removeEventListener('abort', giveUp);
      } else if (wait !== Infinity) stopWaiting = clock.after(wait, giveUp);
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
  return async (name, wait, mode) => {
    const request = (options: LockOptions) => requestWebLock(name, { ...options, ...(mode && { mode }) });
    try {
      if (typeof wait !== 'number') return await request({ signal: wait });
      if (wait === Infinity) return await request({});
      const waited = wait === 0 ? null : await request({ signal: AbortSignal.timeout(wait) }).catch(() => null);
      // A busy browser can miss the deadline for a free lock, so a timeout does not show that it is held.
      return waited ?? (await request({ ifAvailable: true }));
    } catch {
      return typeof wait !== 'number' && wait.aborted ? null : fallback(name, wait, mode);
    }
  };
}
