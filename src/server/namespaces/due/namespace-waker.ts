/** Opens the namespaces whose wake time has come. At the edge, each object's alarm does that instead. */
import type { Clock } from '../../../clock.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import { isOutage } from '../attempt.ts';
import { forEachNamespace } from '../for-each-namespace.ts';
import type { NamespaceRegistry } from '../namespace-registry.ts';
import type { WorkSource } from '../namespace-store.ts';
import type { NamespaceServer } from '../namespace-server.ts';
import type { ServerLog } from '../problem-log.ts';

export interface NamespaceWakerInit {
  readonly clock: Clock;
  readonly namespaces: NamespaceRegistry;
  readonly log: ServerLog;
}

/** Other processes write to the index, and the wall clock can jump, so a single timer would not do. */
const tickMs = 1000;
/** A suspended database gets this long to resume. */
const resumeMs = 15_000;
/** How long a group that opens slowly delays the next namespace. */
const turnMs = 1000;
const retryMs = 10_000;

/**
 * At most one pass over the due namespaces runs at a time. No namespace is woken while this process delegates its
 * claims.
 *
 * While the heartbeat is paused, a tick does not query the store. It ends the pause at `#resumeAt`, which `hasWork` has
 * set to `resumeMs` before the next wake time.
 */
export class NamespaceWaker implements WorkSource {
  readonly #init: NamespaceWakerInit;
  readonly #stopTimer: () => void;
  /** When each namespace that has failed to open is tried again. */
  readonly #retryAt = new Map<string, number>();
  /** When a pause of the heartbeat must end, in Unix milliseconds. */
  #resumeAt = Infinity;
  #isRunning = false;
  #isStopped = false;

  constructor(init: NamespaceWakerInit) {
    this.#init = init;
    this.#stopTimer = init.clock.every(tickMs, () => this.#tick());
    init.clock.later(() => this.#tick());
  }

  async hasWork(): Promise<boolean> {
    const { clock, namespaces } = this.#init;
    // No other process could report a new wake time to this one.
    if (!namespaces.hasAddress) return true;
    this.#resumeAt = ((await namespaces.store.nextWakeAt()) ?? Infinity) - resumeMs;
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
    const { clock, namespaces } = this.#init;
    const { cluster } = namespaces.store;
    if (cluster?.isPaused === true) {
      if (clock.wallTime() < this.#resumeAt) return;
      await cluster.wake();
    }
    if (namespaces.delegates.length > 0) return;
    for (const [name, at] of this.#retryAt) if (at <= clock.now()) this.#retryAt.delete(name);
    await forEachNamespace(await namespaces.store.namesToWake(clock.wallTime()), (name) => this.#wake(name));
  }

  async #wake(name: string): Promise<void> {
    const { clock, namespaces, log } = this.#init;
    // An open namespace watches its own time.
    if (namespaces.find(name) !== null || this.#retryAt.has(name)) return;
    try {
      await namespaces.use(name, (server) => this.#start(server), { isVisit: false });
    } catch (error) {
      if (this.#isStopped || (namespaces.store.cluster !== undefined && isOutage(error))) return;
      this.#retryAt.set(name, clock.now() + retryMs);
      log({ name, subject: 'due', problem: `scheduled commands wait: ${messageOf(error)}` });
    }
  }

  #start({ due }: NamespaceServer): Promise<void> {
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
