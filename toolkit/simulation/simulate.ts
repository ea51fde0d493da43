/**
 * `simulate`, for authors of machines: replicates their machine in a simulated group of real members, with faults drawn
 * from a seed, and with every checker of this library.
 */
import { validateFunction, flag, object, validator, integerInRange } from '../../src/arguments.ts';
import type { Random } from '../../src/core/random.ts';
import { validateMachine, type MachineDefinition } from '../../src/machine/machine.ts';
import { type Numbered, NumberedMachine } from './clients/numbered-machine.ts';
import type { Script } from './clients/workload.ts';
import { allFaultKinds, type FaultKind } from './faults/fault-kinds.ts';
import { drawPlan, type Plan } from './plan.ts';
import { shrinkPlan } from './report/shrink.ts';
import { Story } from './report/story.ts';
import { type RunOptions, type RunReport, runApplication, type Application } from './run.ts';

/** The clients that generate a simulation's workload. */
export interface SimulatedClients<Command> {
  /** Number of clients, from 1 to 100; two to six by default, drawn from the seed. */
  readonly count?: number;
  /** Generates a client's next command. Use only `random` for random choices, or runs are not reproducible. */
  readonly command: (random: Random) => Command;
}

/** Options of `simulate`. */
export interface SimulateOptions<State, Command, Result> {
  readonly machine: MachineDefinition<State, Command, Result>;
  readonly clients: SimulatedClients<Command>;
  /** The random seed, an integer in [0, 2^32). The same seed and options produce the same run. */
  readonly seed: number;
  /** The initial number of members, from 1 to 9. Default: 2, 3, 5 or 7, chosen by the seed. */
  readonly members?: number;
  /**
   * The kinds of fault to choose from; each seed injects a subset of them. An empty list injects none. Default: all
   * kinds, although only some seeds use the access control faults.
   */
  readonly faults?: readonly FaultKind[];
  /**
   * How long faults are injected, in milliseconds of virtual time. Default: 20,000 to 60,000. If neither `members` nor
   * `faults` is set, about one seed in six runs a two-voter scenario that always takes 60,000.
   */
  readonly chaosMs?: number;
  /** Checks an application invariant after every command. Returns a description of the violation, or null. */
  readonly invariant?: (state: State) => string | null;
  /**
   * Returns a string that is equal only for equal states, to compare replicas. Default: the whole state. Called after
   * every command, so return a shorter summary for large states.
   */
  readonly digest?: (state: State) => string;
  /** Whether to minimize a failing run, which takes a few hundred additional runs. Default: false. */
  readonly shrink?: boolean;
}

const readOptions = object<SimulateOptions<unknown, unknown, unknown>>(
  {
    machine: validateMachine,
    clients: object<SimulatedClients<unknown>>({ count: integerInRange(1, 100), command: validateFunction }, 'command'),
    seed: integerInRange(0, 2 ** 32 - 1),
    members: integerInRange(1, 9),
    faults: validator(`a list of these faults: ${allFaultKinds.join(', ')}`, (faults) =>
      (faults as readonly FaultKind[]).every((kind) => allFaultKinds.includes(kind)),
    ),
    chaosMs: integerInRange(1, 24 * 3_600_000),
    invariant: validateFunction,
    digest: validateFunction,
    shrink: flag,
  },
  'machine',
  'clients',
  'seed',
);

/** The result of `simulate`. */
export interface SimulationReport extends RunReport {
  /** The events that led to the violation, in at most fifty lines; empty if there was no violation. */
  readonly story: readonly string[];
}

/**
 * Runs one deterministic simulation with fault injection. A violation is reported in the result, not thrown.
 * @throws RaftError `INVALID_ARGUMENT` if an option is out of range
 */
export function simulate<State, Command, Result>(given: SimulateOptions<State, Command, Result>): SimulationReport {
  const options = readOptions(given);
  const { seed, members, faults, chaosMs, clients } = options;
  const persistsState = 'openStore' in options.machine;
  const drawn = { ...drawPlan(seed, { members, faults, chaosMs, clients: clients.count }), persistsState };
  const run = (plan: Plan, observers: RunOptions = {}): RunReport =>
    runApplication(plan, applicationOf(options), observers);

  const report = run(drawn);
  if (report.violation === null) return { ...report, story: [] };
  const shrunk = options.shrink === true ? shrinkPlan(drawn, (plan) => run(plan).violation) : null;
  const story = new Story();
  const { violation } = run(shrunk?.plan ?? drawn, story);
  return { ...report, story: story.tell(violation) };
}

function applicationOf<State, Command, Result>({
  machine,
  clients,
  invariant,
  digest = canonicalText,
}: SimulateOptions<State, Command, Result>): Application<State, Numbered<Command>, Result> {
  const script: Script<State, Numbered<Command>, Result> = {
    next: (random, id) => {
      const done = nothing;
      const seen = nothing;
      const unknown = nothing;
      if (random.below(3) === 0) return { kind: 'read', seen, unknown };
      return { kind: 'write', command: { id, command: clients.command(random) }, done, unknown };
    },
  };
  return {
    machine: new NumberedMachine(machine),
    digest,
    describe: ({ id, command }) => `${id} ${canonicalText(command)}`,
    script,
    ...(invariant && { invariant }),
  };
}

function nothing(): void {
  // The answers do not matter here: the checkers examine the effects.
}

/**
 * Serializes plain data as canonical text: equal values give equal text, regardless of property order.
 * @param value any JSON value, byte array, date, `undefined`, or special number such as NaN
 */
export function canonicalText(value: unknown): string {
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (value === undefined) return 'undefined';
  if (typeof value === 'bigint') return `${value}n`;
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  if (value instanceof Uint8Array) return `bytes(${[...value].join()})`;
  if (value instanceof Date) return `date(${value.getTime()})`;
  if (Array.isArray(value)) return `[${value.map(canonicalText).join()}]`;
  const fields = Object.entries(value).map(([name, field]) => `${JSON.stringify(name)}:${canonicalText(field)}`);
  return `{${fields.sort().join()}}`;
}
