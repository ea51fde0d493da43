/**
 * The jobs of the simulator's workers: run one seed, or search for a seed that catches one mutant. Jobs and results are
 * plain data.
 */
import type { EarlyCommitProbe, Probe } from '../../toolkit/simulation/checkers/probes.ts';
import type { FaultKind } from '../../toolkit/simulation/faults/fault-kinds.ts';
import { mutantNamed, playedFor } from '../../toolkit/simulation/mutants/all.ts';
import { drawDay } from '../../test/toolkit/simulation/day.ts';
import type { Mutant } from '../../toolkit/simulation/mutants/mutant.ts';
import { drawOffers } from '../../toolkit/simulation/offer-plan.ts';
import type { PlanOptions } from '../../toolkit/simulation/plan-options.ts';
import { drawPlan, type Plan } from '../../toolkit/simulation/plan.ts';
import { minSteps } from '../../toolkit/simulation/recorded-run.ts';
import { type RegisterReport, type RunOptions, runPlan } from '../../toolkit/simulation/run.ts';

export interface RunJob {
  readonly kind: 'run';
  readonly seed: number;
  /** Drawn from the seed when null. */
  readonly members: number | null;
  /** The number of hours in which users join and leave; null for a run with injected faults. */
  readonly hours: number | null;
  /** Whether links have limited bandwidth. Default: false. */
  readonly slowLinks?: boolean | undefined;
  /** Whether the members have different `timing` options. Default: false. */
  readonly mixedTiming?: boolean | undefined;
  /** Whether no member asks for commit offers. Default: false, the seed decides which members ask. */
  readonly withoutOffers?: boolean | undefined;
}

export interface MutantJob {
  readonly kind: 'mutant';
  readonly name: string;
  readonly from: number;
  readonly maxSeeds: number;
}

export type Job = RunJob | MutantJob;

export interface RunResult extends Omit<RegisterReport, 'history' | 'faults' | 'probes' | 'earlyCommits'> {
  readonly kind: 'run';
  readonly members: number | null;
  readonly hours: number | null;
  readonly slowLinks?: boolean | undefined;
  readonly mixedTiming?: boolean | undefined;
  readonly withoutOffers?: boolean | undefined;
  /** How often each kind of fault hit each role. */
  readonly faults: Readonly<Partial<Record<FaultKind, Readonly<Record<string, number>>>>>;
  readonly probes: Readonly<Partial<Record<Probe | EarlyCommitProbe, number>>>;
}

export interface MutantResult {
  readonly kind: 'mutant';
  readonly name: string;
  readonly from: number;
  /** How many seeds it took to catch the mutant; null when it survived. */
  readonly seeds: number | null;
  readonly invariant: string | null;
  readonly message: string | null;
}

export type JobResult = RunResult | MutantResult;

export function perform(job: Job): JobResult {
  if (job.kind === 'run') return resultOf(runPlan(planOf(job), { minSteps }), job);
  return huntMutant(job);
}

/** A run is extended to `minSteps`, unless its mutant shows only in runs of a certain length. */
export const runOptionsOf = (mutant: Mutant | null): RunOptions =>
  mutant?.showsIn?.chaosMs === undefined ? { mutant, minSteps } : { mutant };

/** @param needed the options under which a mutant shows, which take precedence */
export function planOf(
  { seed, members, hours, slowLinks, mixedTiming, withoutOffers }: Omit<RunJob, 'kind'>,
  needed: PlanOptions = {},
): Plan {
  const offers = withoutOffers === true ? undefined : drawOffers(seed);
  const plan =
    hours === null
      ? drawPlan(seed, { members: members ?? undefined, slowLinks, mixedTiming, offers, ...needed })
      : { ...drawDay(seed, { hours }), offers };
  // Without offers, a run follows the paper, as the pinned seeds of the mutants do. Otherwise it has a page's defaults.
  return offers === undefined ? plan : { ...plan, options: { newcomersSkipLog: true, ...plan.options } };
}

export function resultOf(
  { history: _history, faults, probes, earlyCommits, ...report }: RegisterReport,
  { members, hours, slowLinks, mixedTiming, withoutOffers }: Omit<RunJob, 'kind' | 'seed'>,
): RunResult {
  const counts = Object.fromEntries([...faults].map(([kind, roles]) => [kind, Object.fromEntries(roles)]));
  return {
    kind: 'run',
    ...report,
    members,
    hours,
    ...(slowLinks === true && { slowLinks }),
    ...(mixedTiming === true && { mixedTiming }),
    ...(withoutOffers === true && { withoutOffers }),
    faults: counts,
    probes: Object.fromEntries([...probes, ...Object.entries(earlyCommits ?? {}).filter(([, count]) => count > 0)]),
  };
}

/** @throws RangeError for an unknown mutant */
function huntMutant({ name, from, maxSeeds }: MutantJob): MutantResult {
  const mutant = mutantNamed(name);
  for (let i = 0; i < maxSeeds; i++) {
    const { violation } = runPlan(drawPlan(from + i, playedFor(mutant)), runOptionsOf(mutant));
    if (violation === null) continue;
    const { invariant, message } = violation;
    return { kind: 'mutant', name, from, seeds: i + 1, invariant, message };
  }
  return { kind: 'mutant', name, from, seeds: null, invariant: null, message: null };
}
