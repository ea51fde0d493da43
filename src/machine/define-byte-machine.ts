/** `defineByteMachine`: machines over bytes, whose state is not plain data, for example in WebAssembly. */
import { aFunction, callOptions, invalid, orInvalid, whole } from '../arguments.ts';
import { conversionBy } from './command-conversion.ts';
import {
  aMay,
  type ApplyContext,
  type AuthoredContext,
  checkRight,
  type MachineDefinition,
  type MachineInstance,
  type May,
  nameAndVersion,
} from './machine.ts';

/** The state of one member. Every method must depend on its arguments only, so that all members agree. */
export interface ByteMachine<State> {
  /** The state for applications: a new value after every change, for listeners. It may be made on demand. */
  readonly state: State;
  /**
   * Applies a command and returns its result, which is copied. Never write into the command: it is a part of the log.
   * If it throws, the command is rejected, and nothing may have changed.
   */
  apply(command: Uint8Array, context: ApplyContext): Uint8Array;
  /** The state in sections of up to 1 GiB, read one by one. Commands that come meanwhile must not change them. */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Restores the state from the sections of a snapshot. Called at most once, on a machine that has applied nothing.
   * @param version the version that the group ran when the snapshot was taken
   * @throws Error for invalid sections; this machine is then discarded
   */
  restore(sections: Iterable<Uint8Array>, version: number): void;
  /**
   * The group runs `version` from here on; `context.version` has it with the next command. If it throws, the upgrade is
   * rejected, and nothing may have changed.
   */
  upgrade?(version: number): void;
  /**
   * Returns a number that is the same on all members with the same state: so they notice that one runs other code. It
   * is asked for when the group comes to rest, and at least once in 1024 commands. Without it, states are not compared.
   */
  digest?(): number;
  /** An independent copy, on which `group.optimistic` tries commands. Without it that is not supported. */
  fork?(): ByteMachine<State>;
}

export interface ByteMachineOptions<State> {
  /** Identifies the machine, in up to 128 characters. All members of a group must use the same name. */
  readonly name: string;
  /** 1 by default, at most 65,534. `apply` must also do what earlier versions did: see `context.version`. */
  readonly version?: number;
  /** The state before the first command in a group that runs `version`. */
  create(version: number): ByteMachine<State>;
  /** Converts a command of any earlier version to this one. See `MachineOptions.migrateCommand`. */
  migrateCommand?(command: Uint8Array, fromVersion: number): Uint8Array | undefined;
  /** Converts a command of this version to any earlier one. See `MachineOptions.revertCommand`. */
  revertCommand?(command: Uint8Array, toVersion: number): Uint8Array | undefined;
  readonly may?: undefined;
}

/** A `ByteMachine` for an access-controlled group, in which each command's author is authenticated. */
export interface PeopleByteMachine<State> extends Omit<ByteMachine<State>, 'apply' | 'fork'> {
  apply(command: Uint8Array, context: AuthoredContext): Uint8Array;
  fork?(): PeopleByteMachine<State>;
}

/** Options of `defineByteMachine` for an access-controlled group, whose users have roles. */
export interface PeopleByteMachineOptions<State> extends Omit<ByteMachineOptions<State>, 'create' | 'may'> {
  /** Who may propose commands. */
  readonly may: May<State, Uint8Array>;
  /** The first version that has `may`: needed after version 1. In those before it, `context.author` is undefined. */
  readonly mayFrom?: number;
  /** The state before the first command in a group that runs `version`. */
  create(version: number): PeopleByteMachine<State>;
}

interface SomeOptions<State> extends Omit<PeopleByteMachineOptions<State>, 'may'> {
  readonly may?: May<State, Uint8Array> | undefined;
}

const readOptions = callOptions<SomeOptions<unknown>>(
  {
    ...nameAndVersion,
    create: aFunction,
    migrateCommand: aFunction,
    revertCommand: aFunction,
    may: aMay,
    mayFrom: whole(1),
  },
  'name',
  'create',
);

/**
 * Defines a machine over bytes.
 * @throws RaftError INVALID_ARGUMENT for an invalid name or version, and if the machine cannot be created
 */
export function defineByteMachine<State>(
  options: PeopleByteMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
export function defineByteMachine<State>(
  // oxlint-disable-next-line typescript/unified-signatures -- in a union, the context of `apply` would have no type
  options: ByteMachineOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array>;
export function defineByteMachine<State>(
  options: SomeOptions<State>,
): MachineDefinition<State, Uint8Array, Uint8Array> {
  const { name, version = 1, may, mayFrom = version === 1 ? 1 : undefined } = readOptions(options);
  if (may !== undefined && !(Number(mayFrom) <= version)) {
    throw invalid(`the machine ${name}, version ${version}, needs \`mayFrom\`: the first version that has \`may\``);
  }
  const validate = (command: unknown): Uint8Array => {
    if (command instanceof Uint8Array) return command;
    throw new TypeError(`a command of the machine ${name} must be a Uint8Array`);
  };
  return {
    name,
    version,
    initial: orInvalid(() => options.create(version).state, `the machine ${name} cannot be created: `),
    ...(may !== undefined && { hasPeople: (running: number) => running >= Number(mayFrom) }),
    // The same code handles all versions up to its own.
    forProposals: (running) => ({ version: running, encode: validate }),
    conversion: (from, to) => {
      if (from > version || to > version) return null;
      const { migrateCommand, revertCommand } = options;
      const same = (body: Uint8Array): Uint8Array => body;
      const up = from === version ? same : migrateCommand && conversionBy(migrateCommand, from);
      const down = to === version ? same : revertCommand && conversionBy(revertCommand, to);
      return up && down ? (body) => validate(down(validate(up(new Uint8Array(body))))) : null;
    },
    validate,
    encode: validate,
    // Copies: applications may write into them.
    decode: (body) => new Uint8Array(body),
    decodeResult: (value) => new Uint8Array(value),
    create: (running) => instanceOf(options.create(running), options.may),
    restorer: (running) => {
      const sections: Uint8Array[] = [];
      return {
        add: (section) => sections.push(section),
        end: () => {
          const machine = options.create(running);
          machine.restore(sections, running);
          return instanceOf(machine, options.may);
        },
      };
    },
  };
}

function instanceOf<State>(
  machine: PeopleByteMachine<State>,
  may: May<State, Uint8Array> | undefined,
): MachineInstance<State, Uint8Array> {
  const fork = machine.fork?.bind(machine);
  const digest = machine.digest?.bind(machine);
  return {
    get state() {
      return machine.state;
    },
    // The machine itself is responsible for the form of its bytes.
    form: 1,
    apply: (body, context) => {
      checkRight(may, machine.state, body, context.author);
      const result = machine.apply(body, context as AuthoredContext);
      // The machine may return a part of its own memory, and the application may write into what it gets.
      return { result: new Uint8Array(result), value: new Uint8Array(result) };
    },
    upgrade: (version) => machine.upgrade?.(version),
    snapshot: () => machine.snapshot(),
    ...(digest && {
      digest: () => {
        const value = digest() >>> 0;
        return { steps: 1, advance: () => value };
      },
    }),
    ...(fork && { fork: () => instanceOf(fork(), may) }),
  };
}
