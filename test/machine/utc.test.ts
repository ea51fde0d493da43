/** Tests the option `utc`: which code of which versions it covers, and that the globals are restored. */
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { defineMachine, developmentMode, type MachineDefinition } from '../../src/index.ts';
import { encodeUpgrade, sessionId } from '../../src/machine/log/log-command.ts';
import { CommandContext } from '../../src/machine/machine.ts';
import { withPins } from '../../src/machine/environment/pinning.ts';
import { type Region, utcRegion, withRegion } from '../../src/machine/environment/region.ts';
import { sessionMark } from '../../src/machine/releases/fingerprint.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { checkMachine } from '../../src/machines/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { applyLogged } from '../../toolkit/testing/machine-chaos/replay.ts';
import { alice, callEntry, commandEntry } from './log.ts';

type Machine = MachineDefinition<unknown, unknown, unknown>;

const inUtc = { pinned: true, utc: true };
const western: Region = { timeZone: 'Etc/GMT+11', offsetMinutes: -660, locale: 'de-DE' };
/** Returns 0 in UTC, 9 in the host's zone, and 13 in `western`. */
const hour = (): number => new Date(0).getHours();

const globals = () =>
  [Date, Date.prototype, Intl, Number.prototype, BigInt.prototype, String.prototype].flatMap((owner) => [
    owner,
    Object.entries(Object.getOwnPropertyDescriptors(owner)),
  ]);

beforeEach(() => void vi.stubEnv('TZ', 'Asia/Tokyo'));

afterEach(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

describe('withRegion', () => {
  test.each([false, true])('nests, and restores the globals after a throw (fake timers: %s)', (isFake) => {
    if (isFake) vi.useFakeTimers();
    const before = globals();
    const read = () => [hour(), new Date(1970, 0, 1).getTime(), new Intl.DateTimeFormat().resolvedOptions().timeZone];
    withRegion(western, () => {
      expect(withRegion(utcRegion, read)).toEqual([0, 0, 'UTC']);
      expect(read()).toEqual([13, 11 * 3_600_000, 'Etc/GMT+11']);
    });
    expect(() => withRegion(utcRegion, () => expect.fail('inside'))).toThrow('inside');
    expect(globals()).toEqual(before);
    expect(hour()).toBe(9);
  });

  test('composes with pins in either order', () => {
    const before = globals();
    const source = { index: 1, term: 1, wallTime: 0 };
    const read = () => [Date(), new Date().getHours(), new Date(1970, 0).getTime(), new Date().constructor === Date];
    const expected = ['Thu Jan 01 1970 00:00:00 GMT+0000 (Coordinated Universal Time)', 0, 0, true];
    expect(withPins(source, () => withRegion(utcRegion, read))).toEqual(expected);
    expect(withRegion(utcRegion, () => withPins(source, read))).toEqual(expected);
    expect(globals()).toEqual(before);
  });

  test('a function that a package keeps uses the region only inside a call', () => {
    const read = withRegion(utcRegion, () => {
      const KeptDate = Date;
      const { parse } = Date;
      const { DateTimeFormat } = Intl;
      const getHours = Reflect.get(Date.prototype, 'getHours');
      return () => [
        new KeptDate(1970, 0, 1, 9).getUTCHours(),
        parse('1970-01-01T09:00') / 3_600_000,
        getHours.call(new Date(0)),
        new DateTimeFormat().resolvedOptions().timeZone,
      ];
    });
    expect(read()).toEqual([0, 0, 9, 'Asia/Tokyo']);
    expect(withRegion(utcRegion, read)).toEqual([9, 9, 0, 'UTC']);
  });

  test('covers the methods and `parse` of a subclass from before the call', () => {
    class Loaded extends Date {}
    expect(withRegion(utcRegion, () => [new Loaded(0).getHours(), Loaded.parse('1970-01-01T00:00')])).toEqual([0, 0]);
  });
});

const rules = {
  name: 'hours',
  initial: [] as unknown[],
  apply: (hours: unknown[], _: unknown) => ({ state: [...hours, hour()], result: hour() }),
};

describe('a machine with `utc`', () => {
  const onlyInUtc = z.number().refine(() => hour() === 0);

  test.each(['production', 'development'])('runs its schema, `may`, `apply` and `due` in UTC, in %s', async (mode) => {
    const warn = vi.spyOn(console, 'warn');
    const defined = defineMachine({
      ...rules,
      ...inUtc,
      command: onlyInUtc,
      may: () => hour() === 0,
      due: (hours) => (hours.length === 1 && hour() === 0 ? { at: 0, command: 2 } : null),
    });
    const cluster = await openCluster({
      machine: mode === 'development' ? developmentMode(defined) : defined,
      members: 2,
    });
    onTestFinished(() => cluster.close());
    const [ann = expect.fail()] = cluster.members;
    expect(await ann.propose(1)).toBe(0);
    await cluster.advance(5000);
    for (const member of cluster.members) await member.reload();
    await cluster.untilConverged();
    for (const { group } of cluster.members) expect(group.state).toEqual([0, 0]);
    expect(warn).not.toHaveBeenCalled();
    expect(hour()).toBe(9);
  });

  test('predicts, lists and checks commands in UTC, and runs there when a test calls it', () => {
    const machine = defineMachine({ ...rules, ...inUtc, command: onlyInUtc });
    const context = new CommandContext({ index: 1, term: 1 }, 0, 0, alice, 1);
    expect(machine.create(1).fork?.().apply(machine.encode(1), context).result).toBe(0);
    expect(new ReplicatedMachine(machine).commands.commandOf(commandEntry(machine, 1, { index: 1 }))).toBe(1);
    expect(checkMachine(machine, [1, 2])).toMatchObject({ rejected: 0, divergences: [] });
    expect(machine.apply([], 1, undefined as never).result).toBe(0);
  });

  test('is replayed in UTC by a chaos test', () => {
    const machine = defineMachine({ ...rules, ...inUtc, command: onlyInUtc, may: () => hour() === 0 });
    const logged = { index: 1, term: 1, time: 0, wallTime: 0, version: 1, command: 1, author: { role: 'owner' } };
    expect(applyLogged(machine as never, [], logged as never, new Set()).expected).toEqual({ kind: 'done', value: 0 });
  });

  test('halts where `Intl` is frozen, and restores what it has replaced', () => {
    const machine = defineMachine({ ...rules, ...inUtc });
    const entry = commandEntry(machine, 1, { index: 1 });
    vi.stubGlobal('Intl', Object.freeze(Object.create(null, Object.getOwnPropertyDescriptors(Intl))));
    const before = globals();
    const effect = new ReplicatedMachine(machine).apply(entry);
    expect(effect).toMatchObject({ kind: 'cannot-apply', error: { code: 'MACHINE_EXHAUSTED' } });
    expect(globals()).toEqual(before);
  });

  test.each([
    ['with a value that is not a boolean', { pinned: true, utc: 'yes' as never }, 'utc'],
    ['without its predecessor', { ...inUtc, version: 2 }, '`previous` must be version 1'],
    ['after a gap', { ...inUtc, version: 3, previous: defineMachine(rules) }, '`previous` must be version 2'],
  ])('is refused %s', (_, options, message) => {
    const define = () => defineMachine({ ...rules, ...options });
    expect(define).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    expect(define).toThrow(message);
  });
});

const release = (n: number) => ({ version: 1000 + n, fingerprint: `000000000${n}` });

describe.each([
  ['versions by hand', (version: number) => ({ version })],
  ['releases', release],
  ['an adopted machine', (version: number) => (version <= 3 ? { version } : release(version))],
])('if only the third of four versions has `utc`, with %s', (_, numbered) => {
  const step = (version: number, previous: Machine) => ({
    ...rules,
    ...numbered(version),
    previous,
    migrate: (hours: unknown) => [...(hours as unknown[]), `to ${version}: ${hour()}`],
    migrateCommand: (hours: unknown) => [...(hours as number[]), hour()],
    revertCommand: (hours: unknown) => [...(hours as number[]), hour()],
  });
  const first = defineMachine({ ...rules, ...numbered(1) });
  const second = defineMachine({ ...step(2, first), pinned: true });
  const third = defineMachine({ ...step(3, second), ...inUtc });
  const fourth = defineMachine(step(4, third));
  const migrated = [9, 'to 2: 9', 'to 3: 0', 'to 4: 9'];

  function replicaAfter(writer: Machine): ReplicatedMachine<unknown, unknown, unknown> {
    const replica = new ReplicatedMachine<unknown, unknown, unknown>(fourth);
    replica.apply(commandEntry(writer, [], { index: 1 }));
    return replica;
  }

  test('only its commands run in UTC', () => {
    const results = [first, second, third, fourth].map((writer) => (replicaAfter(writer).state as unknown[])[0]);
    expect(results).toEqual([9, 9, 0, 9]);
  });

  test('only the migration to it runs in UTC, in the view and at the upgrade', () => {
    const replica = replicaAfter(first);
    expect(replica.state).toEqual(migrated);
    const session = sessionId(fourth.fingerprint ? `one.${sessionMark(fourth.fingerprint)}` : 'one', 0);
    replica.apply(callEntry(encodeUpgrade(fourth), { index: 2, sequence: 1, session }));
    expect([replica.version, replica.state]).toEqual([fourth.version, migrated]);
  });

  test('only the migration to it runs in UTC for an older snapshot', () => {
    const instance = first.create(first.version);
    instance.apply(first.encode([]), new CommandContext({ index: 1, term: 1 }, 0, 0, alice, first.version));
    const restorer = fourth.restorer(first.fingerprint ? first.version : third.version, first.version);
    for (const section of instance.snapshot()) restorer.add(section);
    expect(restorer.end().state).toEqual(migrated);
  });

  test('only its conversions of commands run in UTC', () => {
    const convert = (from: Machine, to: Machine) =>
      to.decode(fourth.conversion?.(from.version, to.version)?.(from.encode([])) ?? expect.fail());
    expect([convert(first, fourth), convert(fourth, first)]).toEqual([
      [9, 0, 9],
      [9, 0, 9],
    ]);
  });
});
