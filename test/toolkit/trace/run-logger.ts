/** Logs the events of several servers as the loggers in `examples/loggers` do. */
import type { Line } from './logged-run.ts';

export type Clock = Line['clock'];

export class RunLogger {
  readonly lines: Line[] = [];
  readonly #clocks: Map<string, Clock> = new Map();

  /** Returns the clock to send. The event `starts` clears the counts of other processes, as a restart does. */
  log(process: string, event: string, state: object, received: Clock = {}): Clock {
    const before = this.#clocks.get(process) ?? {};
    const clock = event === 'starts' ? {} : { ...before };
    for (const [name, count] of Object.entries(received)) clock[name] = Math.max(count, clock[name] ?? 0);
    clock[process] = (before[process] ?? 0) + 1;
    this.#clocks.set(process, clock);
    this.lines.push({ process, event, clock, time: 10 * this.lines.length, ...state });
    return clock;
  }
}
