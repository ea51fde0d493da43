/**
 * The local time of `Date` at a fixed offset, in minutes east of UTC, for `region.ts`. Nothing here passes through the
 * host's zone, whose skipped and repeated hours would lose information.
 */
/* oxlint-disable no-restricted-globals -- this file only converts dates, and never reads the clock */

type LocalMethod = (date: Date, offset: number, given: unknown[]) => unknown;
type Method = (this: Date, ...given: unknown[]) => number;

/** Even a fake `Date` creates real dates from a number, and has the real methods for UTC. */
const BaseDate = Date;
const minuteMs = 60_000;

// A subclass can override any method, so these come from the prototype.
const methodOf = (name: string): Method => Reflect.get(BaseDate.prototype, name) as Method;
const timeOf = (date: unknown): number => BaseDate.prototype.getTime.call(date);

/** Returns a date whose fields in UTC are the local fields of `date`. */
const shifted = (date: Date, offset: number): Date => new BaseDate(timeOf(date) + offset * minuteMs);

const pad = (value: number, digits = 2): string => String(Math.abs(value)).padStart(digits, '0');

const offsetText = (offset: number, separator: string): string =>
  `${offset < 0 ? '-' : '+'}${pad(Math.trunc(offset / 60))}${separator}${pad(offset % 60)}`;

function dateText(local: Date): string {
  const [weekday, day, month] = local.toUTCString().split(/,? /);
  const year = local.getUTCFullYear();
  return `${weekday} ${month} ${day} ${year < 0 ? '-' : ''}${pad(year, 4)}`;
}

function timeText(local: Date, offset: number): string {
  const time = local.toISOString().slice(-13, -5);
  const zone = offset === 0 ? 'Coordinated Universal Time' : `GMT${offsetText(offset, ':')}`;
  return `${time} GMT${offsetText(offset, '')} (${zone})`;
}

function textMethod(format: (local: Date, offset: number) => string): LocalMethod {
  return (date, offset) => (Number.isNaN(timeOf(date)) ? 'Invalid Date' : format(shifted(date, offset), offset));
}

function getter(field: string): LocalMethod {
  const get = methodOf(`getUTC${field}`);
  return (date, offset) => get.call(offset === 0 ? date : shifted(date, offset));
}

function setter(field: string): LocalMethod {
  const set = methodOf(`setUTC${field}`);
  return (date, offset, given) =>
    BaseDate.prototype.setTime.call(date, set.apply(shifted(date, offset), given) - offset * minuteMs);
}

/** Returns the replacements for the methods of `Date.prototype` that depend on the zone, but not on the locale. */
export function localDateMethods(): Record<string, LocalMethod> {
  const methods: Record<string, LocalMethod> = {
    getDay: getter('Day'),
    getYear: (date, offset) => shifted(date, offset).getUTCFullYear() - 1900,
    setYear: (date, offset, [given]) => {
      const year = Math.trunc(given as number);
      return setter('FullYear')(date, offset, [year >= 0 && year <= 99 ? 1900 + year : year]);
    },
    // A subtraction, because `-offset` would be -0.
    getTimezoneOffset: (date, offset) => (Number.isNaN(timeOf(date)) ? Number.NaN : 0 - offset),
    toString: textMethod((local, offset) => `${dateText(local)} ${timeText(local, offset)}`),
    toDateString: textMethod(dateText),
    toTimeString: textMethod(timeText),
  };
  for (const field of ['FullYear', 'Month', 'Date', 'Hours', 'Minutes', 'Seconds', 'Milliseconds']) {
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

/** Adds the offset to a text that the engine would read as a local time. */
function withOffset(text: string, offset: number): string {
  if (isoDate.test(text)) return text;
  if (isoLocalTime.test(text)) return text.replace(' ', 'T') + offsetText(offset, ':');
  const bare = withoutComments(text);
  const firstDigit = bare.search(/\d/);
  const time = bare.search(/\d:/);
  // A text without digits is invalid, and the digits of an offset could make it valid.
  if (firstDigit === -1 || zoneName.test(bare.slice(firstDigit))) return text;
  return time !== -1 && zoneOffset.test(bare.slice(time)) ? text : `${bare} GMT${offsetText(offset, '')}`;
}

/** Replaces `Date.parse`. The engine's `parse` still decides which formats are valid. */
export function parseAtOffset<Time>(text: unknown, offset: number, parse: (text: string) => Time): Time {
  return parse(withOffset(String(text), offset));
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
export function dateArguments(given: unknown[], offset: number): unknown[] {
  if (given.length === 0) return given;
  if (given.length > 1) return [BaseDate.UTC(...(given as [number, number])) - offset * minuteMs];
  const value = primitiveOf(given[0]);
  return [typeof value === 'string' ? withOffset(value, offset) : value];
}
