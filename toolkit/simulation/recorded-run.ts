/** Records the run of one `npm run simulate` seed as a trace, for visualization. */
import { orNull } from '../../src/arguments.ts';
import type { TraceRecord } from '../trace/records.ts';
import type { Violation } from './checkers/violation.ts';
import { aBrokenRule, aSeed } from './cluster-actions.ts';
import { mutantNamed } from './mutants/all.ts';
import { drawPlan } from './plan.ts';
import { RunRecorder } from './report/run-recorder.ts';
import { runPlan } from './run.ts';

/** The result of `recordSeed`: a run's trace records and any violation. */
export interface RecordedRun {
  readonly records: readonly TraceRecord[];
  /** The duration of the run, in milliseconds of virtual time. */
  readonly simulatedMs: number;
  readonly violation: Violation | null;
}

/** The minimum number of events in a run of `npm run simulate`. Shorter runs test too little. */
export const minSteps = 5_000;

/**
 * Executes the same run as `npm run simulate -- --seed S --without-offers`, and returns its trace without the
 * `Decision` records.
 * @param broken the name of a mutant, as in `ClusterSetup`
 * @throws RaftError INVALID_ARGUMENT
 */
export function recordSeed(seed: number, broken: string | null = null): RecordedRun {
  aSeed(seed, 'seed');
  orNull(aBrokenRule)(broken, 'broken');
  const recorder = new RunRecorder();
  const mutant = broken === null ? null : mutantNamed(broken);
  const { simulatedMs, violation } = runPlan(drawPlan(seed), { mutant, minSteps, recorder });
  // Drop `Decision` records: a run has hundreds of thousands, more than a page can hold.
  return { records: recorder.take().filter(({ name }) => name !== 'Decision'), simulatedMs, violation };
}
