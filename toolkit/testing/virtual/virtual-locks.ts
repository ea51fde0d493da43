/**
 * The store locks of a virtual browser: the real `WebLocks` on simulated locks and channels. They have no latency,
 * because virtual time stands still while a group opens.
 */
import { WebLocks } from '../../../src/browser/web-locks.ts';
import type { StoreLocks } from '../../../src/host/platform.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import { SimChannels, SimLocks, type TabProcess } from '../../world/tab-apis.ts';
import type { VirtualClock } from '../../world/virtual-clock.ts';

export class VirtualLocks {
  readonly #clock: VirtualClock;
  readonly #locks = new SimLocks();
  readonly #channels = new SimChannels();
  readonly #cleanups = new WeakMap<ProcessClock, (() => void)[]>();

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  of(tab: ProcessClock): StoreLocks {
    const cleanups = this.#cleanups.get(tab) ?? [];
    this.#cleanups.set(tab, cleanups);
    const atExit = (cleanup: () => void): void => void cleanups.push(cleanup);
    // Locks respond even if nothing steps the clock, and pings arrive even if it advances synchronously.
    const inMicrotask: TabProcess = {
      atExit,
      after: (_, action) => void Promise.resolve().then(() => tab.run(action)),
    };
    const inEvent: TabProcess = { atExit, after: (_, action) => tab.later(action) };
    return new WebLocks(this.#locks.of(inMicrotask), tab, {
      openChannel: (name) => this.#channels.open(inEvent, name),
      // With a session, opening a group could wait for the grace period of a reload.
      session: () => undefined,
      after: (milliseconds, callback) => this.#clock.after(milliseconds, () => tab.run(callback)),
    });
  }

  /** How many locks are held. */
  get held(): number {
    return this.#locks.held;
  }

  /** Releases the locks and cancels the lock requests of a crashed tab, as a browser does. */
  gone(tab: ProcessClock): void {
    for (const cleanup of this.#cleanups.get(tab)?.splice(0) ?? []) cleanup();
  }
}
