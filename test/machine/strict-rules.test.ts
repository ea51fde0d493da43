/** What strict rules see, when a group's rules become strict, and what earlier entries keep. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { portableLocale, portableLocales } from '../../src/machine/environment/portable-locale.ts';
import { intlServices } from '../../src/machine/environment/regional-intl.ts';
import { sealAt, type SealTerms } from '../../src/machine/environment/seal.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { withSeal } from '../../toolkit/testing/with-seal.ts';
import { sealTerms, SingleLog } from './single-log.ts';

type TemporalType =
  | 'Instant'
  | 'ZonedDateTime'
  | 'Duration'
  | `Plain${'Date' | 'DateTime' | 'Time' | 'YearMonth' | 'MonthDay'}`;

declare const Temporal: Record<TemporalType, { from(text: string): Pick<Date, 'toLocaleString'> }> & {
  readonly Now: { timeZoneId(): string };
};

afterEach(() => vi.restoreAllMocks());

const portableSine = 0.8414709848078965;
/** Stands for an engine that rounds in its own way. */
const ownSine = 0.84;
const useOwnSine = (): unknown => vi.spyOn(Math, 'sin').mockReturnValue(ownSine);

/** Returns a machine that stores what `read` returns. */
const recorder = (read: () => unknown, more: object = {}) =>
  defineMachine({
    name: 'recorder',
    initial: [] as readonly unknown[],
    apply: (seen, _: null) => ({ state: [...seen, read()], result: null }),
    ...more,
  });

const sine = (): number => Math.sin(1);

/** Returns what a command reads under a strict seal, and under one of 1.0.0-rc.3. */
function readUnder(region: Partial<SealTerms>, read: () => unknown, more: object = {}): unknown[] {
  return [true, false].map((strict) => {
    const log = new SingleLog(recorder(read, more)).seal({ strict, terms: { ...sealTerms, ...region } });
    expect(log.run(null).kind).toBe('applied');
    return log.state[0];
  });
}

describe('C39 strict rules', () => {
  test.each([{}, { pinned: false }, { utc: false }, { utc: true }])('get the portable Math with %j', (options) => {
    useOwnSine();
    expect(readUnder({}, sine, options)).toEqual([portableSine, ownSine]);
    expect(sine()).toBe(ownSine);
  });

  test('get it in a prediction, in `due` and in `withSeal`', () => {
    useOwnSine();
    const machine = recorder(sine, { due: () => ({ at: Math.floor(sine() * 1e6), command: null }) });
    const log = new SingleLog(machine).seal();
    expect(log.predict(null).state).toEqual([portableSine]);
    expect(log.replica.running.nextDue).toMatchObject({ at: 841_470 });
    const apply = (): unknown => machine.apply([], null, { index: 1, term: 1, wallTime: 0 } as never).state;
    const seal = { ...sealTerms, index: 0, version: 1 };
    expect([withSeal(seal, apply), withSeal({ ...seal, strictSince: null }, apply)]).toEqual([
      [portableSine],
      [ownSine],
    ]);
  });

  test('convert arguments as the built-in functions do', () => {
    const loose = Math as unknown as Record<'pow' | 'hypot' | 'cos', (...given: unknown[]) => number>;
    const read = (): string =>
      [loose.pow('2', [3]), loose.hypot('3', null, 4), loose.cos(), ...[0].map(Math.cos)].join();
    expect(readUnder({}, read)).toEqual(['8,5,NaN,1', '8,5,NaN,1']);
    expect(new SingleLog(recorder(() => loose.cos(1n))).seal().run(null).kind).toBe('rejected');
  });

  test('leave the built-in results to a function that they have saved, once it is called elsewhere', () => {
    useOwnSine();
    let saved: typeof Math.sin | undefined;
    expect(readUnder({}, () => (saved ??= Math.sin)(1))).toEqual([portableSine, ownSine]);
    expect(saved?.(1)).toBe(ownSine);
  });

  test('replace Math once for a batch, in which earlier entries keep the built-in results', () => {
    const builtIn = useOwnSine();
    const first = recorder(sine);
    const machine = recorder(sine, { version: 2, previous: first });
    const log = new SingleLog(machine).seal({ strict: false });
    log.run(null);
    log.lockOutFor(2).upgrade(2);
    log.run(null);
    const replica = new ReplicatedMachine(machine);
    replica.inBatch(() => {
      for (const entry of log.entries) replica.apply(entry);
      expect(Math.sin).not.toBe(builtIn);
      expect(sine()).toBe(ownSine);
    });
    expect([replica.state, Math.sin]).toEqual([[ownSine, portableSine], builtIn]);
  });

  test('get a locale that every engine has', () => {
    const read = (): string => new Intl.NumberFormat().resolvedOptions().locale;
    expect(readUnder({ locale: 'is-IS' }, read)).toEqual(['en-US', 'is-IS']);
    const tags = ['de-CH', 'de-LI', 'zh-Hant-TW', 'es-419', 'en-GB-u-ca-gregory', 'cy', 'und'];
    expect(tags.map(portableLocale)).toEqual(['de-CH', 'de', 'zh-Hant', 'es-419', 'en-GB', 'en-US', 'en-US']);
    const all = [...portableLocales];
    for (const service of intlServices)
      expect((Reflect.get(Intl, service) as typeof Intl.Collator).supportedLocalesOf(all)).toEqual(all);
  });

  test('get the sealed name of their zone, and the names of other zones as they are', () => {
    const nameOf = (timeZone?: string): string =>
      new Intl.DateTimeFormat('en-US', timeZone === undefined ? {} : { timeZone }).resolvedOptions().timeZone;
    const read = (): string[] => [nameOf(), Temporal.Now.timeZoneId(), nameOf('Asia/Tokyo')];
    const [strict, earlier] = readUnder({ timeZone: 'Asia/Kolkata' }, read);
    expect(strict).toEqual(['Asia/Kolkata', 'Asia/Kolkata', 'Asia/Tokyo']);
    expect(earlier).toEqual([nameOf('Asia/Kolkata'), nameOf('Asia/Kolkata'), 'Asia/Tokyo']);
  });

  test("format every type of Temporal in the group's zone and locale", () => {
    const instant = Temporal.Instant.from('2030-06-07T23:00:00Z');
    const values = [
      Temporal.ZonedDateTime.from('2030-06-07T18:00[America/Lima]'),
      Temporal.PlainDate.from('2030-06-07'),
      Temporal.PlainDateTime.from('2030-06-07T18:00'),
      Temporal.PlainTime.from('18:00'),
      Temporal.PlainYearMonth.from('2030-06-07[u-ca=gregory]'),
      Temporal.PlainMonthDay.from('2030-06-07[u-ca=gregory]'),
      Temporal.Duration.from('PT2H'),
    ];
    const read = (): string[] => [instant, ...values].map((value) => value.toLocaleString());
    const expected = [
      instant.toLocaleString('de-DE', { timeZone: 'Asia/Tokyo' }),
      ...values.map((value) => value.toLocaleString('de-DE')),
    ];
    expect(readUnder({ timeZone: 'Asia/Tokyo', locale: 'de-DE' }, read)).toEqual([expected, read()]);
  });

  test('halt at a command of a version that `previous` lacks, which an earlier seal lets the next version run', () => {
    const replay = (strict: boolean): unknown => {
      const log = new SingleLog(recorder(() => 1)).seal({ strict });
      log.run(null);
      const replica = new ReplicatedMachine(recorder(() => 2, { version: 2 }));
      return [log.entries.map((entry) => replica.apply(entry)).at(-1), replica.state];
    };
    expect(replay(true)).toMatchObject([{ kind: 'cannot-apply', error: { code: 'UPGRADE_REQUIRED' } }, []]);
    expect(replay(false)).toMatchObject([{ kind: 'effect' }, [2]]);
  });
});

describe('C45 the strict lockout', () => {
  const versions = (migrate: (seen: readonly unknown[]) => unknown) =>
    recorder(sine, { version: 2, previous: recorder(sine), migrate });

  test('makes the next version strict with its `migrate`, also for a member that starts from a snapshot', () => {
    useOwnSine();
    const machine = versions((seen) => [...seen, sine()]);
    const log = new SingleLog(machine).seal({ strict: false }).lockOutFor(2);
    log.run(null);
    const restored = new ReplicatedMachine(machine);
    restored.restore([...log.replica.snapshot()]);
    const taken = log.entries.length;
    log.upgrade(2);
    log.run(null);
    for (const entry of log.entries.slice(taken)) restored.apply(entry);
    expect([log.state, restored.state]).toEqual(Array.from({ length: 2 }, () => [ownSine, portableSine, portableSine]));

    const late = new ReplicatedMachine(machine);
    late.restore([...log.replica.snapshot()]);
    expect(late.sealing.state).toEqual(log.replica.sealing.state);
    expect([taken, taken + 1].map((index) => sealAt(late.seal, index)?.strictSince)).toEqual([null, taken + 1]);
  });

  test('changes nothing for the running version if the upgrade fails', () => {
    const log = new SingleLog(versions(() => expect.fail())).seal({ strict: false }).lockOutFor(2);
    expect([log.upgrade(2).kind, log.replica.seal?.strictSince]).toEqual(['rejected', null]);
  });

  test('is needed: an upgrade of 1.0.0-rc.3 keeps the built-in results', () => {
    useOwnSine();
    const log = new SingleLog(versions((seen) => seen)).seal({ strict: false });
    log.upgrade(2);
    log.run(null);
    expect(log.state).toEqual([ownSine]);
  });
});
