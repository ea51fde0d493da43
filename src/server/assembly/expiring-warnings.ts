/** Warnings about requests and connections. No event resolves one, so it is resolved when it has not recurred. */
import type { Clock } from '../../clock.ts';
import type { ProblemLog } from '../hosting/catalog/server-settings.ts';

/** A warning is logged as resolved after this long without another one about its subject. */
const settledMs = 60_000;

export class ExpiringWarnings {
  readonly #clock: Clock;
  readonly #logProblem: ProblemLog;
  readonly #timers = new Map<string, () => void>();
  #isClosed = false;

  constructor(clock: Clock, logProblem: ProblemLog) {
    this.#clock = clock;
    this.#logProblem = logProblem;
  }

  readonly warn: ProblemLog = (subject, problem) => {
    if (this.#isClosed) return;
    this.#logProblem(subject, problem);
    this.#timers.get(subject)?.();
    const settle = (): void => this.#logProblem(subject, null);
    this.#timers.set(subject, this.#clock.after(settledMs, settle));
  };

  /** Stops the timers, and ignores further warnings. */
  close(): void {
    this.#isClosed = true;
    for (const stop of this.#timers.values()) stop();
  }
}
