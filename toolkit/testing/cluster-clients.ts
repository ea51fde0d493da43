/**
 * Test clients for a cluster that runs the `registers` machine. They put, compare-and-set, append and read through all
 * members, and record the results.
 */
import { validateFunction, object, type Validator, integerInRange } from '../../src/arguments.ts';
import type { Random } from '../../src/core/random.ts';
import { RaftError } from '../../src/errors.ts';
import type { KeyValueOutput } from '../linearizability/key-value-model.ts';
import type { RegisterCommand, Registers } from '../simulation/clients/register-machine.ts';
import type { Cluster, ClusterMember } from './cluster.ts';
import { aCluster, aRandom } from './cluster-arguments.ts';
import { type ClientAnswer, HistoryClients, type Service } from './history-clients.ts';
import { realNow, realPause } from './real-timers.ts';

/** A cluster that runs the `registers` machine, as the built-in clients, scenarios and chaos tests require. */
export type RegisterCluster = Cluster<Registers, RegisterCommand, KeyValueOutput>;
export type RegisterMember = ClusterMember<Registers, RegisterCommand, KeyValueOutput>;

/** The time source of test clients and faults: real time, or one based on a virtual cluster's `now` and `advance`. */
export interface Pace {
  /** Returns a monotonic time in milliseconds. */
  readonly now: () => number;
  /** Waits for the given number of milliseconds. */
  readonly pause: (milliseconds: number) => Promise<void>;
}

export const aPace: Validator = object<Pace>({ now: validateFunction, pause: validateFunction }, 'now', 'pause');

/** The default `Pace`, which uses the real clock, even under fake timers. */
export const realTime: Pace = { now: realNow, pause: realPause };

/** The longest pause of a client between two operations, in milliseconds. */
const thinkMs = 200;

/** Options of `startClients`. */
export interface ClusterClientsOptions {
  /** The seeded source of the clients' random choices. */
  readonly random: Random;
  /** The number of concurrent clients, each of which runs one operation at a time. Default: 4. */
  readonly count?: number;
  /** The time source. Default: real time. */
  readonly pace?: Pace;
  /** Called each time an operation completes. */
  readonly answered?: () => void;
}

const readOptions = object<ClusterClientsOptions>(
  { random: aRandom, count: integerInRange(1, 1000), pace: aPace, answered: validateFunction },
  'random',
);

/** How many times clients were started on each cluster. The count gives each round its own keys. */
const rounds = new WeakMap<RegisterCluster, number>();

/**
 * Starts clients that run random reads and writes against a cluster. After `stop()`, `history` holds their operations
 * and `verdict()` checks it for linearizability.
 */
export function startClients(cluster: RegisterCluster, options: ClusterClientsOptions): HistoryClients {
  aCluster(cluster, 'cluster');
  const { random, count = 4, pace = realTime, answered } = readOptions(options);
  const round = (rounds.get(cluster) ?? 0) + 1;
  rounds.set(cluster, round);
  return new HistoryClients({
    random,
    clients: count,
    round,
    thinkMs,
    pause: pace.pause,
    ...(answered && { answered }),
    // Skip frozen members: they would not respond until they resume.
    services: () => cluster.members.filter(({ isAwake }) => isAwake).map(serviceOf),
  });
}

function serviceOf(member: RegisterMember): Service {
  return {
    write: (command, { timeoutMs, expiresInMs }) => answer(member.propose(command, { timeoutMs, expiresInMs })),
    read: async (key, { timeoutMs }) => {
      const { kind, ...rest } = await answer(member.read({ timeoutMs }).then(({ values }) => values[key] ?? null));
      // A read that failed had no effect.
      return (kind === 'done' ? { kind, ...rest } : { kind: 'not-done', ...rest }) as ClientAnswer;
    },
  };
}

/**
 * Converts a call's result or error into a `ClientAnswer`. An error other than `RaftError` counts as an unknown
 * outcome, because the member may have crashed before it responded.
 */
async function answer(output: Promise<KeyValueOutput>): Promise<ClientAnswer> {
  try {
    return { kind: 'done', output: await output };
  } catch (error) {
    return error instanceof RaftError ? { kind: error.outcome, code: error.code } : { kind: 'unknown', code: null };
  }
}
