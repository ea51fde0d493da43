/** Chooses and locks the database of a tab that is its own member (`member: 'tab'`). */
import { RaftError } from '../errors.ts';
import type { StoreLock } from '../host/platform.ts';
import { databasePrefix, reservationLock, tabDatabaseLock } from '../storage/indexeddb/database-names.ts';
import {
  awaitRelease,
  frameNames,
  isAnyHeld,
  isReservedElsewhere,
  ownReservations,
  reserve,
} from './frame-reservations.ts';
import { requestLock } from './web-locks.ts';
import { originStorage, tabStorage, type WebStorage } from './web-storage.ts';

/** The `sessionStorage` key for the number of this tab's database. */
const tabKey = 'flotilla.slot';

/** The `localStorage` key for the number of the most recently closed database. */
const closedLastKey = 'flotilla.closed';

/** How long a reloaded tab waits for its database, whose lock the previous page may still be releasing. */
const reloadGraceMs = 2000;

/** The maximum number of per-tab databases, chosen to exceed any realistic number of tabs. */
const maxTabDatabases = 1000;

/** The global object. A worker has neither `top` nor `window`. */
const scope = globalThis as { readonly name?: string; readonly top?: unknown; readonly window?: unknown };

const isFrame = (): boolean => scope.top !== scope.window;
const nameOf = (number: number): string => `${databasePrefix}${number}`;

/** The frames of a tab share its `sessionStorage`, so a frame with a name has a key of its own. */
const rememberedKey = (): string => (isFrame() && scope.name ? `${tabKey}.${scope.name}` : tabKey);

/** The number of the database that this page has locked. */
let current: number | null = null;
let preferred: number | null = null;

export const currentTabDatabase = (): number | null => current;

/** Names the database that `takeDatabase` tries before all others, because it has the group that the page wants. */
export function preferTabDatabase(number: number | null): void {
  preferred = number;
}

export interface LockedDatabase {
  readonly name: string;
  readonly lock: StoreLock;
}

/**
 * Locks a database for a tab that is its own host (`member: 'tab'`). A reloaded tab gets its previous database. A new
 * tab takes an unused one, which brings back the member of a closed tab, or otherwise creates one. The most recently
 * closed database is tried first: it has the latest state, and may hold the only remaining voter. The database of
 * a frame is reserved for its tab. A new frame there may take that of a removed one, because some pages generate
 * their frames' names.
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
  await renewReservations();
  const wanted = preferred;
  if (wanted !== null && !isOfAnotherFrame(wanted, key)) {
    const database = await take(wanted, key, { ifAvailable: true });
    if (database !== null) return database;
  }
  // Before 0.5, a frame used the tab's key.
  const remembered = readNumber(tabStorage, key) ?? readNumber(tabStorage, tabKey);
  if (remembered !== null) {
    const signal = AbortSignal.timeout(reloadGraceMs);
    await awaitRelease(nameOf(remembered), signal);
    const database = await take(remembered, key, signal.aborted ? { ifAvailable: true } : { signal });
    if (database !== null) return database;
  }
  for (const number of candidates()) {
    if (isOfAnotherFrame(number, key)) continue;
    const database = await take(number, key, { ifAvailable: true });
    if (database !== null) return database;
  }
  throw new RaftError('STORAGE_IN_USE', `all ${maxTabDatabases} databases of this origin are in use: close some tabs`);
}

/** Returns the databases that the named frames of this tab have used. */
function databasesOfFrames(): readonly string[] {
  const keys = [...tabStorage.keys()].filter((key) => key.startsWith(`${tabKey}.`));
  return keys.flatMap((key) => readNumber(tabStorage, key) ?? []).map(nameOf);
}

function isOfAnotherFrame(number: number, ownKey: string): boolean {
  const keys = frameNames().map((name) => `${tabKey}.${name}`);
  return keys.some((key) => key !== ownKey && readNumber(tabStorage, key) === number);
}

/** A reload ends the tab's reservations, also those of frames that are closed and cannot renew their own. */
async function renewReservations(): Promise<void> {
  for (const name of databasesOfFrames()) {
    if (ownReservations().has(name)) continue;
    if (!(await isAnyHeld(reservationLock(name), tabDatabaseLock(name)))) await reserve(name);
  }
}

function* candidates(): Generator<number> {
  const closedLast = readNumber(originStorage, closedLastKey);
  if (closedLast !== null) yield closedLast;
  for (let number = 1; number <= maxTabDatabases; number++) yield number;
}

function readNumber(storage: WebStorage, key: string): number | null {
  const number = Number(storage.get(key) ?? 0);
  return Number.isSafeInteger(number) && number > 0 ? number : null;
}

/** Locks a database, and remembers it under `key`. Returns null if it is in use, or reserved by another tab. */
async function take(number: number, key: string, options: LockOptions): Promise<LockedDatabase | null> {
  const name = nameOf(number);
  let isTaken = false;
  const released = (): void => {
    if (!isTaken) return;
    originStorage.set(closedLastKey, String(number));
    current = null;
  };
  const lock = await requestLock(navigator.locks, tabDatabaseLock(name), options, () => released);
  if (lock === null) return null;
  // Checked under the lock, because a frame reserves its database before it releases that lock.
  if (await isReservedElsewhere(name)) {
    lock.release();
    return null;
  }
  isTaken = true;
  current = number;
  if (readNumber(tabStorage, key) !== number) tabStorage.set(key, String(number));
  if (isFrame()) await reserve(name);
  return { name, lock };
}
