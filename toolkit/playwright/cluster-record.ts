/** Merges the members' traces, the log's commands and the kit's timeline, for the files of a failed test. */
import type { Index, NodeId } from '../../src/core/types.ts';
import type { GroupId } from '../../src/ids.ts';
import type { Timeline, TimelineEvent } from '../testing/timeline.ts';
import type { EventRecord, NoteRecord } from '../trace/records.ts';
import type { MemberTrace } from './member-trace.ts';
import type { CommandRange, TracedCommand } from './pages/protocol.ts';

export interface RecordedMember {
  readonly name: string;
  /** The group under test; null if the member has never opened it. */
  readonly group: GroupId | null;
  readonly trace: MemberTrace;
}

/** What happened in a cluster. All times are in milliseconds since the Unix epoch. */
export interface ClusterRecord {
  /** The members' trace events, in time order. */
  readonly traced: readonly EventRecord[];
  /** Actions, commands, results, faults and leaders, in time order. */
  readonly events: readonly TimelineEvent[];
  /** The name of the member that each member id belongs to. */
  readonly names: ReadonlyMap<NodeId, string>;
  /** What is missing, one sentence each. */
  readonly omissions: readonly string[];
}

const byTime = (one: { readonly at: number }, other: { readonly at: number }): number => one.at - other.at;

export function recordOf(members: readonly RecordedMember[], timeline: Timeline): ClusterRecord {
  const names = new Map<NodeId, string>();
  const traced = members
    .flatMap(({ name, trace }) => {
      const records = trace.lines.map((line) => JSON.parse(line) as EventRecord);
      for (const { node } of records) names.set(node, name);
      return records;
    })
    .sort(byTime);
  const ranges = members.flatMap(({ group, trace }) => trace.commandRanges.filter((range) => range.group === group));
  const applied = firstApplied(traced);
  const omissions = members.flatMap(({ name, trace }) => trace.omissions(name));
  const missing = missingRanges(ranges, applied.at(-1)?.index ?? 0);
  if (missing !== '') omissions.push(`Commands at these log indexes, if any, were not recorded: ${missing}.`);
  if (timeline.dropped > 0) omissions.push(`The oldest ${timeline.dropped} actions, calls and faults were dropped.`);
  const events = [...timeline.events, ...leaderEvents(traced, names), ...commandEvents(ranges, applied, names)];
  return { traced, events: events.sort(byTime), names, omissions };
}

/** Returns an event for the first time that any member knows the leader of a term. A server has no trace of its own. */
function leaderEvents(traced: readonly EventRecord[], names: ClusterRecord['names']): TimelineEvent[] {
  const found = new Map<string, TimelineEvent>();
  for (const { at, leader, state } of traced) {
    const key = `${leader} ${state.term}`;
    if (leader === null || found.has(key)) continue;
    const member = names.get(leader) ?? null;
    const text = `${member ?? `a server or another member (${leader})`} leads term ${state.term}`;
    found.set(key, { at, kind: 'leader', member, text });
  }
  return [...found.values()];
}

interface Progress {
  readonly at: number;
  readonly index: Index;
}

/** Returns the moments at which the highest applied index of all members grew. */
function firstApplied(traced: readonly EventRecord[]): Progress[] {
  const found: Progress[] = [];
  for (const record of traced) {
    if (record.name !== 'Applied' || record.applied <= (found.at(-1)?.index ?? 0)) continue;
    found.push({ at: record.at, index: record.applied });
  }
  return found;
}

function commandEvents(
  ranges: readonly CommandRange[],
  applied: readonly Progress[],
  names: ClusterRecord['names'],
): TimelineEvent[] {
  const commands = new Map<Index, TracedCommand>();
  for (const command of ranges.flatMap((range) => range.commands).sort(byTime)) {
    if (!commands.has(command.index)) commands.set(command.index, command);
  }
  let position = 0;
  return [...commands.values()]
    .sort((one, other) => one.index - other.index)
    .flatMap(({ at: recordedAt, index, proposer, command, outcome }) => {
      while ((applied[position]?.index ?? Infinity) < index) position++;
      const at = Math.min(recordedAt, applied[position]?.at ?? Infinity);
      const member = names.get(proposer) ?? null;
      return [
        {
          at,
          kind: 'command',
          member,
          index,
          text: `entry ${index}${proposer === 'due' ? ', scheduled' : ''}: ${command}`,
        },
        { at, kind: 'result', member, text: `entry ${index} ${outcome}` },
      ] as const;
    });
}

/** Lists the log indexes up to `last` that no range covers, such as `1 to 20, 31`. */
function missingRanges(ranges: readonly CommandRange[], last: Index): string {
  const missing: string[] = [];
  let next = 1;
  const sorted = ranges.toSorted((one, other) => one.from - other.from);
  for (const { from, through } of [...sorted, { from: last + 1, through: last }]) {
    if (from > next) missing.push(from - 1 === next ? `${next}` : `${next} to ${from - 1}`);
    next = Math.max(next, through + 1);
  }
  return missing.join(', ');
}

/** Formats records that are in time order as JSON lines, with times that start at 0. */
export function formatTrace(records: readonly { readonly at: number }[]): string {
  const start = records[0]?.at ?? 0;
  return records.map((record, i) => `${JSON.stringify({ ...record, seq: i + 1, at: record.at - start })}\n`).join('');
}

/** Returns the time from which the trace file and the report count. */
export function startOf({ traced, events }: ClusterRecord): number {
  const start = Math.min(traced[0]?.at ?? Infinity, events[0]?.at ?? Infinity);
  return start === Infinity ? 0 : start;
}

/** Formats the trace with a note for each event of the timeline, after remarks that say what is missing. */
export function formatAnnotatedTrace(record: ClusterRecord): string {
  const { traced, events, names, omissions } = record;
  const members = [...names].map(([id, name]) => `${name} is ${id}`);
  const remarks = [
    'This is the recording of a browser test. It is played, but not checked.',
    ...(members.length > 0 ? [`The members of the test: ${members.join(', ')}.`] : []),
    ...omissions,
  ].map((text): NoteRecord => ({ at: startOf(record), name: 'Note', text, nodes: [], isRemark: true }));
  const notes = events.map(({ at, kind, member, text }): NoteRecord => {
    return { at, name: 'Note', text: `${kind}${member === null ? '' : ` (${member})`}: ${text}`, nodes: [] };
  });
  return formatTrace([...remarks, ...traced, ...notes].sort(byTime));
}
