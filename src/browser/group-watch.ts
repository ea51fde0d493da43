/**
 * Implements `watchGroups`. It reads the list again whenever a tab announces a write that can change it, and passes the
 * groups that have something to send to a `WaitingSender`. It keeps no database open between two readings.
 */
import { type ScopedClock, scoped } from '../clock.ts';
import type { Host } from '../host/host.ts';
import type { UseHost } from '../host/public-api.ts';
import { mayVisit } from '../host/sending-visit.ts';
import { countListed, describeStored, type ListedGroup, listRecords } from '../host/stored-groups.ts';
import type { GroupId } from '../ids.ts';
import { differenceOf } from '../machine/data/plain-difference.ts';
import { derivedStore, Observable, type ReadableStore } from '../observable.ts';
import { Backoff } from '../retry.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import { listChangesName } from '../storage/indexeddb/list-changes.ts';
import { keptChanges } from '../storage/kept-table-of.ts';
import { systemClock } from '../system-clock.ts';
import { isMobileDevice } from '../transport/device.ts';
import { watchNetwork } from './page-network.ts';
import { signOutName, type SignOutRequest } from './recent-sign-outs.ts';
import { type SenderInit, WaitingSender } from './waiting-sender.ts';

/** An entry in the list of `watchGroups`. Its `waiting` includes the changes that `trackSync` keeps. */
export interface WatchedGroup extends ListedGroup {
  /** How many of the `waiting` changes have failed. The group's sync status shows them when its user opens it. */
  readonly refused: number;
}

/** The result of `watchGroups`: the groups, most recently used first, or null until they have been read. */
export interface GroupWatch extends ReadableStore<readonly WatchedGroup[] | null> {
  /** Stops sending and updating the list. Unsent changes stay stored. */
  readonly close: () => void;
}

/** The shortest time between two readings while somebody sees the list, and otherwise. */
const shownPauseMs = 250;
const unseenPauseMs = 1000;
/** How long no visit starts after a sign-out has stopped the tabs. It covers the deletion. */
const signOutMs = 10_000;

interface WatchInit extends Omit<SenderInit, 'clock' | 'visited'> {
  readonly useHost: UseHost;
  readonly signal: AbortSignal | undefined;
}

interface Counts {
  /** Whether an outbox has a command, even one that has already run. */
  readonly hasCommands: boolean;
  readonly unsent: number;
  readonly kept: number;
  readonly refused: number;
}

async function count(database: Database, record: GroupRecord): Promise<Counts> {
  // In this order, a command that fails meanwhile is counted twice for a moment, instead of looking saved.
  const hasCommands = (await database.waiting(record.group, storeOf(record))) > 0;
  const unsent = hasCommands ? await countListed(database, record) : 0;
  const rows = await keptChanges(database, record.group);
  return {
    hasCommands,
    unsent,
    kept: rows.length,
    refused: rows.filter(({ review }) => review?.fate !== 'waiting').length,
  };
}

class Watcher {
  readonly list: Observable<readonly WatchedGroup[] | null>;
  subscribers = 0;
  readonly #init: WatchInit;
  readonly #clock: ScopedClock = scoped(systemClock);
  readonly #sender: WaitingSender;
  readonly #closing = new AbortController();
  readonly #retries = new Backoff(1000, 60_000);
  /** The counts of the groups for which no write has been announced since. */
  readonly #counts = new Map<GroupId, Promise<Counts>>();
  #groups: readonly WatchedGroup[] | null = null;
  /** Empty while the page is cached, and after `close`. */
  #channels: readonly BroadcastChannel[] = [];
  /** `busy` during a reading and the pause after it; `outdated` if another one must follow. */
  #reading: 'idle' | 'busy' | 'outdated' = 'idle';
  /** Cancels the wait for a sign-out; null if there is none. */
  #cancelSignOutWait: (() => void) | null = null;

  constructor(init: WatchInit) {
    this.#init = init;
    this.list = new Observable(() => this.#groups, this.#clock);
    this.#sender = new WaitingSender({ ...init, clock: this.#clock, visited: (group) => this.#changed(group) });
  }

  start(): void {
    const { signal } = this.#closing;
    this.#init.signal?.addEventListener('abort', () => this.close(), { signal });
    // A page with a lock cannot be cached.
    addEventListener('pagehide', () => this.#suspend(), { signal });
    addEventListener('pageshow', () => this.#listen(), { signal });
    document.addEventListener('visibilitychange', () => this.#maySend || this.#sender.stop(), { signal });
    watchNetwork((event) => {
      if (event === 'offline') return;
      this.#sender.retryNow();
      this.readAll();
    }, signal);
    this.#listen();
    this.readAll();
  }

  #listen(): void {
    if (this.#channels.length > 0) return;
    const changes = new BroadcastChannel(listChangesName);
    changes.onmessage = ({ data }: MessageEvent<GroupId>) => this.#changed(data);
    const signOuts = new BroadcastChannel(signOutName);
    signOuts.onmessage = ({ data }: MessageEvent<SignOutRequest>) => data.kind === 'stop' && this.#awaitSignOut();
    this.#channels = [changes, signOuts];
  }

  /** A visit that opened a group between the stop and its deletion would make the sign-out fail. */
  #awaitSignOut(): void {
    this.#sender.stop();
    this.#cancelSignOutWait?.();
    this.#cancelSignOutWait = this.#clock.after(signOutMs, () => {
      this.#cancelSignOutWait = null;
      this.readAll();
    });
  }

  /** Only tabs that share IndexedDB can hand a group over. A hidden phone would freeze with the locks of its visits. */
  get #maySend(): boolean {
    const { storage, member } = this.#init.hostOptions;
    const isActive = this.#channels.length > 0 && this.#cancelSignOutWait === null;
    const mayFreeze = document.visibilityState === 'hidden' && isMobileDevice(globalThis);
    return storage === 'indexeddb' && member === 'browser' && isActive && !mayFreeze;
  }

  #changed(group: GroupId): void {
    this.#counts.delete(group);
    void this.#readSoon();
  }

  /** Also finds what was not announced: by an earlier release, in other storage, or while the page was cached. */
  readAll(): void {
    this.#counts.clear();
    void this.#readSoon();
  }

  async #readSoon(): Promise<void> {
    if (this.#channels.length === 0) return;
    if (this.#reading !== 'idle') {
      this.#reading = 'outdated';
      return;
    }
    this.#reading = 'busy';
    let pauseMs: number;
    try {
      await this.#init.useHost((host) => this.#read(host));
      this.#retries.reset();
      pauseMs = this.subscribers > 0 && document.visibilityState === 'visible' ? shownPauseMs : unseenPauseMs;
    } catch {
      // The last list stands. Opening or creating a group reports what is wrong with the storage.
      this.readAll();
      pauseMs = this.#retries.next();
    }
    this.#clock.after(pauseMs, () => {
      const isOutdated = this.#reading === 'outdated';
      this.#reading = 'idle';
      if (isOutdated) void this.#readSoon();
    });
  }

  async #read(host: Host): Promise<void> {
    const { database, shared } = host.internals().groups.platform;
    const records = (await listRecords(host, false)).filter(({ machine }) => machine === this.#init.machine.name);
    const counted = await Promise.all(
      records.map(async (record) => {
        const counts = this.#counts.get(record.group) ?? count(database, record);
        this.#counts.set(record.group, counts);
        return { record, ...(await counts) };
      }),
    );
    if (this.#closing.signal.aborted) return;
    const groups = counted.map(({ record, unsent, kept, refused }) => ({
      ...describeStored(record, unsent + kept),
      refused,
    }));
    if (differenceOf(this.#groups, groups) !== null) this.#groups = groups;
    this.list.changed();
    const toSend = counted.filter(({ record, hasCommands }) => hasCommands && mayVisit(record));
    if (shared !== undefined && this.#maySend) this.#sender.update(toSend.map(({ record }) => record.group));
  }

  #suspend(): void {
    for (const channel of this.#channels) channel.close();
    this.#channels = [];
    this.#sender.stop();
  }

  close(): void {
    this.#closing.abort();
    this.#suspend();
    this.#clock.close();
  }
}

/** Returns a watch whose list stays null. */
export function idleWatch(): GroupWatch {
  const { getSnapshot, subscribe } = derivedStore(new Observable(() => null, systemClock), () => null);
  return { getSnapshot, subscribe, close: () => undefined };
}

/** See `watchGroups` in `index.ts`. */
export function startGroupWatch(init: WatchInit): GroupWatch {
  const watcher = new Watcher(init);
  if (init.signal?.aborted !== true) watcher.start();
  const store = derivedStore(watcher.list, (groups) => groups);
  return {
    getSnapshot: store.getSnapshot,
    subscribe(listener) {
      const unsubscribe = store.subscribe(listener);
      let isSubscribed = true;
      if (watcher.subscribers++ === 0) watcher.readAll();
      return () => {
        unsubscribe();
        if (isSubscribed) watcher.subscribers--;
        isSubscribed = false;
      };
    },
    close: () => watcher.close(),
  };
}
