/**
 * `definePersistentMachine`: byte machines that keep their state and applied index in the application's own database.
 * A page that does not import it downloads nothing of this folder.
 */
import { callOptions, validateFunction } from '../../arguments.ts';
import type { OpensStore } from '../../host/stored-member.ts';
import { byteCodec, type ByteMachineOptions, byteMachineValidators } from '../../machine/define/define-byte-machine.ts';
import type { ApplyContext, AuthoredContext, MachineDefinition, May } from '../../machine/machine.ts';
import type { PersistentMachine, StreamingMachine } from './persistent-machine.ts';
import { type DatabaseOwner, StoreOpener } from './store-opener.ts';
import { StreamingInstance } from './streaming-instance.ts';

/** Options of `definePersistentMachine`. */
export interface PersistentMachineOptions<State, Context extends ApplyContext = ApplyContext> extends Omit<
  ByteMachineOptions<State>,
  'create' | 'may'
> {
  /**
   * Opens the database of this browser's or process's member. It is called each time that member starts, and in a
   * browser only in the primary tab. Use one database for each group and host.
   */
  open(owner: DatabaseOwner): PersistentMachine<State, Context> | Promise<PersistentMachine<State, Context>>;
  /**
   * Creates a temporary machine in its initial state, for a group that runs `version`. It must not use the database of
   * `open`, and is never closed. Secondary tabs, a server's backend and change feeds run such machines.
   */
  create(version: number): StreamingMachine<State, Context>;
  /**
   * Returns whether an error from the machine is a local fault, such as a full disk, which other members lack.
   * The member then stops with STORAGE_FAILED. Any other error from `apply` rejects the command on every member.
   */
  isStorageError(error: unknown): boolean;
}

/** Options of `definePersistentMachine` for an access-controlled group, whose users have roles. */
export interface PeoplePersistentMachineOptions<State> extends PersistentMachineOptions<State, AuthoredContext> {
  /** Enables access control and defines who may propose commands. */
  readonly may: May<State, Uint8Array>;
  /** The first version that defines `may`; required after version 1. In earlier ones, `context.author` is undefined. */
  readonly mayFrom?: number;
}

type AnyOptions<State> = PersistentMachineOptions<State> &
  Partial<Pick<PeoplePersistentMachineOptions<State>, 'may' | 'mayFrom'>>;

/**
 * Defines a byte machine whose state lives in the application's database. After a restart, only the entries after the
 * database's checkpoint are applied, and snapshots are streamed in both directions.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, a required `mayFrom` is missing, or `create` throws
 */
export function definePersistentMachine<State>(
  options: PeoplePersistentMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
/**
 * Defines a byte machine whose state lives in the application's database. After a restart, only the entries after the
 * database's checkpoint are applied, and snapshots are streamed in both directions.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, or `create` throws
 */
export function definePersistentMachine<State>(
  // oxlint-disable-next-line typescript/unified-signatures -- in a union, the context of `apply` would have no type
  options: PersistentMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
export function definePersistentMachine<State>(
  options: AnyOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array> & OpensStore {
  const validators = { ...byteMachineValidators(), open: validateFunction, isStorageError: validateFunction };
  callOptions<AnyOptions<State>>(validators, 'name', 'create', 'open', 'isStorageError')(options);
  const codec = byteCodec(options);
  const rules = {
    may: options.may,
    due: options.due?.bind(options),
    isStorageError: (error: unknown) => options.isStorageError(error),
    decodeResult: (value: Uint8Array) => codec.decodeResult(value),
  };
  const create = (version: number): StreamingInstance<State, Uint8Array> =>
    new StreamingInstance(options.create(version), rules);
  const definition: MachineDefinition<State, Uint8Array, Uint8Array> = {
    ...codec,
    create,
    restorer: (version, _form, index = 0) => create(version).restorer(version, index),
  };
  const opener = new StoreOpener(definition as MachineDefinition<State, never, unknown>, rules, (owner) =>
    options.open(owner),
  );
  return { ...definition, openStore: (replica) => opener.open(replica) };
}
