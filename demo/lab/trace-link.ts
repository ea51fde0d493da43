/**
 * Encodes a trace in a URL, for handing in coursework. It holds as many records before one moment as fit, and opens
 * like a file.
 */
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import { pack, unpack } from './packed-text.ts';

/** Characters of a link that mail programs and the forms of a course still take. */
const usualLinkLength = 8000;
const mostBytes = 10_000_000;
/** As many entries as the picture of the logs shows. */
const linkedEntries = 40;

/** The end of an address that shows a moment of a trace, and as much of the time before it as fits. */
export async function linkTo(recording: Recording, at: number): Promise<string> {
  const records = recording.records.slice(0, recording.countUntil(at));
  for (let count = 2000; ; count = Math.floor(0.7 * count)) {
    const lines = excerpt(records, count).map((record) => JSON.stringify(record));
    const link = `#trace=${await pack(lines.join('\n'))}`;
    if (link.length <= usualLinkLength || count < 10) return link;
  }
}

/** The last records, after one for each member with its state until then. */
function excerpt(records: readonly TraceRecord[], count: number): TraceRecord[] {
  const from = records.at(-count)?.at ?? 0;
  const states = new Map<string, TraceRecord>();
  for (const record of records) {
    if (record.at < from && record.name === 'InitState') states.set(record.node, { ...record, at: from });
  }
  const text = `This link contains the trace from ${(from / 1000).toFixed(1)} s onward.`;
  return [
    { at: from, name: 'Note', text, nodes: [], isRemark: true },
    ...[...states.values(), ...records.filter(({ at }) => at >= from)].map(withShortLog),
  ];
}

function withShortLog(record: TraceRecord): TraceRecord {
  if (record.name !== 'InitState') return record;
  const start = record.entries.at(-linkedEntries - 1);
  if (start === undefined) return record;
  return { ...record, start: { index: start.index, term: start.term }, entries: record.entries.slice(-linkedEntries) };
}

/**
 * @param packed what follows `#trace=`
 * @throws Error if the link is not whole
 */
export async function fileInLink(packed: string): Promise<File> {
  try {
    return new File([await unpack(packed, mostBytes)], 'A trace from a link');
  } catch (cause) {
    throw new Error('This link does not contain a valid trace. It may have been truncated.', { cause });
  }
}
