/** Prepares the `database` option for the host of a tab. */
import { RaftError } from '../errors.ts';
import { borrowDatabase, validateCustomDatabase } from '../storage/borrowed-database.ts';
import type { Database } from '../storage/database.ts';
import { requestLock } from './web-locks.ts';

/** How long to wait for the lock, which a page that was just reloaded may still be releasing. */
const graceMs = 2000;

const inUse =
  'another tab is using this database, or another call in this tab with different options: close its groups first';

/**
 * Locks a custom database for one host, so that two tabs never run the same member. The lock is named after the
 * database's host id, and so covers every implementation. Closing the result releases it, but leaves `database` open.
 * @throws RaftError INVALID_ARGUMENT, STORAGE_IN_USE, NOT_SUPPORTED
 */
export async function lockDatabase(database: Database): Promise<Database> {
  const borrowed = borrowDatabase(validateCustomDatabase(database, 'database'));
  const options = { signal: AbortSignal.timeout(graceMs) };
  const lock = await requestLock(navigator.locks, `flotilla.host.${database.host}`, options, () => () => undefined);
  if (lock === null) throw new RaftError('STORAGE_IN_USE', inUse);
  return { ...borrowed, close: () => borrowed.close().finally(() => lock.release()) };
}
