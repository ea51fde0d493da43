/**
 * Runs the application's `onOpen` for one namespace, while the namespace is in use and has a group. A run that throws
 * is repeated with backoff. The store records the namespaces that are in use, so that their work resumes after a
 * restart.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { Backoff } from '../../retry.ts';
import { type ProblemLog, messageOf } from '../hosting/catalog/server-settings.ts';

export interface OpenHookInit {
  readonly clock: Clock;
  readonly run: (signal: AbortSignal) => unknown;
  readonly hasGroup: () => boolean;
  /** See `Claim.markActive`. */
  readonly markActive: (isActive: boolean) => Promise<void>;
  /** Called after a run has thrown. */
  readonly failed: () => void;
  readonly logProblem: ProblemLog;
}

type HookState =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'running'; readonly run: AbortController; readonly stopTimer: () => void }
  | { readonly kind: 'backing-off'; readonly stopTimer: () => void };

const firstRetryMs = 250;
const longestRetryMs = 30_000;
/** A run that has lasted this long has overcome the last failure. */
const healthyMs = 10_000;
/** How long a run gets to return after its signal, before the next run or the shutdown continues. */
const graceMs = 2000;

/**
 * `#use` is what the namespace wants: `idle`, `active`, `postponed` (idle, but still recorded as in use) or, finally,
 * `closed`. `#state` is what the hook does, and `reconcile` makes it follow `#use`:
 *
 * - `stopped`: the namespace is not active, or has no group.
 * - `running`: a run has started and has not thrown. It may have returned, but its signal is not aborted yet.
 * - `backing-off`: the last run has thrown, and a timer starts the next.
 *
 * Invariants:
 *
 * - At most one run has a signal that is not aborted. The outcome of any other run is ignored.
 * - A run starts when the previous one has returned, or has had `graceMs` to do so.
 */
export class OpenHook {
  readonly #init: OpenHookInit;
  readonly #backoff = new Backoff(firstRetryMs, longestRetryMs, () => this.#init.clock.random());
  #state: HookState = { kind: 'stopped' };
  #use: 'idle' | 'active' | 'postponed' | 'closed' = 'idle';
  /** Settles when the last run has returned. */
  #returned: Promise<void> = Promise.resolve();
  /** When the current run returned without an error; null if it has not. */
  #returnedAt: number | null = null;
  /** Whether the last run has thrown, and no later one has succeeded. */
  isFailing = false;
  /** When the namespace last became active, on the monotonic clock. */
  activatedAt: number = Number.NEGATIVE_INFINITY;

  constructor(init: OpenHookInit) {
    this.#init = init;
  }

  get isActive(): boolean {
    return this.#use === 'active';
  }

  get isPostponed(): boolean {
    return this.#use === 'postponed';
  }

  /** Ends the run until the namespace is activated again. The store's record and the problem in the log remain. */
  postpone(): void {
    this.#use = 'postponed';
    this.reconcile();
  }

  /** Records whether the namespace is in use, and starts or ends the run accordingly. */
  setActive(isActive: boolean): void {
    const { clock, markActive, logProblem } = this.#init;
    if (this.#use === 'closed' || isActive === this.isActive) return;
    this.#use = isActive ? 'active' : 'idle';
    if (isActive) {
      this.activatedAt = clock.now();
      this.isFailing = false;
    }
    markActive(isActive).catch((error: unknown) => logProblem('data', messageOf(error)));
    this.reconcile();
  }

  /** Starts or ends the run. Call it when the namespace may have gained or lost a group. */
  reconcile(): void {
    if (this.isActive && this.#init.hasGroup()) {
      if (this.#state.kind === 'stopped') this.#start();
      return;
    }
    this.#enter({ kind: 'stopped' });
    if (this.#use !== 'closed' && !this.isPostponed) this.#recovered();
  }

  /** Starts another run if the current one returned at least `ms` ago. */
  repeatAfter(ms: number): void {
    if (this.#returnedAt === null || this.#init.clock.now() - this.#returnedAt < ms) return;
    this.#enter({ kind: 'stopped' });
    this.reconcile();
  }

  #enter(next: HookState): void {
    const state = this.#state;
    this.#state = next;
    this.#returnedAt = null;
    if (state.kind !== 'stopped') state.stopTimer();
    if (state.kind === 'running') state.run.abort(new RaftError('CLOSED', 'this call of `onOpen` has ended'));
  }

  #start(): void {
    const run = new AbortController();
    const { signal } = run;
    const isCurrent = (): boolean => !signal.aborted;
    const execute = async (previous: Promise<void>): Promise<void> => {
      await previous;
      try {
        if (isCurrent()) await this.#init.run(signal);
        if (!isCurrent()) return;
        this.#returnedAt = this.#init.clock.now();
        this.#recovered();
      } catch (error) {
        if (isCurrent()) this.#failed(error);
      }
    };
    this.#enter({ kind: 'running', run, stopTimer: this.#init.clock.after(healthyMs, () => this.#recovered()) });
    this.#returned = execute(this.#untilReturned());
  }

  #failed(error: unknown): void {
    const { clock, logProblem, hasGroup } = this.#init;
    const retry = (): void => {
      this.#enter({ kind: 'stopped' });
      this.reconcile();
    };
    this.#enter({ kind: 'backing-off', stopTimer: clock.after(this.#backoff.next(), retry) });
    // A run is expected to fail when its group is deleted.
    if (!hasGroup()) return;
    this.isFailing = true;
    logProblem('onOpen', `it has thrown, and is called again: ${messageOf(error)}`);
    this.#init.failed();
  }

  #recovered(): void {
    this.isFailing = false;
    this.#backoff.reset();
    this.#init.logProblem('onOpen', null);
  }

  #untilReturned(): Promise<void> {
    return new Promise((resolve) => {
      const stopTimer = this.#init.clock.after(graceMs, resolve);
      void this.#returned.then(stopTimer).then(resolve);
    });
  }

  /** Ends the run, and waits briefly until it has returned. A namespace that is in use stays recorded as such. */
  close(): Promise<void> {
    this.#use = 'closed';
    this.reconcile();
    return this.#untilReturned();
  }
}
