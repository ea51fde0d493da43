/**
 * The common representation of third-party traces: events with the state that each process reported.
 * `json-lines.ts`, `shiviz.ts` and `etcd.ts` produce it, and an `EventTable` stores it.
 */
import type { RoleName } from '../../../src/core/trace.ts';
import type { Index, Term } from '../../../src/core/types.ts';
import type { NumberList } from './columns.ts';

/** The sets of processes of which a quorum needs a majority: two in a joint configuration, and none if unknown. */
export type Voters = readonly (readonly string[])[];

/** The state that a process reported in one event. Omitted fields are undefined. */
export interface ReportedState {
  readonly term?: Term | undefined;
  readonly role?: RoleName | undefined;
  /** The candidate that the process voted for; null if it has not voted. */
  readonly vote?: string | null | undefined;
  readonly commit?: Index | undefined;
  /** The term of each entry. */
  readonly log?: NumberList | undefined;
  /** The index of the first entry in `log`, if earlier entries were compacted. */
  readonly first?: Index | undefined;
}

/** A line of a trace file. */
export interface SourceLocation {
  /** The file name; empty if the trace was given as a string. */
  readonly file: string;
  /** The line number, from 1. */
  readonly line: number;
}

/** Formats a location for messages, for example `a.jsonl, line 7`. */
export const placeText = ({ file, line }: SourceLocation): string => (file === '' ? '' : `${file}, `) + `line ${line}`;

export interface TracedEvent {
  readonly place: SourceLocation;
  readonly process: string;
  /** A description of the event; empty if the other fields describe it fully. */
  readonly text: string;
  /** The timestamp in milliseconds on the process's own clock; null if the trace has none. */
  readonly time: number | null;
  readonly reported: ReportedState;
  readonly voters?: Voters | undefined;
}

export interface ReceivedMessage {
  /** The row of the event that sent the message. */
  readonly from: number;
  /** The known fields of the message, as in a `MessageRecord`. */
  readonly message: { readonly kind: string; readonly term?: Term; readonly [field: string]: unknown };
}

/** A line that was read as JSON. */
export interface JsonLine {
  readonly place: SourceLocation;
  readonly value: Readonly<Record<string, unknown>>;
  /** The JSON text of `value`. */
  readonly text: string;
}

/** Returns an error that names the line and field that could not be parsed. */
export function unreadable(place: SourceLocation, field: string, expected: string, found: unknown): Error {
  const what = found === undefined ? 'but the field is missing' : `but found ${shortened(JSON.stringify(found), 60)}`;
  return new Error(`${placeText(place)}, "${field}": expected ${expected}, ${what}`);
}

const longestText = 200;

const characters = new Intl.Segmenter();

/** Truncates a text to `longest` characters with an ellipsis, without splitting a grapheme. */
export function shortened(text: string, longest: number = longestText): string {
  if (text.length <= longest) return text;
  let short = '';
  let count = 0;
  for (const { segment } of characters.segment(text)) {
    if (++count === longest) return `${short}…`;
    short += segment;
  }
  return text;
}

/**
 * Wraps a name or text in Unicode bidi isolates if it may be right-to-left, or could be mistaken for a simulated member
 * (`n1`). Isolate marks in the text itself are removed, because they could end the isolation.
 */
export function isolated(text: string): string {
  const isPlain = /^[\u0020-\u024f]*$/.test(text) && !/\bn\d+\b/.test(text);
  return isPlain ? text : `\u2068${text.replaceAll(/[\u2066-\u2069]/g, '')}\u2069`;
}

/** Parses a process name, given as a non-empty string or a number. Returns undefined for other values. */
export function nameOf(value: unknown): string | undefined {
  return (typeof value === 'string' && value !== '') || typeof value === 'number' ? String(value) : undefined;
}

/** Parses a non-negative integer, given as a number or a string. Returns undefined for other values. */
export function countOf(value: unknown): number | undefined {
  const number = typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value;
  return typeof number === 'number' && Number.isSafeInteger(number) && number >= 0 ? number : undefined;
}

/** Reads a vector clock. */
export function countsOf(clock: object, place: SourceLocation): ReadonlyMap<string, number> {
  return new Map(
    Object.entries(clock).map(([process, value]) => {
      const count = countOf(value);
      if (count === undefined) throw unreadable(place, `clock.${process}`, 'a count of events', value);
      return [process, count];
    }),
  );
}

const roles: readonly (readonly [RegExp, RoleName])[] = [
  [/precandidate$/, 'pre-candidate'],
  [/candidate$/, 'candidate'],
  // Only the prefixes of constants count: `NoLeader` and `waiting for leader` are not leaders.
  [
    /(?:^(?!no).{0,2}|raft|state|role|status|node|server|peer|replica|member|mode|type|elected|active)leader$/,
    'leader',
  ],
  [/(?:follower|learner|dead|stopped|shutdown)$/, 'follower'],
];

/** Returns the variant of an enum with data as serde writes it: `{"Leader": {…}}` or `{"type": "Leader", …}`. */
function variantOf(value: object): unknown {
  if ('type' in value) return value.type;
  const [only, another] = Object.entries(value as Readonly<Record<string, unknown>>);
  if (only === undefined || another !== undefined) return undefined;
  const [name, data] = only;
  // `{"Leader": "a"}` and `{"leader": {…}}` can be a follower's record of its leader.
  return /^[A-Z]/.test(name) && typeof data === 'object' && data !== null ? name : undefined;
}

/**
 * Parses a role such as `leader`, `StateLeader`, `RaftState.LEADER` or `Leader { next: 1 }`. A stopped server counts as
 * a follower.
 */
export function roleOf(value: unknown): RoleName | undefined {
  const text = typeof value === 'object' && value !== null ? variantOf(value) : value;
  if (typeof text !== 'string') return undefined;
  // Rust prints an optional role as `Some(Leader)`, and Python an enum as `<Role.LEADER: 'leader'>`.
  const unwrapped = text.replace(/^(?:Some|\w*Role|\w*State)\((?=[a-z]+\))|^<[\w.]+: (?='[a-z]{4})/i, '');
  const constant = unwrapped.replace(/(?<=.)[({].*/s, '').replace(/^.*(?:\.|::)(?=\w)/s, '');
  const letters = constant.toLowerCase().replaceAll(/[^a-z]/g, '');
  return roles.find(([name]) => name.test(letters))?.[1];
}

const microsecond = 1e-3;
const nanosecond = 1e-6;

/**
 * Parses a timestamp into milliseconds. Accepts dates, times of day and numbers; Unix times in seconds, microseconds or
 * nanoseconds are recognized by their magnitude.
 */
export function timeOf(value: unknown): number | undefined {
  if (typeof value === 'string' && /^\d\d:\d\d:\d\d(?:\.\d+)?$/.test(value)) return timeOf(`1970-01-01T${value}Z`);
  const time = typeof value === 'string' && !/^\d+(?:\.\d+)?$/.test(value) ? Date.parse(value) : Number(value);
  if (!Number.isFinite(time) || typeof value === 'object') return undefined;
  if (time > 1e17) return time * nanosecond;
  if (time > 1e14) return time * microsecond;
  return time > 1e9 && time < 1e11 ? time * 1000 : time;
}
