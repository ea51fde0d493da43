/**
 * Reads ShiViz logs: two lines per event, one with the process and its vector clock, the other with a description.
 * ShiVector writes the clock second; GoVector writes it first, optionally after a timestamp. A file may instead start
 * with a ShiViz regular expression that describes any other format.
 */
import { isObject, jsonOf, placeIn, textLinesOf, type TraceFile } from './lines.ts';
import { countsOf, type SourceLocation, shortened, timeOf, unreadable } from './traced-event.ts';
import type { StampedEvent } from './vector-clocks.ts';

/** The parts of an event, named like ShiViz's capture groups. */
interface Parts {
  readonly host: string;
  readonly clock: string;
  readonly event?: string | undefined;
  readonly timestamp?: string | undefined;
}

/**
 * Yields the events of a ShiViz log, or nothing if the file has another format.
 * @throws Error that names the line with an invalid clock
 */
export function* readShiViz(file: TraceFile): Generator<StampedEvent> {
  let isDescribed = false;
  for (const event of byExpression(file)) {
    isDescribed = true;
    yield event;
  }
  if (!isDescribed) yield* byLines(file);
}

const isExpression = (line: string): boolean => line.includes('(?<host>') && line.includes('(?<clock>');

/** An expression is matched against a sliding window of the file. It sees at least this many characters ahead. */
const lookahead = 100_000;

function* byExpression(file: TraceFile): Generator<StampedEvent> {
  let expression: RegExp | null = null;
  let window = '';
  let line = 1;
  /** Yields the matches that start before `end`, and removes the text up to there from the window. */
  function* matchUntil(pattern: RegExp, end: number): Generator<StampedEvent> {
    let counted = 0;
    const countLines = (until: number): void => {
      for (; counted < until; counted++) if (window[counted] === '\n') line++;
    };
    for (const { 0: match, groups: { host, clock, event, timestamp } = {}, index } of window.matchAll(pattern)) {
      if (index >= end) break;
      countLines(index);
      if (host !== undefined && host !== '' && clock !== undefined) {
        yield eventOf({ host, clock, event, timestamp }, placeIn(file, line));
      }
      countLines(index + match.length);
    }
    countLines(end);
    window = window.slice(counted);
  }
  for (const { text, number } of textLinesOf(file)) {
    if (expression !== null) {
      window += `\n${text}`;
      if (window.length > 2 * lookahead)
        yield* matchUntil(expression, window.lastIndexOf('\n', window.length - lookahead));
    } else if (text.trim() !== '') {
      expression = isExpression(text) ? compiled(text.trim()) : null;
      if (expression === null) return;
      line = number;
    }
  }
  if (expression !== null) yield* matchUntil(expression, window.length);
}

function compiled(source: string): RegExp | null {
  try {
    return new RegExp(source, 'gm');
  } catch {
    return null;
  }
}

/** Matches a blank line, or the separator between two executions in one file. */
const divider = /^\s*(?:===.*===\s*)?$/;

interface Line {
  readonly text: string;
  readonly number: number;
  readonly stamp: Parts | null;
}

/** Yields the lines that have content, and then null. */
function* contentOf(file: TraceFile): Generator<Line | null> {
  for (const { text, number } of textLinesOf(file)) {
    if (!divider.test(text) && !isExpression(text)) yield { text, number, stamp: stampIn(text) };
  }
  yield null;
}

function* byLines(file: TraceFile): Generator<StampedEvent> {
  let previous: Line | null = null;
  let line: Line | null = null;
  let isClockFirst: boolean | undefined;
  for (const next of contentOf(file)) {
    if (line?.stamp) {
      // The description follows the clock in GoVector logs, which start with "Initialization Complete".
      isClockFirst ??= previous === null || next?.text.includes('Initialization Complete') === true;
      const description = isClockFirst ? next : previous;
      const event = description?.stamp === null ? description.text : '';
      yield eventOf({ event, ...line.stamp }, placeIn(file, line.number));
    }
    previous = line;
    line = next;
  }
}

/**
 * Parses a clock line: an optional timestamp, the process, and a clock that includes that process. Returns null for
 * other lines, including descriptions that end in JSON.
 */
function stampIn(line: string): Parts | null {
  const start = line.search(/\s\{\s*"/);
  const before = line.slice(0, start).trim();
  const clock = line.slice(start).trim();
  if (start === -1 || !clock.endsWith('}')) return null;
  const [, timestamp, rest] = /^(\d[\d.:/T+Z -]*)\s+(.+)$/.exec(before) ?? [];
  const isCounted = (host: string): boolean => clock.includes(`"${host}"`);
  if (isCounted(before)) return { host: before, clock };
  return rest !== undefined && isCounted(rest) ? { host: rest, clock, timestamp } : null;
}

function eventOf({ host, clock, event = '', timestamp }: Parts, place: SourceLocation): StampedEvent {
  const counts = jsonOf(clock);
  if (!isObject(counts)) throw unreadable(place, 'clock', 'an object with a count for each process', clock);
  const time = timeOf(timestamp) ?? null;
  return { place, process: host, text: shortened(event.trim()), clock: countsOf(counts, place), time, reported: {} };
}
