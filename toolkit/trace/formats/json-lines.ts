/**
 * Reads JSON Lines with a process, an event and a vector clock, as described in docs/teaching.md and as GoVector writes
 * them for DisViz. Field names may use Go style (`Term`) or snake case (`voted_for`).
 */
import { isObject, jsonOf } from './lines.ts';
import type { StampedEvent } from './vector-clocks.ts';
import {
  countOf,
  countsOf,
  type JsonLine,
  nameOf,
  type SourceLocation,
  roleOf,
  type ReportedState,
  shortened,
  timeOf,
  unreadable,
} from './traced-event.ts';

/**
 * Each field's name, with its accepted lowercase aliases. An invalid value under an alias is ignored instead of
 * rejected, because the alias may mean something else.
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

/**
 * Returns whether a line has a vector clock. A numeric `clock` field does not count: in a ShiViz log it is a process.
 */
export const hasClock = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) && typeof value[name] !== 'number');

/** Returns whether a JSON line is a trace event, as opposed to other output of the program. */
export const isEvent = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) || name.toLowerCase() === 'process');

/** The fields of one line. */
class Fields {
  readonly #place: SourceLocation;
  readonly #fields: Map<string, readonly [name: string, value: unknown]> = new Map();
  /** Whether the line is in DisViz format. Such lines may have arbitrary fields, so invalid values are ignored. */
  readonly #isDisViz: boolean;

  constructor({ place, value }: JsonLine) {
    this.#place = place;
    for (const [name, field] of Object.entries(value)) this.#fields.set(lettersOf(name), [name, field]);
    this.#isDisViz = this.#fields.has('vcstring');
  }

  /**
   * Reads an optional field.
   * @param read parses the value, and returns undefined if it is invalid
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

  /** Returns the line's vector clock. A clock given as an array, such as a Go slice, numbers the processes from 0. */
  clock(): ReadonlyMap<string, number> {
    const given = this.needed('clock', 'an object with a count for each process', (value) => {
      const clock = typeof value === 'string' ? jsonOf(value) : value;
      return isObject(clock) ? clock : undefined;
    });
    return countsOf(given, this.#place);
  }
}

const nobody = new Set(['', '-1', 'none', 'nil', 'null']);

/** Parses a vote. `-1`, an empty string, `none`, `nil` and `null` mean no vote. */
function voteOf(value: unknown): string | null | undefined {
  const name = value === null || value === '' ? '' : nameOf(value);
  return name !== undefined && nobody.has(name.toLowerCase()) ? null : name;
}

/** Parses a commit index. -1, which logs indexed from 0 use for "nothing committed", becomes 0. */
const commitOf = (value: unknown): number | undefined => (value === -1 ? 0 : countOf(value));

interface LogField {
  readonly terms: readonly number[];
  readonly first: number | undefined;
}

/**
 * Parses a log: an array of terms, or of entries with a `term` and an optional `index`. A dummy first entry may have
 * term -1.
 */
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

/** Parses a snapshot's last included index, given as a number or as a field of an object. */
function snapshotOf(value: unknown): number | undefined {
  if (typeof value !== 'object' || value === null) return countOf(value);
  return countOf(Object.entries(value).find(([key]) => lettersOf(key).endsWith('index'))?.[1]);
}

function saidIn(fields: Fields): ReportedState {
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

/**
 * Converts JSON lines into events with vector clocks.
 * @throws Error that names the first invalid line and field
 */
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
 * Normalizes logs to start at index 1, as in the paper, and drops a dummy first entry. If a real entry has index 0, all
 * indexes shift up by one; the commit index does not, because it may be a count of entries.
 */
function countedFromOne(events: StampedEvent[]): StampedEvent[] {
  const has = (holds: (said: ReportedState, text: string) => boolean): boolean =>
    events.some(({ said, text }) => holds(said, text));
  const shift = has(({ first, log }) => first === 0 && (log?.[0] ?? 0) > 0) ? 1 : 0;
  // Ignore `first` if it counts the dummy as entry 1, or if it stays at 1 although the trace mentions snapshots.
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
