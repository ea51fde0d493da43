/**
 * Wraps a machine so that each command has a unique number, which is encoded in four bytes before the command. A
 * reducer runs as in a sealed group, although the simulated members append no seal.
 */
import type { Due, MachineDefinition, MachineInstance, Restorer } from '../../../src/machine/machine.ts';
import type { Seal } from '../../../src/machine/environment/seal.ts';
import { testSeal } from '../../../src/machine/environment/test-seal.ts';
import { runRules } from '../../../src/machine/environment/run-rules.ts';

export interface Numbered<Command> {
  /** The command's unique number, an integer in [0, 2^32). Every scheduled command has 0. */
  readonly id: number;
  readonly command: Command;
}

const headBytes = 4;

export class NumberedMachine<State, Command, Result> implements MachineDefinition<State, Numbered<Command>, Result> {
  readonly name: string;
  readonly version: number;
  readonly initial: State;
  readonly hasPeople: MachineDefinition<State, Command, Result>['hasPeople'];
  readonly hasDue: MachineDefinition<State, Command, Result>['hasDue'];
  readonly #machine: MachineDefinition<State, Command, Result>;
  readonly #seal: Seal | null;

  constructor(machine: MachineDefinition<State, Command, Result>) {
    this.name = machine.name;
    this.version = machine.version;
    this.initial = machine.initial;
    this.hasPeople = machine.hasPeople;
    this.hasDue = machine.hasDue;
    this.#machine = machine;
    this.#seal = testSeal(machine);
  }

  forProposals(version: number): ReturnType<MachineDefinition<State, Command, Result>['forProposals']> {
    const maker = this.#machine.forProposals(version);
    return {
      version: maker.version,
      encode: (numbered) => runRules({ seal: this.#seal }, () => encodeWith(maker, numbered)),
    };
  }

  validate(numbered: unknown): Numbered<Command> {
    const { id, command } = numbered as Numbered<unknown>;
    return { id, command: runRules({ seal: this.#seal }, () => this.#machine.validate(command)) };
  }

  encode(numbered: unknown): Uint8Array {
    return runRules({ seal: this.#seal }, () => encodeWith(this.#machine, numbered));
  }

  decode(body: Uint8Array): Numbered<Command> {
    const id = new DataView(body.buffer, body.byteOffset).getUint32(0);
    return { id, command: runRules({ seal: this.#seal }, () => this.#machine.decode(body.subarray(headBytes))) };
  }

  decodeResult(value: Uint8Array): Result {
    return this.#machine.decodeResult(value);
  }

  create(version: number): MachineInstance<State, Result> {
    return withoutNumbers(this.#machine.create(version), this.#seal);
  }

  restorer(version: number, form: number, index?: number): Restorer<MachineInstance<State, Result>> {
    const restorer = this.#machine.restorer(version, form, index);
    return { add: (section) => restorer.add(section), end: () => withoutNumbers(restorer.end(), this.#seal) };
  }
}

function encodeWith(maker: { encode(command: unknown): Uint8Array }, numbered: unknown): Uint8Array {
  const { id, command } = numbered as Numbered<unknown>;
  return withNumber(id, maker.encode(command));
}

function withNumber(id: number, inner: Uint8Array): Uint8Array {
  const body = new Uint8Array(headBytes + inner.byteLength);
  new DataView(body.buffer).setUint32(0, id);
  body.set(inner, headBytes);
  return body;
}

function withoutNumbers<State, Result>(
  instance: MachineInstance<State, Result>,
  seal: Seal | null,
): MachineInstance<State, Result> {
  const numberedDue = (version: number): Due<Uint8Array> | null => {
    const due = runRules({ seal }, () => instance.due?.(version) ?? null);
    return due && { at: due.at, command: withNumber(0, due.command) };
  };
  const digest = instance.digest?.bind(instance);
  return {
    get state() {
      return instance.state;
    },
    get form() {
      return instance.form;
    },
    get due() {
      return instance.due && numberedDue;
    },
    apply: (body, context) => runRules({ seal }, () => instance.apply(body.subarray(headBytes), context)),
    upgrade: (version) => runRules({ seal }, () => instance.upgrade(version)),
    snapshot: (index) => instance.snapshot(index),
    ...(digest && { digest }),
  };
}
