/** Ensures that a custom database is open only once: in an origin with Web Locks, otherwise in this process. */
import { RaftError } from '../../errors.ts';

/** How long to wait for the lock, which a page that was just reloaded may still be releasing. */
const graceMs = 2000;

const heldInProcess = new Set<string>();

const inUse = (name: string): RaftError =>
  new RaftError('STORAGE_IN_USE', `the database "${name}" is open here or in another tab: close it there first`);

/**
 * Locks a name, and returns the function that releases it.
 * @throws RaftError STORAGE_IN_USE, NOT_SUPPORTED
 */
export async function lockName(name: string): Promise<() => void> {
  const locks = (globalThis.navigator as Partial<Navigator> | undefined)?.locks;
  if (locks === undefined) {
    if (heldInProcess.has(name)) throw inUse(name);
    heldInProcess.add(name);
    return () => void heldInProcess.delete(name);
  }
  return new Promise((resolve, reject) => {
    // In Node, `AbortSignal.timeout` would let the process exit during the wait.
    const waiting = new AbortController();
    const timer = setTimeout(() => waiting.abort(), graceMs);
    const hold = (): Promise<void> => new Promise((release) => resolve(() => release()));
    locks
      .request(`flotilla.database.${name}`, { signal: waiting.signal }, () => {
        clearTimeout(timer);
        return hold();
      })
      .catch((cause: unknown) => {
        clearTimeout(timer);
        const failure = `the Web Locks request failed: ${String(cause)}`;
        reject(waiting.signal.aborted ? inUse(name) : new RaftError('NOT_SUPPORTED', failure, { cause }));
      });
  });
}
