/**
 * The machine that the simulator runs by default: registers and lists, each under its key. Its state includes a digest
 * of all commands so far, so that comparing two states takes no time.
 */
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { type Applied, defineMachine } from '../../../src/machine/define/reducer.ts';
import {
  keyValueModel,
  type KeyValueInput,
  type KeyValueOutput,
  type RegisterValue,
} from '../../linearizability/key-value-model.ts';

/** A command of the `registers` machine: one `keyValueModel` operation on one key. */
export interface RegisterCommand {
  /** The operation's id, unique within a run. */
  readonly id: number;
  readonly key: string;
  readonly input: KeyValueInput;
}

export interface Registers {
  readonly values: Readonly<Record<string, RegisterValue>>;
  readonly digest: string;
}

type RegisterMachine = MachineDefinition<Registers, RegisterCommand, KeyValueOutput>;

const name = 'registers';
const initial: Registers = { values: {}, digest: '' };

/** A key-value machine of registers and lists, which the built-in test clients require. */
export const registers: RegisterMachine = defineMachine<Registers, RegisterCommand, KeyValueOutput>({
  name,
  initial,
  apply: (state, command) => change(state, command, ''),
});

/**
 * The `registers` machine with access control. Its digest includes each command's author, to detect members that
 * disagree on it.
 */
export const accessControlledRegisters: RegisterMachine = defineMachine<Registers, RegisterCommand, KeyValueOutput>({
  name,
  initial,
  may: 'editor',
  apply: (state, command, { author }) => change(state, command, `${author.id} ${author.role}`),
});

function change(
  { values, digest }: Registers,
  { id, key, input }: RegisterCommand,
  author: string,
): Applied<Registers, KeyValueOutput> {
  const { state, output } = keyValueModel.step(values[key] ?? null, input);
  return { state: { values: { ...values, [key]: state }, digest: mixed(digest + author, id) }, result: output };
}

/** Mixes a number into the digest with two rounds of FNV-1a. */
function mixed(digest: string, id: number): string {
  let a = 0x811c9dc5 ^ id;
  let b = 0x01000193 + id;
  for (let i = 0; i < digest.length; i++) {
    a = Math.imul(a ^ digest.charCodeAt(i), 0x01000193);
    b = Math.imul(b + digest.charCodeAt(i), 0x85ebca6b) ^ (a >>> 13);
  }
  return `${(a >>> 0).toString(36)}.${(b >>> 0).toString(36)}`;
}
