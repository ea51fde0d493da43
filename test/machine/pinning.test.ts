/** Tests the option `pinned`: what follows from the entry, in which versions, and that the globals are restored. */
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { type ApplyContext, defineMachine, developmentMode, type MachineDefinition } from '../../src/index.ts';
import { inBatch, prepareGlobals } from '../../src/machine/environment/rules-batch.ts';
import { encodeCommand, encodeUpgrade, sessionId } from '../../src/machine/log/log-command.ts';
import { CommandContext, randomAt } from '../../src/machine/machine.ts';
import { sessionMark } from '../../src/machine/releases/fingerprint.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { checkMachine } from '../../src/machines/index.ts';
import { withShiftedDate } from '../../src/nondeterminism.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { applyLogged } from '../../toolkit/testing/machine-chaos/replay.ts';
import { alice, callEntry, commandEntry } from './log.ts';

type Machine = MachineDefinition<unknown, unknown, unknown>;
type Read = (context: ApplyContext) => unknown;

/** The date at which a virtual cluster starts. */
const wallTime = 1_700_000_000_000;
const day = 86_400_000;
const contextAt = (time: number) => new CommandContext({ index: 1, term: 1 }, time, time, alice, 1);

const rulesOf = (read: Read) => ({
  name: 'reading',
  initial: null as unknown,
  apply: (_state: unknown, _command: unknown, context: ApplyContext) => ({ state: read(context), result: null }),
});
const pinned = (read: Read) => defineMachine({ ...rulesOf(read), pinned: true });

function stateAfter(machine: Machine, writer = machine, index = 1): unknown {
  const replica = new ReplicatedMachine(machine);
  replica.apply(commandEntry(writer, 0, { index, sequence: 1, wallTime }));
  return replica.state;
}

function stateAfterUpgrade(machine: Machine, from: Machine, to = machine): unknown {
  const replica = new ReplicatedMachine(machine);
  replica.apply(commandEntry(from, 0, { index: 1 }));
  const session = sessionId(to.fingerprint ? `one.${sessionMark(to.fingerprint)}` : 'one', 0);
  replica.apply(callEntry(encodeUpgrade(to), { index: 2, sequence: 1, session, wallTime }));
  expect(replica.version).toBe(to.version);
  return replica.state;
}

const globals = () => [
  Object.getOwnPropertyDescriptor(globalThis, 'Date'),
  Object.getOwnPropertyDescriptor(Date, 'now'),
  Object.getOwnPropertyDescriptor(Date.prototype, 'constructor'),
  Object.getOwnPropertyDescriptor(Math, 'random'),
];

afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

describe('a sign-up', () => {
  const start = wallTime + day;
  const rota = () =>
    defineMachine({
      name: 'rota',
      pinned: true,
      initial: [] as { name: string; at: Date; lot: number; notes: object }[],
      command: z.string().refine(() => Date.now() < start),
      may: () => Date.now() < start,
      apply(list, name) {
        if (Date.now() > start) throw new Error('This shift has started.');
        return { state: [...list, { name, at: new Date(), lot: Math.random(), notes: {} }], result: null };
      },
    });

  test('survives its deadline, a reload and a newcomer', async () => {
    const clock = vi.spyOn(Date, 'now').mockReturnValue(wallTime);
    const cluster = await openCluster({ machine: rota(), members: 2 });
    for (const member of cluster.members) await member.propose(member.name);
    await cluster.untilConverged();
    const confirmed = await cluster.members[0]?.state();
    expect(confirmed).toHaveLength(2);
    clock.mockReturnValue(start + day);
    for (const member of cluster.members) await member.reload();
    await cluster.join();
    await cluster.untilConverged();
    expect(cluster.members.map(({ group }) => group.state)).toEqual([confirmed, confirmed, confirmed]);
  });

  test.each(['production', 'development'])('is replayed and listed after its deadline, in %s', (mode) => {
    const warn = vi.spyOn(console, 'warn');
    vi.useFakeTimers({ now: wallTime });
    const open = defineMachine({
      ...rulesOf(() => [{}, Date.now(), Math.random()]),
      pinned: true,
      command: z.string().refine(() => Date.now() < start),
    });
    const machine = mode === 'development' ? developmentMode(open) : open;
    const entry = commandEntry(machine, 'Ann', { index: 1, wallTime });
    vi.setSystemTime(start + day);
    const replica = new ReplicatedMachine(machine);
    const effect = replica.apply(entry);
    if (effect?.kind !== 'effect' || effect.command === null) throw new Error('the entry had no effect');
    expect(replica.commands.describe(effect.command)).toMatchObject({ kind: 'applied', command: 'Ann' });
    expect(replica.commands.commandOf(entry)).toBe('Ann');
    expect(warn).not.toHaveBeenCalled();
  });

  test('is accepted by the replay of a chaos test after its deadline', () => {
    const machine = rota();
    const logged = { index: 1, term: 1, time: 0, wallTime, version: 1, command: 'Ann', author: { role: 'owner' } };
    expect(applyLogged(machine as never, [], logged as never, new Set()).expected.kind).toBe('done');
  });

  test('passes `checkMachine` without a warning', () => {
    const warn = vi.spyOn(console, 'warn');
    vi.useFakeTimers({ now: wallTime });
    expect(checkMachine(rota(), ['Ann', 'Ben'])).toEqual({ rejected: 0, divergences: [] });
    expect(warn).not.toHaveBeenCalled();
  });
});

const LoadedDate = Date;
class LoadedSubclass extends Date {}

test.each<[string, Read, unknown]>([
  ['Date.now()', () => Date.now(), wallTime],
  ['new Date()', () => new Date(), new Date(wallTime)],
  ['Date()', () => Date(), new Date(wallTime).toString()],
  ['a given date', () => [new Date(5), Date.UTC(1970, 0, 2)], [new Date(5), day]],
  [
    'a subclass',
    () =>
      new (class extends Date {
        read = () => this.getTime();
      })().read(),
    wallTime,
  ],
  ['`now` of classes from before the command', () => [LoadedDate.now(), LoadedSubclass.now()], [wallTime, wallTime]],
  ['instanceof', () => [new Date() instanceof LoadedDate, new LoadedSubclass(0) instanceof Date], [true, true]],
  ['date.constructor', () => new LoadedDate(0).constructor === Date, true],
])('pins or preserves %s', (_, read, expected) => {
  expect(stateAfter(pinned(read))).toEqual(expected);
});

test('the numbers of an entry never change, and do not move `context.random`', () => {
  const machine = pinned(() => [Math.random(), Math.random()]);
  expect(stateAfter(machine)).toMatchInlineSnapshot(`
    [
      0.17587337006756698,
      0.30618668916468794,
    ]
  `);
  expect(stateAfter(machine, machine, 2)).not.toEqual(stateAfter(machine));
  expect(stateAfter(pinned(({ random }) => [Math.random(), random.below(1e9)][1]))).toBe(randomAt(1, 1).below(1e9));
});

test.each([false, true])('restores the globals after nesting and throwing (fake timers: %s)', (isFake) => {
  if (isFake) vi.useFakeTimers();
  const before = globals();
  const inner = pinned(() => new Date().getTime());
  const outer = pinned(() => [inner.apply(null, 0, contextAt(7)).state, Date.now()]);
  expect(stateAfter(outer)).toEqual([7, wallTime]);
  expect(withShiftedDate(() => stateAfter(outer))).toEqual([7, wallTime]);
  expect(() => pinned(() => JSON.parse('')).apply(null, 0, contextAt(7))).toThrow(SyntaxError);
  expect(globals()).toEqual(before);
});

test('a function that a package keeps from a command is pinned only during commands', () => {
  let kept: (() => number) | undefined;
  const machine = pinned(() => (kept ??= Date.now)());
  expect([7, 8].map((time) => machine.apply(null, 0, contextAt(time)).state)).toEqual([7, 8]);
  expect(kept?.()).toBeGreaterThan(wallTime);
});

test('between the commands of a batch, a wrapper of `Date` that reads the original still has its own time', () => {
  const Original = Date;
  const now = (): number => Original.now() + day;
  vi.stubGlobal(
    'Date',
    new Proxy(Original, { get: (_, name): unknown => (name === 'now' ? now : Reflect.get(Original, name)) }),
  );
  onTestFinished(() => void vi.unstubAllGlobals());
  const before = Date.now();
  const between = inBatch(() => {
    prepareGlobals(() => ({ hasRegion: false, hasMath: false }));
    return Date.now();
  });
  expect(between).toBeGreaterThanOrEqual(before);
  expect(between).toBeLessThanOrEqual(Date.now());
});

test.each([undefined, {}])('a direct call with the context %s uses the real clock', (context) => {
  expect(pinned(() => Date.now()).apply(null, 0, context as never).state).toBeGreaterThan(wallTime);
});

test('halts where `Date` is frozen, instead of using the real clock', () => {
  vi.stubGlobal('Date', Object.freeze(class extends Date {}));
  const before = globals();
  const machine = pinned(() => Date.now());
  const effect = new ReplicatedMachine(machine).apply(commandEntry(machine, 0, { index: 1 }));
  expect(effect).toMatchObject({ kind: 'cannot-apply', error: { code: 'MACHINE_EXHAUSTED' } });
  expect(globals()).toEqual(before);
});

test('also halts there if another copy of Flotilla has defined the machine', async () => {
  vi.resetModules();
  const copy = await import('../../src/machine/define/reducer.ts');
  const machine = copy.defineMachine({ ...rulesOf(() => Date.now()), pinned: true });
  vi.stubGlobal('Date', Object.freeze(class extends Date {}));
  const effect = new ReplicatedMachine(machine).apply(commandEntry(machine, 0, { index: 1 }));
  expect(effect).toMatchObject({ kind: 'cannot-apply', error: { code: 'MACHINE_EXHAUSTED' } });
});

test('a prediction is pinned, and is certain only if it reads neither global', () => {
  const predict = (read: Read) => {
    const machine = pinned(read);
    const preview = new ReplicatedMachine(machine).preview();
    return [preview.apply(encodeCommand(machine, 0), contextAt(7)).isCertain, preview.state];
  };
  expect(predict(() => Date.now())).toEqual([false, 7]);
  expect(predict(() => Math.random() < 1)).toEqual([false, true]);
  expect(predict(() => 1)).toEqual([true, 1]);
});

test('the schema validates a scheduled command at its due time', () => {
  const command = z.number().refine((at) => at === Date.now());
  const machine = defineMachine({ ...rulesOf(() => 0), pinned: true, command, due: () => ({ at: 7, command: 7 }) });
  expect(new ReplicatedMachine(machine).running.nextDue).toMatchObject({ kind: 'scheduled', at: 7 });
});

const release = (n: number) => ({ version: 1000 + n, fingerprint: `000000000${n}` });

describe.each([
  ['versions by hand', (version: number) => ({ version })],
  ['releases', release],
  ['an adopted machine', (version: number) => (version === 1 ? { version } : release(version))],
])('with %s', (_, numbered) => {
  function history(read: Read) {
    const first = defineMachine({ ...rulesOf(read), ...numbered(1) });
    const second = defineMachine({ ...rulesOf(read), ...numbered(2), previous: first, pinned: true });
    const third = defineMachine({ ...rulesOf(read), ...numbered(3), previous: second });
    return { first, second, third };
  }

  test('pins the version with the option and those before it, but no later one', () => {
    const { first, second, third } = history(() => new Date().getTime() === wallTime);
    expect([stateAfter(first), stateAfter(second, first)]).toEqual([false, true]);
    expect([first, second, third].map((writer) => stateAfter(third, writer))).toEqual([true, true, false]);
  });

  test('a deterministic earlier version gives the same result as in a tab without the option', () => {
    const { first, second } = history(({ random }) => [new Date(0).constructor === LoadedDate, random.below(1e9)]);
    expect(stateAfter(second, first)).toEqual(stateAfter(first));
  });

  test.each([
    { from: 1, to: 2, isPinned: true },
    { from: 1, to: 3, isPinned: true },
    { from: 2, to: 3, isPinned: false },
  ])(
    'if only version 2 has the option, an upgrade from $from to $to is pinned: $isPinned',
    ({ from, to, isPinned }) => {
      const { first } = history(() => []);
      const rules = { ...rulesOf(() => []), migrate: (times: unknown): unknown => [times, Date.now()].flat() };
      const second = defineMachine({ ...rules, ...numbered(2), previous: first, pinned: true });
      const third = defineMachine({ ...rules, ...numbered(3), previous: second });
      const [time] = stateAfterUpgrade(third, from === 1 ? first : second, to === 2 ? second : third) as number[];
      expect(time === wallTime).toBe(isPinned);
    },
  );
});

test('an upgrade to a release without the option pins the migration of an adopted version that has it', () => {
  const rules = rulesOf(() => 0);
  const first = defineMachine(rules);
  const migrate = (): unknown => Date.now();
  const second = defineMachine({ ...rules, version: 2, previous: first, pinned: true, migrate });
  const third = defineMachine({ ...rules, version: 3, previous: second });
  expect(stateAfterUpgrade(defineMachine({ ...rules, ...release(1), previous: third }), first)).toBe(wallTime);
});

test('adopting a machine as a release keeps the numbers of its earlier versions', () => {
  const rules = rulesOf(() => Math.random());
  const first = defineMachine(rules);
  const second = defineMachine({ ...rules, version: 2, previous: first, pinned: true });
  const released = defineMachine({ ...rules, ...release(1), previous: second, pinned: true });
  expect(stateAfter(released, first)).toBe(stateAfter(second, first));
});

// A replica checks only its first commands, so replicas that have started at different entries would diverge.
test('the check for a missing version does not move the numbers', () => {
  const rules = rulesOf(() => Math.random());
  const first = defineMachine({ ...rules, pinned: true });
  const second = defineMachine({ ...rules, version: 2, pinned: true, migrateCommand: () => ({ id: Math.random() }) });
  expect(stateAfter(second, first)).toBe(stateAfter(first));
});

test('refuses a `pinned` that is not a boolean', () => {
  expect(() => defineMachine({ ...rulesOf(() => 0), pinned: 'yes' as never })).toThrow('pinned');
});

test('`Math.random` does not depend on the keys that a member has decoded before', () => {
  const machine = pinned(() => Math.random());
  const rollAfter = (command: unknown): unknown => {
    const replica = new ReplicatedMachine(machine);
    replica.apply(commandEntry(machine, command, { index: 1, sequence: 1, wallTime }));
    return replica.state;
  };
  const manyKeys = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`key é${i}`, i]));
  expect(rollAfter(manyKeys)).toBe(rollAfter(null));
  expect(machine.decode(machine.encode(manyKeys))).toEqual(manyKeys);
});
