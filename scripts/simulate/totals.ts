/** Adds up the results of many runs, and prints them. */
import {
  allProbes as commonProbes,
  type EarlyCommitProbe,
  earlyCommitProbes,
  type Probe as CommonProbe,
} from '../../toolkit/simulation/checkers/probes.ts';
import { allFaultKinds, type FaultKind, faultRoles, rolesOf } from '../../toolkit/simulation/faults/fault-kinds.ts';
import type { RunResult as WeeksResult } from '../../test/server-simulation/report.ts';
import type { RunResult } from './jobs.ts';

type Probe = CommonProbe | EarlyCommitProbe;

const allProbes: readonly Probe[] = [...commonProbes, ...earlyCommitProbes];

/** The faults that block messages between members. */
const partitions: readonly FaultKind[] = [
  'one-way',
  'partition',
  'partial-partition',
  'isolate-leader',
  'isolate-follower',
  'deaf-proposer',
  'flapping',
  'swizzle',
];

/** With fewer seeds, some kinds of faults may by chance never happen. */
const seedsForCoverage = 200;

const sums = [
  'steps',
  'leaderChanges',
  'commits',
  'crashes',
  'membershipChanges',
  'messages',
  'operations',
  'acknowledged',
] as const;

type Sums = Record<(typeof sums)[number], number>;

interface Failure {
  readonly seed: number;
  readonly invariant: string;
  readonly message: string;
  /** The command that reproduces the failure. */
  readonly again: string;
}

function commandOf({ seed, members, hours, slowLinks, mixedTiming, withoutOffers }: RunResult): string {
  const options = [members === null ? '' : ` --members ${members}`, hours === null ? '' : ` --hours ${hours}`];
  if (mixedTiming === true) options.push(' --mixed-timing');
  if (withoutOffers === true) options.push(' --without-offers');
  return `npm run simulate -- --seed ${seed}${options.join('')}${slowLinks === true ? ' --slow-links' : ''}`;
}

export class Totals {
  readonly #start = performance.now();
  readonly #sums: Sums = Object.fromEntries(sums.map((name) => [name, 0])) as Sums;
  readonly #faults = new Map<FaultKind, Map<string, number>>();
  readonly violations: Failure[] = [];
  readonly vacuous: number[] = [];
  seeds = 0;
  /** Counts only the runs that are not simulated days. */
  #withFaults = 0;
  /** The probes that the batch must reach. */
  #required: readonly Probe[] = allProbes;
  #simulatedMs = 0;
  readonly #probes = new Map<Probe, { times: number; runs: number }>();
  #fired = 0;
  /** The event counts of the runs with real hosts. */
  readonly #weeks = new Map<string, number>();

  add(result: RunResult): void {
    const { seed, hours, violation } = result;
    this.seeds++;
    if (hours === null) this.#withFaults++;
    // A group of a given size may never have two or three voters, which offers need.
    if (result.withoutOffers === true || result.members !== null) this.#required = commonProbes;
    for (const name of sums) this.#sums[name] += result[name];
    this.#simulatedMs += result.simulatedMs;
    for (const [probe, count] of Object.entries(result.probes) as [Probe, number][]) {
      const { times, runs } = this.#probes.get(probe) ?? { times: 0, runs: 0 };
      this.#probes.set(probe, { times: times + count, runs: runs + 1 });
    }
    for (const [kind, roles] of Object.entries(result.faults) as [FaultKind, Record<string, number>][]) {
      const counts = this.#faults.get(kind) ?? new Map<string, number>();
      this.#faults.set(kind, counts);
      for (const [role, count] of Object.entries(roles)) {
        counts.set(role, (counts.get(role) ?? 0) + count);
        this.#fired += count;
      }
    }
    if (violation !== null) {
      const { invariant, message } = violation;
      this.violations.push({ seed, invariant, message, again: commandOf(result) });
    } else if (result.isVacuous) {
      this.vacuous.push(seed);
    }
  }

  addWeeks({ seed, counts, violation }: WeeksResult, weeks: number): void {
    this.seeds++;
    for (const [what, count] of Object.entries(counts)) this.#weeks.set(what, (this.#weeks.get(what) ?? 0) + count);
    if (violation === null) return;
    this.violations.push({
      seed,
      invariant: 'hosts',
      message: violation.message,
      again: `npm run soak -- year --seed ${seed} --weeks ${weeks}`,
    });
  }

  get #wallMs(): number {
    return performance.now() - this.#start;
  }

  #count(kind: FaultKind, role: string): number {
    return this.#faults.get(kind)?.get(role) ?? 0;
  }

  /** Kinds of faults and situations that never occurred, although there were enough seeds. */
  get unfired(): readonly (FaultKind | Probe)[] {
    if (this.#withFaults < seedsForCoverage) return [];
    const kinds = allFaultKinds.filter((kind) => !this.#faults.has(kind));
    return [...kinds, ...this.#required.filter((probe) => !this.#probes.has(probe))];
  }

  /** Whether all runs were correct, and together a valid test. */
  get isClean(): boolean {
    return this.violations.length === 0 && this.vacuous.length === 0 && this.unfired.length === 0;
  }

  #countOf(probe: Probe): { readonly times: number; readonly runs: number } {
    return this.#probes.get(probe) ?? { times: 0, runs: 0 };
  }

  /** Kinds of faults that never hit one of the roles that they can hit. */
  #unreached(): string[] {
    return allFaultKinds.flatMap((kind) =>
      rolesOf(kind)
        .filter((role) => this.#count(kind, role) === 0)
        .map((role) => `${kind} ${role}`),
    );
  }

  toJSON(): Readonly<Record<string, unknown>> {
    const faults = allFaultKinds.map((kind) => [kind, Object.fromEntries(this.#faults.get(kind) ?? [])]);
    const partitioned = partitions.flatMap((kind) => [...(this.#faults.get(kind)?.values() ?? [])]);
    const wallSeconds = this.#wallMs / 1000;
    return {
      seeds: this.seeds,
      ...this.#sums,
      simulatedSeconds: Math.round(this.#simulatedMs / 1000),
      wallSeconds: Number(wallSeconds.toFixed(1)),
      eventsPerSecond: Math.round(this.#sums.steps / wallSeconds),
      simulatedToReal: Number((this.#simulatedMs / this.#wallMs).toPrecision(3)),
      partitions: partitioned.reduce((sum, count) => sum + count, 0),
      operationsChecked: this.#sums.operations,
      faults: Object.fromEntries(faults) as unknown,
      probes: Object.fromEntries(allProbes.map((probe) => [probe, this.#countOf(probe)])),
      weeks: Object.fromEntries(this.#weeks),
      unfired: this.unfired,
      unreached: this.#unreached(),
      violations: this.violations,
      vacuous: this.vacuous,
    };
  }

  /** One line, for a terminal. */
  progress(of: number): string {
    const perSecond = Math.round((1000 * this.#sums.steps) / this.#wallMs);
    const ratio = Math.round(this.#simulatedMs / this.#wallMs);
    const wrong = this.violations.length + this.vacuous.length;
    return `${this.seeds} of ${of} seeds, ${perSecond} events/s, simulated ${ratio}:1, ${this.#fired} faults, ${wrong} wrong`;
  }

  /** Prints a readable summary. */
  print(): void {
    const width = Math.max(...allFaultKinds.map((kind) => kind.length));
    const cell = (text: string | number): string => String(text).padStart(14);
    console.log(`\n${'faults'.padEnd(width)}${faultRoles.map(cell).join('')}`);
    for (const kind of allFaultKinds) {
      const counts = faultRoles.map((role) => {
        const count = this.#count(kind, role);
        return cell(count > 0 || rolesOf(kind).includes(role) ? count : '·');
      });
      console.log(`${kind.padEnd(width)}${counts.join('')}`);
    }
    console.log('');
    for (const probe of allProbes) {
      const { times, runs } = this.#countOf(probe);
      console.log(`${probe.padEnd(width)}  ${times} times, in ${runs} of ${this.seeds} runs`);
    }
    console.log('');
    for (const [what, count] of this.#weeks) console.log(`${what.padEnd(width)}  ${count} in weeks of real hosts`);
    console.log('');
    const {
      faults: _faults,
      probes: _probes,
      weeks: _weeks,
      violations: _violations,
      unreached,
      ...rest
    } = this.toJSON();
    for (const [name, value] of Object.entries(rest)) {
      console.log(`${name.padEnd(width)}  ${Array.isArray(value) ? value.join(' ') || 'none' : String(value)}`);
    }
    if (this.#withFaults >= seedsForCoverage) {
      console.log(`\nroles that a fault could have hit, and did not: ${(unreached as string[]).join(', ') || 'none'}`);
    }
    for (const { invariant, message, again } of this.violations) {
      console.log(`\nVIOLATED ${invariant}: ${message}\n  ${again}`);
    }
  }
}
