/**
 * Extracts the JSON objects from trace files. Tolerates other program output, a logger's timestamp prefix, and lines
 * truncated by a crash.
 */
import type { JsonLine, SourceLocation } from './traced-event.ts';

/** One of the files of a trace. */
export interface TraceFile {
  /** The file name, used in errors and violation messages. May be empty. */
  readonly name: string;
  readonly text: string;
}

export interface Lines {
  readonly objects: readonly JsonLine[];
  /** The locations of lines without a JSON object, and of truncated objects. */
  readonly others: readonly SourceLocation[];
  /** The location of the first line that looks like an event but is invalid JSON; null if there is none. */
  readonly damaged: SourceLocation | null;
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

export function linesOf(files: readonly TraceFile[]): Lines {
  const objects: JsonLine[] = [];
  const others: SourceLocation[] = [];
  let damaged: SourceLocation | null = null;
  for (const file of files) {
    const lines = file.text.trimEnd().split('\n');
    for (const [i, line] of lines.entries()) {
      if (line.trim() === '') continue;
      const place = placeIn(file, i + 1);
      const parts = partsOf(line);
      for (const [j, { text, value }] of parts.entries()) {
        const mayBeCut = i === lines.length - 1 || j < parts.length - 1;
        if (isObject(value)) objects.push({ place, value });
        else if (fieldOfEvent.test(text) && !(mayBeCut && isCut(text))) damaged ??= place;
        else others.push(place);
      }
    }
  }
  return { objects, others, damaged };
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
