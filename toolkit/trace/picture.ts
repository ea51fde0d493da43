/**
 * Reconstructs a group's state at one moment by applying trace records in order. A `Picture` is immutable and shares
 * unchanged parts with its predecessor, so that a recording can keep many.
 */
import type { ProgressState } from '../../src/core/progress.ts';
import type { RoleName } from '../../src/core/trace.ts';
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import type {
  Condition,
  ConditionRecord,
  EntryRecord,
  EventRecord,
  LinkRecord,
  MessageRecord,
  TraceRecord,
} from './records.ts';

/** A member's log: its start (the last compacted position) and its entries. */
export interface LogPicture {
  readonly start: { readonly index: Index; readonly term: Term };
  readonly entries: readonly EntryRecord[];
}

/** A member's replication progress, as tracked by the leader. */
export interface ProgressPicture {
  readonly state: ProgressState;
  readonly match: Index;
  readonly next: Index;
}

/** The state of one member in a `Picture`. */
export interface MemberPicture {
  readonly id: NodeId;
  readonly condition: Condition;
  readonly troubles: readonly string[];
  readonly role: RoleName;
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly commit: Index;
  readonly applied: Index;
  /** The state after the entries up to `applied`, as a short text; absent if the trace does not record it. */
  readonly appliedState?: string;
  /** The index of the member's last durable entry. */
  readonly durable: Index;
  readonly log: LogPicture;
  /** The index at which the last message with entries ended. */
  readonly receivedTo?: Index;
  /** The ticks remaining until the election timeout, as of time `at`; null on a leader or a stopped member. */
  readonly timer: { readonly ticks: number; readonly at: number } | null;
  readonly voters: readonly NodeId[];
  /** The outgoing voters of a joint configuration. */
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The members that have granted this candidate a vote or pre-vote. */
  readonly votes: readonly NodeId[];
  /** On a leader, the replication progress of each member. */
  readonly progress: ReadonlyMap<NodeId, ProgressPicture>;
}

/** The state of the cluster at one moment, reconstructed from trace records. */
export interface Picture {
  /** The members by id, in order of appearance. */
  readonly members: ReadonlyMap<NodeId, MemberPicture>;
  /** The impaired network paths, keyed by `pathOf`. */
  readonly links: ReadonlyMap<string, LinkRecord>;
}

/** The entry in `troubles` for a member that has permanently lost its store. */
export const diskLost = 'disk lost';

export const emptyPicture: Picture = { members: new Map(), links: new Map() };

const emptyLog: LogPicture = { start: { index: 0, term: 0 }, entries: [] };

function newMember(id: NodeId): MemberPicture {
  return {
    id,
    condition: 'running',
    troubles: [],
    role: 'follower',
    term: 0,
    vote: null,
    leader: null,
    commit: 0,
    applied: 0,
    durable: 0,
    log: emptyLog,
    timer: null,
    voters: [],
    outgoing: [],
    learners: [],
    votes: [],
    progress: new Map(),
  };
}

/** Returns the last index of a log. */
export function lastOf({ start, entries }: LogPicture): Index {
  return start.index + entries.length;
}

/** Returns the term of the entry at `index`, which can be the log's start; undefined outside the log. */
export function termIn({ start, entries }: LogPicture, index: Index): Term | undefined {
  return index === start.index ? start.term : entries[index - start.index - 1]?.term;
}

/** Applies a record to a picture. Returns the same object if the record changes nothing. */
export function draw(picture: Picture, record: TraceRecord): Picture {
  if (record.name === 'Links') {
    return { ...picture, links: new Map(record.links.map((link) => [pathOf(link.from, link.to), link])) };
  }
  if (!('node' in record) || record.name === 'Operation') return picture;
  const before = picture.members.get(record.node) ?? newMember(record.node);
  const after = record.name === 'Condition' ? inCondition(before, record) : happened(before, record);
  if (after === before) return picture;
  return { ...picture, members: new Map(picture.members).set(record.node, after) };
}

/** Returns the key in `Picture.links` for the network path from one member to another. */
export function pathOf(from: NodeId, to: NodeId): string {
  return `${from} ${to}`;
}

function inCondition(before: MemberPicture, { condition, troubles, appliedState }: ConditionRecord): MemberPicture {
  const member = typeof appliedState === 'string' ? { ...before, appliedState } : before;
  const isUp = condition === 'running' || condition === 'frozen';
  if (isUp) return { ...member, condition, troubles };
  // A stopped process loses its volatile state: entries that were not durable, its role, and a leader's progress.
  const { log, durable } = member;
  const onDisk = { ...log, entries: log.entries.slice(0, Math.max(0, durable - log.start.index)) };
  const kept = troubles.includes(diskLost) ? emptyLog : onDisk;
  const lost = { role: 'follower', leader: null, timer: null, votes: [], progress: new Map<never, never>() } as const;
  return { ...member, ...lost, condition, troubles, log: kept };
}

function happened(member: MemberPicture, record: EventRecord): MemberPicture {
  const { role, state, leader, conf, learners, timer, at } = record;
  const [voters, outgoing] = conf;
  const isNewRole = role !== member.role || state.term !== member.term;
  return withDetail(
    {
      ...member,
      role,
      term: state.term,
      vote: state.vote,
      leader,
      commit: state.commit,
      timer: timer === null ? null : { ticks: timer, at },
      voters,
      outgoing,
      learners,
      ...(isNewRole && { votes: role === 'pre-candidate' ? [member.id] : [], progress: new Map() }),
    },
    record,
  );
}

function withDetail(member: MemberPicture, record: EventRecord): MemberPicture {
  switch (record.name) {
    case 'InitState': {
      const log = { start: record.start, entries: record.entries };
      return { ...member, condition: 'running', log, durable: lastOf(log), applied: record.applied };
    }
    case 'Replicate':
      return withEntries(member, record.entry.index - 1, [record.entry]);
    case 'TakeEntries':
      return withEntries(member, record.after, record.entries);
    case 'ReceiveAppendEntries':
    case 'ReceiveCommittedEntries':
      return withReceived(member, record.msg);
    case 'Decision': {
      const end = shortenedTo(member, record);
      return end === null ? member : withEntries(member, end, []);
    }
    case 'Persisted':
      return { ...member, durable: record.durable };
    case 'Applied':
      return { ...member, applied: record.applied };
    case 'Compact': {
      const { start } = record;
      const entries = member.log.entries.slice(Math.max(0, start.index - member.log.start.index));
      return { ...member, log: { start, entries } };
    }
    case 'SnapshotInstalled': {
      const { index, term } = record.snapshot;
      return { ...member, log: { start: { index, term }, entries: [] } };
    }
    case 'Progress': {
      const { member: id, progress: state, match, next } = record;
      return { ...member, progress: new Map(member.progress).set(id, { state, match, next }) };
    }
    case 'ReceiveRequestVoteResponse':
    case 'ReceiveRequestPreVoteResponse':
      return withVote(member, record);
    default:
      return member;
  }
}

function withReceived(member: MemberPicture, message: MessageRecord | undefined): MemberPicture {
  const receivedTo = Number(message?.prevIndex) + Number(message?.count);
  return Number.isNaN(receivedTo) ? member : { ...member, receivedTo };
}

/**
 * Returns the new last index if the member decides to truncate its log at the end of a message; otherwise null. Only a
 * broken rule does so, and no `TakeEntries` follows.
 */
export function shortenedTo({ receivedTo }: MemberPicture, record: EventRecord): Index | null {
  if (record.name !== 'Decision') return null;
  const { rule, operands, verdict } = record.decision;
  return rule === 'isConflict' && verdict === true && operands.sentTerm === undefined ? (receivedTo ?? null) : null;
}

function withEntries(member: MemberPicture, after: Index, entries: readonly EntryRecord[]): MemberPicture {
  const { log, durable } = member;
  const kept = log.entries.slice(0, Math.max(0, after - log.start.index));
  return { ...member, log: { ...log, entries: [...kept, ...entries] }, durable: Math.min(durable, after) };
}

/** Adds a granted vote to a candidate's `votes`, if it is for the term in which the candidate is campaigning. */
function withVote(member: MemberPicture, record: EventRecord): MemberPicture {
  const message = 'msg' in record ? record.msg : undefined;
  if (message?.reject !== false || member.votes.includes(message.from)) return member;
  const asked = member.role === 'pre-candidate' ? member.term + 1 : member.term;
  return message.term === asked ? { ...member, votes: [...member.votes, message.from] } : member;
}
