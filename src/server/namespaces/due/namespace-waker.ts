/** Opens the names whose wake time has come. At the edge, each object's alarm does that instead. */
import type { Clock } from '../../../clock.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import { isOutage } from '../attempt.ts';
import { forEachName } from '../for-each-namespace.ts';
import type { NameRegistry } from '../namespace-registry.ts';
import type { WorkSource } from '../namespace-store.ts';
import type { NamedServer } from '../namespace-server.ts';
import type { ServerLog } from '../problem-log.ts';

export interface NameWakerInit {
  readonly clock: Clock;
  readonly names: NameRegistry;
  readonly log: ServerLog;
}

/** Other processes write to the index, and the wall clock can jump, so a single timer would not do. */
const tickMs = 1000;
/** A suspended database gets this long to resume. */
const resumeMs = 15_000;
/** How long a group that opens slowly delays the next name. */
const turnMs = 1000;
const retryMs = 10_000;

export class NameWaker implements WorkSource {
  readonly #init: NameWakerInit;
  readonly #stopTimer: () => void;
  /** When each name that has failed to open is tried again. */
  readonly #retryAt = new Map<string, number>();
  /** When a pause of the heartbeat must end, in Unix milliseconds. */
  #resumeAt = Infinity;
  #isRunning = false;
  #isStopped = false;

  constructor(init: NameWakerInit) {
    this.#init = init;
    this.#stopTimer = init.clock.every(tickMs, () => this.#tick());
    init.clock.later(() => this.#tick());
  }

  async hasWork(): Promise<boolean> {
    const { clock, names } = this.#init;
    // No other process could report a new wake time to this one.
    if (!names.hasAddress) return true;
    this.#resumeAt = ((await names.store.nextWakeAt()) ?? Infinity) - resumeMs;
    return this.#resumeAt <= clock.wallTime();
  }

  #tick(): void {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    // The store logs its outage, and the next tick tries again.
    void this.#wakeDue()
      .catch(() => undefined)
      .finally(() => (this.#isRunning = false));
  }

  async #wakeDue(): Promise<void> {
    const { clock, names } = this.#init;
    const { cluster } = names.store;
    if (cluster?.isPaused === true) {
      if (clock.wallTime() < this.#resumeAt) return;
      await cluster.wake();
    }
    if (names.delegates.length > 0) return;
    for (const [name, at] of this.#retryAt) if (at <= clock.now()) this.#retryAt.delete(name);
    await forEachName(await names.store.namesToWake(clock.wallTime()), (name) => this.#wake(name));
  }

  async #wake(name: string): Promise<void> {
    const { clock, names, log } = this.#init;
    // An open name watches its own time.
    if (names.find(name) !== null || this.#retryAt.has(name)) return;
    try {
      await names.use(name, (server) => this.#start(server), { isVisit: false });
    } catch (error) {
      if (this.#isStopped || (names.store.cluster !== undefined && isOutage(error))) return;
      this.#retryAt.set(name, clock.now() + retryMs);
      log({ name, subject: 'due', problem: `scheduled commands wait: ${messageOf(error)}` });
    }
  }

  #start({ due }: NamedServer): Promise<void> {
    due?.tick();
    return new Promise((resolve) => {
      const stopTimer = this.#init.clock.after(turnMs, resolve);
      void due?.opened.then(stopTimer).then(resolve);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer();
  }
}
