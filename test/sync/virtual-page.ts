/** The `SyncEnvironment` of tests: the pages of one browser in virtual time, with Web Storage, locks and broadcasts. */
import type { GroupId } from '../../src/ids.ts';
import type {
  EditedFields,
  PageEvent,
  PageMemory,
  Reloads,
  SyncEnvironment,
  TabNote,
  TextStorage,
} from '../../src/sync/environment.ts';
import { createPageMemory } from '../../src/sync/page-memory.ts';
import type { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { SimLocks } from '../../toolkit/world/tab-apis.ts';

/** What the pages of one browser share. */
export class VirtualPages {
  /** The contents of `localStorage`. */
  readonly stored: Map<string, string> = new Map();
  readonly locks: SimLocks = new SimLocks();
  readonly pages: VirtualPage[] = [];
  isStorageFull = false;
  /** False gives each later page its own locks, as in a browser without Web Locks. */
  hasLocks = true;
  losesBroadcasts = false;

  /** @param session the `session` of the page that this one replaces in its tab */
  open(clock: ProcessClock, session: Map<string, string> = new Map()): VirtualPage {
    const page = new VirtualPage(this, clock, session);
    this.pages.push(page);
    return page;
  }
}

export class VirtualPage implements SyncEnvironment {
  readonly clock: ProcessClock;
  /** The contents of `sessionStorage`. */
  readonly session: Map<string, string>;
  readonly localStorage: TextStorage;
  readonly sessionStorage: TextStorage;
  readonly memory: PageMemory = createPageMemory();
  readonly reloads: Reloads;
  siteHost: string | null = null;
  /** What `findBuild` resolves or rejects with. */
  siteBuild: string | false | Error = false;
  /** The user's answer to `confirm`. */
  confirms = true;
  /** The arguments of `reloads.reload`, `reloads.confirm` and `fields.submitted`. */
  readonly reloaded: string[] = [];
  readonly questions: string[] = [];
  readonly submissions: boolean[] = [];
  isBlurring = false;
  readonly fields: EditedFields = {
    count: () => this.#editedFields,
    mayHaveInput: () => this.#editedFields > 0,
    isBlurring: () => this.isBlurring,
    setBlocked: () => undefined,
    submitted: (isAccepted) => void this.submissions.push(isAccepted),
  };
  readonly #browser: VirtualPages;
  readonly #locks: LockManager;
  readonly #listeners = new Set<(event: PageEvent) => void>();
  readonly #cleanups: (() => void)[] = [];
  #editedFields = 0;
  #isHidden = false;
  #hasCrashed = false;
  #lastId = 0;

  constructor(browser: VirtualPages, clock: ProcessClock, session: Map<string, string>) {
    this.#browser = browser;
    this.clock = clock;
    this.session = session;
    this.localStorage = this.#storageOn(browser.stored, (event) => this.#tellOthers(event));
    this.sessionStorage = this.#storageOn(session, () => undefined);
    this.reloads = this.#newReloads();
    this.#locks = (browser.hasLocks ? browser.locks : new SimLocks()).of({
      after: (milliseconds, action) => void clock.after(milliseconds, action),
      atExit: (cleanup) => void this.#cleanups.push(cleanup),
    });
  }

  #storageOn(items: Map<string, string>, changed: (event: PageEvent) => void): TextStorage {
    return {
      keys: () => [...items.keys()],
      get: (key) => items.get(key) ?? null,
      set: (key, value) => {
        if (this.#hasCrashed || this.#browser.isStorageFull) return false;
        if (items.get(key) !== value) changed({ kind: 'storage', key, isDeleted: false });
        items.set(key, value);
        return true;
      },
      delete: (key) => {
        if (!this.#hasCrashed && items.delete(key)) changed({ kind: 'storage', key, isDeleted: true });
      },
    };
  }

  #newReloads(): Reloads {
    const loadedAt = this.clock.now();
    const atLoad = new Map(this.session);
    const count = (build: string): number => Number(atLoad.get(`reloads ${build}`) ?? 0);
    return {
      count,
      pageAgeMs: () => this.clock.now() - loadedAt,
      reload: (build) => {
        this.session.set(`reloads ${build}`, String(count(build) + 1));
        this.reloaded.push(build);
      },
      confirm: (question) => {
        this.questions.push(question);
        return this.confirms;
      },
      findBuild: () =>
        this.siteBuild instanceof Error ? Promise.reject(this.siteBuild) : Promise.resolve(this.siteBuild),
    };
  }

  isHidden(): boolean {
    return this.#isHidden;
  }

  setHidden(isHidden: boolean): void {
    this.#isHidden = isHidden;
    this.emit({ kind: 'visibility' });
  }

  setEditedFields(count: number): void {
    this.#editedFields = count;
    this.emit({ kind: 'fields' });
  }

  randomId(): string {
    return `page${this.#browser.pages.indexOf(this)}-${++this.#lastId}`;
  }

  lock(name: string, wait: number | AbortSignal, mode: LockMode = 'exclusive'): Promise<(() => void) | null> {
    return new Promise((resolve) => {
      if (this.#hasCrashed) return;
      const timeout = new AbortController();
      if (typeof wait === 'number' && wait > 0 && wait < Infinity) this.clock.after(wait, () => timeout.abort());
      const signal = typeof wait === 'number' ? timeout.signal : wait;
      const options = wait === 0 ? { mode, ifAvailable: true } : { mode, signal };
      const hold = (lock: Lock | null): Promise<void> => new Promise((release) => resolve(lock && (() => release())));
      this.#locks.request(name, options, hold).catch(() => resolve(null));
    });
  }

  broadcast(group: GroupId, note?: TabNote): void {
    if (this.#hasCrashed || this.#browser.losesBroadcasts) return;
    this.#tellOthers(note === undefined ? { kind: 'broadcast', group } : { kind: 'note', group, note });
  }

  #tellOthers(event: PageEvent): void {
    for (const page of this.#browser.pages) {
      if (page !== this) page.clock.after(0.5, () => page.emit(event));
    }
  }

  listen(listener: (event: PageEvent) => void, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener));
  }

  emit(event: PageEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  /** Ends the page's clock and its writes to Web Storage, and releases its locks. The test ends the page's host. */
  crash(): void {
    this.#hasCrashed = true;
    this.clock.end();
    for (const cleanup of this.#cleanups) cleanup();
  }
}
