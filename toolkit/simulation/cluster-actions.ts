/**
 * The actions on a simulated cluster, as plain data, so that a run can be stored, shared and replayed. `readAction`
 * validates actions from files and URLs.
 */
import {
  flag,
  invalid,
  object,
  orInvalid,
  orNull,
  validator,
  type Validator,
  type Validators,
  text,
  integerInRange,
} from '../../src/arguments.ts';
import type { NodeId } from '../../src/core/types.ts';
import { checkLogs } from './given-logs.ts';
import { mutantNamed } from './mutants/all.ts';

/** An action performed on a member, or on its behalf. */
interface OnMember<Kind extends string> {
  readonly kind: Kind;
  readonly member: NodeId;
}

/** An action for `SimulatedCluster.act`: a client operation, a fault, a repair or a membership change. */
export type ClusterAction =
  /** Writes a value under a key, as a client of this member. */
  | (OnMember<'write'> & { readonly key: string; readonly value: string })
  /** Appends a value to the list under a key. Not idempotent, so it reveals duplicated commands. */
  | (OnMember<'append'> & { readonly key: string; readonly value: string })
  /** Performs a linearizable read of a key. */
  | (OnMember<'read'> & { readonly key: string })
  /** Crashes the process, losing everything that is not yet durable. */
  | OnMember<'crash'>
  /** Shuts the member down gracefully, as when a user closes the page. With `asInThePaper`, peers are not notified. */
  | OnMember<'leave'>
  | OnMember<'start'>
  | OnMember<'freeze' | 'wake'>
  /** Hides or shows the member's page. The timers of a hidden page fire once a second. */
  | OnMember<'hide' | 'show'>
  /** Destroys the member's storage. Its process rejoins as a new member. */
  | OnMember<'wipe'>
  | OnMember<'fill-disk' | 'free-disk'>
  /** Triggers the member's election timeout. */
  | OnMember<'time-out'>
  | OnMember<'snapshot'>
  | OnMember<'transfer'>
  | OnMember<'promote' | 'demote' | 'remove'>
  /** Replaces this voter with the member `by`, in one change that uses joint consensus. */
  | (OnMember<'replace'> & { readonly by: NodeId })
  /** Sets the complete list of voters in one membership change. */
  | { readonly kind: 'voters'; readonly voters: readonly NodeId[] }
  /** Adds a new member as a learner. */
  | { readonly kind: 'add' }
  /** Blocks or restores all messages from `from` to `to`, in that direction only. */
  | { readonly kind: 'cut' | 'heal'; readonly from: NodeId; readonly to: NodeId }
  /** Partitions the network between `side` and all other members. */
  | { readonly kind: 'part'; readonly side: readonly NodeId[] }
  | { readonly kind: 'heal-all' }
  /** Sets the latency from `from` to `to` to `ms` milliseconds, with 25% jitter. */
  | { readonly kind: 'slow'; readonly from: NodeId; readonly to: NodeId; readonly ms: number }
  /** Sets the message loss rate from `from` to `to`, in percent. */
  | { readonly kind: 'lossy'; readonly from: NodeId; readonly to: NodeId; readonly loss: number }
  /** Drops or duplicates a message in flight, identified by its flight id. */
  | { readonly kind: 'drop' | 'repeat'; readonly flight: number }
  | { readonly kind: 'delay'; readonly flight: number; readonly ms: number };

export type ClusterActionKind = ClusterAction['kind'];

const anId = text(40);
const aKey = text(20);
const member = { member: anId };
const path = { from: anId, to: anId };
const flight = { flight: integerInRange(1) };

const fields: Readonly<Record<ClusterActionKind, Readonly<Record<string, Validator>>>> = {
  write: { ...member, key: aKey, value: text(40) },
  append: { ...member, key: aKey, value: text(40) },
  read: { ...member, key: aKey },
  crash: member,
  leave: member,
  start: member,
  freeze: member,
  wake: member,
  hide: member,
  show: member,
  wipe: member,
  'fill-disk': member,
  'free-disk': member,
  'time-out': member,
  snapshot: member,
  transfer: member,
  promote: member,
  demote: member,
  remove: member,
  replace: { ...member, by: anId },
  voters: { voters: listOf(anId, 9) },
  add: {},
  cut: path,
  heal: path,
  part: { side: listOf(anId, 32) },
  'heal-all': {},
  slow: { ...path, ms: integerInRange(0, 60_000) },
  lossy: { ...path, loss: integerInRange(0, 100) },
  drop: flight,
  repeat: flight,
  delay: { ...flight, ms: integerInRange(1, 60_000) },
};

function listOf(read: Validator, max: number): Validator {
  return <Value>(given: Value, name?: string): Value => {
    if (!Array.isArray(given) || given.length > max) throw invalid(`${name} must be a list of at most ${max} items`);
    return given.map((item, i) => read(item as unknown, `${name}[${i}]`)) as Value;
  };
}

/**
 * Validates an untrusted value as a `ClusterAction`.
 * @throws RaftError INVALID_ARGUMENT
 */
export function readAction(given: unknown): ClusterAction {
  return orInvalid(() => {
    const { kind } = (given ?? {}) as { readonly kind?: unknown };
    const readers = new Map<unknown, Readonly<Record<string, Validator>>>(Object.entries(fields)).get(kind);
    if (readers === undefined) throw invalid(`unknown action kind ${String(kind).slice(0, 40)}`);
    const read: Record<string, unknown> = { kind };
    for (const [name, readField] of Object.entries(readers)) {
      read[name] = readField((given as Record<string, unknown>)[name], name);
    }
    return read as unknown as ClusterAction;
  }, 'action cannot be read: ');
}

/** The initial settings of a `SimulatedCluster`. */
export interface ClusterSetup {
  /** The random seed. The same seed and actions produce the same run. */
  readonly seed: number;
  /** The initial number of voters, from 1 to 9. */
  readonly members: number;
  /** The minimum and maximum message latency, in milliseconds. */
  readonly latencyMs: readonly [min: number, max: number];
  /** The minimum election timeout, in ticks of 100 ms. The actual timeout is random, up to twice this value. */
  readonly electionTicks: number;
  /** The heartbeat interval, in ticks. */
  readonly heartbeatTicks: number;
  /** The number of log entries between snapshots. */
  readonly snapshotEntries: number;
  /** Whether leaders send one entry per message, as in the figures of the Raft paper, instead of batches. */
  readonly sendsSingly: boolean;
  /** Whether the autopilot promotes and demotes voters automatically. Ignored with `asInThePaper`. */
  readonly autopilot: boolean;
  /**
   * Runs the algorithm of figure 2 of the Raft paper, without Flotilla's extensions: no PreVote, no CheckQuorum and no
   * retrying of commands. Members are named S1, S2 and so on.
   */
  readonly asInThePaper?: boolean;
  /**
   * The members' initial logs. For example, `1x=3 1 | 2y=1` has a write of `x` in term 1, a no-op in term 1 and a write
   * of `y` in term 2; the entries before `|` are committed. Omitted members start with an empty log.
   */
  readonly logs?: readonly string[];
  /** The name of a mutant, which deliberately breaks one rule of the algorithm; null for none. */
  readonly broken: string | null;
}

/** The default setup, slow enough to watch: a message takes about 200 ms, and an election a few seconds. */
export const defaultClusterSetup: ClusterSetup = {
  seed: 1,
  members: 5,
  latencyMs: [150, 250],
  electionTicks: 30,
  heartbeatTicks: 10,
  snapshotEntries: 20,
  sendsSingly: false,
  autopilot: false,
  asInThePaper: false,
  logs: [],
  broken: null,
};

/** Validates the name of a mutant. */
export const aBrokenRule: Validator = validator('the name of a known bug', (given) => {
  mutantNamed(given as string);
  return true;
});

export const aSeed: Validator = integerInRange(0, 2 ** 32 - 1);

const setupReaders: Validators<ClusterSetup> = {
  seed: aSeed,
  members: integerInRange(1, 9),
  latencyMs: listOf(integerInRange(0, 10_000), 2),
  electionTicks: integerInRange(2, 1000),
  heartbeatTicks: integerInRange(1, 999),
  snapshotEntries: integerInRange(2, 1_000_000),
  sendsSingly: flag,
  autopilot: flag,
  asInThePaper: flag,
  logs: listOf(text(400), 9),
  broken: orNull(aBrokenRule),
};

const readSetupFields: Validator = object<ClusterSetup>(setupReaders);

/**
 * Validates a partial `ClusterSetup` and fills in the defaults.
 * @throws RaftError INVALID_ARGUMENT
 */
export function readSetup(given: Partial<ClusterSetup>): ClusterSetup {
  const setup: ClusterSetup = { ...defaultClusterSetup, ...readSetupFields(given, 'setup') };
  const { electionTicks, heartbeatTicks, latencyMs, members, logs = [] } = setup;
  const [least = 0, most = -1] = latencyMs as readonly number[];
  if (heartbeatTicks >= electionTicks) throw invalid('heartbeatTicks must be below electionTicks');
  if (least > most) throw invalid('latencyMs must be [min, max], with min not greater than max');
  checkLogs(logs, members);
  return setup;
}
