/** Chooses and locks the database of a tab that is its own member (`member: 'tab'`). */
import { RaftError } from '../errors.ts';
import type { StoreLock } from '../host/platform.ts';
import { databasePrefix, tabDatabaseLock } from './database-names.ts';
import { requestLock } from './web-locks.ts';

/** The `sessionStorage` key for the number of this tab's database. */
const tabKey = 'flotilla.slot';

/** The `localStorage` key for the number of the most recently closed database. */
const closedLastKey = 'flotilla.closed';

/** How long a reloaded tab waits for its database, whose lock the previous page may still be releasing. */
const reloadGraceMs = 2000;

/** The maximum number of per-tab databases, chosen to exceed any realistic number of tabs. */
const maxTabDatabases = 1000;

/** The global object. A worker has neither `sessionStorage` nor `localStorage`, and takes the first free database. */
const scope = globalThis as Partial<typeof globalThis>;

/** The frames of a tab share its `sessionStorage`, so a frame with a name has a key of its own. */
function rememberedKey(): string {
  const { name, top, window } = scope as { readonly name?: string; readonly top?: unknown; readonly window?: unknown };
  return top === window || !name ? tabKey : `${tabKey}.${name}`;
}

export interface LockedDatabase {
  readonly name: string;
  readonly lock: StoreLock;
}

/**
 * Locks a database for a tab that is its own host (`member: 'tab'`). A reloaded tab gets its previous database. A new
 * tab takes an unused one, which brings back the member of a closed tab, or otherwise creates one. The most recently
 * closed database is tried first: it has the latest state, and may hold the only remaining voter.
 * @param lost called if the tab loses the lock
 * @throws RaftError NOT_SUPPORTED, STORAGE_IN_USE
 */
export async function takeDatabase(lost: (reason: RaftError) => void): Promise<LockedDatabase> {
  const database = await lockFirstFree();
  // The library never steals this lock, so another script has, for example from the developer console.
  database.lock.whenLost(() => {
    lost(new RaftError('STORAGE_IN_USE', 'this tab lost its storage lock, possibly to another tab: reload the page'));
  });
  return database;
}

async function lockFirstFree(): Promise<LockedDatabase> {
  const key = rememberedKey();
  // Before 0.5, a frame used the tab's key.
  const remembered = readNumber(scope.sessionStorage, key) ?? readNumber(scope.sessionStorage, tabKey);
  if (remembered !== null) {
    const database = await lock(remembered, { signal: AbortSignal.timeout(reloadGraceMs) });
    if (database !== null) return remember(key, remembered, database);
  }
  for (const number of candidates()) {
    const database = await lock(number, { ifAvailable: true });
    if (database !== null) return remember(key, number, database);
  }
  throw new RaftError('STORAGE_IN_USE', `all ${maxTabDatabases} databases of this origin are in use: close some tabs`);
}

function remember(key: string, number: number, database: LockedDatabase): LockedDatabase {
  if (readNumber(scope.sessionStorage, key) !== number) scope.sessionStorage?.setItem(key, String(number));
  return database;
}

function* candidates(): Generator<number> {
  const closedLast = readNumber(scope.localStorage, closedLastKey);
  if (closedLast !== null) yield closedLast;
  for (let number = 1; number <= maxTabDatabases; number++) yield number;
}

function rememberClosed(number: number): void {
  try {
    scope.localStorage?.setItem(closedLastKey, String(number));
  } catch {
    // `localStorage` is full. The next tab then takes the first free database.
  }
}

function readNumber(storage: Storage | undefined, key: string): number | null {
  const number = Number(storage?.getItem(key) ?? 0);
  return Number.isSafeInteger(number) && number > 0 ? number : null;
}

/** Locks the per-tab database with this number. Returns null if another tab holds its lock. */
async function lock(number: number, options: LockOptions): Promise<LockedDatabase | null> {
  const name = `${databasePrefix}${number}`;
  const held = await requestLock(navigator.locks, tabDatabaseLock(name), options, () => () => rememberClosed(number));
  return held && { name, lock: held };
}
