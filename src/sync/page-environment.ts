/**
 * Implements `SyncEnvironment` with the globals of a page or a worker. Elsewhere it has no storage, events or reloads.
 */
import { deleteDraftsOfTab, groupOfMark, memoryErasers, textStorage } from '../browser/kept-text.ts';
import type { Clock } from '../clock.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { callListener } from '../observable.ts';
import { systemClock } from '../system-clock.ts';
import { PageFields } from './drafts/edited-fields.ts';
import type { PageEvent, SyncEnvironment, TabNote, TextStorage } from './environment.ts';
import { browserLocks, localLocks } from './page-locks.ts';
import { createPageMemory } from './page-memory.ts';
import { pageReloads } from './page-reloads.ts';
import { pageOutlets } from './people/link-outlets.ts';

const channelName = 'flotilla.sync';

/** Returns the event for a message on the channel; null for a message that this release does not know. */
function eventOf(data: unknown): PageEvent | null {
  if (isGroupId(data)) return { kind: 'broadcast', group: data };
  const { group, kind, aheadMs, id, isOwn } = Object(data) as Record<string, unknown>;
  if (!isGroupId(group)) return null;
  const eventWith = (note: TabNote): PageEvent => ({ kind: 'note', group, note });
  if (kind === 'clock-wanted' || kind === 'switch-wanted') return eventWith({ kind });
  if (kind === 'clock' && typeof aheadMs === 'number' && Number.isFinite(aheadMs)) return eventWith({ kind, aheadMs });
  return kind === 'draft-wanted' && typeof id === 'string' ? eventWith({ kind, id, isOwn: isOwn === true }) : null;
}

/** Passes events to the listeners. Its channel is closed while it has none, and in the back-forward cache. */
class PageEvents {
  readonly #listeners = new Set<(event: PageEvent) => void>();
  #channel: BroadcastChannel | undefined;
  #isSuspended = false;

  listen(listener: (event: PageEvent) => void, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    this.#updateChannel();
    signal.addEventListener('abort', () => {
      this.#listeners.delete(listener);
      this.#updateChannel();
    });
  }

  emit(event: PageEvent): void {
    if (event.kind === 'suspend' || event.kind === 'resume') {
      this.#isSuspended = event.kind === 'suspend';
      this.#updateChannel();
    }
    for (const listener of [...this.#listeners]) {
      if (this.#listeners.has(listener)) callListener(systemClock, listener, event);
    }
  }

  broadcast(group: GroupId, note?: TabNote): void {
    const channel = this.#channel ?? this.#openChannel();
    channel?.postMessage(note === undefined ? group : { group, ...note });
    if (channel !== this.#channel) channel?.close();
  }

  #openChannel(): BroadcastChannel | undefined {
    try {
      const channel = new BroadcastChannel(channelName);
      channel.onmessage = ({ data }: MessageEvent<unknown>) => {
        const event = eventOf(data);
        if (event !== null) this.emit(event);
      };
      return channel;
    } catch {
      // The API is missing or blocked. Tabs still read again when they get the focus.
      return undefined;
    }
  }

  #updateChannel(): void {
    if (this.#listeners.size > 0 && !this.#isSuspended) {
      this.#channel ??= this.#openChannel();
    } else {
      this.#channel?.close();
      this.#channel = undefined;
    }
  }
}

function inertEnvironment(clock: Clock): SyncEnvironment {
  const nothing = (): void => undefined;
  const noStorage: TextStorage = { keys: () => [], get: () => null, set: () => false, delete: nothing };
  return {
    clock,
    siteHost: null,
    localStorage: noStorage,
    sessionStorage: noStorage,
    fields: {
      count: () => 0,
      mayHaveInput: () => false,
      isBlurring: () => false,
      setBlocked: nothing,
      submitted: nothing,
    },
    reloads: {
      count: () => 0,
      pageAgeMs: () => 0,
      reload: nothing,
      confirm: () => false,
      findBuild: () => Promise.resolve(false),
    },
    memory: createPageMemory(),
    isHidden: () => false,
    randomId: () => crypto.randomUUID(),
    lock: localLocks(clock),
    broadcast: nothing,
    listen: nothing,
  };
}

/** Returns what a worker has too. */
function workerEnvironment(events: PageEvents): SyncEnvironment {
  const clock: Clock = { ...systemClock, later: (callback) => void systemClock.after(0, callback) };
  const inert = inertEnvironment(clock);
  memoryErasers.add((group) => inert.memory.erase(group));
  return {
    ...inert,
    siteHost: location.host,
    lock: browserLocks(clock),
    broadcast: (group, note) => events.broadcast(group, note),
    listen: (listener, signal) => events.listen(listener, signal),
  };
}

function windowEnvironment(events: PageEvents): SyncEnvironment {
  const shared = workerEnvironment(events);
  const session = textStorage(() => sessionStorage);
  document.addEventListener('visibilitychange', () => events.emit({ kind: 'visibility' }));
  window.addEventListener('online', () => events.emit({ kind: 'online' }));
  window.addEventListener('focus', () => events.emit({ kind: 'focus' }));
  window.addEventListener('pagehide', () => events.emit({ kind: 'suspend' }));
  window.addEventListener('pageshow', () => events.emit({ kind: 'resume' }));
  window.addEventListener('storage', ({ key, newValue }) => {
    if (key === null) return;
    const isDeleted = newValue === null;
    // Another tab has deleted a group, which this page may have closed earlier.
    const group = groupOfMark(key);
    if (isDeleted && group !== undefined) deleteDraftsOfTab({ ...shared, sessionStorage: session }, group);
    events.emit({ kind: 'storage', key, isDeleted });
  });
  return {
    ...shared,
    localStorage: textStorage(() => localStorage),
    sessionStorage: session,
    fields: new PageFields(shared.clock, () => events.emit({ kind: 'fields' })),
    reloads: pageReloads(session),
    outlets: pageOutlets(shared.clock),
    isHidden: () => document.hidden,
  };
}

let ofBrowser: SyncEnvironment | undefined;
const ofClocks = /* @__PURE__ */ new WeakMap<Clock, SyncEnvironment>();

/** Returns the page's one environment. The first call starts to watch its fields. */
export function pageEnvironment(clockOutsideBrowser: Clock = systemClock): SyncEnvironment {
  if (typeof location !== 'undefined') {
    const create = typeof document === 'undefined' ? workerEnvironment : windowEnvironment;
    return (ofBrowser ??= create(new PageEvents()));
  }
  const environment = ofClocks.get(clockOutsideBrowser) ?? inertEnvironment(clockOutsideBrowser);
  ofClocks.set(clockOutsideBrowser, environment);
  return environment;
}
