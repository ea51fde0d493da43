/** For `checkMachine`: finds a machine whose results depend on the time zone, the locale or the sorting algorithm. */
import type { Entry } from '../core/types.ts';
import {
  type Cause,
  causesIn,
  type Dependence,
  type Environment,
  findDependence,
  host,
  trialsOf,
} from '../machine/environment/environment-trials.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import {
  checksumOf,
  differenceOfPoints,
  isRejected,
  newReplica,
  type Observation,
  outcomeOf,
  restoredFrom,
  type Step,
} from './checked-replica.ts';

type Machine = MachineDefinition<unknown, unknown, unknown>;
type Replica = ReplicatedMachine<unknown, unknown, unknown>;

/** A dependence, and the index of the command that exposed it. */
type Finding = Dependence & { readonly at: number };

/** How many environments of each cause replay all steps. The others replay the first few, to keep a long test quick. */
const fullReplays: Record<Cause, number> = { zone: 2, locale: 1, sort: 1 };
const shortReplaySteps = 100;

/** A byte machine can write to the bytes of its command. */
const copyOf = (entry: Entry): Entry => ({ ...entry, data: entry.data.slice() });

function observe(machine: Machine, replica: Replica, { entry, point }: Step): Observation {
  const outcome = outcomeOf(machine, replica, copyOf(entry));
  return { ...outcome, checksum: point.checksum === null ? null : checksumOf(replica.snapshot()) };
}

function replicaAfter(machine: Machine, steps: readonly Step[]): Replica {
  const replica = newReplica(machine);
  for (const { entry } of steps) replica.apply(copyOf(entry), 'device');
  return replica;
}

/** Returns the steps as they end in an environment. */
function stepsIn(environment: Environment, machine: Machine, steps: readonly Step[]): readonly Step[] {
  if (environment === host) return steps;
  return environment(() => {
    const replica = newReplica(machine);
    return steps.map((step) => ({ ...step, point: observe(machine, replica, step) }));
  });
}

/** Replays the steps up to the first that ends differently, and returns its position, or -1. */
function firstDifferenceIn(machine: Machine, steps: readonly Step[]): number {
  const replica = newReplica(machine);
  return steps.findIndex((step) => {
    // The checksum covers the state, and is quicker to compare.
    const point = { ...observe(machine, replica, step), state: step.point.state };
    return differenceOfPoints(step.point, point) !== null;
  });
}

function describeDifference(one: Observation, other: Observation): string | null {
  const isSameKind = isRejected(one.verdict) === isRejected(other.verdict);
  return isSameKind ? differenceOfPoints(one, other) : 'whether it is rejected';
}

function tryCause(cause: Cause, machine: Machine, steps: readonly Step[]): Finding | null {
  const { control, others } = trialsOf(cause);
  const expected = stepsIn(control, machine, steps);
  for (const [i, [, other]] of others.entries()) {
    const tried = i < fullReplays[cause] ? expected : expected.slice(0, shortReplaySteps);
    const position = other(() => firstDifferenceIn(machine, tried));
    const step = steps[position];
    if (step === undefined) continue;
    const before = control(() => replicaAfter(machine, steps.slice(0, position)));
    const observeStep = (): Observation => observe(machine, restoredFrom(machine, before), step);
    const found = findDependence(cause, observeStep, describeDifference, `commands[${step.at}]`);
    if (found !== null) return { ...found, at: step.at };
  }
  return null;
}

/** Returns null if the globals are frozen, or a replica fails. The other checks report such a machine. */
function ifPossible<Value>(action: () => Value): Value | null {
  try {
    return action();
  } catch {
    return null;
  }
}

/**
 * Returns the first finding of each cause. The rules run under their seal, so a zone or a locale that the seal fixes
 * has no effect.
 * @param histories the steps of each pass
 */
export function findEnvironmentDependences(machine: Machine, histories: readonly (readonly Step[])[]): Finding[] {
  const findings = new Map<Cause, Finding>();
  for (const steps of histories) {
    for (const cause of ifPossible(() => causesIn(() => replicaAfter(machine, steps))) ?? []) {
      const found = findings.get(cause) ?? ifPossible(() => tryCause(cause, machine, steps));
      if (found !== null) findings.set(cause, found);
    }
  }
  return [...findings.values()];
}
