/** The offsets of a time zone, for `regional-date.ts`. Times and offsets are in milliseconds, east of UTC. */
/* oxlint-disable no-restricted-globals -- this file only converts dates, and never reads the clock */

export interface TimeZone {
  /** Returns the offset at an instant, or NaN for an invalid one. */
  offsetAt(time: number): number;
  /** Returns the name that `toString` shows in parentheses. */
  nameAt(time: number): string;
}

const dayMs = 86_400_000;
/** The range of `Date`, on either side of 1970. */
export const maxTime = 8.64e15;

/** Returns the instant of a local time. As in `Date`, a skipped or repeated time has the offset before the change. */
export function instantOf(local: number, zone: TimeZone): number {
  const before = zone.offsetAt(local - dayMs);
  const after = zone.offsetAt(local + dayMs);
  const isAfter =
    before !== after && zone.offsetAt(local - before) !== before && zone.offsetAt(local - after) === after;
  return local - (isAfter ? after : before);
}

export const pad = (value: number, digits = 2): string => String(Math.abs(value)).padStart(digits, '0');

/** Writes an offset in hours and minutes, such as `+0530`. */
export function offsetText(offset: number, separator = ''): string {
  const minutes = Math.trunc(offset / 60_000);
  return `${minutes < 0 ? '-' : '+'}${pad(Math.trunc(minutes / 60))}${separator}${pad(minutes % 60)}`;
}

export const fixedZone = (offset: () => number): TimeZone => ({
  offsetAt: offset,
  nameAt: () => (offset() === 0 ? 'Coordinated Universal Time' : `GMT${offsetText(offset(), ':')}`),
});

/** Reads the end of a text such as `1/1/1880, GMT+00:53:28`. */
function offsetIn(text: string): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT([+−-])(\d+)(?::(\d+))?(?::(\d+))?/.exec(text) ?? [];
  const offset = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  return sign === '+' ? offset : 0 - offset;
}

/**
 * Returns the time whose zone name `toString` shows. Before 1970 and after 2037, V8 takes the same day of a year from
 * 2008 to 2035 that has the same calendar.
 */
function namedTimeOf(time: number): number {
  if (time >= 0 && time < 2 ** 31 * 1000) return time;
  const date = new Date(time);
  const newYear = new Date(Date.UTC(2000 + (date.getUTCFullYear() % 400), 0));
  const isLeap = new Date(newYear.getTime() + 59 * dayMs).getUTCMonth() === 1;
  // Twelve years later, a year starts one weekday later. 2012 and 2023 start on a Sunday.
  return date.setUTCFullYear(2008 + (((isLeap ? 4 : 15) + newYear.getUTCDay() * 12) % 28));
}

/**
 * Returns a zone of the IANA database, with the rules that this engine's `Intl` has for it.
 * @param localeOf returns the language of the zone's names
 * @throws RangeError if `Intl` lacks the zone
 */
export function namedZone(timeZone: string, localeOf: () => string): TimeZone {
  const offsets = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  let names: Intl.DateTimeFormat | undefined;
  // Code usually reads several fields of one date in a row.
  let last = { time: Number.NaN, offset: Number.NaN };
  return {
    offsetAt(time) {
      if (Number.isNaN(time)) return time;
      if (time !== last.time)
        last = { time, offset: offsetIn(offsets.format(Math.max(-maxTime, Math.min(time, maxTime)))) };
      return last.offset;
    },
    nameAt(time) {
      names ??= new Intl.DateTimeFormat(localeOf(), { timeZone, timeZoneName: 'long' });
      return names.formatToParts(namedTimeOf(time)).find(({ type }) => type === 'timeZoneName')?.value ?? '';
    },
  };
}
