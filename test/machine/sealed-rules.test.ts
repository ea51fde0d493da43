/** What sealed rules see: the group's zone and locale, and the other clocks and sources of randomness. */
import { setImmediate } from 'node:timers/promises';
import rfdc from 'rfdc';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { hostRegion, regionSignature } from '../../src/machine/environment/host-region.ts';
import { encodeCommand, maxVersion } from '../../src/machine/log/log-command.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { haltingPayload, sealingUpgrade, sealSession } from '../../src/machine/log/disguises.ts';
import type { GroupRegion } from '../../src/machine/environment/seal.ts';
import { fullTier } from '../cases.ts';
import { callEntry } from './log.ts';

beforeEach(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterEach(() => void vi.unstubAllEnvs());

/** Applies one command, at the time 3000, in a group that is sealed with `region`. The state is what `read` returns. */
function run(read: () => unknown, region: Partial<GroupRegion> = {}) {
  const machine = defineMachine<unknown, null, null>({
    name: 'probe',
    initial: 'initial',
    apply: () => ({ state: read(), result: null }),
  });
  const replica = new ReplicatedMachine(machine);
  const session = sealSession('ann', 1, 0);
  const terms = { ...hostRegion(), ...region, seed: [1, 2], options: null } as const;
  replica.apply(callEntry(haltingPayload, { index: 1, session, sequence: 1, versionLimit: maxVersion }));
  replica.apply(callEntry(sealingUpgrade(1, terms), { index: 2, session, sequence: 2, versionLimit: 1 }));
  const effect = replica.apply(callEntry(encodeCommand(machine, null), { index: 3, sequence: 1, versionLimit: 1 }));
  return { effect, state: replica.state };
}

const hour = (): number => new Date(0).getHours();
const tokyo = { timeZone: 'Asia/Tokyo' };

describe('C33 the region of a group', () => {
  test('applies to the rules, and not to the page', () => {
    const read = () => [hour(), (1234.5).toLocaleString()];
    expect(run(read, { ...tokyo, locale: 'de-DE' }).state).toEqual([9, '1.234,5']);
    expect(hour()).toBe(1);
  });

  test("is emulated only while it differs from the host's", () => {
    const { DateTimeFormat } = Intl;
    const read = () => [hour(), Intl.DateTimeFormat === DateTimeFormat];
    const berlin = hostRegion();
    expect(run(read, berlin).state).toEqual([1, true]);
    // Today, Paris has the same offsets.
    vi.stubEnv('TZ', 'Europe/Paris');
    expect(run(read, berlin).state).toEqual([1, false]);
    vi.stubEnv('TZ', 'Europe/Berlin');
    expect(run(read, berlin).state).toEqual([1, true]);
  });

  test("samples the host's locale once for a task, and notices a change in the next", async ({ onTestFinished }) => {
    const format = vi.spyOn(Number.prototype, 'toLocaleString').mockReturnValue('-1,234,567.5');
    onTestFinished(() => format.mockRestore());
    const before = regionSignature();
    expect(regionSignature()).toBe(before);
    expect(format).toHaveBeenCalledOnce();
    await setImmediate();
    format.mockReturnValue('-1.234.567,5');
    expect(regionSignature()).not.toBe(before);
  });

  test('notices each change of the host to a zone with other offsets in 2030', fullTier, () => {
    const offsets = new Map<string, string>();
    for (const zone of Intl.supportedValuesOf('timeZone')) {
      vi.stubEnv('TZ', zone);
      const own = Array.from({ length: 365 }, (_, day) => new Date(2030, 0, day).getTime()).join();
      expect(offsets.get(regionSignature()) ?? own, zone).toBe(own);
      offsets.set(regionSignature(), own);
    }
  });

  test.each(['', 'XYZ3', 'GMT+3'])('is UTC if the host has TZ=%s', (zone) => {
    vi.stubEnv('TZ', zone);
    expect(hostRegion().timeZone).toBe('UTC');
    expect(run(hour).state).toBe(0);
  });

  test('is emulated if it is an offset, which a host may report with the wrong sign', () => {
    vi.stubEnv('TZ', 'GMT+3');
    expect(run(hour, { ...hostRegion(), timeZone: '+03:00' }).state).toBe(3);
  });

  const noZone = { timeZone: 'Mars/Olympus' };
  const noLocale = { locale: 'zz-ZZ' };
  const caught = (read: () => unknown, handle: () => unknown) => () => {
    try {
      return read();
    } catch {
      return handle();
    }
  };

  test.each([
    ['Mars/Olympus', noZone, hour],
    ['Mars/Olympus', noZone, () => Date.parse('2030-01-01T00:00')],
    ['Mars/Olympus', noZone, () => new Date(0).toLocaleString('en-US')],
    ['zz-ZZ', noLocale, () => 'a'.localeCompare('b')],
    ['zz-ZZ', noLocale, () => String(new Date(0))],
    ['not_a_tag', { locale: 'not_a_tag' }, () => new Intl.NumberFormat().format(1)],
  ])('halts a member that lacks %s, even if the rules catch the error (%#)', (name, region, read) => {
    const error = { code: 'MACHINE_EXHAUSTED', message: expect.stringContaining(name) as string };
    for (const rules of [read, caught(read, () => 'fallback'), caught(read, () => expect.fail('rejected'))])
      expect(run(rules, region)).toMatchObject({ effect: { kind: 'cannot-apply', error }, state: 'initial' });
    expect(run(hour, tokyo).state).toBe(9);
  });

  test('need not exist for rules that do not use it', () => {
    const explicit = () => [
      Date.parse('1970-01-01T00:00Z'),
      new Date().toISOString(),
      new Date(0).toLocaleDateString('de-DE', tokyo),
    ];
    expect(run(explicit, { ...noZone, ...noLocale }).state).toEqual([0, '1970-01-01T00:00:03.000Z', '1.1.1970']);
    expect(run(hour, { ...tokyo, ...noLocale }).state).toBe(9);
    expect(run(() => (0.5).toLocaleString(), { ...noZone, locale: 'de-DE' }).state).toBe('0,5');
  });
});

describe.each([
  ["the group's zone", {}],
  ['another zone', tokyo],
])('sealed rules in %s', (_, region) => {
  test("read the entry's time from every clock, and leave the page its own", () => {
    const years = new Intl.DateTimeFormat('en-US', { year: 'numeric' });
    const read = () => [performance.timeOrigin + performance.now(), years.format(), years.formatToParts()[0]?.value];
    expect(run(read, region).state).toEqual([3000, '1970', '1970']);
    const year = String(new Date().getFullYear());
    expect(read()).toEqual([expect.closeTo(Date.now(), -5), year, year]);
  });

  test.each([
    ['randomUUID', () => crypto.randomUUID()],
    ['getRandomValues', () => crypto.getRandomValues(new Uint8Array(16))],
  ])('are rejected with the remedy if they call crypto.%s', (name, read) => {
    const { effect, state } = run(read, region);
    expect(effect).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(JSON.stringify(effect)).toMatch(new RegExp(`crypto.${name}.*put the value into the command`));
    expect(state).toBe('initial');
    expect(read()).not.toEqual(read());
  });

  test('leave the page the real functions, if a package keeps those of the rules', () => {
    const kept: (() => unknown)[] = [];
    run(() => kept.push(crypto.randomUUID.bind(crypto), performance.now.bind(performance)), region);
    expect(kept.map((read) => read())).toEqual([expect.any(String), expect.closeTo(performance.now(), -5)]);
  });

  test('clone dates with an rfdc from before the command, or from within it', () => {
    const clone = rfdc();
    const read = () => [clone({ at: new Date() }), rfdc()([new Date(5)]), new Date().constructor === Date];
    expect(run(read, region).state).toEqual([{ at: new Date(3000) }, [new Date(5)], true]);
    expect(clone([new Date(5)])).toEqual([new Date(5)]);
  });
});
