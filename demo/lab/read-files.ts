/** Reads the files of a trace, in the worker: those of a large group take seconds. */
import { readTrace } from '../../toolkit/trace/formats/read-trace.ts';
import type { ReadTrace } from '../../toolkit/trace/formats/replay.ts';
import { loadTraceFiles } from '../../toolkit/trace/formats/trace-files.ts';
import { flightsOf } from '../../toolkit/trace/recording.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import { isPasted } from './pasted-logs.ts';

async function read(files: readonly File[]): Promise<ReadTrace> {
  const texts = await loadTraceFiles(files);
  try {
    return readTrace(texts);
  } catch (error) {
    throw new Error(`This is not a valid trace: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}

/** Returns a remark for a trace without a verdict, so that it does not seem to have passed the checks. */
function uncheckedRemark({ records, broken }: ReadTrace): TraceRecord[] {
  if (broken !== null || records.some((record) => record.name === 'Note' && record.isRemark === true)) return [];
  const text = 'This is a Flotilla recording. It is played, but not checked.';
  return [{ at: records[0]?.at ?? 0, name: 'Note', text, nodes: [], isRemark: true }];
}

/** Qualifies the first remark of a trace that has passed, if only the terms of its entries were checked. */
function qualified({ records, broken, hasComparedCommands }: ReadTrace): readonly TraceRecord[] {
  const [first] = records;
  if (broken !== null || hasComparedCommands !== false || first?.name !== 'Note') return records;
  return [{ ...first, text: `${first.text} Commands were not compared.` }, ...records.slice(1)];
}

/**
 * Reads one trace from all files. Each process may have written its own.
 * @throws Error that names the file, and the line in it
 */
export async function readFiles(files: readonly File[]): Promise<ReadTrace> {
  // Among other files, a pasted text without events would pass with a note, and could not be corrected.
  const last = files.at(-1);
  if (files.length > 1 && last !== undefined && isPasted(last)) await read([last]);
  const trace = await read(files);
  const { records, broken } = trace;
  const flights = records.some(({ name }) => name === 'Flight') ? [] : flightsOf(records);
  return {
    records: [...uncheckedRemark(trace), ...qualified(trace), ...flights].sort((one, other) => one.at - other.at),
    broken,
  };
}
