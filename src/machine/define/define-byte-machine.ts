/**
 * `defineByteMachine`: state machines that work on raw bytes, for state that is not plain data, such as WebAssembly
 * memory.
 */
import { validateFunction, callOptions, invalid, orInvalid, integerInRange, type Validators } from '../../arguments.ts';
import { isBytes, ownBytes } from '../../realms.ts';
import { toConversion } from './command-conversion.ts';
import {
  validateMay,
  type ApplyContext,
  type AuthoredContext,
  checkPermission,
  type Due,
  type MachineDefinition,
  type MachineInstance,
  type May,
  nameAndVersion,
} from '../machine.ts';
import { encodeDue } from '../apply/schedule.ts';

/** One member's instance of a byte-level state machine. All methods must be deterministic. */
export interface ByteMachine<State> {
  /** The state exposed to the application. Must be a new value after every change; it can be computed lazily. */
  readonly state: State;
  /**
   * Applies a command and returns its result, which is copied. Must not mutate `command`, which is part of the log.
   * Throwing rejects the command; the state must then be unchanged.
   */
  apply(command: Uint8Array, context: ApplyContext): Uint8Array;
  /** Serializes the state into lazily read sections of up to 1 GiB each. Later commands must not affect them. */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Restores the state from the sections of a snapshot. Called at most once, on a machine that has applied nothing.
   * @param version the version that the group ran when the snapshot was taken
   * @throws Error for invalid sections; this machine is then discarded
   */
  restore(sections: Iterable<Uint8Array>, version: number): void;
  /**
   * Called when the group upgrades to `version`, which later commands receive as `context.version`. Throwing rejects
   * the upgrade; the state must then be unchanged.
   */
  upgrade?(version: number): void;
  /**
   * Returns a 32-bit checksum of the state, which is compared between members to detect divergence. While another
   * member is connected, it is called when the group becomes idle and about every 1,024 log entries. A member with a
   * disk also calls it every few seconds while commands arrive, to check its next replay. If omitted, states are not
   * compared.
   */
  digest?(): number;
  /** Returns an independent copy of the machine. Required for `group.optimistic`. */
  fork?(): ByteMachine<State>;
}

/** Options of `defineByteMachine`. */
export interface ByteMachineOptions<State> {
  /** Identifies the machine, in up to 128 characters. All members of a group must use the same name. */
  readonly name: string;
  /**
   * The machine version, at most 65,534 and not 65,520 to 65,529. Default: 1. `apply` must honor earlier versions: see
   * `context.version`.
   */
  readonly version?: number;
  /** Creates the machine in its initial state, for a group that runs `version`. */
  create(version: number): ByteMachine<State>;
  /**
   * Converts a command of any earlier version to this one, if the group upgraded while the command was pending. If this
   * function is omitted, throws or returns undefined, the command fails with COMMAND_OUTDATED.
   */
  migrateCommand?(command: Uint8Array, fromVersion: number): Uint8Array | undefined;
  /**
   * Converts a command of this version to any earlier one, so that this code can write before the group upgrades. If
   * this function is omitted, throws or returns undefined, the command waits a few seconds for an upgrade, and then
   * fails with VERSION_NOT_IN_FORCE.
   */
  revertCommand?(command: Uint8Array, toVersion: number): Uint8Array | undefined;
  /**
   * Returns the next scheduled command and its time, or null if there is none. See `MachineOptions.due`.
   * @param version the machine version that the group runs, which this function must honor as `apply` does
   */
  due?(state: NoInfer<State>, version: number): Due<Uint8Array> | null | undefined;
  readonly may?: undefined;
}

/** A `ByteMachine` for an access-controlled group, in which each command's author is authenticated. */
export interface PeopleByteMachine<State> extends Omit<ByteMachine<State>, 'apply' | 'fork'> {
  apply(command: Uint8Array, context: AuthoredContext): Uint8Array;
  fork?(): PeopleByteMachine<State>;
}

/** Options of `defineByteMachine` for an access-controlled group, whose users have roles. */
export interface PeopleByteMachineOptions<State> extends Omit<ByteMachineOptions<State>, 'create' | 'may'> {
  /** Enables access control and defines who may propose commands. */
  readonly may: May<State, Uint8Array>;
  /** The first version that defines `may`; required after version 1. In earlier ones, `context.author` is undefined. */
  readonly mayFrom?: number;
  /** Creates the machine in its initial state, for a group that runs `version`. */
  create(version: number): PeopleByteMachine<State>;
}

interface AnyOptions<State> extends Omit<PeopleByteMachineOptions<State>, 'may'> {
  readonly may?: May<State, Uint8Array> | undefined;
}

/** Returns the validators of the options that all machines over bytes share. */
export const byteMachineValidators = (): Validators<AnyOptions<unknown>> => ({
  ...nameAndVersion,
  create: validateFunction,
  due: validateFunction,
  migrateCommand: validateFunction,
  revertCommand: validateFunction,
  may: validateMay,
  mayFrom: integerInRange(1),
});

/**
 * Defines a state machine whose commands, results and snapshots are byte arrays.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, a required `mayFrom` is missing, or `create` throws
 */
export function defineByteMachine<State>(
  options: PeopleByteMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
/**
 * Defines a state machine whose commands, results and snapshots are byte arrays.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, or `create` throws
 */
export function defineByteMachine<State>(
  // oxlint-disable-next-line typescript/unified-signatures -- in a union, the context of `apply` would have no type
  options: ByteMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
export function defineByteMachine<State>(options: AnyOptions<State>): MachineDefinition<State, Uint8Array, Uint8Array> {
  callOptions<AnyOptions<State>>(byteMachineValidators(), 'name', 'create')(options);
  return {
    ...byteCodec(options),
    create: (running) => instanceOf(options.create(running), options),
    restorer: (running) => {
      const sections: Uint8Array[] = [];
      return {
        add: (section) => sections.push(section),
        end: () => {
          const machine = options.create(running);
          machine.restore(sections, running);
          return instanceOf(machine, options);
        },
      };
    },
  };
}

/**
 * Returns the part of a definition that all machines over bytes share: everything but their instances.
 * @throws RaftError INVALID_ARGUMENT if a required `mayFrom` is missing, or `create` throws
 */
export function byteCodec<State>(
  options: Omit<AnyOptions<State>, 'create'> & { create(version: number): { readonly state: State } },
): Omit<MachineDefinition<State, Uint8Array, Uint8Array>, 'create' | 'restorer'> {
  const { name, version = 1, may, mayFrom = version === 1 ? 1 : undefined } = options;
  if (may !== undefined && !(Number(mayFrom) <= version)) {
    throw invalid(`the machine ${name}, version ${version}, needs \`mayFrom\`: the first version that has \`may\``);
  }
  const validate = (command: unknown): Uint8Array => {
    if (isBytes(command)) return ownBytes(command);
    throw new TypeError(`a command of the machine ${name} must be a Uint8Array`);
  };
  return {
    name,
    version,
    definedBy: options,
    initial: orInvalid(() => options.create(version).state, `the machine ${name} cannot be created: `),
    ...(may !== undefined && { hasPeople: (running: number) => running >= Number(mayFrom) }),
    ...(options.due !== undefined && { hasDue: (running: number) => running >= version }),
    // A byte machine applies the commands of every version up to its own, so it has an encoder for each of them.
    forProposals: (running) => ({ version: running, encode: validate }),
    conversion: (from, to) => {
      if (from > version || to > version) return null;
      const { migrateCommand, revertCommand } = options;
      const same = (body: Uint8Array): Uint8Array => body;
      const up = from === version ? same : migrateCommand && toConversion(migrateCommand, from);
      const down = to === version ? same : revertCommand && toConversion(revertCommand, to);
      return up && down ? (body) => validate(down(validate(up(new Uint8Array(body))))) : null;
    },
    validate,
    encode: validate,
    // Return copies, because the application may mutate the arrays.
    decode: (body) => new Uint8Array(body),
    decodeResult: (value) => new Uint8Array(value),
  };
}

/** Copies a due command, which may be a view into the machine's memory. */
export function copyDueCommand(command: unknown): Uint8Array {
  if (command instanceof Uint8Array) return new Uint8Array(command);
  throw new TypeError('its command must be a Uint8Array');
}

/** The stored form of every empty result. Applications only receive copies of it. */
const emptyResult = new Uint8Array(0);

function instanceOf<State>(
  machine: PeopleByteMachine<State>,
  options: AnyOptions<State>,
): MachineInstance<State, Uint8Array> {
  const { may, due } = options;
  const fork = machine.fork?.bind(machine);
  const digest = machine.digest?.bind(machine);
  return {
    get state() {
      return machine.state;
    },
    // Always 1, because a byte machine manages the format of its own snapshots.
    form: 1,
    apply: (body, context) => {
      checkPermission(may, machine.state, body, context);
      const result = machine.apply(body, context as AuthoredContext);
      // Copy the result twice: it may be a view into the machine's memory, and the application may mutate `result`.
      const copy = new Uint8Array(result);
      return { result: copy, value: copy.length === 0 ? emptyResult : new Uint8Array(result) };
    },
    due: due && ((version) => encodeDue(due(machine.state, version), copyDueCommand)),
    upgrade: (version) => machine.upgrade?.(version),
    snapshot: () => machine.snapshot(),
    ...(digest && {
      digest: () => {
        const value = digest() >>> 0;
        return { steps: 1, advance: () => value };
      },
    }),
    ...(fork && { fork: () => instanceOf(fork(), options) }),
  };
}
