/**
 * Test clients that use a group as an application does. Each runs one operation at a time, aborts some, waits for the
 * late outcome of others, and records the results. They work in virtual time and in real tabs.
 */
import type { Random } from '../../src/core/random.ts';
import type { RaftErrorCode } from '../../src/errors.ts';
import type { RegisterCommand } from '../simulation/clients/register-machine.ts';
import {
  type KeyValueInput,
  type KeyValueOperation,
  type KeyValueOutput,
  keyValueModel,
  type Scalar,
} from '../linearizability/key-value-model.ts';
import { checkLinearizable } from '../linearizability/linearizability.ts';

/** The outcome of one client operation. */
export type ClientAnswer = { readonly kind: 'done'; readonly output: KeyValueOutput } | Failure;

/** A client operation that failed or whose outcome is unknown. */
export interface Failure {
  /** `not-done`: the operation certainly had no effect. `unknown`: it may have had one. */
  readonly kind: 'not-done' | 'unknown';
  /** The error code; null if the tab closed before the call completed. */
  readonly code: RaftErrorCode | null;
}

/** How long a client waits for an operation. */
export interface CallLimits {
  readonly timeoutMs: number;
  /** The delay after which the client aborts the call, in milliseconds; null for never. */
  readonly abortMs: number | null;
  /** The command's `expiresInMs` option: the command must not be sent after this many milliseconds. */
  readonly expiresInMs: number;
  /** Whether the client keeps waiting for the final outcome after the call has failed with an unknown outcome. */
  readonly waitsOn: boolean;
}

/** A tab or member that clients can call. Its promises always resolve; failures are reported as a `ClientAnswer`. */
export interface Service {
  readonly write: (command: RegisterCommand, limits: CallLimits) => Promise<ClientAnswer>;
  readonly read: (key: string, limits: CallLimits) => Promise<ClientAnswer>;
}

export interface ClientsInit {
  readonly random: Random;
  readonly clients: number;
  /** The longest pause between two operations of a client, in milliseconds. */
  readonly thinkMs: number;
  readonly pause: (milliseconds: number) => Promise<void>;
  /** A number included in every key, so that each round uses fresh keys. The checker assumes that keys start empty. */
  readonly round?: number;
  /** The services that can be called now. */
  readonly services: () => readonly Service[];
  /** Called each time an operation completes with a result. */
  readonly answered?: () => void;
}

const registers = ['register 1', 'register 2'];
const lists = ['list 1', 'list 2'];

/** Test clients that run random operations and record them as a history for linearizability checking. */
export class HistoryClients {
  /**
   * Operations by id. Those that certainly had no effect are removed, so that a result that shows their effect fails
   * the linearizability check.
   */
  readonly #operations = new Map<number, KeyValueOperation>();
  /** The number of operations that certainly had no effect. */
  notDone = 0;
  /** The number of `notDone` operations that expired before they were sent. */
  expired = 0;
  /** The number of unknown outcomes that were resolved after a tab restarted. */
  learned = 0;
  readonly #init: ClientsInit;
  readonly #ended: Promise<unknown>;
  /** The final outcome of each operation as JSON, by id. Used to detect contradictory reports. */
  readonly #outcomes = new Map<number, string>();
  /** The last value seen under each key, for compare-and-set to expect. */
  readonly #seen = new Map<string, Scalar | null>();
  #events = 0;
  #ids = 0;
  #isOver = false;
  /** Set this to true to pause the clients: no new operation starts until it is false again. */
  isIdle = false;

  constructor(init: ClientsInit) {
    this.#init = init;
    this.#ended = Promise.all(Array.from({ length: init.clients }, (_, i) => this.#work(i + 1)));
  }

  /** Stops starting operations, and resolves when those in progress have completed. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#ended;
  }

  /** The recorded operations in invocation order, excluding those that certainly had no effect. */
  get history(): KeyValueOperation[] {
    return [...this.#operations.values()];
  }

  /** The number of operations that completed with a result. */
  get done(): number {
    return this.history.filter(({ returned }) => returned !== null).length;
  }

  /**
   * Checks the history. Returns null if it is linearizable, otherwise the violation as JSON. This also detects a
   * command that was applied twice, since it appears twice in a list.
   */
  verdict(): string | null {
    const verdict = checkLinearizable(keyValueModel, this.history);
    return verdict.verdict === 'linearizable' ? null : JSON.stringify(verdict);
  }

  async #work(client: number): Promise<void> {
    const { random, thinkMs, pause, services } = this.#init;
    for (;;) {
      await pause(1 + random.below(thinkMs));
      if (this.#isOver) return;
      if (this.isIdle) continue;
      const open = services();
      // Pin one client to each service and let the rest choose at random, so that a blocked service cannot stall every
      // client.
      const service = open[client <= open.length ? client - 1 : random.below(Math.max(1, open.length))];
      if (service !== undefined) await this.#ask(client, service);
    }
  }

  async #ask(client: number, service: Service): Promise<void> {
    const { random } = this.#init;
    const id = ++this.#ids;
    const { key, input } = this.#draw(id);
    const limits: CallLimits = {
      timeoutMs: [100, 500, 3_000, 20_000][random.below(4)] ?? 0,
      abortMs: random.below(5) === 0 ? random.below(200) : null,
      expiresInMs: random.below(4) === 0 ? random.below(500) : Infinity,
      waitsOn: random.below(3) > 0,
    };
    this.#operations.set(id, { client, id, key, input, invoked: ++this.#events, output: null, returned: null });
    const isRead = input.operation === 'get';
    this.#conclude(id, await (isRead ? service.read(key, limits) : service.write({ id, key, input }, limits)));
  }

  /** Records the final outcome of an operation that was unknown, as reported after its tab restarted. */
  learn(id: number, answer: ClientAnswer): void {
    if (answer.kind !== 'unknown') this.learned++;
    this.#conclude(id, answer);
  }

  #conclude(id: number, answer: ClientAnswer): void {
    if (answer.kind === 'unknown') return;
    const told = JSON.stringify(answer.kind === 'done' ? { output: answer.output } : 'not done');
    const before = this.#outcomes.get(id);
    // A tab that was killed before it removed a command from its outbox reports the outcome again after it restarts.
    if (before !== undefined) {
      if (before !== told)
        throw new Error(`operation ${id} was reported with two different outcomes: ${before}, then ${told}`);
      return;
    }
    this.#outcomes.set(id, told);
    const operation = this.#operations.get(id);
    if (operation === undefined)
      throw new Error(`received an outcome for operation ${id}, which is not in the history`);
    if (answer.kind === 'done') {
      this.#done(id, operation, answer.output);
    } else {
      this.notDone++;
      if (answer.code === 'EXPIRED') this.expired++;
      this.#operations.delete(id);
    }
  }

  #done(id: number, operation: KeyValueOperation, output: KeyValueOutput): void {
    const { key, input } = operation;
    this.#operations.set(id, { ...operation, output, returned: ++this.#events });
    this.#init.answered?.();
    if (input.operation === 'get') this.#seen.set(key, typeof output === 'number' ? output : null);
    else if (output !== false) this.#seen.set(key, id);
  }

  #draw(id: number): { readonly key: string; readonly input: KeyValueInput } {
    const { random } = this.#init;
    const isList = random.below(2) === 0;
    const keys = isList ? lists : registers;
    const key = `${keys[random.below(keys.length)] ?? ''}, round ${this.#init.round ?? 1}`;
    if (random.below(3) === 0) return { key, input: { operation: 'get', value: null } };
    if (isList) return { key, input: { operation: 'append', value: id } };
    const seen = this.#seen.get(key) ?? null;
    if (random.below(2) === 0) {
      return { key, input: { operation: 'cas', value: [seen, id] } };
    }
    return { key, input: { operation: 'put', value: id } };
  }
}
