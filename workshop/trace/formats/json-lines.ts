/**
 * JSON lines with a process, an event and a vector clock, as docs/teaching.md describes them, and as GoVector writes
 * them for DisViz. Fields may be written as in Go (`Term`) or in Python and Rust (`voted_for`).
 */
import { isObject, jsonOf } from './lines.ts';
import type { StampedEvent } from './vector-clocks.ts';
import {
  countOf,
  countsOf,
  type JsonLine,
  nameOf,
  type Place,
  roleOf,
  type Said,
  shortened,
  timeOf,
  unreadable,
} from './traced-event.ts';

/**
 * Our name of each field, and others for the same, in small letters. What stands under another name may be something
 * else, so it is left out if it cannot be read.
 */
const namesOf = {
  process: ['processid', 'node', 'server', 'host'],
  event: ['message', 'msg'],
  clock: ['vcstring', 'vectorclock'],
  time: ['ts', 'timestamp'],
  term: ['currentterm'],
  role: ['state'],
  votedFor: ['vote'],
  commit: ['commitindex'],
  log: ['entries'],
  first: ['firstindex', 'firstlogindex'],
  snapshot: ['snapshotindex', 'lastincludedindex', 'lastsnapshotindex'],
} as const;

type FieldName = keyof typeof namesOf;

const lettersOf = (name: string): string => name.toLowerCase().replaceAll(/[^a-z\d]/g, '');

const isClock = (name: string): boolean => /^(?:clock|vcstring|vector_?clock)$/i.test(name);

/** A log for ShiViz may count a process that is called `clock`. */
export const hasClock = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) && typeof value[name] !== 'number');

/** Other lines of JSON are other output of the program. */
export const isEvent = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) || name.toLowerCase() === 'process');

/** The fields of one line. */
class Fields {
  readonly #place: Place;
  readonly #fields: Map<string, readonly [name: string, value: unknown]> = new Map();
  /** Programs that log for DisViz add fields of any kind. */
  readonly #isDisViz: boolean;

  constructor({ place, value }: JsonLine) {
    this.#place = place;
    for (const [name, field] of Object.entries(value)) this.#fields.set(lettersOf(name), [name, field]);
    this.#isDisViz = this.#fields.has('vcstring');
  }

  /**
   * Reads a field that may be left out.
   * @param read returns undefined for what is wrong
   */
  optional<Value>(name: FieldName, expected: string, read: (value: unknown) => Value | undefined): Value | undefined {
    const ours = this.#fields.get(lettersOf(name));
    if (ours?.[1] !== undefined && (ours[1] !== null || name === 'votedFor')) {
      const value = read(ours[1]);
      if (value === undefined && !this.#isDisViz) throw unreadable(this.#place, ours[0], expected, ours[1]);
      return value;
    }
    for (const other of namesOf[name]) {
      const value = this.#fields.has(other) ? read(this.#fields.get(other)?.[1]) : undefined;
      if (value !== undefined) return value;
    }
    return undefined;
  }

  needed<Value>(name: FieldName, expected: string, read: (value: unknown) => Value | undefined): Value {
    const value = this.optional(name, expected, read);
    if (value === undefined) throw unreadable(this.#place, name, expected, undefined);
    return value;
  }

  /** How many events of each process this one knows of. Go's slices count the processes from 0. */
  clock(): ReadonlyMap<string, number> {
    const given = this.needed('clock', 'an object with a count for each process', (value) => {
      const clock = typeof value === 'string' ? jsonOf(value) : value;
      return isObject(clock) ? clock : undefined;
    });
    return countsOf(given, this.#place);
  }
}

const nobody = new Set(['', '-1', 'none', 'nil', 'null']);

/** Languages without a null say `-1` or an empty text for nobody. */
function voteOf(value: unknown): string | null | undefined {
  const name = value === null || value === '' ? '' : nameOf(value);
  return name !== undefined && nobody.has(name.toLowerCase()) ? null : name;
}

/** Nothing is committed: 0, and -1 where logs are counted from 0. */
const commitOf = (value: unknown): number | undefined => (value === -1 ? 0 : countOf(value));

interface LogField {
  readonly terms: readonly number[];
  readonly first: number | undefined;
}

/** The terms alone, or entries with a `term` and perhaps an `index`. A dummy may have the term -1. */
function logOf(value: unknown): LogField | undefined {
  if (!Array.isArray(value)) return undefined;
  const fieldOf = (entry: unknown, name: string): unknown =>
    isObject(entry) ? Object.entries(entry).find(([key]) => lettersOf(key) === name)?.[1] : undefined;
  const terms: number[] = [];
  for (const entry of value as readonly unknown[]) {
    const given = isObject(entry) ? fieldOf(entry, 'term') : entry;
    const term = given === -1 && terms.length === 0 ? 0 : countOf(given);
    if (term === undefined) return undefined;
    terms.push(term);
  }
  return { terms, first: countOf(fieldOf(value[0], 'index')) };
}

/** The last entry in the snapshot: its index, or an object with it. */
function snapshotOf(value: unknown): number | undefined {
  if (typeof value !== 'object' || value === null) return countOf(value);
  return countOf(Object.entries(value).find(([key]) => lettersOf(key).endsWith('index'))?.[1]);
}

function saidIn(fields: Fields): Said {
  const log = fields.optional('log', 'a list with the term of each entry', logOf);
  const snapshot = fields.optional('snapshot', 'the index of its last entry', snapshotOf);
  const first = fields.optional('first', 'the index of the first entry', countOf) ?? log?.first;
  return {
    term: fields.optional('term', 'a whole number', countOf),
    role: fields.optional('role', 'follower, candidate or leader', roleOf),
    vote: fields.optional('votedFor', 'a process or null', voteOf),
    commit: fields.optional('commit', 'the index of an entry', commitOf),
    log: log?.terms,
    first: first ?? (snapshot === undefined ? undefined : snapshot + 1),
  };
}

/** @throws Error that names the first wrong line and field */
export function readJsonLines(lines: readonly JsonLine[]): StampedEvent[] {
  const events = lines.map((line) => {
    const fields = new Fields(line);
    return {
      place: line.place,
      process: fields.needed('process', 'a name or a number', nameOf),
      text: fields.needed('event', 'a text', (value) => (typeof value === 'string' ? shortened(value) : undefined)),
      clock: fields.clock(),
      time: fields.optional('time', 'a time in milliseconds', timeOf) ?? null,
      said: saidIn(fields),
    };
  });
  return countedFromOne(events);
}

/**
 * Logs as the paper counts them. The dummy with which many begin has no term, and goes. Where a real entry has the
 * index 0, all move up by one; the commit index stays, since it may be a number of entries.
 */
function countedFromOne(events: StampedEvent[]): StampedEvent[] {
  const has = (holds: (said: Said, text: string) => boolean): boolean =>
    events.some(({ said, text }) => holds(said, text));
  const shift = has(({ first, log }) => first === 0 && (log?.[0] ?? 0) > 0) ? 1 : 0;
  // `first` is wrong if it has counted the dummy as entry 1, or if it stays as a logger has it while snapshots come.
  const isFirstWrong = has(({ first = 0 }) => first > 1)
    ? has(({ first, log }) => first === 1 && log?.[0] === 0)
    : has(({ first }, text) => first === 1 && /snapshot|compact/i.test(text));
  return events.map((event) => {
    const { log, first } = event.said;
    const hasDummy = log?.[0] === 0;
    const index = first === undefined ? undefined : Math.max(1, first + (hasDummy && first > 1 ? 1 : shift));
    const said = { ...event.said, log: hasDummy ? log.slice(1) : log, first: isFirstWrong ? undefined : index };
    return { ...event, said };
  });
}
