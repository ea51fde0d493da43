import { type Figure, quantile } from '../scripts/shared/figures.ts';

export type Report = (figure: Figure) => void;

/**
 * A benchmark, which reports each figure as soon as it is measured. `rounds` is the number of repetitions, where
 * applicable.
 */
export type Measure = (
  report: (figure: Figure) => void,
  rounds?: number,
  options?: {
    readonly rooms?: number | undefined;
    readonly only?: string | undefined;
    readonly sizes?: readonly number[] | undefined;
    readonly seconds?: number | undefined;
    readonly against?: string | undefined;
    readonly quietSeconds?: number | undefined;
  },
) => Promise<void> | void;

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
