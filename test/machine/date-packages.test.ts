/** Packages for dates in a group of Berlin: each is right for the rules and the page, or is refused with its remedy. */
import { getLocalTimeZone, parseDateTime, resetLocalTimeZone, setLocalTimeZone, today } from '@internationalized/date';
import { addDays } from 'date-fns/addDays';
import { format } from 'date-fns/format';
import dayjs from 'dayjs';
import { DateTime, Settings } from 'luxon';
import rfdc from 'rfdc';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, developmentMode } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';

const home = 'Europe/Berlin';
const abroad = 'America/New_York';
/** Saturday, 00:30 in Berlin, one day before summer time starts there. */
const at = Date.parse('2030-03-29T23:30Z');
const clone = rfdc();

/** Acts as a new page in a zone, whose packages have cached nothing. */
function moveTo(zone: string): void {
  vi.stubEnv('TZ', zone);
  Settings.resetCaches();
  resetLocalTimeZone();
}

beforeEach(() => {
  moveTo(home);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));
  });
});

const machineOf = (rule: () => unknown, options: object) =>
  defineMachine<unknown, null, null>({
    name: 'dates',
    initial: null,
    apply: () => ({ state: rule(), result: null }),
    ...options,
  });

async function open(machine: ReturnType<typeof machineOf>) {
  const cluster = await openCluster({ machine, members: 1 });
  onTestFinished(() => cluster.close());
  return cluster.members[0] ?? expect.fail();
}

interface Use {
  readonly rule: () => unknown;
  readonly outcome: unknown;
  /** Default: the same call as in the rules. */
  readonly page?: () => unknown;
  readonly options?: object;
}

const uses: Record<string, Use> = {
  'date-fns': { rule: () => format(addDays(at, 2), 'EEE HH:mm xxx'), outcome: 'Mon 00:30 +02:00' },
  'Day.js': { rule: () => dayjs(at).add(2, 'day').format('ddd HH:mm Z'), outcome: 'Mon 00:30 +02:00' },
  rfdc: { rule: () => clone({ at: new Date(at) }).at.getDay(), outcome: 6 },
  'Luxon with its remedy': {
    rule: () => DateTime.fromMillis(at, { zone: home, locale: 'de' }).plus({ days: 2 }).toFormat('cccc HH:mm ZZ'),
    outcome: 'Montag 00:30 +02:00',
    page: () => DateTime.fromMillis(at).toLocaleString(DateTime.DATETIME_FULL),
    options: { utc: false },
  },
  '@internationalized/date with its remedy': {
    rule: () => [home, abroad].map((zone) => parseDateTime('2030-06-01T18:00').toDate(zone).getUTCHours()),
    outcome: [16, 22],
    page: getLocalTimeZone,
    options: { utc: false },
  },
};

describe.each(Object.entries(uses))('%s', (_, { rule, outcome, page = rule, options = {} }) => {
  test.each([
    [home, 'page'],
    [home, 'rules'],
    [abroad, 'page'],
    [abroad, 'rules'],
  ])('is right in %s, if it is first used by the %s', async (zone, first) => {
    const ann = await open(machineOf(rule, options));
    await ann.propose(null);
    moveTo(zone);
    const withoutRules = page();
    if (first === 'rules') moveTo(zone);
    await ann.reload();
    await ann.propose(null);
    expect([ann.group.state, page()]).toEqual([outcome, withoutRules]);
  });

  test('is accepted by development mode', async () => {
    vi.stubEnv('NODE_ENV', 'development');
    const warnings = collectWarnings();
    // As the guide says, because the trials of rules with `utc: false` emulate other zones.
    setLocalTimeZone(home);
    const ann = await open(developmentMode(machineOf(rule, options)));
    await ann.propose(null);
    expect([ann.group.state, warnings]).toEqual([outcome, []]);
  });
});

describe.each<[string, () => unknown]>([
  ['luxon', () => DateTime.fromMillis(at).weekday],
  ['luxon', () => DateTime.fromISO('2030-06-01', { zone: abroad, locale: 'en' }).toMillis()],
  ['@internationalized/date', () => today(getLocalTimeZone()).day],
  ['@internationalized/date', () => parseDateTime('2030-06-01T18:00').toDate(home)],
  ['@internationalized/date', () => parseDateTime('2030-06-01T18:00').toDate(abroad)],
])('development mode refuses %s without its remedy (%#)', (name, rule) => {
  test.each(['page', 'rules'])('if it is first used by the %s', async (first) => {
    vi.stubEnv('NODE_ENV', 'development');
    const warnings = collectWarnings();
    if (first === 'page') rule();
    const ann = await open(developmentMode(machineOf(rule, {})));
    const refusal = new RegExp(`use ${name}, .*\`utc: false\`.*\`\\.$`);
    await expect(ann.propose(null)).rejects.toThrow(refusal);
    expect(warnings).toEqual([expect.stringMatching(refusal)]);
    expect(rule).not.toThrow();
  });
});
