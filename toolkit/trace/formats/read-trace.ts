/** Reads a trace in any supported format: Flotilla's own records, or the logs of other Raft implementations. */
import { isEtcd, readEtcd } from './etcd.ts';
import { hasClock, isEvent, readJsonLines } from './json-lines.ts';
import { linesOf, type TraceFile } from './lines.ts';
import { isOwn, readOwn, shortenerOf } from './own-records.ts';
import { type ReadTrace, replay } from './replay.ts';
import { readShiViz } from './shiviz.ts';
import { type JsonLine, placeText, type SourceLocation, type TracedEvent } from './traced-event.ts';
import { linkByClocks } from './vector-clocks.ts';

/**
 * Parses a trace: Flotilla records, JSON Lines with vector clocks, ShiViz and DisViz logs, or etcd-io/raft events.
 * Unrelated lines and a truncated last line are ignored.
 * @param trace a string, which can concatenate the logs of several processes, or a list of files in any order
 * @throws Error that identifies the first invalid line and field
 */
export function readTrace(trace: string | readonly { readonly name: string; readonly text: string }[]): ReadTrace {
  const parsed = parseTrace(typeof trace === 'string' ? [{ name: '', text: trace }] : trace);
  return parsed.kind === 'records' ? parsed.trace : replay(parsed.events, parsed.remarks);
}

/** Flotilla's own records, or the events of another implementation with remarks about its files. */
type ParsedTrace =
  | { readonly kind: 'records'; readonly trace: ReadTrace }
  | { readonly kind: 'events'; readonly events: readonly TracedEvent[]; readonly remarks: readonly string[] };

/**
 * Detects the format of a trace, and parses it.
 * @throws Error that identifies the first invalid line and field
 */
export function parseTrace(given: readonly TraceFile[]): ParsedTrace {
  const files = given.map(({ name, text }) => ({
    name,
    text: text.replaceAll('\u{FEFF}', '').replaceAll(/\r\n?/g, '\n'),
  }));
  const { objects, others, damaged } = linesOf(files);
  const isOurs = objects[0] !== undefined && isOwn(objects[0]);
  const isOfEtcd = !isOurs && objects.some(isEtcd);
  if (!isOurs && !isOfEtcd && !objects.some(hasClock)) {
    const events = files.flatMap(readShiViz);
    if (events.length > 0) return { kind: 'events', events: linkByClocks(events), remarks: [] };
  }
  if (damaged !== null)
    throw new Error(`${placeText(damaged)} is not valid JSON: write each event as one object per line`);
  if (objects.length === 0)
    throw new Error(others[0] === undefined ? 'it is empty' : `${placeText(others[0])} is not a JSON object`);
  if (isOurs) return { kind: 'records', trace: withShortIds(files, readOwn(objects)) };
  const isTold = isOfEtcd ? isEtcd : isEvent;
  // If no line is an event, parse all lines, so that the error names what the first one lacks.
  const lines = objects.some(isTold) ? objects.filter(isTold) : objects;
  const remarks = leftOut([...others, ...objects.filter((line) => !isTold(line)).map(placeOf)]);
  return { kind: 'events', events: isOfEtcd ? readEtcd(lines) : linkByClocks(readJsonLines(lines)), remarks };
}

const placeOf = ({ place }: JsonLine): SourceLocation => place;

function leftOut([first, ...more]: readonly SourceLocation[]): readonly string[] {
  if (first === undefined) return [];
  return [
    `Skipped lines that are not complete events: ${placeText(first)}${more.length === 0 ? '' : ` and ${more.length} more`}.`,
  ];
}

function withShortIds(files: readonly TraceFile[], trace: ReadTrace): ReadTrace {
  const shorten = shortenerOf(files.map(({ text }) => text).join('\n'), trace.records);
  if (shorten === null) return trace;
  return readOwn(linesOf(files.map(({ name, text }) => ({ name, text: shorten(text) }))).objects);
}
