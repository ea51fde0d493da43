/** The clients of a chaos test with an application's machine. They propose and read, and record every call. */
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { Index } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import type { Cluster, ClusterMember } from '../cluster.ts';
import type { Pace } from '../cluster-clients.ts';
import type { LogRecorder } from './log-recorder.ts';
import type { CallOutcome, MachineCall } from './machine-history.ts';

/** What the `command` option of `runChaos` receives. */
export interface CommandSource<State> {
  /** The member's local state, which may be stale. */
  readonly state: State;
  /** Random numbers that follow from the seed. */
  readonly random: Random;
  /** A number that is unique in this run. Commands that include it make the strictest check. */
  readonly id: number;
  /** The name of the member that will propose the command. */
  readonly member: string;
  /** The id of that member's user, as in `context.author`; null without access control. */
  readonly user: string | null;
}

export interface MachineClientsInit<State, Command, Result> {
  readonly cluster: Cluster<State, Command, Result>;
  readonly machine: MachineDefinition<State, Command, Result>;
  /** Without it, the clients only read. */
  readonly command: ((source: CommandSource<State>) => Command) | undefined;
  readonly recorder: LogRecorder<State, Command, Result>;
  readonly seed: number;
  readonly pace: Pace;
}

/** A call, and the part of the log in which it can have taken effect. */
interface BoundedCall<State, Command, Result> {
  readonly call: MachineCall<State, Command, Result>;
  readonly after: Index;
  /** Infinity if the member was gone before it could be asked. */
  through: Index;
}

/** The longest pause of a client between two calls, in milliseconds. */
const thinkMs = 200;
const timeoutsMs = [100, 500, 3_000, 10_000];
/** A reader's longest pause and its timeout, in milliseconds. A replaced leader steps down after about a second. */
const readerMs = 500;

export class MachineClients<State, Command, Result> {
  readonly #init: MachineClientsInit<State, Command, Result>;
  readonly #calls: BoundedCall<State, Command, Result>[] = [];
  /** The commands of all proposals, including those in progress. */
  readonly #proposed: Command[] = [];
  readonly #ended: Promise<unknown>;
  #events = 0;
  #ids = 0;
  #isOver = false;

  /** Starts one client for each member, one that moves between them, and a reader for each member. */
  constructor(init: MachineClientsInit<State, Command, Result>) {
    this.#init = init;
    const { command, cluster } = init;
    const { members } = cluster;
    const clients = command ? Array.from({ length: members.length + 1 }, (_, i) => this.#work(i, command)) : [];
    const readers = members.map((member, i) => this.#keepReading(member, i));
    this.#ended = Promise.all([...clients, ...readers]);
    this.#ended.catch(() => (this.#isOver = true));
  }

  /**
   * Stops starting calls, and resolves when those in progress have ended.
   * @throws the error of `command`, or the recorder's refusal
   */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#ended;
  }

  /** Reads through every member, so that each final state is checked, and the log covers every call. */
  async readEverywhere(): Promise<void> {
    const { cluster } = this.#init;
    for (const member of cluster.members.filter(({ isAwake }) => isAwake)) {
      const { call, through } = await this.#read(member, cluster.timeoutMs);
      const problem = call.outcome.kind === 'done' ? 'its log cannot be read' : call.outcome.message;
      if (call.outcome.kind !== 'done' || through === Infinity) {
        throw new Error(`the final read on member ${member.name} failed: ${problem}`);
      }
    }
  }

  /** The recorded calls. One that may have taken effect in a gap of the log counts as unknown. */
  get calls(): MachineCall<State, Command, Result>[] {
    const gaps = this.#init.recorder.log.filter((entry) => entry.kind === 'gap');
    const unknown = { kind: 'unknown', message: 'its part of the log was not recorded' } as const;
    return this.#calls.map(({ call, after, through }) => {
      const isInGap = gaps.some(({ from, index }) => after < index && through >= from);
      return isInGap && call.outcome.kind !== 'not-done' ? { ...call, outcome: unknown } : call;
    });
  }

  /** Whether the log shows that the application proposes commands too: these clients cannot explain its end or size. */
  get isApplicationWriting(): boolean {
    const logged = this.#init.recorder.log.flatMap((entry) =>
      entry.kind === 'gap' || entry.isDue === true ? [] : entry,
    );
    const last = logged.at(-1);
    if (last === undefined) return false;
    if (logged.length > this.#proposed.length) return true;
    return this.#proposed.findLastIndex((command) => differenceOf(command, last.command) === null) < 0;
  }

  async #work(client: number, make: (source: CommandSource<State>) => Command): Promise<void> {
    const { cluster, seed, pace } = this.#init;
    const random = seededRandom(seed, 1, client);
    for (;;) {
      await pace.pause(1 + random.below(thinkMs));
      if (this.#isOver) return;
      const member = cluster.members[client] ?? cluster.members[random.below(cluster.members.length)];
      if (member?.isAwake !== true) continue;
      const timeoutMs = timeoutsMs[random.below(timeoutsMs.length)] ?? 0;
      await (random.below(3) === 0 ? this.#read(member, timeoutMs) : this.#propose(member, timeoutMs, random, make));
    }
  }

  /** Only reads. On a leader without a quorum, the other clients are soon blocked by a proposal. */
  async #keepReading(member: ClusterMember<State, Command, Result>, reader: number): Promise<void> {
    const { seed, pace } = this.#init;
    const random = seededRandom(seed, 2, reader);
    for (;;) {
      await pace.pause(1 + random.below(readerMs));
      if (this.#isOver) return;
      if (member.isAwake) await this.#read(member, readerMs);
    }
  }

  async #read(
    member: ClusterMember<State, Command, Result>,
    timeoutMs: number,
  ): Promise<BoundedCall<State, Command, Result>> {
    const after = this.#init.recorder.index;
    const invoked = ++this.#events;
    const outcome = await outcomeOf(() => member.read({ timeoutMs }));
    return this.#record(member, after, {
      kind: 'read',
      member: member.name,
      invoked,
      returned: ++this.#events,
      outcome,
    });
  }

  async #propose(
    member: ClusterMember<State, Command, Result>,
    timeoutMs: number,
    random: Random,
    make: (source: CommandSource<State>) => Command,
  ): Promise<void> {
    const { machine, recorder } = this.#init;
    const collected = await recorder.collect(member);
    const local = await outcomeOf(() => member.state());
    if (collected === null || local.kind !== 'done') return;
    const { user } = collected;
    if (user === null && machine.hasPeople?.(machine.version) === true) return;
    const id = ++this.#ids;
    const made = make({ state: local.value, random, id, member: member.name, user });
    const command = asLogged(machine, made);
    const expiresInMs = random.below(4) === 0 ? random.below(500) : Infinity;
    const after = recorder.index;
    const invoked = ++this.#events;
    this.#proposed.push(command);
    const outcome = await outcomeOf(() => member.propose(command, { timeoutMs, expiresInMs }));
    const returned = ++this.#events;
    await this.#record(member, after, {
      kind: 'propose',
      member: member.name,
      user,
      command,
      invoked,
      returned,
      outcome,
    });
  }

  async #record(
    member: ClusterMember<State, Command, Result>,
    after: Index,
    call: MachineCall<State, Command, Result>,
  ): Promise<BoundedCall<State, Command, Result>> {
    const { recorder } = this.#init;
    const bounded = { call, after, through: Infinity };
    this.#calls.push(bounded);
    if ((await recorder.collect(member)) !== null) bounded.through = recorder.index;
    return bounded;
  }
}

/** Returns a copy of a command as the log will have it, with the defaults of its schema. */
function asLogged<Command>(machine: MachineDefinition<unknown, Command, unknown>, command: Command): Command {
  try {
    return machine.decode(machine.encode(command));
  } catch {
    // The member must refuse an invalid command too.
    return command;
  }
}

/** An error other than `RaftError` counts as unknown, because the member may have crashed before it responded. */
async function outcomeOf<Value>(call: () => Promise<Value>): Promise<CallOutcome<Value>> {
  try {
    return { kind: 'done', value: await call() };
  } catch (error) {
    if (!(error instanceof RaftError)) return { kind: 'unknown', message: String(error) };
    const { code, outcome, message } = error;
    const isRejection = outcome === 'not-done' && (code === 'REJECTED' || code === 'NOT_ALLOWED');
    return isRejection ? { kind: 'rejected', code, message } : { kind: outcome, message: `${code}: ${message}` };
  }
}
