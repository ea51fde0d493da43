/** Development mode and `checkMachine` report a reducer whose results differ in another user's browser. */
import rfdc from 'rfdc';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { developmentMode } from '../../../src/features/development/development-mode.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { withRegion } from '../../../src/machine/environment/region.ts';
import { checkMachine } from '../../../src/machines/check-machine.ts';
import { CommandTrials } from '../../../src/member/commands/command-trials.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { collectWarnings } from '../../warnings.ts';

type Rule = (context: ApplyContext) => unknown;

/** Each command is the position of a rule, whose value becomes the state. */
const machineOf = (rules: readonly Rule[], options: object = { pinned: true, utc: false }) =>
  defineMachine<unknown, number, null>({
    name: 'club',
    initial: null,
    apply: (_, i: number, context) => ({ state: rules[i]?.(context) ?? null, result: null }),
    ...options,
  });

/** Returns the last state. */
async function develop(machine: ReturnType<typeof machineOf>, commands: readonly number[]): Promise<unknown> {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(developmentMode(machine), signalingUrl));
  for (const command of commands) await tabs.outcome(group.propose(command).catch(() => null));
  return group.state;
}

let warnings: string[] = [];
beforeEach(() => {
  warnings = collectWarnings();
  vi.stubEnv('NODE_ENV', 'development');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));
  });
});

const causes = (): string[] => warnings.flatMap((text) => /depends on the (.*?):/.exec(text)?.[1] ?? []);

const deck = (): number[] => Array.from({ length: 12 }, (_, i) => (i * 5) % 12);
const names: Rule = () => ['Zoe', 'Åke', 'Bo'].sort((one, other) => one.localeCompare(other));
const shuffle: Rule = () => deck().sort(() => Math.random() - 0.5);
const closedOn = (time: string) => (): string => {
  if ([0, 6].includes(new Date(time).getDay())) throw new Error('We are closed on weekends.');
  return 'booked';
};
const weekend = closedOn('2030-06-07T23:00Z');

describe.each<[string, (machine: ReturnType<typeof machineOf>, commands: number[]) => unknown]>([
  ['checkMachine', checkMachine],
  ['development mode', develop],
])('%s', (_, run) => {
  test.each<[string, string, Rule]>([
    ['time zone', 'a rejection in the west', closedOn('2030-06-10T01:00Z')],
    ['time zone', 'a rejection that only the east avoids', closedOn('2030-06-09T12:00Z')],
    ['locale', 'a change of case', () => 'title'.toLocaleUpperCase()],
    ['locale', 'a number', () => (1234.5).toLocaleString()],
    ['sorting algorithm', '`context.random`', ({ random }) => deck().toSorted(() => random.below(3) - 1)],
    ['sorting algorithm', 'a boolean comparator', () => Uint8Array.from(deck()).sort((a, b) => Number(a > b))],
  ])('names the %s once for %s', async (cause, __, rule) => {
    await run(machineOf([rule]), [0, 0]);
    expect(causes()).toEqual([cause]);
  });

  test('names each of three causes, with its command and its remedy', async () => {
    await run(machineOf([weekend, names, shuffle]), [9, 0, 1, 2]);
    expect(warnings.filter((text) => text.includes('not deterministic'))).toEqual([
      expect.stringMatching(/time zone: .* after (commands\[1]|the command at index \d+) in UTC.*`utc: false`/),
      expect.stringMatching(/locale: state\[\d] differs after (commands\[2]|the command).*`utc: false`/),
      expect.stringMatching(/algorithm: state\[\d+] differs after (commands\[3]|the command).*`context.random`/),
    ]);
  });

  test('tries only another sort with `utc`, also in a release', async () => {
    const options = { pinned: true, utc: true, version: 1001, fingerprint: '0123456789' };
    await run(machineOf([weekend, names, shuffle], options), [0, 1, 2]);
    expect(causes()).toEqual(['sorting algorithm']);
  });

  test('tries `due` too', async () => {
    const due = (state: unknown) => (state === null ? null : { at: new Date(2100, 0).getTime(), command: 9 });
    await run(machineOf([() => 'open'], { due, utc: false }), [0]);
    expect(causes()).toEqual(['time zone']);
  });

  test('accepts explicit zones and locales, and ties in a consistent comparator', async () => {
    const rules: Rule[] = [
      () => new Date(0).toLocaleString('sv-SE', { timeZone: 'Europe/Berlin' }),
      () => new Date(2030, 5, 7).getDay(),
      () => ['Zoe', 'Åke'].sort((one, other) => one.localeCompare(other, 'en')),
      () => deck().sort((one, other) => (one % 3) - (other % 3)),
    ];
    await run(machineOf(rules), [...rules.keys()]);
    expect(warnings).toEqual([]);
  });

  test('blames no environment for random numbers, a counter or the clock', async () => {
    const random = seededRandom(1);
    let calls = 0;
    for (const read of [() => random.below(2), () => calls++ % 2, () => new Date().getDay()]) {
      const rule = (): unknown => [new Date(0).getFullYear() > 0, 'a'.localeCompare('b'), deck().sort(() => 0), read()];
      for (let i = 0; i < 3; i++) await run(machineOf([rule], { pinned: false, utc: false }), [0]);
    }
    expect(causes()).toEqual([]);
  });

  test('leaves the locale of the host in the cache of a package', async () => {
    let cached: string | undefined;
    const locale = (): string => (cached ??= new Intl.NumberFormat().resolvedOptions().locale);
    // Only another zone reaches the package.
    const hostHour = new Date(0).getHours();
    await run(machineOf([() => (new Date(0).getHours() === hostHour ? 'a'.localeCompare('b') : locale())]), [0]);
    expect(cached).toBe(new Intl.NumberFormat().resolvedOptions().locale);
  });
});

test.each([
  { timeZone: 'Etc/GMT-14', offsetMinutes: 840, locale: 'da-DK' },
  { timeZone: 'Etc/GMT+11', offsetMinutes: -660, locale: 'tr-TR' },
])('checkMachine fails only without a fixed region, on a host in $timeZone with $locale', (region) => {
  for (const options of [{}, { pinned: false }, { utc: true }]) {
    const report = withRegion(region, () => checkMachine(machineOf([weekend, names], options), [0, 1]));
    expect(report.divergences).toEqual([]);
  }
  expect(causes()).toEqual([]);
  const { divergences } = withRegion(region, () => checkMachine(machineOf([weekend, names]), [0, 1]));
  expect(divergences).toEqual([
    { kind: 'zone', at: 0, command: 0, what: 'whether it is rejected' },
    { kind: 'locale', at: 1, command: 1, what: expect.stringMatching(/^state\[\d]$/) as string },
  ]);
  expect(causes()).toEqual(['time zone', 'locale']);
});

test('development mode accepts local dates, the locale, the clock and dice in sealed rules', async () => {
  const clone = rfdc();
  const rules = [closedOn('2030-06-10T01:00Z'), names, () => clone([new Date(), performance.now(), Math.random()])];
  await develop(machineOf(rules, {}), [2, 1, 0]);
  expect(warnings).toEqual([]);
});

test('checkMachine finds each cause at the end of a long list of commands', () => {
  checkMachine(machineOf([weekend, names, shuffle]), [...Array.from({ length: 110 }, () => 9), 0, 1, 2]);
  expect(causes()).toEqual(['time zone', 'locale', 'sorting algorithm']);
});

test('the trials of development mode change neither the state nor its random numbers', async () => {
  const rule: Rule = (context) => [shuffle(context), names(context), context.random.below(1e6), Math.random()];
  const state = await develop(machineOf([rule]), [0, 0]);
  expect(causes()).toHaveLength(2);
  vi.stubEnv('NODE_ENV', 'production');
  // The reference runs without any trial, and the sender's would refuse the shuffle.
  const admit = vi.spyOn(CommandTrials.prototype, 'admit').mockImplementation((_payload, _time, add) => add());
  onTestFinished(() => admit.mockRestore());
  expect(await develop(machineOf([rule]), [0, 0])).toEqual(state);
});

test('an edit that adds a date rule causes a warning in the replay', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(developmentMode(machineOf([])), signalingUrl));
  await tabs.outcome(group.propose(0));
  developmentMode(machineOf([() => new Date(0).getUTCDay() === new Date(0).getDay()]));
  expect(group.state).toBeTypeOf('boolean');
  expect(causes()).toEqual(['time zone']);
});

test('development mode skips the trials while they have used up their time', async () => {
  let now = Date.now();
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const slow: Rule = () => void (now += 400 * Number(Array.prototype.sort !== sort));
  const { sort } = Array.prototype;
  const tabs = new Tabs();
  const group = await tabs.opened(
    tabs.open(0).create(developmentMode(machineOf([slow, names], { utc: false })), signalingUrl),
  );
  for (const command of [0, 0, 1]) await tabs.outcome(group.propose(command));
  expect(causes()).toEqual([]);
  now += 60_000;
  await tabs.outcome(group.propose(1));
  expect(causes()).toEqual(['locale']);
});

describe('checkMachine and a variable of the module', () => {
  const aWarning: unknown = expect.stringMatching(/changes a variable outside its state.*commands\[0]/);

  test('names the variable instead of a valid command, and keeps its report', () => {
    const taken = new Set<number>();
    const take = (square: number) => (): unknown => {
      if (taken.has(square)) throw new Error('This square is taken.');
      return [...taken.add(square)];
    };
    expect(checkMachine(machineOf([take(4), take(8)]), [0, 1])).toEqual({ rejected: 2, divergences: [] });
    expect(warnings).toEqual([aWarning]);
  });

  test('names a variable that changes only the first result', () => {
    const seen = new Set<string>();
    checkMachine(machineOf([() => seen.size < seen.add('a').size]), [0]);
    expect(warnings).toEqual([aWarning]);
  });

  test('accepts a cache, and a rejection that follows from `context.random`', () => {
    let cache: number[] | undefined;
    const gamble: Rule = ({ random }) => {
      if (random.below(2) === 0) throw new Error('lost');
      return random.below(100);
    };
    checkMachine(machineOf([() => (cache ??= deck()), gamble]), [0, ...deck().fill(1)]);
    expect(warnings).toEqual([]);
  });
});
