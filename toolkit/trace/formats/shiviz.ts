/**
 * Reads ShiViz logs: two lines per event, one with the process and its vector clock, the other with a description.
 * ShiVector writes the clock second; GoVector writes it first, optionally after a timestamp. A file may instead start
 * with a ShiViz regular expression that describes any other format.
 */
import { isObject, jsonOf, placeIn, type TraceFile } from './lines.ts';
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
 * Parses a ShiViz log.
 * @returns an empty array if the file has another format
 * @throws Error that names the line with an invalid clock
 */
export function readShiViz(file: TraceFile): StampedEvent[] {
  const described = byExpression(file);
  return described.length > 0 ? described : byLines(file);
}

const isExpression = (line: string): boolean => line.includes('(?<host>') && line.includes('(?<clock>');

function byExpression(file: TraceFile): StampedEvent[] {
  const { text } = file;
  const [head = '', source = ''] = /^\s*(.*)/.exec(text) ?? [];
  const expression = isExpression(source) ? compiled(source.trim()) : null;
  if (expression === null) return [];
  expression.lastIndex = head.length;
  const events: StampedEvent[] = [];
  let line = 1;
  let counted = 0;
  for (const { groups: { host, clock, event, timestamp } = {}, index } of text.matchAll(expression)) {
    for (; counted < index; counted++) if (text[counted] === '\n') line++;
    if (host === undefined || host === '' || clock === undefined) continue;
    events.push(eventOf({ host, clock, event, timestamp }, placeIn(file, line)));
  }
  return events;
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

function byLines(file: TraceFile): StampedEvent[] {
  const lines = file.text
    .split('\n')
    .flatMap((line, i) =>
      divider.test(line) || isExpression(line) ? [] : [{ line, number: i + 1, stamp: stampIn(line) }],
    );
  const first = lines.findIndex(({ stamp }) => stamp !== null);
  // The description follows the clock in GoVector logs, which start with "Initialization Complete".
  const step = first === 0 || lines[first + 1]?.line.includes('Initialization Complete') === true ? 1 : -1;
  return lines.flatMap(({ stamp, number }, i) => {
    const what = lines[i + step];
    const event = what?.stamp === null ? what.line : '';
    return stamp === null ? [] : [eventOf({ ...stamp, event }, placeIn(file, number))];
  });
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
  return { place, process: host, text: shortened(event.trim()), clock: countsOf(counts, place), time, said: {} };
}
