/**
 * Acquires a page's database and lock, and reports page lifecycle events and the loss of the lock. These can occur at
 * any time, even while the database is opening. A page resumes after the back-forward cache unless it had its own
 * database, which another tab may have taken since.
 */
import { RaftError } from '../errors.ts';
import type { StoreLock } from '../host/platform.ts';
import { requestLock } from './web-locks.ts';

/**
 * How long after `pagehide` a page in Firefox busy-waits before it sends its final messages. When a site's last tab
 * closes, Firefox aborts the running script, usually within milliseconds and sometimes repeatedly. That could lose the
 * vote that a departing leader of two voters grants in advance (W4). Extra listeners absorb these aborts: each waits
 * out this time and then sends the vote, and if one is aborted, the next takes over.
 */
const cancelMs = 50;
const maxCancels = 4;

export class PageDatabase {
  #database: LockedDatabase | null = null;
  #end: RaftError | null = null;
  #ended: ((reason: RaftError) => void) | null = null;
  #leave: (() => void) | null = null;
  #onSuspend: (() => void) | null = null;
  #onResume: (() => void) | null = null;
  readonly #listening = new AbortController();

  private constructor(isLinked: () => boolean) {
    const { signal } = this.#listening;
    const outlast = ({ timeStamp, persisted }: PageTransitionEvent): void => {
      while (isLinked() && performance.now() < timeStamp + cancelMs);
      if (!persisted) this.#leave?.();
    };
    for (let i = 0; i < maxCancels && navigator.userAgent.includes('Firefox/'); i++) {
      addEventListener('pagehide', (event) => outlast(event), { signal });
    }
    addEventListener('pagehide', this.#onPageHide, { signal });
    addEventListener('pageshow', this.#onPageShow, { signal });
  }

  /**
   * Starts listening for page lifecycle events and, if `needsStorage` is true, locks a database for this tab alone.
   * @param isLinked returns whether the page has open connections, whose peers need its final messages
   * @throws RaftError NOT_SUPPORTED, STORAGE_IN_USE
   */
  static async take(needsStorage: boolean, isLinked: () => boolean): Promise<PageDatabase> {
    const page = new PageDatabase(isLinked);
    if (!needsStorage) return page;
    try {
      const database = await takeDatabase();
      // The library never steals this lock, so another script has, for example from the developer console.
      database.lock.whenLost(() => {
        page.#terminate(
          new RaftError('STORAGE_IN_USE', 'this tab lost its storage lock, possibly to another tab: reload the page'),
        );
      });
      page.#database = database;
      if (page.#end !== null) database.lock.release();
      return page;
    } catch (error) {
      page.release();
      throw error;
    }
  }

  /** The name of this tab's own database, or null if it uses the shared database or none. */
  get database(): string | null {
    return this.#database?.name ?? null;
  }

  /**
   * Sets the callbacks for the end of the page, replacing any previous ones.
   * @param ended called when the page unloads, loses its lock, or enters the back-forward cache with its own database;
   *   immediately if that has already happened
   * @param leave sends the final messages to peers; may be called several times before `ended`
   */
  whenEnded(ended: (reason: RaftError) => void, leave: () => void): void {
    this.#ended = ended;
    this.#leave = leave;
    if (this.#end !== null) ended(this.#end);
  }

  /**
   * Sets the callbacks for entering (`onSuspend`) and leaving (`onResume`) the back-forward cache. A page with its own
   * database ends instead of being suspended.
   */
  whenCached(onSuspend: () => void, onResume: () => void): void {
    this.#onSuspend = onSuspend;
    this.#onResume = onResume;
  }

  readonly #onPageShow = ({ persisted }: PageTransitionEvent): void => {
    if (persisted) this.#onResume?.();
  };

  readonly #onPageHide = ({ persisted }: PageTransitionEvent): void => {
    if (persisted && this.#database === null) {
      this.#onSuspend?.();
      return;
    }
    // Close explicitly: peers notice a closed link within milliseconds, but need 5 to 15 s for a timeout. Also release
    // the lock, or another tab would wait for it until the browser discards the cached page.
    this.#terminate(new RaftError('CLOSED', 'the page was unloaded: reload it to continue'));
    this.#database?.lock.release();
  };

  #terminate(reason: RaftError): void {
    if (this.#end !== null) return;
    this.#end = reason;
    this.#ended?.(reason);
  }

  /** Removes the lifecycle listeners and releases the database for other tabs. */
  release(): void {
    this.#listening.abort();
    this.#database?.lock.release();
  }
}

/** The `sessionStorage` key for the number of this tab's database. */
const rememberedKey = 'flotilla.slot';

/** The `localStorage` key for the number of the most recently closed database. */
const closedLastKey = 'flotilla.closed';

/** How long a reloaded tab waits for its database, whose lock the previous page may still be releasing. */
const reloadGraceMs = 2000;

/** The maximum number of per-tab databases, chosen to exceed any realistic number of tabs. */
const maxTabDatabases = 1000;

/** The name of the database that all tabs share with `member: 'browser'`. */
export const sharedDatabase = 'flotilla-stores';

const databasePrefix = 'flotilla-';

export function isTabDatabase(name: string): boolean {
  if (name === sharedDatabase) return true;
  return name.startsWith(databasePrefix) && /^\d+$/.test(name.slice(databasePrefix.length));
}

interface LockedDatabase {
  readonly name: string;
  readonly lock: StoreLock;
}

/**
 * Locks a database for a tab that is its own host (`member: 'tab'`). A reloaded tab gets its previous database. A new
 * tab takes an unused one, which brings back the member of a closed tab, or otherwise creates one. The most recently
 * closed database is tried first: it has the latest state, and may hold the only remaining voter.
 * @throws RaftError NOT_SUPPORTED, STORAGE_IN_USE
 */
async function takeDatabase(): Promise<LockedDatabase> {
  const remembered = readNumber(sessionStorage, rememberedKey);
  if (remembered !== null) {
    const database = await lock(remembered, { signal: AbortSignal.timeout(reloadGraceMs) });
    if (database !== null) return database;
  }
  for (const number of candidates()) {
    const database = await lock(number, { ifAvailable: true });
    if (database === null) continue;
    sessionStorage.setItem(rememberedKey, String(number));
    return database;
  }
  throw new RaftError('STORAGE_IN_USE', `all ${maxTabDatabases} databases of this origin are in use: close some tabs`);
}

function* candidates(): Generator<number> {
  const closedLast = readNumber(localStorage, closedLastKey);
  if (closedLast !== null) yield closedLast;
  for (let number = 1; number <= maxTabDatabases; number++) yield number;
}

function rememberClosed(number: number): void {
  try {
    localStorage.setItem(closedLastKey, String(number));
  } catch {
    // `localStorage` is full. The next tab then takes the first free database.
  }
}

function readNumber(storage: Storage, key: string): number | null {
  const number = Number(storage.getItem(key) ?? 0);
  return Number.isSafeInteger(number) && number > 0 ? number : null;
}

/** Locks the per-tab database with this number. Returns null if another tab holds its lock. */
async function lock(number: number, options: LockOptions): Promise<LockedDatabase | null> {
  const name = `${databasePrefix}${number}`;
  const held = await requestLock(navigator.locks, `${name}.host`, options, () => () => rememberClosed(number));
  return held && { name, lock: held };
}
