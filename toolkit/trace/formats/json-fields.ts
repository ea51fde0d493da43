/** Finds and parses the fields of one JSON event for `json-lines.ts`, and notes each guess and each dropped value. */
import { isObject, jsonOf } from './lines.ts';
import type { ReadingNotes } from './reading-notes.ts';
import {
  countOf,
  countsOf,
  type JsonLine,
  nameOf,
  type SourceLocation,
  unreadable,
  type Voters,
} from './traced-event.ts';

/** The documented names of each field, in lowercase and without separators. */
const spellings = {
  process: ['process', 'processid'],
  event: ['event', 'message', 'msg'],
  clock: ['clock', 'vcstring', 'vectorclock'],
  time: ['time', 'ts', 'timestamp'],
  term: ['term', 'currentterm'],
  role: ['role'],
  votedFor: ['votedfor'],
  commit: ['commit', 'commitindex'],
  log: ['log'],
  first: ['first', 'firstindex', 'firstlogindex'],
  snapshot: ['snapshot', 'snapshotindex', 'lastincludedindex', 'lastsnapshotindex'],
  voters: ['voters'],
} as const;

export type FieldName = keyof typeof spellings;

/** Names that may mean a field, or something else: `entries` can be those of a message, and `vote` its answer. */
const aliases: Readonly<Partial<Record<FieldName, string>>> = { role: 'state', votedFor: 'vote', log: 'entries' };
const processAliases = ['node', 'server', 'host'];
const processKeys = [...spellings.process, ...processAliases];

/** Returns a field's name in lowercase and without separators. */
export const lettersOf = (name: string): string =>
  /^[a-z]*$/.test(name) ? name : name.toLowerCase().replaceAll(/[^a-z\d]/g, '');

/** Parses a value. Returns undefined if it is invalid. */
type Parser<Value> = (value: unknown) => Value | undefined;

export class Fields {
  /** The fields that are present, but unreadable or contradictory. */
  readonly dropped: FieldName[] = [];
  /** The fields that were read from an alias. For `process`: chosen among several different names. */
  readonly guessed: FieldName[] = [];
  readonly #place: SourceLocation;
  readonly #notes: ReadingNotes;
  readonly #values: Map<string, unknown> = new Map();

  constructor({ place, value }: JsonLine, notes: ReadingNotes) {
    this.#place = place;
    this.#notes = notes;
    for (const name of Object.keys(value)) {
      const key = lettersOf(name);
      if (name in spellings || !this.#values.has(key)) this.#values.set(key, value[name]);
    }
  }

  optional<Value>(name: FieldName, expected: string, parse: Parser<Value>): Value | undefined {
    let found: Value | undefined;
    for (const key of spellings[name]) {
      if (!this.#has(key, name)) continue;
      const value = parse(this.#values.get(key));
      if (value === undefined || (found !== undefined && value !== found)) {
        const problem = value === undefined ? `it is not ${expected}` : 'two spellings of it have different values';
        this.#notes.add(`Ignored "${name}" where ${problem}`, this.#place);
        this.dropped.push(name);
        return undefined;
      }
      if (name === 'time') return value;
      found = value;
    }
    if (found !== undefined) return found;
    return this.#fromAlias(name, expected, parse);
  }

  #fromAlias<Value>(name: FieldName, expected: string, parse: Parser<Value>): Value | undefined {
    const alias = aliases[name];
    if (alias === undefined || !this.#has(alias, name)) return undefined;
    const value = parse(this.#values.get(alias));
    if (value === undefined) this.#notes.add(`Ignored "${alias}" where it is not ${expected}`, this.#place);
    else this.guessed.push(name);
    return value;
  }

  #has(key: string, name: FieldName): boolean {
    const value = this.#values.get(key);
    return value !== undefined && (value !== null || name === 'votedFor');
  }

  /** @throws Error if no spelling of the field has a valid value */
  required<Value>(name: FieldName, expected: string, parse: Parser<Value>): Value {
    for (const key of spellings[name]) {
      const value = parse(this.#values.get(key));
      if (value !== undefined) return value;
    }
    throw unreadable(this.#place, name, expected, this.#values.get(name));
  }

  /** Returns the line's vector clock. A clock given as an array, such as a Go slice, numbers the processes from 0. */
  clock(): ReadonlyMap<string, number> {
    const given = this.required('clock', 'an object with a count for each process', (value) => {
      const clock = typeof value === 'string' ? jsonOf(value) : value;
      return isObject(clock) ? clock : undefined;
    });
    return countsOf(given, this.#place);
  }

  /** Returns the process. Prefers a name that the clock has, because logging libraries write a PID as `process`. */
  process(clock: ReadonlyMap<string, number>): string {
    const usual = nameOf(this.#values.get('process'));
    if (usual !== undefined && clock.has(usual)) return usual;
    const candidates = processKeys.flatMap((key) => {
      const name = nameOf(this.#values.get(key));
      return name === undefined ? [] : [{ key, name }];
    });
    const chosen = candidates.find(({ name }) => clock.has(name)) ?? candidates[0];
    if (chosen === undefined) return this.required('process', 'a name or a number', nameOf);
    if (processAliases.includes(chosen.key)) {
      this.#notes.add(`Read "${chosen.key}" as "process"`, this.#place);
      if (candidates.some(({ name }) => name !== chosen.name)) this.guessed.push('process');
    }
    return chosen.name;
  }
}

/** Parses a list of processes, or two such lists for a joint configuration. Empty lists are left out. */
export function votersOf(value: unknown): Voters | undefined {
  if (!Array.isArray(value)) return undefined;
  const given = (value as readonly unknown[]).filter((item) => item !== null);
  const lists = given.every((item): item is readonly unknown[] => Array.isArray(item)) ? given : [given];
  if (lists.length > 2 || lists.some((list) => list.some((item) => nameOf(item) === undefined))) return undefined;
  return lists.filter((list) => list.length > 0).map((list) => [...new Set(list.map(String))].sort());
}

const nobody = new Set(['', '-1', 'none', 'nil', 'null']);

/** Parses a vote. `-1`, an empty string, `none`, `nil` and `null` mean no vote. */
export function voteOf(value: unknown): string | null | undefined {
  const name = value === null || value === '' ? '' : nameOf(value);
  return name !== undefined && nobody.has(name.toLowerCase()) ? null : name;
}

/** Parses a commit index. -1, which logs indexed from 0 use for "nothing committed", becomes 0. */
export const commitOf = (value: unknown): number | undefined => (value === -1 ? 0 : countOf(value));

interface LogField {
  /** The elements as they were logged. */
  readonly entries: readonly unknown[];
  readonly terms: readonly number[];
  readonly first: number | undefined;
}

/**
 * Parses a log: an array of terms, or of entries with a `term` and an optional `index`. A dummy first entry may have
 * term -1.
 */
export function logOf(value: unknown): LogField | undefined {
  if (!Array.isArray(value)) return undefined;
  const isTerm = (entry: unknown): entry is number => countOf(entry) === entry;
  if (value.every(isTerm)) return { entries: value, terms: value, first: undefined };
  const fieldOf = (entry: unknown, name: string): unknown =>
    isObject(entry) ? Object.entries(entry).find(([key]) => lettersOf(key) === name)?.[1] : undefined;
  const terms: number[] = [];
  for (const entry of value as readonly unknown[]) {
    const given = isObject(entry) ? fieldOf(entry, 'term') : entry;
    const term = given === -1 && terms.length === 0 ? 0 : countOf(given);
    if (term === undefined) return undefined;
    terms.push(term);
  }
  return { entries: value, terms, first: countOf(fieldOf(value[0], 'index')) };
}

/** Parses a snapshot's last included index, given as a number or as a field of an object. */
export function snapshotOf(value: unknown): number | undefined {
  if (typeof value !== 'object' || value === null) return countOf(value);
  return countOf(Object.entries(value).find(([key]) => lettersOf(key).endsWith('index'))?.[1]);
}
