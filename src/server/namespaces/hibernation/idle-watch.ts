/**
 * Watches an open namespace, and reports when it has been quiet for a while and all its pages have consented (Z1, Z2).
 */
import type { Clock } from '../../../clock.ts';
import type { NamespaceServer } from '../namespace-server.ts';
import { isComparingStates, settledState } from './settled-groups.ts';

export interface IdleWatchInit<Socket> {
  readonly clock: Clock;
  readonly server: NamespaceServer;
  /** How long the namespace must be quiet. */
  readonly afterMs: number;
  /** Returns the signaling sockets of the pages. Each has one hold on `server`. */
  readonly pages: () => readonly Socket[];
  /** Sends `idle` to a page. */
  readonly ask: (page: Socket) => void;
  /** Called once, in the same task as the last check. */
  readonly idle: () => void;
}

const shortestCheckMs = 25;
const longestCheckMs = 1000;

/**
 * The namespace is in one of three states:
 *
 * - Active: its groups are not settled or are comparing their states, something other than a page holds it, or it has
 *   changed or been used within `afterMs`. No page is asked.
 * - Quiet: the pages are polled. While some withhold their consent, only those are asked again, and then all.
 * - Idle: the namespace is still quiet, every connected page has consented in the same poll, and none is bringing an
 *   expired group back. `idle` is called.
 *
 * A change of the `settledState` discards the poll, so a consent counts only for the state in which it was requested.
 */
export class IdleWatch<Socket> {
  readonly stop: () => void;
  readonly #init: IdleWatchInit<Socket>;
  /** The `settledState`, and since when it has been the same. */
  #quiet: { readonly state: string | null; readonly since: number };
  /** The last poll: the pages that were asked, and those of them that have not consented. */
  #poll: { readonly asked: ReadonlySet<Socket>; readonly awaited: Set<Socket> } | null = null;
  #polledAt: number;

  constructor(init: IdleWatchInit<Socket>) {
    const { clock, afterMs } = init;
    this.#init = init;
    this.#polledAt = clock.now();
    this.#quiet = { state: null, since: this.#polledAt };
    const checkMs = Math.max(shortestCheckMs, Math.min(longestCheckMs, afterMs / 10));
    this.stop = clock.every(checkMs, () => this.#tick());
  }

  #isQuiet(pages: readonly Socket[]): boolean {
    const { clock, server, afterMs } = this.#init;
    const state = settledState(server.core);
    if (state === null || state !== this.#quiet.state) {
      this.#quiet = { state, since: clock.now() };
      this.#poll = null;
    }
    if (state === null || !server.isHeldOnlyBy(pages.length) || isComparingStates(server.core)) return false;
    return clock.now() - Math.max(this.#quiet.since, server.usedAt) >= afterMs;
  }

  #tick(): void {
    const { clock, afterMs } = this.#init;
    const pages = this.#init.pages();
    if (!this.#isQuiet(pages) || pages.length === 0) return;
    // While a page withholds its consent, as one without hibernation always does, the others are not asked again.
    const objectors = pages.filter((page) => this.#poll?.awaited.has(page) === true);
    if (clock.now() - this.#polledAt < afterMs) return;
    this.#ask(objectors.length > 0 ? objectors : pages);
  }

  #ask(pages: readonly Socket[]): void {
    this.#polledAt = this.#init.clock.now();
    this.#poll = { asked: new Set(pages), awaited: new Set(pages) };
    for (const page of pages) this.#init.ask(page);
  }

  /** Records a page's consent. The namespace is idle when all pages have consented in one poll. */
  consented(page: Socket): void {
    const poll = this.#poll;
    if (poll?.awaited.delete(page) !== true || poll.awaited.size > 0) return;
    const pages = this.#init.pages();
    if (!this.#isQuiet(pages)) return;
    // O2: the wait for a browser with an expired group is not stored, and hibernation would stop its registration.
    if (this.#init.server.core.deps.expired.isReturning()) return;
    if (pages.some((each) => !poll.asked.has(each))) this.#ask(pages);
    else this.#init.idle();
  }
}
