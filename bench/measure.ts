import { type Figure, quantile } from '../scripts/shared/figures.ts';

export type Report = (figure: Figure) => void;

/** The options of the command line. A benchmark has its own default for each that is undefined. */
export interface MeasureOptions {
  /** Whether to use the smallest sizes and durations. `rounds`, `rooms` and `seconds` then default to 1. */
  readonly isSmallest: boolean;
  readonly rounds: number | undefined;
  readonly rooms: number | undefined;
  readonly seconds: number | undefined;
  readonly sizes: readonly number[] | undefined;
  readonly against: string | undefined;
  readonly builds: string | undefined;
  readonly quietSeconds: number | undefined;
}

/** A benchmark, which reports each figure as soon as it is measured. It runs under `watchdog.ts`. */
export type Measure = (report: Report, options: MeasureOptions) => Promise<void> | void;

/**
 * Measures the milliseconds per call of each action, as the median over rounds. The actions alternate, so that
 * background load affects them equally.
 */
export function timed(rounds: number, actions: readonly (() => void)[], roundMs = 40): number[] {
  const samples = actions.map((): number[] => []);
  for (let round = 0; round <= rounds; round++) {
    for (const [i, action] of actions.entries()) {
      const start = performance.now();
      let calls = 0;
      do {
        action();
        calls++;
      } while (performance.now() - start < roundMs);
      // The first round warms up the JIT compiler.
      if (round > 0) samples[i]?.push((performance.now() - start) / calls);
    }
  }
  return samples.map((times) => quantile(times, 0.5));
}

/** Returns the CPU time of all threads in milliseconds. */
export async function cpuMsOf(work: () => Promise<void> | void): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}
