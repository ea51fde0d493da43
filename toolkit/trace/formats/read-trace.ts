/** Reads a trace in any supported format: Flotilla's own records, or the logs of other Raft implementations. */
import { isEtcd, readEtcd } from './etcd.ts';
import { EventTable } from './event-table.ts';
import { hasClock, isEvent, readJsonLines } from './json-lines.ts';
import { linesOf, type TraceFile } from './lines.ts';
import { isOwn, readOwn, shortenerOf } from './own-records.ts';
import { ReadingNotes } from './reading-notes.ts';
import { type ReadTrace, replay } from './replay.ts';
import { readShiViz } from './shiviz.ts';
import { type JsonLine, placeText, type SourceLocation } from './traced-event.ts';
import { VectorClocks } from './vector-clocks.ts';
import type { ForeignTrace } from './verdict.ts';

/**
 * Parses a trace: Flotilla records, JSON Lines with vector clocks, ShiViz and DisViz logs, or etcd-io/raft events.
 * Unrelated lines and a truncated last line are ignored.
 * @param trace a string, which can concatenate the logs of several processes, or a list of files in any order
 * @throws Error that identifies the first invalid line and field
 */
export function readTrace(trace: string | readonly { readonly name: string; readonly text: string }[]): ReadTrace {
  const texts = typeof trace === 'string' ? [{ name: '', text: trace }] : trace;
  const files = texts.map(({ name, text }) => ({ name, chunks: () => [text] }));
  const format = formatOf(files);
  if (format !== 'records') return replay(readEvents(files, format, new EventTable('display')));
  const own = readOwn(objectsOf(files));
  const shorten = shortenerOf(texts.map(({ text }) => text).join('\n'), own.records);
  if (shorten === null) return own;
  return readOwn(objectsOf(texts.map(({ name, text }) => ({ name, chunks: () => [shorten(text)] }))));
}

type ForeignFormat = 'json' | 'etcd' | 'shiviz';

/** Detects the format of a trace from its first event. An unknown format is `json`, whose reader explains the error. */
export function formatOf(files: readonly TraceFile[]): ForeignFormat | 'records' {
  let isFirst = true;
  for (const line of linesOf(files)) {
    if (line.value === null) continue;
    if (isFirst && isOwn(line)) return 'records';
    if (isEtcd(line)) return 'etcd';
    if (hasClock(line)) return 'json';
    isFirst = false;
  }
  for (const file of files) {
    const [event] = readShiViz(file);
    if (event !== undefined) return 'shiviz';
  }
  return 'json';
}

/**
 * Reads the events of another implementation into an empty table.
 * @throws Error that identifies the first invalid line and field
 */
export function readEvents(files: readonly TraceFile[], format: ForeignFormat, table: EventTable): ForeignTrace {
  if (format === 'etcd') {
    readEtcd(objectsOf(files, isEtcd, table.notes), table);
    return { table, clocks: null };
  }
  const clocks = new VectorClocks(table);
  if (format === 'json') readJsonLines(objectsOf(files, isEvent, table.notes), table, clocks);
  else for (const file of files) for (const event of readShiViz(file)) clocks.add(event);
  clocks.link();
  return { table, clocks };
}

/**
 * Yields the JSON objects that `isWanted` accepts, and notes what it skips.
 * @throws Error if an event is not valid JSON, or if there is no object
 */
export function* objectsOf(
  files: readonly TraceFile[],
  isWanted: (line: JsonLine) => boolean = () => true,
  notes: ReadingNotes = new ReadingNotes(),
): Generator<JsonLine> {
  const withEvents = new Set<string>();
  let firstObject: JsonLine | undefined;
  let firstSkipped: SourceLocation | undefined;
  for (const line of linesOf(files)) {
    if (line.value !== null) firstObject ??= line;
    else if (line.isDamaged) {
      throw new Error(`${placeText(line.place)} is not valid JSON: write each event as one object per line`);
    }
    if (line.value !== null && isWanted(line)) {
      withEvents.add(line.place.file);
      yield line;
    } else {
      firstSkipped ??= line.place;
      notes.add('Skipped lines that are not complete events', line.place);
    }
  }
  if (firstObject === undefined) {
    throw new Error(firstSkipped === undefined ? 'it is empty' : `${placeText(firstSkipped)} is not a JSON object`);
  }
  // If no line is an event, the reader's error names what the first object lacks.
  if (withEvents.size === 0) yield firstObject;
  for (const { name } of files) if (!withEvents.has(name)) notes.add(`${name} has no events`);
}
