/**
 * Extracts the JSON objects from trace files. Tolerates other program output, a logger's timestamp prefix, and lines
 * truncated by a crash.
 */
import type { JsonLine, SourceLocation } from './traced-event.ts';

/** One of the files of a trace. */
export interface TraceFile {
  /** The file name, used in errors and violation messages. May be empty. */
  readonly name: string;
  /** Reads the text from its start, in pieces of any size. */
  chunks(): Iterable<string>;
}

/** A line, or a part of one, without a complete JSON object. */
interface OtherLine {
  readonly place: SourceLocation;
  readonly value: null;
  /** Whether it looks like an event, and a crash does not explain why it is invalid. */
  readonly isDamaged: boolean;
}

export const placeIn = ({ name }: TraceFile, line: number): SourceLocation => ({ file: name, line });

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

/** Parses JSON. Returns undefined if the text is invalid. */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** Matches the start of a JSON object, including the name of its first field. */
const opening = /\{\s*"[^"]*"\s*:/;
const fieldOfEvent = /"(?:process|clock|VCString|nid|at)"\s*:/i;

const isCut = (text: string): boolean => text.split('{').length > text.split('}').length;

/** A line above this length is yielded in pieces if it consists of several objects. */
const longLine = 250_000;

/** Returns where the last object starts in a line of several; 0 if the line does not start with a complete one. */
function lastObjectIn(line: string): number {
  const found = opening.exec(line);
  if (found === null) return 0;
  const second = line.indexOf(found[0], found.index + 1);
  const first = line.slice(found.index, line.lastIndexOf('}', second) + 1);
  return second !== -1 && jsonOf(first) !== undefined ? line.lastIndexOf(found[0]) : 0;
}

/** Yields the lines of a file with their numbers. Accepts all line endings. */
export function* textLinesOf(file: TraceFile): Generator<{ readonly text: string; readonly number: number }> {
  let number = 1;
  let pending = '';
  let endsInReturn = false;
  for (const given of file.chunks()) {
    if (given === '') continue;
    const chunk: string = endsInReturn && given.startsWith('\n') ? given.slice(1) : given;
    endsInReturn = chunk.endsWith('\r');
    const lines = chunk.split(/\r\n?|\n/);
    const rest = lines.pop() ?? '';
    for (const line of lines) {
      yield { text: pending + line, number: number++ };
      pending = '';
    }
    const wasShort = pending.length <= longLine;
    pending += rest;
    const end = wasShort && pending.length > longLine ? lastObjectIn(pending) : 0;
    if (end === 0) continue;
    yield { text: pending.slice(0, end), number };
    pending = pending.slice(end);
  }
  yield { text: pending, number };
}

/** Yields the JSON objects of the files, and the locations of everything else but blank lines. */
export function* linesOf(files: readonly TraceFile[]): Generator<JsonLine | OtherLine> {
  for (const file of files) {
    // A truncated event is explained by a crash if it ends the file, or if another event follows on its line.
    let cut: SourceLocation | null = null;
    for (const line of textLinesOf(file)) {
      if (line.text.trim() === '') continue;
      const place = placeIn(file, line.number);
      for (const { text, value } of partsOf(line.text)) {
        if (cut !== null) yield { place: cut, value: null, isDamaged: cut.line !== place.line };
        cut = null;
        if (isObject(value)) yield { place, value, text: text.slice(0, text.lastIndexOf('}') + 1) };
        else if (fieldOfEvent.test(text) && isCut(text)) cut = place;
        else yield { place, value: null, isDamaged: fieldOfEvent.test(text) };
      }
    }
    if (cut !== null) yield { place: cut, value: null, isDamaged: false };
  }
}

/**
 * Splits a line into JSON objects. A truncated object can share its line with the next one, after `cat` or a restart.
 */
function partsOf(line: string): readonly { readonly text: string; readonly value: unknown }[] {
  const found = opening.exec(line);
  if (found === null) return [{ text: line, value: undefined }];
  const part = (text: string): { text: string; value: unknown } => ({
    text,
    value: jsonOf(text.slice(0, text.lastIndexOf('}') + 1)),
  });
  const whole = part(line.slice(found.index));
  if (whole.value !== undefined) return [whole];
  const [start] = found;
  return whole.text
    .split(start)
    .slice(1)
    .map((rest) => part(start + rest));
}
