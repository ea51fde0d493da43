/**
 * For `checkMachine` and development mode: runs a command as a browser with another time zone, locale or sorting
 * algorithm would. A trial varies one of these at a time, so that a difference has one cause.
 *
 * A package can cache what it first sees, as Luxon does with the locale. Callers therefore run a command in the host's
 * environment first, and each trial follows a run that has the host's locale.
 */
import { type SortStyle, withOtherSort } from './other-sort.ts';
import { type Region, utcRegion, withRegion } from './region.ts';

export type Cause = 'zone' | 'locale' | 'sort';

/** A repeatable difference between two environments. */
export interface Dependence {
  readonly cause: Cause;
  /** The path of the value that differs. */
  readonly what: string;
  /** The end of a sentence about the machine, with the remedy. */
  readonly warning: string;
}

/** Runs a synchronous action, and throws if the globals are frozen. */
export type Environment = <Value>(action: () => Value) => Value;

export interface Trials {
  /** The environment with which the others are compared. */
  readonly control: Environment;
  /** The environments that differ from `control` in one cause, with descriptions. The most different are first. */
  readonly others: readonly (readonly [description: string, Environment])[];
}

/** The first two are 25 hours apart, so their dates always differ. */
const zones = [
  { name: 'UTC+14', timeZone: 'Etc/GMT-14', offsetMinutes: 840 },
  { name: 'UTC-11', timeZone: 'Etc/GMT+11', offsetMinutes: -660 },
  { name: 'UTC+5:45', timeZone: 'Asia/Kathmandu', offsetMinutes: 345 },
  { name: 'UTC-5', timeZone: 'Etc/GMT+5', offsetMinutes: -300 },
];

/**
 * Danish sorts Å, Ä and Aa after Z, and capitals first. Turkish has another capital I, Estonian sorts Z before T, and
 * all three write numbers and dates unlike English.
 */
const locales = ['da-DK', 'tr-TR', 'et-EE', 'en-US'];

const sortStyles: readonly SortStyle[] = [
  { first: 'earlier', from: 'start' },
  { first: 'later', from: 'end' },
  { first: 'earlier', from: 'end' },
];

const subjects: Record<Cause, string> = { zone: 'the time zone', locale: 'the locale', sort: 'the sorting algorithm' };

const remedies: Record<Cause, string> = {
  zone:
    'Name the zone in each call, as with the `timeZone` of `Intl`, or remove `utc: false` in a new release or version. ' +
    'See "Date libraries" in docs/guides/determinism.md',
  locale: 'Pass a locale, as in `a.localeCompare(b, "en")`, or remove `utc: false` in a new release or version',
  sort:
    'A comparator must not be random, and must return a negative number, a positive number, or 0 for a tie. ' +
    'To shuffle, swap items at positions from `context.random` (Fisher-Yates)',
};

/** How often a difference must repeat. A reducer that tosses a coin is blamed for one command in about 2^32. */
const confirmations = 16;

export const host: Environment = (action) => action();

const inRegion =
  (region: Region): Environment =>
  (action) =>
    withRegion(region, action);

const hostLocale = (): string => new Intl.NumberFormat().resolvedOptions().locale;

export function trialsOf(cause: Cause): Trials {
  if (cause === 'sort') {
    const inStyle =
      (style: SortStyle): Environment =>
      (action) =>
        withOtherSort(() => style, action);
    return { control: host, others: sortStyles.map((style) => ['in another browser', inStyle(style)]) };
  }
  const locale = hostLocale();
  if (cause === 'zone')
    return { control: host, others: zones.map(({ name, ...zone }) => [`in ${name}`, inRegion({ ...zone, locale })]) };
  // A region cannot have the host's summer time, so both sides are in UTC.
  const inLocale = (it: string): Environment => inRegion({ ...utcRegion, locale: it });
  const foreign = locales.filter((it) => !locale.startsWith(it.slice(0, 2)));
  return { control: inLocale(locale), others: foreign.map((it) => [`in ${it}`, inLocale(it)]) };
}

/** Runs an action, and returns the causes that it can depend on. Most reducers have none, and need no trial. */
export function causesIn(action: () => unknown): Cause[] {
  const used = new Set<Cause>();
  const using = <Value>(cause: Cause, value: Value): Value => {
    used.add(cause);
    return value;
  };
  const locale = hostLocale();
  const region: Region = {
    get timeZone() {
      return using('zone', utcRegion.timeZone);
    },
    get offsetMinutes() {
      return using('zone', utcRegion.offsetMinutes);
    },
    get locale() {
      return using('locale', locale);
    },
  };
  withRegion(region, () => withOtherSort(() => using('sort', null), action));
  return (['zone', 'locale', 'sort'] as const).filter((cause) => used.has(cause));
}

/**
 * Runs a command in the trials of a cause. Returns the first repeatable difference, or null.
 * @param observe applies the command to a new copy of the state, and returns the outcome
 * @param differenceOf returns what differs between two outcomes, or null
 * @param command names the command in the warning
 */
export function findDependence<Outcome>(
  cause: Cause,
  observe: () => Outcome,
  differenceOf: (one: Outcome, other: Outcome) => string | null,
  command: string,
): Dependence | null {
  const { control, others } = trialsOf(cause);
  const repeats = (outcome: Outcome, environment: Environment): boolean =>
    differenceOf(outcome, environment(observe)) === null;
  const expected = control(observe);
  for (const [description, other] of others) {
    const outcome = other(observe);
    const what = differenceOf(expected, outcome);
    if (what === null) continue;
    // Twice in a row, because a variable outside the state could alternate in step with the loop.
    if (!repeats(outcome, other)) return null;
    for (let i = 0; i < confirmations; i++) if (!repeats(expected, control) || !repeats(outcome, other)) return null;
    const problem = `${what} differs after ${command} ${description}`;
    const warning = `is not deterministic, because it depends on ${subjects[cause]}: ${problem}. ${remedies[cause]}`;
    return { cause, what, warning };
  }
  return null;
}
