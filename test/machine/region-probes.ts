/**
 * Some thousand seeded calls that depend on the time zone or the locale. Tests compare their results in an emulated
 * region with those in a process or browser that really has it.
 */
import { addDays } from 'date-fns/addDays';
import { format } from 'date-fns/format';
import { parseISO } from 'date-fns/parseISO';
import { startOfWeek } from 'date-fns/startOfWeek';
import dayjs from 'dayjs';
import { DateTime } from 'luxon';
import { seededRandom } from '../../src/core/random.ts';
import { type Region, withGroupRegion, withRegion } from '../../src/machine/environment/region.ts';
import type { GroupRegion } from '../../src/machine/environment/seal.ts';

const random = seededRandom(1);
const lines: string[] = [];
const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;

function record(label: string, run: () => unknown): void {
  try {
    const value = run();
    lines.push(`${label}: ${Object.is(value, -0) ? '-0' : JSON.stringify(value)}`);
  } catch {
    // A call with two faults may report either, so the class of the error is not compared.
    lines.push(`${label} throws`);
  }
}

const call = (owner: unknown, name: string, ...given: unknown[]): unknown =>
  Reflect.apply(Reflect.get(Object(owner), name) as () => unknown, owner, given);

/** Days on which the hosts of the test skip or repeat an hour, and years with special rules. */
const days = ['2030-03-10', '2030-03-31', '2030-04-07', '2030-10-06', '2030-10-27', '2030-11-03', '2028-02-29'];
const rareDays = ['1969-12-31', '1880-01-01', '0099-12-31', '0000-01-01', '-000250-10-15', '+012345-06-07'];
const anyTime = (): number => Date.parse(pick([...days, ...days, ...rareDays])) + random.below(86_400_000);
const anyNumber = (): unknown => pick([0, 1, 2, 30, 31, 99, 100, 2030, -1, -0.5, 2.7, '3', null, undefined, 1e20]);
const someNumbers = (most: number): unknown[] => Array.from({ length: random.below(most + 1) }, anyNumber);

function probeMethods(): void {
  for (const name of Object.getOwnPropertyNames(Date.prototype).filter((it) => it !== 'constructor')) {
    record(`${name} of another object`, () =>
      Reflect.apply(Reflect.get(Date.prototype, name) as () => unknown, {}, []),
    );
    for (let i = 0; i < 40; i++) {
      const time = i < 4 ? Number.NaN : anyTime();
      const given = name.startsWith('set') ? someNumbers(4) : [];
      const date = new Date(time);
      record(`${time} ${name}(${given.join()})`, () => call(date, name, ...given));
      record('afterwards', () => date);
    }
  }
}

function probeConstructor(): void {
  class Later extends Date {}
  const text = '2030-03-31T02:30';
  const objects: unknown[] = [
    new Date(1234),
    [text],
    Object(text),
    { valueOf: () => 5 },
    { [Symbol.toPrimitive]: () => text },
  ];
  const lists = [...objects, null, undefined, true, 1n].map((value): unknown[] => [value]);
  for (let i = 0; i < 300; i++) lists.push([anyNumber(), anyNumber(), ...someNumbers(6)]);
  for (const [i, given] of lists.entries()) {
    record(`new Date, case ${i}`, () => Reflect.construct(Date, given));
    record(`a subclass, case ${i}`, () => Reflect.construct(Later, given));
  }
  record('Date()', () => Date().replace(/.*GMT([+-]\d{4})/, '$1'));
  record('identity', () => [new Date(0).constructor === Date, new Later(0) instanceof Later, Date.name, Date.length]);
}

function probeParsing(): void {
  const written = ['Mar 31 2030', 'March 10, 2030', 'Sun, 27 Oct 2030', '3/31/2030', '11/3/2030,', '2030/10/06'];
  const unusual = ['2030-3-31', '31-Mar-2030', '3-31-30', '2030', '2030-03', '0012-13-01', '2030-02-31', 'soon', ''];
  const times = ['', '', ' 02:30', ' 2:30:15 AM', ' 1:30 pm', 'T02:30', 'T01:30:00.123456', 'T24:00', ' 02:30:00.5'];
  const zones = [
    'Z',
    'z',
    ' GMT',
    ' UTC+2',
    ' GMT-0800',
    ' EST',
    ' pdt',
    '+01:00',
    '-0800',
    ' -08:00',
    ' +0530',
    ' CET',
  ];
  const comments = [' ', ' (UTC)', ' (a (b) +1)', ' (open'];
  const texts = ['02:30 31-Mar-2030', '02:30 2030-03-31', 'Sun Mar 31 02:30:00 2030', 'Mar 31 02:30 -0800 2030'];
  for (let i = 0; i < 4000; i++) {
    const zone = random.below(2) === 0 ? pick(zones) : '';
    const comment = random.below(5) === 0 ? pick(comments) : '';
    texts.push(pick(pick([days, written, [...rareDays, ...unusual]])) + pick(times) + zone + comment);
  }
  for (const text of texts) record(`parse "${text}"`, () => [Date.parse(text), new Date(text).getTime()]);
  for (let i = 0; i < 50; i++) record('round trip', () => Date.parse(new Date(anyTime()).toString()));
}

function probeLocales(): void {
  const locales = [
    undefined,
    [],
    'zz',
    ['zz', 'und'],
    ['zz', 'sv'],
    'de-CH',
    new Intl.Locale('lt'),
    '',
    null,
    'en-u-nu-thai',
  ];
  const inherited: unknown = Object.create({ hour: 'numeric' });
  const options = [undefined, null, { timeZone: 'Asia/Tokyo' }, Object.freeze({ timeZone: undefined }), inherited];
  const values = [1234.5, 12_345n, new Date(anyTime()), [1234.5, new Date(0)], Float64Array.of(1234.5, 2)];
  for (const [i, locale] of locales.entries()) {
    for (const name of ['toLocaleLowerCase', 'toLocaleUpperCase'])
      record(`${name} ${i}`, () => call('Iiİ', name, locale));
    record(`localeCompare ${i}`, () => ['z', 'ä', 'ı', 'I', 'y'].sort((a, b) => a.localeCompare(b, locale as string)));
    for (const [j, option] of options.entries()) {
      for (const value of values)
        record(`toLocaleString ${i} ${j}`, () => call(value, 'toLocaleString', locale, option));
      for (const name of ['toLocaleDateString', 'toLocaleTimeString'])
        record(`${name} ${i} ${j}`, () => call(new Date(0), name, locale, option));
      probeIntl(`${i} ${j}`, locale, option);
    }
  }
}

/** Finds the constructors itself, so that it notices one that a newer Node has added. */
function probeIntl(label: string, locale: unknown, option: unknown): void {
  for (const name of Object.getOwnPropertyNames(Intl)) {
    const Service = Reflect.get(Intl, name) as new (...given: unknown[]) => object;
    // Chromium's `v8BreakIterator` is not standard, and not emulated.
    if (!('supportedLocalesOf' in Service) || name === 'v8BreakIterator') continue;
    const given = [locale, name === 'DisplayNames' ? { type: 'region' } : option];
    const describe = (made: unknown): unknown => {
      const resolved = call(made, 'resolvedOptions') as { readonly locale: string };
      // These two have data only for the language. V8 reports that for an explicit locale, but not for the default.
      const isByLanguage = name === 'Collator' || name === 'PluralRules';
      return [made instanceof Service, isByLanguage ? { ...resolved, locale: resolved.locale.slice(0, 2) } : resolved];
    };
    record(`new ${name} ${label}`, () => describe(new Service(...given)));
    record(`${name} ${label}`, () => describe(call(Intl, name, ...given)));
    record(`a subclass of ${name} ${label}`, () => describe(new (class extends Service {})(...given)));
    record(`${name}.supportedLocalesOf ${label}`, () => call(Service, 'supportedLocalesOf', locale));
  }
}

/** Returns the days of a year, in UTC, on which the zone changes its offset. */
function changesIn(year: number): number[] {
  const offsetAt = (time: number): number => new Date(time).getTimezoneOffset();
  const starts = Array.from({ length: 366 }, (_, day) => Date.UTC(year, 0, day + 1));
  return starts.filter((start) => offsetAt(start) !== offsetAt(start + 86_400_000));
}

/** Some zones had other names before 1990. `Intl` gives those, and `Date` gives today's. */
const textOf = (date: Date): string =>
  date.getTime() >= 0 && date.getUTCFullYear() < 1990 ? String(date).replace(/ \(.*/, '') : String(date);

/** Visits each half hour of the days with skipped and repeated hours, as an instant and as a local time. */
function probeChanges(): void {
  const years = [1893, 1916, 1945, 1969, 1986, 2011, 2030, 2100, 1900 + random.below(70), 1970 + random.below(70)];
  for (const start of years.flatMap(changesIn)) {
    for (let time = start - 43_200_000; time < start + 129_600_000; time += 1_800_000) {
      const text = new Date(time).toISOString().slice(0, -1);
      const fields = text.split(/\D/).map((field, i) => Number(field) - (i === 1 ? 1 : 0));
      record(`the instant ${text}`, () => [textOf(new Date(time)), new Date(time).setMinutes(15)]);
      record(`the local time ${text}`, () => [Date.parse(text), Reflect.construct(Date, fields) as Date]);
    }
  }
  for (let i = 0; i < 500; i++) {
    const date = new Date(Date.UTC(1850 + random.below(250), 0, random.below(366), 0, 0, random.below(86_400)));
    record(`any date, ${date.toISOString()}`, () => [textOf(date), date.toLocaleString(), date.setHours(0, 0, 0)]);
  }
  for (const time of [-8.64e15, 8.64e15])
    record(`the limit ${time}`, () => [new Date(time).getFullYear(), new Date(time).toDateString()]);
}

function probePackages(): void {
  for (const day of days) {
    const text = `${day}T02:30`;
    record(`date-fns ${day}`, () => [format(addDays(parseISO(text), 1), 'PPpp xxx'), startOfWeek(text)]);
    record(`Day.js ${day}`, () => [dayjs(text).add(1, 'day').format(), dayjs(text).startOf('month')]);
    record(`Luxon ${day}`, () => {
      const time = DateTime.fromISO(text).plus({ days: 1 });
      return [time.toMillis(), time.zoneName, time.weekdayLong, time.toLocaleString(DateTime.DATETIME_FULL)];
    });
  }
}

/** Returns one line for each call. Call it once in a process or page, because Luxon caches its locale. */
export function probe(region?: Region | GroupRegion): string[] {
  const runAll = (): void => {
    for (const run of [probeMethods, probeConstructor, probeParsing, probeLocales, probeChanges, probePackages]) run();
  };
  if (region === undefined) runAll();
  else if ('offsetMinutes' in region) withRegion(region, runAll);
  else withGroupRegion(region, runAll);
  return lines;
}
