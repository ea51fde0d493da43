/**
 * The local time of `Date` in a given zone, for `region.ts`. Nothing here passes through the host's zone, whose skipped
 * and repeated hours would lose information.
 */
/* oxlint-disable no-restricted-globals -- this file only converts dates, and never reads the clock */
import { instantOf, maxTime, offsetText, pad, type TimeZone } from './time-zone.ts';

type LocalMethod = (date: Date, zone: TimeZone, given: unknown[]) => unknown;
type Method = (this: Date, ...given: unknown[]) => number;

/** Even a fake `Date` creates real dates from a number, and has the real methods for UTC. */
const BaseDate = Date;
const baseParse = Date.parse;
/** The calendar repeats after 400 years. */
const cycleMs = 146_097 * 86_400_000;

// A subclass can override any method, so these come from the prototype.
const methodOf = (name: string): Method => Reflect.get(BaseDate.prototype, name) as Method;
const timeOf = (date: unknown): number => BaseDate.prototype.getTime.call(date);

function localTimeOf(date: Date, zone: TimeZone): number {
  const time = timeOf(date);
  return time + zone.offsetAt(time);
}

/** The local time of the first or last valid date can be outside the range of `Date`. */
const cyclesBeyondRange = (local: number): number => (Math.abs(local) > maxTime ? Math.sign(local) : 0);

/** Returns a date whose fields in UTC are those of a local time, except perhaps for the year. */
const fieldsOf = (local: number): Date => new BaseDate(local - cyclesBeyondRange(local) * cycleMs);

const yearOf = (local: number): number => fieldsOf(local).getUTCFullYear() + cyclesBeyondRange(local) * 400;

function dateText(date: Date, zone: TimeZone): string {
  const local = localTimeOf(date, zone);
  const [weekday, day, month] = fieldsOf(local).toUTCString().split(/,? /);
  const year = yearOf(local);
  return `${weekday} ${month} ${day} ${year < 0 ? '-' : ''}${pad(year, 4)}`;
}

function timeText(date: Date, zone: TimeZone): string {
  const clock = fieldsOf(localTimeOf(date, zone)).toISOString().slice(-13, -5);
  const time = timeOf(date);
  return `${clock} GMT${offsetText(zone.offsetAt(time))} (${zone.nameAt(time)})`;
}

function textMethod(format: (date: Date, zone: TimeZone) => string): LocalMethod {
  return (date, zone) => (Number.isNaN(timeOf(date)) ? 'Invalid Date' : format(date, zone));
}

function getter(field: string): LocalMethod {
  const get = methodOf(`getUTC${field}`);
  return (date, zone) => get.call(fieldsOf(localTimeOf(date, zone)));
}

function setter(field: string): LocalMethod {
  const set = methodOf(`setUTC${field}`);
  return (date, zone, given) => {
    const local = set.apply(new BaseDate(localTimeOf(date, zone)), given);
    return BaseDate.prototype.setTime.call(date, instantOf(local, zone));
  };
}

/**
 * Whether this is a Node that drops the seconds of a historical offset, unlike the standard and today's browsers. It
 * must agree with a Node in the group's own zone. A test of `Date` could not tell in UTC.
 */
const hasWholeMinutes =
  Number.parseInt((globalThis as { process?: { versions?: { v8?: string } } }).process?.versions?.v8 ?? '', 10) < 15;

function minutesWestOfUtc(date: Date, zone: TimeZone): number {
  const time = timeOf(date);
  if (Number.isNaN(time)) return time;
  const minutes = zone.offsetAt(time) / 60_000;
  // A subtraction, because a negation could give -0.
  return 0 - (hasWholeMinutes ? Math.trunc(minutes) : minutes);
}

/** Returns the replacements for the methods of `Date.prototype` that depend on the zone, and take no locale. */
export function localDateMethods(): Record<string, LocalMethod> {
  const methods: Record<string, LocalMethod> = {
    getDay: getter('Day'),
    getFullYear: (date, zone) => yearOf(localTimeOf(date, zone)),
    setFullYear: setter('FullYear'),
    getYear: (date, zone) => yearOf(localTimeOf(date, zone)) - 1900,
    setYear: (date, zone, [given]) => {
      const year = Math.trunc(given as number);
      return setter('FullYear')(date, zone, [year >= 0 && year <= 99 ? 1900 + year : year]);
    },
    getTimezoneOffset: minutesWestOfUtc,
    toString: textMethod((date, zone) => `${dateText(date, zone)} ${timeText(date, zone)}`),
    toDateString: textMethod(dateText),
    toTimeString: textMethod(timeText),
  };
  for (const field of ['Month', 'Date', 'Hours', 'Minutes', 'Seconds', 'Milliseconds']) {
    methods[`get${field}`] = getter(field);
    methods[`set${field}`] = setter(field);
  }
  return methods;
}

/** An ISO date without a time, which is in UTC everywhere. */
const isoDate = /^(?:[+-]\d{6}|\d{4})(?:-(?:0[1-9]|1[0-2])(?:-(?:0[1-9]|[12]\d|3[01]))?)?$/;
/** An ISO date and time without an offset, also with a space for the `T`. */
const isoLocalTime = /^(?:(?:[+-]\d{6}|\d{4})(?:-\d\d){0,2}T|[1-9]\d{3}-\d\d-\d\d )\d\d:\d\d(?::\d\d(?:\.\d+)?)?$/i;
/** The names of zones that engines accept. */
const zoneName = /(?:^|[^a-z])(?:Z|UTC?|GMT|[ECMP][SD]T)(?![a-z])/i;
/** An offset, in the text from the time on. A hyphen that continues a date, as in `10:00 5-Jan-2030`, is none. */
const zoneOffset = /^[\d:.]+-|[\s,]-|[AP]M-|\+/i;

/** Removes the comments of a date, which are in parentheses. They can nest, and the last can be unclosed. */
function withoutComments(text: string): string {
  let depth = 0;
  return text.replaceAll(/[()]|[^()]+/g, (part) => {
    if (part === '(') depth++;
    if (depth === 0) return part;
    if (part === ')') depth--;
    return ' ';
  });
}

/** Marks a text as UTC if the engine would read it as a local time. Returns null for any other text. */
function localAsUtc(text: string): string | null {
  if (isoDate.test(text)) return null;
  if (isoLocalTime.test(text)) return `${text.replace(' ', 'T')}+00:00`;
  const bare = withoutComments(text);
  const firstDigit = bare.search(/\d/);
  const time = bare.search(/\d:/);
  // A text without digits is invalid, and the digits of an offset could make it valid.
  if (firstDigit === -1 || zoneName.test(bare.slice(firstDigit))) return null;
  return time !== -1 && zoneOffset.test(bare.slice(time)) ? null : `${bare} GMT+0000`;
}

/** Returns NaN for a time outside the range of `Date`. */
const clipped = (time: number): number => (Math.abs(time) <= maxTime ? time : Number.NaN);

/** Replaces `Date.parse`. The engine still decides which formats are valid. */
export function parseInZone(text: string, zone: TimeZone): number {
  const local = localAsUtc(text);
  return local === null ? baseParse(text) : clipped(instantOf(baseParse(local), zone));
}

const isObject = (value: unknown): value is object => Object(value) === value;

/** Converts the only argument of `new Date` to a primitive value, as the constructor would. */
function primitiveOf(value: unknown): unknown {
  if (!isObject(value)) return value;
  try {
    return timeOf(value);
  } catch {
    const convert: unknown = Reflect.get(value, Symbol.toPrimitive);
    if (typeof convert === 'function') return Reflect.apply(convert, value, ['default']);
    const primitive: unknown = 'valueOf' in value ? value.valueOf() : value;
    // oxlint-disable-next-line typescript/no-base-to-string -- the constructor does the same
    return isObject(primitive) ? String(value) : primitive;
  }
}

/** Converts the arguments of `new Date` to arguments that mean the same in every zone. */
export function dateArguments(given: unknown[], zone: TimeZone): unknown[] {
  if (given.length === 0) return given;
  if (given.length > 1) return [instantOf(BaseDate.UTC(...(given as [number, number])), zone)];
  const value = primitiveOf(given[0]);
  return [typeof value === 'string' ? parseInZone(value, zone) : value];
}
