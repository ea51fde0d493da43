/**
 * Reads JSON Lines with a process, an event and a vector clock, as described in docs/teaching/visualizer.md and as
 * GoVector writes them for DisViz. Field names may use Go style (`Term`) or snake case (`voted_for`).
 */
import type { EventTable } from './event-table.ts';
import { exactJsonOf, hasLongNumber } from './exact-numbers.ts';
import { commitOf, type FieldName, Fields, logOf, snapshotOf, voteOf, votersOf } from './json-fields.ts';
import { isObject } from './lines.ts';
import { countOf, type JsonLine, roleOf, shortened, timeOf } from './traced-event.ts';
import type { VectorClocks } from './vector-clocks.ts';

const isClock = (name: string): boolean => /^(?:clock|vcstring|vector_?clock)$/i.test(name);

/**
 * Returns whether a line has a vector clock. A numeric `clock` field does not count: in a ShiViz log it is a process.
 */
export const hasClock = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) && typeof value[name] !== 'number');

/** Returns whether a JSON line is a trace event, as opposed to other output of the program. */
export const isEvent = ({ value }: JsonLine): boolean =>
  Object.keys(value).some((name) => isClock(name) || name.toLowerCase() === 'process');

/**
 * Adds the events of JSON lines to a table.
 * @throws Error that names the first line without a valid process, event or clock
 */
export function readJsonLines(lines: Iterable<JsonLine>, table: EventTable, clocks: VectorClocks): void {
  const reader = new JsonReader(table, clocks);
  for (const line of lines) reader.add(line);
  reader.finish();
}

const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? shortened(value) : undefined);

/** Returns the entries of a line's log with their long numbers intact. Only a line that has any is parsed again. */
function exactEntries({ text, value }: JsonLine, entries: readonly unknown[]): readonly unknown[] {
  if (!entries.some(isObject)) return entries;
  // A timestamp in nanoseconds is a long number too, but it is outside the lists.
  if (!hasLongNumber(text.slice(text.indexOf('['), text.lastIndexOf(']')))) return entries;
  const key = Object.keys(value).find((name) => value[name] === entries);
  const exact = exactJsonOf(text);
  const log = isObject(exact) && key !== undefined ? exact[key] : undefined;
  return Array.isArray(log) ? log : entries;
}

/** The aliases that may mean something else. While that is in doubt, they are displayed, but prove no violation. */
const ambiguous = [
  { alias: 'vote', field: 'votedFor', key: 'vote', doubt: 'votes' },
  { alias: 'entries', field: 'log', key: 'log', doubt: 'logs' },
] as const;

/** Reads lines one by one, and then settles what depends on the whole trace. */
class JsonReader {
  readonly #table: EventTable;
  readonly #clocks: VectorClocks;
  /** The rows in which each field was read from its ambiguous alias. */
  readonly #aliased: Record<'votedFor' | 'log', number[]> = { votedFor: [], log: [] };
  /** The fields that some event has under their proper name. */
  readonly #named: Set<FieldName> = new Set();
  #mentionsSnapshot = false;
  #startsAfterSnapshot = false;

  constructor(table: EventTable, clocks: VectorClocks) {
    this.#table = table;
    this.#clocks = clocks;
  }

  add(line: JsonLine): void {
    const { place } = line;
    const fields = new Fields(line, this.#table.notes);
    const clock = fields.clock();
    const process = fields.process(clock);
    const text = fields.required('event', 'a text', textOf);
    const time = fields.optional('time', 'a time in milliseconds', timeOf) ?? null;
    const log = fields.optional('log', 'a list with the term of each entry', logOf);
    const role = fields.optional('role', 'follower, candidate or leader', roleOf);
    const reported = {
      term: fields.optional('term', 'a whole number', countOf),
      // Every rule for a follower holds for the other roles too.
      role: fields.dropped.includes('role') ? 'follower' : role,
      vote: fields.optional('votedFor', 'a process or null', voteOf),
      commit: fields.optional('commit', 'the index of an entry', (value) => this.#commitOf(value)),
      log: log?.terms,
      first: this.#firstIn(fields, fields.guessed.includes('log') ? undefined : log?.first),
    } as const;
    const voters = fields.optional('voters', 'a list of processes, or two lists', votersOf);
    const row = this.#clocks.add({ place, process, text, clock, time, reported, voters });
    if (log !== undefined && !fields.guessed.includes('log'))
      this.#table.commands.add(row, exactEntries(line, log.entries));
    this.#mentionsSnapshot ||= /snapshot|compact/i.test(text);
    for (const field of fields.dropped) this.#drop(row, field);
    if (fields.guessed.includes('role')) this.#table.notes.add('Read "state" as "role"', place);
    if (fields.guessed.includes('process')) this.#clocks.areProcessesGuessed = true;
    for (const { field, key } of ambiguous) {
      if (fields.guessed.includes(field)) this.#aliased[field].push(row);
      else if (reported[key] !== undefined) this.#named.add(field);
    }
  }

  #commitOf(value: unknown): number | undefined {
    if (value === -1) this.#table.doubts.add('zero-based commit');
    return commitOf(value);
  }

  #firstIn(fields: Fields, ofEntry: number | undefined): number | undefined {
    const first = fields.optional('first', 'the index of the first entry', countOf) ?? ofEntry;
    if (first !== undefined) return first;
    const snapshot = fields.optional('snapshot', 'the index of its last entry', snapshotOf);
    if (snapshot === undefined) return undefined;
    this.#startsAfterSnapshot ||= snapshot > 0;
    return snapshot + 1;
  }

  /** Records that a field's previous value may be out of date, because its new one is unreadable. */
  #drop(row: number, field: FieldName): void {
    const table = this.#table;
    if (field === 'term') table.mark(row, 'unreadableTerm');
    if (field === 'log') table.mark(row, 'unreadableLog');
    if (field === 'first' || field === 'snapshot') table.doubts.add('logs');
    else if (field === 'voters') table.doubts.add('voters');
    else if (field !== 'time') table.garbled.add(table.processAt(row));
  }

  finish(): void {
    const table = this.#table;
    for (const { alias, field, key, doubt } of ambiguous) {
      const isIgnored = this.#named.has(field);
      const isDoubtful = field === 'log' || !this.#namesCandidates(this.#aliased.votedFor);
      const caveat = isDoubtful ? ', but it proves no violation unless it has that name' : '';
      const note = isIgnored
        ? `Ignored "${alias}", because other events have "${field}"`
        : `Read "${alias}" as "${field}"${caveat}`;
      for (const row of this.#aliased[field]) {
        table.notes.add(note, table.placeAt(row));
        if (isIgnored) table.setState(row, { [key]: undefined });
        else if (isDoubtful) table.doubts.add(doubt);
      }
    }
    this.#countFromOne();
  }

  /** Returns whether the votes in these rows name the chosen candidates, as opposed to answers or their senders. */
  #namesCandidates(rows: readonly number[]): boolean {
    const table = this.#table;
    let mayBeBoolean = true;
    for (const row of rows) {
      const { vote, role } = table.stateAt(row);
      if (typeof vote !== 'string') continue;
      const isPlausible = role === 'follower' ? table.lanes.has(vote) : vote === table.processAt(row);
      if (!isPlausible) return false;
      mayBeBoolean &&= vote === '0' || vote === '1';
    }
    return !mayBeBoolean;
  }

  /** Returns whether `holds` is true for the `first` and the first term of any event's log. */
  #hasLog(holds: (first: number | undefined, term: number | undefined) => boolean): boolean {
    for (let row = 0; row < this.#table.length; row++) {
      const { first, log } = this.#table.stateAt(row);
      if (holds(first, log?.at(0))) return true;
    }
    return false;
  }

  /** Returns whether the run has snapshots, and a process reports its log but never where that starts. */
  #hidesSnapshots(): boolean {
    if (!this.#mentionsSnapshot && !this.#hasLog((first = 0) => first > 1)) return false;
    const reports = (rows: readonly number[], field: 'log' | 'first'): boolean =>
      rows.some((row) => this.#table.stateAt(row)[field] !== undefined);
    return [...this.#table.lanes.values()].some((rows) => !reports(rows, 'first') && reports(rows, 'log'));
  }

  /**
   * Normalizes logs to start at index 1, as in the paper, and drops a dummy first entry. If a real entry has index 0,
   * all indexes shift up by one; the commit index does not, because it may be a count of entries.
   */
  #countFromOne(): void {
    const table = this.#table;
    const shift = this.#hasLog((first, term = 0) => first === 0 && term > 0) ? 1 : 0;
    const hasDummyAtOne = this.#hasLog((first, term) => first === 1 && term === 0);
    // Ignore `first` if it counts the dummy as entry 1, or if it stays at 1 although the trace mentions snapshots.
    const isFirstWrong = this.#hasLog((first = 0) => first > 1)
      ? hasDummyAtOne
      : this.#mentionsSnapshot && this.#hasLog((first) => first === 1);
    if (this.#hidesSnapshots()) table.doubts.add('log starts');
    if (shift === 1) table.notes.add('Log indexes are reported one higher than in the trace, whose logs start at 0');
    if (isFirstWrong) table.notes.add('Ignored "first", which does not seem to follow the snapshots');
    if (hasDummyAtOne) {
      table.notes.add('Read a first entry of term 0 as a dummy at index 0, although its index is given as 1');
      table.doubts.add('dummy index');
    }
    if (this.#startsAfterSnapshot) {
      table.doubts.add('snapshot index');
      table.notes.add('Assumed that "log" starts after the last entry of the snapshot, because "first" is missing');
      // A log with a dummy may keep the last entry of the snapshot as its next dummy.
      if (this.#hasLog((_, term) => term === 0)) table.doubts.add('logs');
    }
    for (let row = 0; row < table.length; row++) {
      const { log, first } = table.stateAt(row);
      const hasDummy = log?.at(0) === 0;
      const index = first === undefined ? undefined : Math.max(1, first + (hasDummy && first > 1 ? 1 : shift));
      table.setState(row, { log: hasDummy ? log.slice(1) : log, first: isFirstWrong ? undefined : index });
    }
  }
}
