/** Describes a message by the arguments or results that the Raft paper lists for it, for the lab's message panel. */
import type { MessageRecord } from '../../toolkit/trace/records.ts';
import { letterOf } from './names.ts';

/** The paper's description of each field, shortened. */
const meanings = {
  term: 'The sender’s current term',
  leaderId: 'So that the follower can redirect clients',
  prevLogIndex: 'The index of the log entry immediately preceding the new ones',
  prevLogTerm: 'The term of the entry at prevLogIndex',
  'entries[]': 'The log entries to store; empty for a heartbeat',
  leaderCommit: 'The leader’s commitIndex',
  success: 'True if the follower contained an entry matching prevLogIndex and prevLogTerm',
  candidateId: 'The candidate that requests the vote',
  lastLogIndex: 'The index of the candidate’s last log entry',
  lastLogTerm: 'The term of the candidate’s last log entry',
  voteGranted: 'True if the candidate received the vote',
  lastIncludedIndex: 'The snapshot replaces all entries up to and including this index',
  lastIncludedTerm: 'The term of the entry at lastIncludedIndex',
  offset: 'The position of this chunk in the snapshot, in bytes',
  'data[]': 'The bytes of this chunk',
  done: 'True if this is the last chunk',
} as const;

export interface RpcField {
  readonly name: keyof typeof meanings;
  readonly meaning: string;
  /** Null if the trace does not record it. */
  readonly value: string | null;
}

export interface RpcDescription {
  /** Where the fields are defined, and how the message differs from that definition. */
  readonly source: string;
  readonly fields: readonly RpcField[];
}

type Values = Partial<Record<RpcField['name'], string | number | boolean | null>>;

// An imported trace can omit any field, or give it any type.
const numberIn = (value: unknown): number | null => (typeof value === 'number' ? value : null);
const fieldOf = (value: unknown, name: string): number | null =>
  typeof value === 'object' && value !== null ? numberIn(Reflect.get(value, name)) : null;
const isAccepted = ({ reject }: MessageRecord): boolean | null => (typeof reject === 'boolean' ? !reject : null);

function entriesOf(message: MessageRecord): string | null {
  const count = numberIn(message.count);
  const previous = numberIn(message.prevIndex);
  if (count === null) return null;
  if (count === 0) return 'empty';
  if (previous === null) return count === 1 ? '1 entry' : `${count} entries`;
  return count === 1 ? `entry ${previous + 1}` : `${previous + 1} to ${previous + count}`;
}

function appendArguments(message: MessageRecord): Values {
  return {
    leaderId: letterOf(message.from),
    prevLogIndex: numberIn(message.prevIndex),
    prevLogTerm: numberIn(message.prevTerm),
    'entries[]': entriesOf(message),
    leaderCommit: numberIn(message.commit),
  };
}

function voteArguments(message: MessageRecord): Values {
  return {
    candidateId: letterOf(message.from),
    lastLogIndex: numberIn(message.lastIndex),
    lastLogTerm: numberIn(message.lastTerm),
  };
}

function snapshotArguments(message: MessageRecord): Values {
  const offset = numberIn(message.offset);
  const length = fieldOf(message.data, 'bytes');
  const total = fieldOf(message.snapshot, 'bytes');
  return {
    leaderId: letterOf(message.from),
    lastIncludedIndex: fieldOf(message.snapshot, 'index'),
    lastIncludedTerm: fieldOf(message.snapshot, 'term'),
    offset,
    'data[]': length === null ? null : `${length} bytes`,
    done: offset === null || length === null || total === null ? null : offset + length >= total,
  };
}

/** Returns the source of a message's definition, and its fields other than `term`. */
function definitionOf(message: MessageRecord): readonly [source: string, values: Values] {
  switch (message.kind) {
    case 'AppendEntries':
      return ['Arguments in figure 2', appendArguments(message)];
    case 'AppendEntriesResponse':
      return ['Results in figure 2', { success: isAccepted(message) }];
    case 'Heartbeat':
      return [
        'An empty AppendEntries in figure 2, sent here without prevLogIndex and prevLogTerm',
        { leaderId: letterOf(message.from), 'entries[]': 'empty', leaderCommit: numberIn(message.commit) },
      ];
    case 'HeartbeatResponse':
      return ['Results of AppendEntries in figure 2, without success: no logs were compared', {}];
    case 'RequestVote':
      return ['Arguments in figure 2', voteArguments(message)];
    case 'RequestVoteResponse':
      return ['Results in figure 2', { voteGranted: isAccepted(message) }];
    case 'RequestPreVote':
      return ['Arguments of RequestVote in figure 2, for a term that has not started', voteArguments(message)];
    case 'RequestPreVoteResponse':
      return ['Results of RequestVote in figure 2, but no vote is cast', { voteGranted: isAccepted(message) }];
    case 'InstallSnapshot':
      return ['Arguments in figure 13', snapshotArguments(message)];
    case 'InstallSnapshotResponse':
      return ['Results in figure 13', {}];
    default:
      // A trace with vector clocks has the text of the sending event in place of a kind.
      return [/^\w+$/.test(message.kind) ? 'Not in figure 2' : 'The trace records only the sender’s term', {}];
  }
}

export function describeRpc(message: MessageRecord): RpcDescription {
  const [source, values] = definitionOf(message);
  const all = Object.entries({ term: numberIn(message.term), ...values });
  const fields = all.map(([key, value]): RpcField => {
    const name = key as RpcField['name'];
    return { name, meaning: meanings[name], value: value === null ? null : String(value) };
  });
  return { source, fields };
}
