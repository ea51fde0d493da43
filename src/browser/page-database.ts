/**
 * Takes the database of a page and its lock, and reports when the page is left or the lock is lost. Both can happen at
 * any time, even while the database is being opened. A page that comes back from the back-forward cache goes on, unless
 * it had a database of its own: another tab may have that now.
 */
import { RaftError } from '../errors.ts';
import type { StoreLock } from '../host/platform.ts';
import { requestLock } from './web-locks.ts';

/**
 * When the last tab of a site is closed, Firefox cancels the script that is running: most often our goodbye, in the
 * middle, and with it the vote that a leader of two leaves behind (W4). It may do so more than once, most often within
 * some milliseconds of `pagehide`. So other listeners come first, hold the page still for that time, and send the vote.
 * Where Firefox cancels one, the next goes on: on a busy machine, or when the whole browser quits, that comes later.
 */
const cancelMs = 50;
const mostCancels = 4;

export class PageStore {
  #database: PageDatabase | null = null;
  #end: RaftError | null = null;
  #ended: ((reason: RaftError) => void) | null = null;
  #leave: (() => void) | null = null;
  #away: (() => void) | null = null;
  #back: (() => void) | null = null;
  readonly #listening = new AbortController();

  private constructor(isLinked: () => boolean) {
    const { signal } = this.#listening;
    const outlast = ({ timeStamp, persisted }: PageTransitionEvent): void => {
      while (isLinked() && performance.now() < timeStamp + cancelMs);
      if (!persisted) this.#leave?.();
    };
    for (let i = 0; i < mostCancels && navigator.userAgent.includes('Firefox/'); i++) {
      addEventListener('pagehide', (event) => outlast(event), { signal });
    }
    addEventListener('pagehide', this.#onPageHide, { signal });
    addEventListener('pageshow', this.#onPageShow, { signal });
  }

  /**
   * Takes a store for this page, unless it needs none.
   * @param isLinked whether other browsers wait for the goodbye of this page
   * @throws RaftError NOT_SUPPORTED, STORAGE_IN_USE
   */
  static async take(needsStorage: boolean, isLinked: () => boolean): Promise<PageStore> {
    const page = new PageStore(isLinked);
    if (!needsStorage) return page;
    try {
      const database = await takeDatabase();
      // Another script has stolen it, which only a developer at a console does.
      database.lock.whenLost(() => {
        page.#over(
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

  /** The name of the database; null for a page without one. */
  get database(): string | null {
    return this.#database?.name ?? null;
  }

  /**
   * Calls back when the page is left or the lock is lost, or at once if that has happened already. A later callback
   * replaces an earlier one.
   * @param leave may be called before, several times: sends what others wait for
   */
  whenEnded(ended: (reason: RaftError) => void, leave: () => void): void {
    this.#ended = ended;
    this.#leave = leave;
    if (this.#end !== null) ended(this.#end);
  }

  /** Calls back when the page goes into the back-forward cache, where no code runs, and when it comes back. */
  whenCached(away: () => void, back: () => void): void {
    this.#away = away;
    this.#back = back;
  }

  readonly #onPageShow = ({ persisted }: PageTransitionEvent): void => {
    if (persisted) this.#back?.();
  };

  readonly #onPageHide = ({ persisted }: PageTransitionEvent): void => {
    if (persisted && this.#database === null) {
      this.#away?.();
      return;
    }
    // Other hosts notice closed links within milliseconds; without closing they need 5 to 15 s. And a page in the
    // back-forward cache must not keep the lock: another tab would wait for it until the browser discards the page.
    this.#over(new RaftError('CLOSED', 'the page was unloaded: reload it to continue'));
    this.#database?.lock.release();
  };

  #over(reason: RaftError): void {
    if (this.#end !== null) return;
    this.#end = reason;
    this.#ended?.(reason);
  }

  /** Gives the store to other tabs. */
  release(): void {
    this.#listening.abort();
    this.#database?.lock.release();
  }
}

/** In the session storage of a tab: the number of its database. */
const rememberedKey = 'flotilla.slot';

/** In the local storage of the origin: the number of the database that was closed last. */
const closedLastKey = 'flotilla.closed';

/** After a reload, the previous page may still be releasing the lock. */
const reloadGraceMs = 2000;

/** More than the number of tabs in any browser. */
const maxTabDatabases = 1000;

/** The database that all tabs share that are one member. */
export const sharedDatabase = 'flotilla-stores';

const databasePrefix = 'flotilla-';

export function isTabDatabase(name: string): boolean {
  if (name === sharedDatabase) return true;
  return name.startsWith(databasePrefix) && /^\d+$/.test(name.slice(databasePrefix.length));
}

interface PageDatabase {
  readonly name: string;
  readonly lock: StoreLock;
}

/**
 * Takes a database for this tab, which is a host of its own (`member: 'tab'`), with a lock, so that one tab uses it at
 * a time. A reloaded tab takes its database again. A new tab takes one that is not in use, so members of closed tabs
 * return; if all are in use, it creates the next. The one that was closed last comes first: it has the last state, and
 * may be the only voter that is left.
 * @throws RaftError NOT_SUPPORTED, STORAGE_IN_USE
 */
async function takeDatabase(): Promise<PageDatabase> {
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
    // The application has filled it: the next tab takes the first database that is free.
  }
}

function readNumber(storage: Storage, key: string): number | null {
  const number = Number(storage.getItem(key) ?? 0);
  return Number.isSafeInteger(number) && number > 0 ? number : null;
}

/** Null if another tab holds the lock. */
async function lock(number: number, options: LockOptions): Promise<PageDatabase | null> {
  const name = `${databasePrefix}${number}`;
  const held = await requestLock(navigator.locks, `${name}.host`, options, () => () => rememberClosed(number));
  return held && { name, lock: held };
}
