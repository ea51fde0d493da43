/** Repeats the steps of `FencedTables` that get no answer, until their caller gives up. */
import { type Clock, pause } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import { Backoff } from '../../../retry.ts';
import { Unanswered } from './fenced-tables.ts';

const firstDelayMs = 25;
const maxDelayMs = 400;

export interface RetryOptions {
  /** Rejects with STORAGE_FAILED after this long. By default only `abort` ends the wait. */
  readonly timeoutMs?: number;
  /** Called after each attempt without an answer. */
  readonly onUnanswered?: (error: Unanswered) => void;
}

export class Retries {
  readonly #clock: Clock;
  /** The functions that reject the pending calls of `run`. */
  readonly #pending = new Set<(error: unknown) => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `step` until it is answered, or throws anything but `Unanswered`. */
  run<Result>(step: () => Promise<Result>, { timeoutMs, onUnanswered }: RetryOptions = {}): Promise<Result> {
    let fail: (error: unknown) => void = () => undefined;
    let problem = 'it may be overloaded, or waiting for a synchronous standby';
    const attempt = async (resolve: (result: Result) => void): Promise<void> => {
      const backoff = new Backoff(firstDelayMs, maxDelayMs);
      while (this.#pending.has(fail)) {
        try {
          resolve(await step());
          return;
        } catch (error) {
          if (!(error instanceof Unanswered) || !this.#pending.has(fail)) throw error;
          problem = error.message;
          onUnanswered?.(error);
        }
        await pause(this.#clock, backoff.next());
      }
    };
    const timeOut = (): void => fail(new RaftError('STORAGE_FAILED', `the database does not respond: ${problem}`));
    const stopTimer = timeoutMs === undefined ? null : this.#clock.after(timeoutMs, timeOut);
    return new Promise<Result>((resolve, reject) => {
      this.#pending.add((fail = reject));
      attempt(resolve).catch(reject);
    }).finally(() => {
      this.#pending.delete(fail);
      stopTimer?.();
    });
  }

  /** Rejects all pending calls at once, including those whose step hangs. */
  abort(reason: RaftError): void {
    for (const fail of this.#pending) fail(reason);
    this.#pending.clear();
  }
}
