/** For `checkMachine`: creates replicas outside a group, and observes and compares what entries do to them. */
import type { Entry, NodeId } from '../core/types.ts';
import { crc32c } from '../encoding/crc32c.ts';
import type { PersonId } from '../ids.ts';
import { type CommandPolicy, openCommandPolicy } from '../machine/apply/command-policy.ts';
import { type CommandOutcome, isReducer, type MachineDefinition } from '../machine/machine.ts';
import { differenceOf } from '../machine/data/plain-difference.ts';
import { ReplicatedMachine } from '../machine/replicated-machine.ts';
import { currentSeal } from '../machine/environment/rules-scope.ts';

/** The observable state of one replica after a command: the command's outcome, the state and a snapshot checksum. */
export interface Observation {
  readonly verdict: unknown;
  readonly state: unknown;
  /** The next scheduled command and its time; null if there is none. */
  readonly due: unknown;
  /** The checksum of the snapshot; null if it cannot be written. */
  readonly checksum: number | null;
}

/** An entry that was applied for the command at index `at`, and what it led to. */
export interface Step {
  readonly entry: Entry;
  readonly at: number;
  readonly point: Observation;
}

export const members = ['alice', 'bob', 'carol'] as NodeId[];

/** Attributes each command to its member, which starts the session id. Alice is the owner; the others are editors. */
const fixedAuthors: CommandPolicy = {
  ...openCommandPolicy,
  authorIn: (session) => {
    const id = session.slice(0, session.indexOf('.'));
    return { id: id as PersonId, role: id === members[0] ? 'owner' : 'editor' };
  },
};

/** Creates a replica of a three-member group that has the current seal. */
export function newReplica<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
): ReplicatedMachine<State, Command, Result> {
  const policy = machine.hasPeople === undefined ? openCommandPolicy : fixedAuthors;
  const replica = new ReplicatedMachine(machine, undefined, policy);
  if (machine.hasDue?.(machine.version)) replica.running.dueSince = machine.version;
  const seal = currentSeal();
  if (seal) replica.sealing.state = { kind: 'sealed', hasStrictLockout: true, seal };
  return replica;
}

export function restoredFrom<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  from: ReplicatedMachine<State, Command, Result>,
): ReplicatedMachine<State, Command, Result> {
  const restored = newReplica(machine);
  restored.restore([...from.snapshot()]);
  return restored;
}

export function checksumOf(sections: Iterable<Uint8Array>): number {
  let checksum = 0;
  for (const section of sections) checksum = crc32c(section, checksum);
  return checksum;
}

export function differenceOfPoints(one: Observation, other: Observation): string | null {
  const found =
    differenceOf(plainVerdict(one.verdict), plainVerdict(other.verdict), 'verdict') ??
    differenceOf(one.state, other.state, 'state') ??
    differenceOf(one.due, other.due, 'due');
  return found ?? (one.checksum === other.checksum ? null : 'snapshot');
}

/** Strips the `Error` from a rejection so that outcomes can be compared as plain data. `reason` holds its message. */
function plainVerdict(verdict: unknown): unknown {
  return isRejected(verdict) ? { kind: 'rejected', reason: verdict.reason } : verdict;
}

export function isRejected(
  verdict: unknown,
): verdict is Extract<CommandOutcome<unknown>, { readonly kind: 'rejected' }> {
  return typeof verdict === 'object' && verdict !== null && 'kind' in verdict && verdict.kind === 'rejected';
}

/** Applies an entry to a replica, and observes all but its snapshot. */
export function outcomeOf<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  replica: ReplicatedMachine<State, Command, Result>,
  entry: Entry,
): Omit<Observation, 'checksum'> {
  const effect = replica.apply(entry, 'device');
  const verdict = effect?.kind === 'effect' ? effect.verdict : null;
  const due = replica.running.nextDue.kind === 'scheduled' ? replica.running.nextDue : null;
  return { verdict, state: isReducer(machine) ? replica.state : null, due };
}
