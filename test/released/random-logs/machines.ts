/** The machines to which the random logs are applied. Each build defines them with its own functions. */
import type { defineByteMachine, defineMachine, Table } from '../../../src/index.ts';
import type { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import type { ApplyContext, MachineDefinition } from '../../../src/machine/machine.ts';

export interface Definers {
  readonly defineMachine: typeof defineMachine;
  readonly defineByteMachine: typeof defineByteMachine;
  readonly statelessMachine: typeof statelessMachine;
  readonly Table: typeof Table;
}

export type AnyMachine = MachineDefinition<unknown, unknown, unknown>;

interface State {
  readonly seen: readonly unknown[];
  readonly bytes: Uint8Array;
  readonly rows: Table<number, unknown>;
  readonly dueAt: number | null;
}

const LoadedDate = Date;
const instant = 1_700_000_000_000;

/** Each shows a part of the environment. The real clock is far later than any entry, so only that fact is kept. */
const probes = {
  clock: () => Math.min(Date.now(), instant),
  timer: ({ wallTime }) => performance.now() === wallTime,
  dice: () => (Date.now() < instant ? Math.random() : 'real'),
  random: ({ random }) => random.below(1000),
  hour: () => new Date(instant).getHours(),
  number: () => (1234.5).toLocaleString(),
  identity: () => Date === LoadedDate,
  alias: () => new Map([[LoadedDate, 1]]).has(Date),
  uuid: () => crypto.randomUUID().length,
  context: ({ index, time, version, proposer, author }) => [index, time, version, proposer, author?.role],
  refuse: () => {
    throw new Error('refused');
  },
  // As `seedrandom` does. Only pinned rules get the original back.
  reseed: () => Date.now() < instant && (Math.random = () => 0.5)(),
} satisfies Record<string, (context: ApplyContext) => unknown>;

export const commands: readonly string[] = [...Object.keys(probes), 'write', 'clone', 'schedule', 'unknown'];

function apply(state: State, command: string, context: ApplyContext): { state: State; result: unknown } {
  if (command === 'write') state.bytes[0] = context.index;
  if (command === 'clone') return { state: { ...state, seen: [structuredClone(state.rows)] }, result: null };
  if (command === 'schedule') return { state: { ...state, dueAt: context.time + 1500 }, result: null };
  const result = command === 'write' ? null : probes[command as keyof typeof probes](context);
  const rows = state.rows.set(context.index % 4, result);
  return {
    state: { ...state, seen: [...state.seen.slice(-3), result], rows, dueAt: context.isDue ? null : state.dueAt },
    result,
  };
}

/** `due` is never pinned, but has the region. */
const due = ({ dueAt }: State) =>
  dueAt === null
    ? null
    : { at: dueAt + new Date(instant).getHours(), command: Date.now() < instant ? 'refuse' : 'clock' };

function migrate(state: unknown): State {
  const old = state as State;
  if (old.seen.at(-1) === true) throw new Error('cannot migrate');
  return { ...old, seen: [...old.seen, probes.clock(), probes.hour(), probes.identity()] };
}

export const releases = { first: '00000000aa', second: '00000000bb', unknown: '00000000cc' } as const;

export interface Scenario {
  readonly machine: AnyMachine;
  /** The machine versions that most entries name, in the order of their upgrades. */
  readonly versions: readonly number[];
}

export function scenariosOf(build: Definers): Record<string, Scenario> {
  const define = (options: object): AnyMachine => {
    const initial: State = { seen: [], bytes: Uint8Array.of(0), rows: new build.Table(), dueAt: null };
    return build.defineMachine({ name: 'probes', initial, apply, ...options });
  };
  const chain = (...steps: readonly object[]): Scenario => {
    let machine = define(steps[0] ?? {});
    for (const step of steps.slice(1))
      machine = define({ version: machine.version + 1, previous: machine, migrate, ...step });
    return { machine, versions: steps.map((_, i) => machine.version - steps.length + 1 + i) };
  };
  const bytes = build.defineByteMachine({
    name: 'bytes',
    version: 2,
    create: () => {
      let sum = 0;
      return {
        get state() {
          return sum;
        },
        apply: (command, { version }) => Uint8Array.of((sum = (sum + command.length * version) % 256)),
        snapshot: () => [Uint8Array.of(sum)],
        restore: ([section]) => void (sum = section?.[0] ?? 0),
      };
    },
  });
  return {
    'the defaults': chain({ due }, { due }, {}),
    'changing options': chain({}, { pinned: false, due }, { utc: true, due }, { utc: false }),
    'inherited pins': chain({ pinned: false }, { pinned: true }),
    'roles from the start': chain({ may: 'editor', due }, { may: 'editor', due }),
    'roles in a later version': chain({}, { may: 'editor' }),
    'a version without `previous`': { machine: define({ version: 2, due }), versions: [1, 2] },
    releases: chain(
      { version: 1001, fingerprint: releases.first, due },
      { fingerprint: releases.second, may: 'editor' },
    ),
    'a reserved version': chain({ version: 0xfff1 }),
    'a byte machine': { machine: bytes, versions: [1, 2] },
    'a log-only member': { machine: build.statelessMachine, versions: [1, 2, 0xffff] },
  };
}
