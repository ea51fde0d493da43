/**
 * Decides when `watchGroups` visits the closed groups that have something to send (`host/sending-visit.ts`).
 *
 * One tab does this, for as long as any group has such commands. A group is `due`, in a visit, or waiting for its next
 * one. A group that a tab has open is only looked at, because that tab sends its commands.
 */
import type { Clock } from '../clock.ts';
import type { Host } from '../host/host.ts';
import type { StoreLock } from '../host/platform.ts';
import { type VisitRequest, visitToSend } from '../host/sending-visit.ts';
import type { GroupId } from '../ids.ts';
import { Backoff } from '../retry.ts';
import { type HostOptions, openBrowserHost } from './browser-host.ts';
import { nameOf, requestLock } from './web-locks.ts';

const maxVisits = 3;
const firstRetryMs = 5000;
const longestRetryMs = 60_000;
/** How often it checks whether a tab still has a group open. A tab that closes or crashes announces nothing. */
const openCheckMs = 1000;

export interface SenderInit extends Omit<VisitRequest, 'group'> {
  readonly clock: Clock;
  readonly hostOptions: HostOptions;
  /** Called after a visit, which may have found the list outdated. */
  readonly visited: (group: GroupId) => void;
}

interface Attempts {
  readonly backoff: Backoff;
  /** `cancel` ends the visit or the wait. */
  state: { readonly kind: 'due' } | { readonly kind: 'visiting' | 'waiting'; readonly cancel: () => void };
  /** Whether its commands are saved. Its visit may still be handing over a vote. */
  isSent: boolean;
}

export class WaitingSender {
  readonly #init: SenderInit;
  /** In the order of their next visits. */
  readonly #groups = new Map<GroupId, Attempts>();
  /** This tab's request to be the one that sends. */
  #turn: { readonly request: AbortController; lock?: StoreLock } | null = null;

  constructor(init: SenderInit) {
    this.#init = init;
  }

  /** Sets the groups that have something to send. */
  update(groups: readonly GroupId[]): void {
    const { clock } = this.#init;
    for (const [group, attempts] of this.#groups) {
      attempts.isSent = !groups.includes(group);
      if (attempts.isSent && attempts.state.kind !== 'visiting') this.#remove(group);
    }
    for (const group of groups) {
      if (this.#groups.has(group)) continue;
      const backoff = new Backoff(firstRetryMs, longestRetryMs, () => clock.random());
      this.#groups.set(group, { backoff, state: { kind: 'due' }, isSent: false });
    }
    this.#reconcile();
  }

  /** Ends all waits, because the network or the user has returned. */
  retryNow(): void {
    for (const attempts of this.#groups.values()) {
      attempts.backoff.reset();
      if (attempts.state.kind !== 'waiting') continue;
      attempts.state.cancel();
      attempts.state = { kind: 'due' };
    }
    this.#reconcile();
  }

  /** Ends all visits, and leaves the sending to other tabs until the next `update`. */
  stop(): void {
    for (const group of [...this.#groups.keys()]) this.#remove(group);
    this.#reconcile();
  }

  #remove(group: GroupId): void {
    const state = this.#groups.get(group)?.state;
    this.#groups.delete(group);
    if (state !== undefined && state.kind !== 'due') state.cancel();
  }

  #reconcile(): void {
    if (this.#groups.size === 0) {
      this.#turn?.request.abort();
      this.#turn?.lock?.release();
      this.#turn = null;
      return;
    }
    if (this.#turn === null) this.#requestTurn();
    if (this.#turn?.lock === undefined) return;
    let visits = [...this.#groups.values()].filter(({ state }) => state.kind === 'visiting').length;
    for (const [group, attempts] of [...this.#groups]) {
      if (attempts.state.kind === 'due' && visits++ < maxVisits) void this.#attempt(group, attempts);
    }
  }

  /** Each release of the rules has its own turn, because a tab with other code may be unable to send a command. */
  #requestTurn(): void {
    const { name, version, fingerprint = '' } = this.#init.machine;
    const request = new AbortController();
    const { signal } = request;
    this.#turn = { request };
    const granted = (lock: StoreLock | null): void => {
      if (lock === null || signal.aborted) {
        lock?.release();
        return;
      }
      this.#turn = { request, lock };
      this.#reconcile();
    };
    // Without Web Locks, groups are not shared between tabs, and no visit is possible.
    requestLock(navigator.locks, `flotilla.sender.${version}-${fingerprint}.${name}`, { signal }, () => () => undefined)
      .then(granted)
      .catch(() => undefined);
  }

  async #attempt(group: GroupId, attempts: Attempts): Promise<void> {
    const { clock, visited } = this.#init;
    const visit = new AbortController();
    attempts.state = { kind: 'visiting', cancel: () => visit.abort() };
    // The group's page reports a failure to open it.
    const wasOpen = await this.#visitIfClosed(group, visit).catch(() => false);
    if (this.#groups.get(group) !== attempts) return;
    this.#groups.delete(group);
    if (wasOpen) attempts.backoff.reset();
    else visited(group);
    if (!attempts.isSent) {
      const cancel = clock.after(wasOpen ? openCheckMs : attempts.backoff.next(), () => {
        attempts.state = { kind: 'due' };
        this.#reconcile();
      });
      attempts.state = { kind: 'waiting', cancel };
      this.#groups.set(group, attempts);
    }
    this.#reconcile();
  }

  /** Returns whether a tab had the group open. */
  async #visitIfClosed(group: GroupId, visit: AbortController): Promise<boolean> {
    const { machine, options, hostOptions } = this.#init;
    const { held = [] } = await navigator.locks.query();
    if (held.some(({ name }) => name === nameOf(group))) return true;
    const ended = Promise.withResolvers<void>();
    const listener = { idle: () => undefined, closed: (released?: Promise<void>) => ended.resolve(released) };
    const host: Host = await openBrowserHost(hostOptions, listener, { isVisit: true });
    const end = (): void => host.close();
    visit.signal.addEventListener('abort', end);
    try {
      // The timers of a closed host never fire.
      if (!visit.signal.aborted)
        await Promise.race([visitToSend(host, { group, machine, options }, end), ended.promise]);
    } finally {
      end();
    }
    await ended.promise;
    return false;
  }
}
