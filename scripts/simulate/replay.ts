/** Runs one seed again: prints its hash, events and client history, and the story of a failure. */
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { progress } from '../shared/figures.ts';
import type { TraceEvent } from '../../src/core/trace.ts';
import { formatHistory } from '../../toolkit/linearizability/history.ts';
import { mutantNamed, playedFor } from '../../toolkit/simulation/mutants/all.ts';
import type { Plan } from '../../toolkit/simulation/plan.ts';
import { shrinkPlan } from '../../toolkit/simulation/report/shrink.ts';
import { Story } from '../../toolkit/simulation/report/story.ts';
import { type RunOptions, runPlan } from '../../toolkit/simulation/run.ts';
import { eventRecord, formatRecord } from '../../toolkit/trace/records.ts';
import { planOf, resultOf, runOptionsOf } from './jobs.ts';

export interface ReplayOptions {
  readonly seed: number;
  readonly members: number | null;
  readonly hours: number | null;
  readonly slowLinks: boolean;
  readonly mixedTiming: boolean;
  readonly withoutOffers: boolean;
  readonly mutant: string | null;
  readonly shrink: boolean;
  readonly trace: string | null;
  readonly history: string | null;
  readonly asJson: boolean;
}

/** Returns whether the run was correct. */
export function replay({ mutant: name, shrink, trace, history, asJson, ...run }: ReplayOptions): boolean {
  const { seed } = run;
  const mutant = name === null ? null : mutantNamed(name);
  // As in the search for a mutant's seed, members ask for offers only if the mutant needs that.
  const plan = mutant === null ? planOf(run) : planOf({ ...run, withoutOffers: true }, playedFor(mutant));
  const options = runOptionsOf(mutant);
  const file = trace === null ? null : new TraceFile(trace);
  const start = performance.now();
  const report = runPlan(plan, file === null ? options : { ...options, listener: file.listener });
  const wallMs = performance.now() - start;
  file?.close();
  if (history !== null) writeFileSync(history, formatHistory(report.history));
  const { violation } = report;
  const told = violation === null ? null : tell(plan, options, shrink);

  if (asJson) {
    const figure = { name: 'simulate.seed', value: violation === null ? 0 : 1, unit: 'violations', n: 1 };
    console.log(
      JSON.stringify({
        ...figure,
        mutant: name,
        ...resultOf(report, run),
        ...told,
        plan: told?.plan ?? plan,
      }),
    );
  } else {
    const { hash, steps, simulatedMs, leaderChanges, commits, operations, acknowledged } = report;
    console.log(`seed ${seed}: hash ${hash}`);
    console.log(`${steps} events, ${(simulatedMs / 1000).toFixed(1)} s simulated in ${(wallMs / 1000).toFixed(1)} s`);
    console.log(`${leaderChanges} leaders, ${commits} commits, ${operations} operations, ${acknowledged} acknowledged`);
    const { options: given, timings, offers, network, disk, members: count, clients, keys } = plan;
    console.log(JSON.stringify({ members: count, clients, keys, options: given, timings, offers, network, disk }));
    if (report.isVacuous) console.log('VACUOUS: too little happened to test anything');
    if (told !== null) console.log(`\n${told.story.join('\n')}`);
    if (told !== null && shrink) {
      const { faults, members: left, clients: users, options: kept } = told.plan;
      console.log(
        `\nafter ${told.runs} runs: ${faults.length} faults, ${left} members, ${users} clients, ${JSON.stringify(kept)}`,
      );
    }
  }
  return violation === null && !report.isVacuous;
}

interface Told {
  readonly story: readonly string[];
  /** The plan that the story is about. */
  readonly plan: Plan;
  readonly runs: number;
}

function tell(plan: Plan, options: RunOptions, shrink: boolean): Told {
  const violates = (candidate: Plan, given: RunOptions) => runPlan(candidate, given).violation;
  // First tries with fewer events than the usual minimum, for a short story. That fails if the violation comes after
  // the end of the plan.
  const short: RunOptions = { ...options, minSteps: 0 };
  const shrunk = shrink ? (shrinkWith(short) ?? shrinkWith(options)) : null;
  const given = shrunk?.options ?? options;
  const story = new Story();
  const smallest = shrunk?.plan ?? plan;
  const violation = violates(smallest, { ...given, listener: story.listener, narrator: story.narrator });
  return { story: story.tell(violation), plan: smallest, runs: shrunk?.runs ?? 0 };

  function shrinkWith(
    chosen: RunOptions,
  ): { readonly plan: Plan; readonly runs: number; readonly options: RunOptions } | null {
    const result = shrinkPlan(plan, (candidate) => violates(candidate, chosen), {
      progress: ({ faults }, runs) => progress(`${runs} runs, ${faults.length} faults left`),
    });
    progress('');
    return result === null ? null : { plan: result.plan, runs: result.runs, options: chosen };
  }
}

/** Writes every event but the decisions, which follow from the others. */
class TraceFile {
  readonly #file: number;
  #sequence = 0;
  #lines: string[] = [];

  constructor(path: string) {
    this.#file = openSync(path, 'w');
  }

  readonly listener = (event: TraceEvent, at: number): void => {
    if (event.name === 'Decision') return;
    this.#lines.push(formatRecord(eventRecord(event, at), ++this.#sequence));
    if (this.#lines.length >= 1_000) this.#flush();
  };

  #flush(): void {
    writeSync(this.#file, this.#lines.map((line) => `${line}\n`).join(''));
    this.#lines = [];
  }

  close(): void {
    this.#flush();
    closeSync(this.#file);
  }
}
