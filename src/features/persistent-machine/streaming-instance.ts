/**
 * Runs an application's `StreamingMachine` as a `MachineInstance`. It separates storage errors from rejections, and
 * ends the streams that a member abandons. Used for temporary replicas, and by `checkpointed-store.ts`.
 */
import { invalid } from '../../arguments.ts';
import type { Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { reasonOf } from '../../machine/log/committed-command.ts';
import { type ByteMachineOptions, copyDueCommand } from '../../machine/define/define-byte-machine.ts';
import {
  type ApplyContext,
  checkPermission,
  type CommandResult,
  type MachineInstance,
  type May,
  type Restorer,
} from '../../machine/machine.ts';
import { encodeDue } from '../../machine/apply/schedule.ts';
import type { DigestWork } from '../../machine/snapshot/state-digest.ts';
import { isBytes } from '../../realms.ts';
import type { SnapshotWriter, StreamingMachine } from './persistent-machine.ts';

/** The parts of a machine's definition that its instances need. */
export interface InstanceRules<State, Result> {
  readonly may?: May<State, Uint8Array> | undefined;
  readonly due?: ByteMachineOptions<State>['due'] | undefined;
  readonly isStorageError: (error: unknown) => boolean;
  readonly decodeResult: (value: Uint8Array) => Result;
}

/** Wraps an error of the database. STORAGE_LOST stays as it is, because a tab then continues as a secondary one. */
export function storageFailure(cause: unknown): RaftError {
  if (cause instanceof RaftError && cause.code === 'STORAGE_LOST') return cause;
  const message = `the machine's database failed (${reasonOf(cause)}): fix the cause, then reopen the group`;
  return new RaftError('STORAGE_FAILED', message, { cause });
}

export class StreamingInstance<State, Result> implements MachineInstance<State, Result> {
  /** Always 1, because the machine manages the format of its own snapshots. */
  readonly form: number = 1;
  readonly fork?: () => MachineInstance<State, Result>;
  readonly due: MachineInstance<State, Result>['due'];
  failure: RaftError | null = null;
  readonly #machine: StreamingMachine<State>;
  readonly #rules: InstanceRules<State, Result>;
  #state: State;
  /** The sections of the snapshot that is being read; null if there is none. */
  #reading: Iterator<Uint8Array> | null = null;
  #writer: SnapshotWriter | null = null;

  constructor(machine: StreamingMachine<State>, rules: InstanceRules<State, Result>) {
    this.#machine = machine;
    this.#rules = rules;
    this.#state = machine.state;
    const { due } = rules;
    this.due =
      due &&
      ((version) =>
        encodeDue(
          this.#attempt(() => due(machine.state, version)),
          copyDueCommand,
        ));
    const fork = machine.fork?.bind(machine);
    if (fork !== undefined) this.fork = () => new StreamingInstance(fork(), rules);
  }

  /** The machine's state. After a failure it stays at its last value, because the database may be closed. */
  get state(): State {
    if (this.failure === null) this.#state = this.#machine.state;
    return this.#state;
  }

  /** Records the machine's state for the last time, before its database is closed. */
  protected retainState(): void {
    try {
      if (this.failure === null) this.#state = this.#machine.state;
    } catch {
      // The previous value stays visible, and the database must still be closed.
    }
  }

  /** Called before each change of the state. */
  protected beforeChange(): void {
    // A temporary instance has no transactions.
  }

  /** Runs a method of the machine. A storage error becomes the permanent `failure`; other errors are rethrown. */
  #attempt<Value>(action: () => Value): Value {
    if (this.failure !== null) throw this.failure;
    try {
      return action();
    } catch (error) {
      if (this.#isStorageError(error)) this.failure ??= storageFailure(error);
      throw this.failure ?? error;
    }
  }

  #isStorageError(error: unknown): boolean {
    try {
      return this.#rules.isStorageError(error);
    } catch {
      // An error that cannot be classified must not become a rejection that other members lack.
      return true;
    }
  }

  /** Fails permanently if a method returned a promise, because its changes would miss their transaction. */
  protected requireSynchronous(method: string, returned: unknown): void {
    if (!(returned instanceof Promise)) return;
    // The failure below reports the mistake, so the promise's own outcome is irrelevant.
    returned.catch(() => undefined);
    this.failure ??= invalid(`\`${method}\` of a persistent machine must be synchronous, but it returned a promise`);
    throw this.failure;
  }

  apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    return this.#attempt(() => {
      this.beforeChange();
      checkPermission(this.#rules.may, this.#machine.state, body, context);
      const returned: unknown = this.#machine.apply(body, context);
      this.requireSynchronous('apply', returned);
      if (!isBytes(returned)) {
        // The state has changed already, so the command cannot be rejected.
        this.failure = invalid('`apply` of a persistent machine must return a Uint8Array');
        throw this.failure;
      }
      const value = new Uint8Array(returned);
      return { result: this.#rules.decodeResult(value), value };
    });
  }

  upgrade(version: number): void {
    this.#attempt(() => {
      this.beforeChange();
      this.requireSynchronous('upgrade', this.#machine.upgrade?.(version));
    });
  }

  digest(): DigestWork | null {
    try {
      const value = this.#attempt(() => this.#machine.digest?.());
      return value === undefined ? null : { steps: 1, advance: () => value >>> 0 };
    } catch (error) {
      if (this.failure === null) throw error;
      return null;
    }
  }

  snapshot(index: Index = 0): Iterable<Uint8Array> {
    if (this.failure !== null) throw this.failure;
    this.endStreams();
    const sections = this.#machine.snapshot(index)[Symbol.iterator]();
    this.#reading = sections;
    // A generator runs nothing before its first section is read. It must capture the state before the next command.
    return this.#sectionsFrom(sections.next(), sections);
  }

  *#sectionsFrom(first: IteratorResult<unknown>, sections: Iterator<Uint8Array>): Generator<Uint8Array> {
    for (let next = first; next.done !== true; next = sections.next()) {
      if (!isBytes(next.value)) throw new TypeError('each section of a snapshot must be a Uint8Array');
      yield next.value;
      // A restore has ended this stream. The core discards the truncated snapshot, which is older than that one (K9).
      if (this.#reading !== sections) return;
    }
    this.#reading = null;
  }

  /** Returns a `Restorer` that replaces the state of this instance with that of the snapshot at `index`. */
  restorer(version: number, index: Index): Restorer<this> {
    this.endStreams();
    const writer = this.#attempt(() => this.#machine.restore(index, version));
    this.requireSynchronous('restore', writer);
    this.#writer = writer;
    // Despite their types, these methods return a promise if the application declared them `async`.
    const steps: { write(section: Uint8Array): unknown; end(): unknown } = writer;
    return {
      add: (section) => this.#attempt(() => this.requireSynchronous('write', steps.write(section))),
      end: () => {
        this.#attempt(() => {
          this.beforeChange();
          this.#writer = null;
          this.requireSynchronous('end', steps.end());
        });
        return this;
      },
    };
  }

  /** Ends an unfinished snapshot or restore, so that the machine releases its read transaction or its staged data. */
  protected endStreams(): void {
    const reading = this.#reading;
    const writer = this.#writer;
    this.#reading = null;
    this.#writer = null;
    try {
      reading?.return?.();
      writer?.abort?.();
    } catch (error) {
      this.failure ??= storageFailure(error);
    }
  }
}
