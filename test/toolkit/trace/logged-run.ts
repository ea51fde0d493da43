/**
 * Converts the trace of a simulated cluster into the logs that a student's implementation would write: JSON lines with
 * a vector clock and the changed fields.
 */
import type { NodeId } from '../../../src/core/types.ts';
import { lastOf, type MemberPicture } from '../../../toolkit/trace/picture.ts';
import { Recording } from '../../../toolkit/trace/recording.ts';
import type { TraceRecord } from '../../../toolkit/trace/records.ts';

export interface Line {
  readonly process: string;
  readonly event: string;
  readonly clock: Readonly<Record<string, number>>;
  readonly time: number;
  readonly [field: string]: unknown;
}

export interface LoggedRun {
  /** The log lines of all members, in the order in which they were written. */
  readonly lines: readonly Line[];
  /**
   * Sorted "sender receiver" pairs of the messages that advanced the receiver's vector clock. Other messages cannot be
   * inferred from clocks.
   */
  readonly messages: readonly string[];
}

type Clock = Record<string, number>;

export function loggedRun(records: readonly TraceRecord[]): LoggedRun {
  const recording = new Recording();
  const clocks = new Map<NodeId, Clock>();
  const sent = new Map<string, Clock[]>();
  const reportedTerms = new Map<NodeId, Readonly<Record<string, string>>>();
  const lines: Line[] = [];
  const messages: string[] = [];
  for (const record of records) {
    recording.add([record], record.at);
    if (!('node' in record) || !('role' in record)) continue;
    const { node, name, at } = record;
    const clock = clocks.get(node) ?? {};
    clocks.set(node, clock);
    const message = 'msg' in record && record.msg.from !== record.msg.to ? record.msg : undefined;
    const queue = sent.get(JSON.stringify(message)) ?? [];
    const reported = name === 'InitState' ? { commit: 0 } : {};
    const state = { ...fieldsOf(recording.pictureAt(record.at).members.get(node)), ...reported };
    const known = reportedTerms.get(node) ?? {};
    const news = Object.entries(state).filter(([field, value]) => known[field] !== JSON.stringify(value));
    if (message === undefined && news.length === 0) continue;
    clock[node] = (clock[node] ?? 0) + 1;
    if (message !== undefined && name.startsWith('Send')) sent.set(JSON.stringify(message), [...queue, { ...clock }]);
    const received = name.startsWith('Receive') ? queue.shift() : undefined;
    const isNews = message !== undefined && (received?.[message.from] ?? 0) > (clock[message.from] ?? 0);
    for (const [process, count] of Object.entries(received ?? {}))
      clock[process] = Math.max(clock[process] ?? 0, count);
    if (isNews) messages.push(`${message.from} ${message.to}`);
    reportedTerms.set(
      node,
      Object.fromEntries(Object.entries(state).map(([field, value]) => [field, JSON.stringify(value)])),
    );
    lines.push({ process: node, event: name, clock: { ...clock }, time: at, ...Object.fromEntries(news) });
  }
  return { lines, messages: messages.sort() };
}

function fieldsOf(member: MemberPicture | undefined): Readonly<Record<string, unknown>> {
  if (member === undefined) throw new Error('it has just reportedTerms something');
  const { term, role, vote, commit, log } = member;
  const terms = log.entries.slice(0, lastOf(log)).map((entry) => entry.term);
  return { term, role, votedFor: vote, commit, log: terms, first: log.start.index + 1 };
}
