/**
 * The clients of a simulated group: each runs one operation at a time, on a random member. An operation without a
 * response, or with an unknown outcome, may take effect at any later time. One reported as not done must never take
 * effect (S15), and one reported as done must have taken effect exactly once (S14, S17). A response must reflect at
 * least the log prefix that any client had observed before the operation started (S16).
 */
import { isMember } from '../../../src/core/configuration.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import type { AppliedEffect } from '../checkers/agreed-state.ts';
import type { SimGroup } from '../cluster/sim-group.ts';
import type { Plan } from '../plan.ts';

/** One operation of a client. At most one of the callbacks is called, and only once. */
export type Request<State, Command, Result> = {
  /** Called if the operation's outcome is permanently unknown. */
  readonly unknown: () => void;
} & (
  | { readonly kind: 'write'; readonly command: Command; readonly done: (result: Result) => void }
  | { readonly kind: 'read'; readonly seen: (state: State) => void }
);

/** Generates the operations of clients. */
export interface Script<State, Command, Result> {
  /**
   * Returns a client's next operation.
   * @param id the operation's unique id, starting at 1
   */
  next(random: Random, id: number, client: number): Request<State, Command, Result>;
}

interface Pending<State, Command, Result> {
  readonly client: number;
  readonly id: number;
  readonly request: Request<State, Command, Result>;
  /** The highest log index that any client had observed when this operation started. */
  readonly seen: number;
}

type Group<State, Command, Result> = SimGroup<State, Command, Result>;

const workloadStream = 4;

const silence = { ms: 8_000, everyMs: 10_000 };

export class Workload<State, Command, Result> {
  readonly #group: Group<State, Command, Result>;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #script: Script<State, Command, Result>;
  /** The log index at which each operation took effect, by operation id. */
  readonly #effects: Map<number, number> = new Map();
  readonly #notDone: Set<number> = new Set();
  readonly #open: Set<Pending<State, Command, Result>> = new Set();
  #ids = 0;
  /** The highest log index that any client has observed in a response. */
  #seen = 0;
  #isOver = false;
  acknowledged = 0;
  /** Receives the log index of each command whose outcome is reported, even after its client gave up. */
  onWritten: ((index: number) => void) | null = null;

  constructor(group: Group<State, Command, Result>, plan: Plan, script: Script<State, Command, Result>) {
    this.#group = group;
    this.#plan = plan;
    this.#script = script;
    this.#random = seededRandom(plan.seed, workloadStream);
    for (let client = 1; client <= plan.clients; client++) this.#next(client);
  }

  /** Stops starting new operations. */
  stop(): void {
    this.#isOver = true;
  }

  /** The number of operations started so far. */
  get operations(): number {
    return this.#ids;
  }

  get openOperations(): number {
    return this.#open.size;
  }

  /** Records that a command took effect, and checks S15 and S17. The command's text starts with its operation id. */
  effect({ command, index }: AppliedEffect): void {
    const id = Number.parseInt(command, 10);
    const before = this.#effects.get(id);
    if (before !== undefined) this.#group.fail('S17', `operation ${id} took effect at ${before} and again at ${index}`);
    if (this.#notDone.has(id)) this.#group.fail('S15', `operation ${id} was reported as not done, and took effect`);
    this.#effects.set(id, index);
  }

  #next(client: number): void {
    const wait = 1 + this.#random.below(this.#plan.thinkMs);
    this.#group.queue.after(this.#silenceMs + wait, () => {
      if (!this.#isOver) this.#act(client);
    });
  }

  /**
   * The extra delay before the next operation, in milliseconds. In runs with hidden pages, all clients pause for most
   * of the fault period, so that the group can quiesce.
   */
  get #silenceMs(): number {
    const { isHidden, chaosMs } = this.#plan;
    const { now } = this.#group.queue;
    return isHidden === true && now < chaosMs ? Math.max(0, silence.ms - (now % silence.everyMs)) : 0;
  }

  /** Starts a client's next operation on a random running member. */
  #act(client: number): void {
    const { configuration } = this.#group.watcher.invariants;
    const running = this.#group.processes.filter(
      ({ id, isRunning, isGone }) => isRunning && !isGone && configuration !== null && isMember(configuration, id),
    );
    // Half of all operations go to a process that believes it is the leader, and may be wrong.
    const believers = this.#random.below(2) === 0 ? running.filter(({ raft }) => raft?.role === 'leader') : [];
    const asked = believers.length > 0 ? believers : running;
    const process = asked[this.#random.below(Math.max(1, asked.length))];
    if (process === undefined) {
      this.#next(client);
      return;
    }
    const id = this.#ids + 1;
    const request = this.#script.next(this.#random, id, client);
    this.#ids = id;
    this.#ask(process, { client, id, request, seen: this.#seen });
  }

  #ask(process: Group<State, Command, Result>['processes'][number], pending: Pending<State, Command, Result>): void {
    this.#open.add(pending);
    let giveUp: (() => void) | null = null;
    const lost = process.crashes;
    process.run(() => {
      if (process.member?.stopped !== null) return;
      try {
        giveUp = pending.request.kind === 'write' ? this.#propose(process, pending) : this.#read(process, pending);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        this.#failed(pending);
      }
    });
    this.#group.queue.after(this.#plan.patienceMs, () => {
      if (!this.#open.has(pending)) return;
      if (process.crashes === lost) process.run(() => giveUp?.());
      // A client whose tab has crashed or is frozen never gets a response.
      if (this.#open.has(pending)) this.#end(pending, pending.request.unknown);
    });
  }

  #propose(
    process: Group<State, Command, Result>['processes'][number],
    pending: Pending<State, Command, Result>,
  ): () => void {
    const { request } = pending;
    if (request.kind !== 'write') return () => undefined;
    const proposal = process.member?.propose(request.command, (outcome) => {
      if (outcome.kind === 'failed' && outcome.error.code === 'SESSION_FORGOTTEN') {
        this.#group.watcher.reached('outcome-forgotten');
      }
      if (outcome.kind === 'applied') this.#written(pending, () => request.done(outcome.result));
      // Every member's machine rejects the command in the same way, so a rejection is an answer.
      else if (outcome.error.code === 'REJECTED') this.#written(pending, request.unknown);
      else if (outcome.error.outcome === 'not-done') this.#failed(pending);
      else this.#end(pending, request.unknown);
    });
    return () => proposal?.withdraw(new RaftError('TIMEOUT', 'the client gave up'));
  }

  #read(
    process: Group<State, Command, Result>['processes'][number],
    pending: Pending<State, Command, Result>,
  ): () => void {
    const { request } = pending;
    if (request.kind !== 'read') return () => undefined;
    const cancel = process.member?.read((outcome) => {
      const { member, raft } = process;
      if (outcome.kind !== 'ready' || member === null || raft === null) this.#failed(pending);
      else this.#answered(pending, raft.appliedIndex, () => request.seen(member.state));
    });
    return () => cancel?.(new RaftError('TIMEOUT', 'the client gave up'));
  }

  #written(pending: Pending<State, Command, Result>, tell: () => void): void {
    const index = this.#effects.get(pending.id);
    if (index !== undefined) this.onWritten?.(index);
    if (!this.#open.has(pending)) return;
    if (index === undefined) this.#group.fail('S14', `operation ${pending.id} was acknowledged without an effect`);
    else this.#answered(pending, index, tell);
  }

  #answered(pending: Pending<State, Command, Result>, index: number, tell: () => void): void {
    if (!this.#open.has(pending)) return;
    if (index < pending.seen) {
      const what = `operation ${pending.id}, a ${pending.request.kind},`;
      this.#group.fail('S16', `${what} saw the log up to ${index}, and ${pending.seen} had been seen before it began`);
    }
    this.#seen = Math.max(this.#seen, index);
    this.acknowledged++;
    this.#end(pending, tell);
  }

  /** Ends an operation as not done, and checks that it has not taken effect (S15). */
  #failed(pending: Pending<State, Command, Result>): void {
    if (!this.#open.has(pending)) return;
    if (this.#effects.has(pending.id)) {
      this.#group.fail('S15', `operation ${pending.id} took effect, and was reported as not done`);
    }
    this.#notDone.add(pending.id);
    this.#end(pending, () => undefined);
  }

  #end(pending: Pending<State, Command, Result>, tell: () => void): void {
    if (!this.#open.delete(pending)) return;
    tell();
    this.#next(pending.client);
  }
}
