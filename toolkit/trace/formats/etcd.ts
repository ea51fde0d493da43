/**
 * Reads the trace events that etcd-io/raft writes with the build tag `with_tla`, for validation against its TLA+
 * specification. They include each message and the length of each log, but not the log's contents.
 */
import { isObject } from './lines.ts';
import { inOrder } from './order.ts';
import {
  countOf,
  type ReceivedMessage,
  type JsonLine,
  nameOf,
  type SourceLocation,
  roleOf,
  type ReportedState,
  timeOf,
  type TracedEvent,
  unreadable,
} from './traced-event.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Returns the event of a line, which is either nested under `event` or the line itself. */
const eventIn = ({ value }: JsonLine): Fields => (isObject(value.event) ? value.event : value);

export const isEtcd = (line: JsonLine): boolean => 'nid' in eventIn(line) && 'state' in eventIn(line);

/** Maps etcd's message types to Flotilla's message kinds. */
const kinds: Readonly<Record<string, string>> = {
  MsgApp: 'AppendEntries',
  MsgAppResp: 'AppendEntriesResponse',
  MsgHeartbeat: 'Heartbeat',
  MsgHeartbeatResp: 'HeartbeatResponse',
  MsgSnap: 'InstallSnapshot',
  MsgVote: 'RequestVote',
  MsgVoteResp: 'RequestVoteResponse',
};

/** Matches the event names that need no note, because the visualization already shows their effect. */
const isShown = /^(?:Become|Commit|InitState|Ready|Receive|Replicate|Send)/;

interface Event extends TracedEvent {
  readonly heard: ReceivedMessage[];
  readonly causes: TracedEvent[];
  readonly message: Fields | null;
  readonly last: number;
  readonly name: string;
  said: ReportedState;
  isRestart: boolean;
  isVolatile: boolean;
}

/**
 * Converts etcd trace lines into `TracedEvent`s.
 * @throws Error that names the first invalid line and field
 */
export function readEtcd(lines: readonly JsonLine[]): TracedEvent[] {
  const events = withoutBlankStarts(
    lines.map((line) => eventOf(eventIn(line), timeOf(line.value.ts) ?? null, line.place)),
  );
  linkMessages(events);
  markVolatile(events);
  guessLogs(events);
  return events;
}

/** Drops the term 0 events (`InitState` and configuration) that a restarting node emits before it loads its term. */
function withoutBlankStarts(events: readonly Event[]): Event[] {
  const known = new Set<string>();
  const starting = new Set<string>();
  return events.filter((event) => {
    const { process, name, said } = event;
    if (name === 'InitState' && known.has(process)) starting.add(process);
    known.add(process);
    if (!starting.has(process)) return true;
    if (said.term === 0 && (name === 'InitState' || name === 'ApplyConfChange')) return false;
    starting.delete(process);
    event.isRestart = true;
    return true;
  });
}

/**
 * Marks the events whose state may have been lost in a crash. Events report in-memory state, which must be durable only
 * once a message is sent.
 */
function markVolatile(events: readonly Event[]): void {
  const heard = new Set(events.flatMap(({ causes }) => causes));
  const beforeCrash = new Set<string>();
  for (const event of events.toReversed()) {
    if (heard.has(event)) beforeCrash.delete(event.process);
    event.isVolatile = beforeCrash.has(event.process) && !event.isRestart;
    if (event.isRestart) beforeCrash.add(event.process);
  }
}

function eventOf(fields: Fields, time: number | null, place: SourceLocation): Event {
  const state = isObject(fields.state) ? fields.state : {};
  const counted = (name: string, value: unknown): number => {
    const count = countOf(value);
    if (count === undefined) throw unreadable(place, `event.${name}`, 'a whole number', value);
    return count;
  };
  const role = roleOf(fields.role);
  if (role === undefined)
    throw unreadable(place, 'event.role', 'StateFollower, StateCandidate or StateLeader', fields.role);
  const [voters] = Array.isArray(fields.conf) ? (fields.conf as readonly unknown[]) : [];
  const name = nameOf(fields.name) ?? '';
  const vote = nameOf(state.vote) ?? '0';
  return {
    place,
    name,
    process: String(fields.nid),
    text: isShown.test(name) ? '' : name,
    time,
    said: {
      term: counted('state.term', state.term),
      commit: counted('state.commit', state.commit),
      vote: vote === '0' ? null : vote,
      voters: Array.isArray(voters) && voters.length > 0 ? voters.map(String) : undefined,
      role,
    },
    last: counted('log', fields.log),
    message: isObject(fields.msg) ? { ...fields.msg, isSent: name.startsWith('Send') } : null,
    isRestart: name === 'InitState',
    isLogGuessed: true,
    isVolatile: false,
    heard: [],
    causes: [],
  };
}

/**
 * Pairs each received message with the event that sent it. Heartbeats are identical and many are lost, so if sends
 * precede receives in the trace, the newest matching send is chosen. Otherwise the oldest is, which is certain to be
 * earlier.
 */
function linkMessages(events: readonly Event[]): void {
  const timed = events.every(({ time }) => time !== null);
  const ordered = timed ? events.toSorted((one, other) => (one.time ?? 0) - (other.time ?? 0)) : events;
  const messages = ordered.flatMap((event) => {
    const { message } = event;
    if (message === null || message.from === message.to) return [];
    return [{ event, message, isSent: message.isSent === true, key: JSON.stringify({ ...message, isSent: true }) }];
  });
  const sent = new Map<string, Event[]>();
  const send = (key: string, event: Event): void => {
    if (sent.get(key)?.push(event) === undefined) sent.set(key, [event]);
  };
  const firstSent = new Map<string, number>();
  for (const [i, { isSent, key }] of messages.entries()) if (isSent && !firstSent.has(key)) firstSent.set(key, i);
  const isInOrder = messages.every(({ key }, i) => (firstSent.get(key) ?? 0) <= i);
  if (!isInOrder) for (const { event, isSent, key } of messages.toReversed()) if (isSent) send(key, event);
  for (const { event, message, isSent, key } of messages) {
    if (isSent && isInOrder) send(key, event);
    const from = isSent ? undefined : sent.get(key)?.pop();
    if (from === undefined) continue;
    event.causes.push(from);
    event.heard.push({ from, message: messageOf(message) });
  }
}

function messageOf({ type, term, entries, index, logTerm, commit, reject }: Fields): ReceivedMessage['message'] {
  const kind = kinds[String(type)] ?? String(type);
  // etcd uses the same two fields for the last entry of a candidate, and for the entry that precedes new ones.
  const position =
    kind === 'RequestVote' ? { lastIndex: index, lastTerm: logTerm } : { prevIndex: index, prevTerm: logTerm };
  return { kind, term: countOf(term) ?? 0, count: entries, ...position, ackIndex: index, commit, reject };
}

/**
 * The number of trailing log entries to infer per event. Inferring all would take quadratic time, and fewer are shown.
 */
const guessedEntries = 100;

/** The terms of the last entries of a log. */
interface Tail {
  readonly first: number;
  readonly log: readonly number[];
}

/**
 * Infers the terms of each node's log entries: a leader appends entries of its own term, and a follower that
 * acknowledges an entry has the leader's log up to that entry.
 */
function guessLogs(events: readonly Event[]): void {
  const tails = new Map<string, Tail>();
  const termAt = (tail: Tail | undefined, index: number): number | undefined => tail?.log[index - tail.first];
  for (const { event } of inOrder(events)) {
    const { process, last, said, message } = event;
    const own = tails.get(process);
    const isAck = message?.type === 'MsgAppResp' && message.isSent === true && message.reject !== true;
    const acknowledged = isAck ? (countOf(message.index) ?? 0) : 0;
    const leaders = isAck ? tails.get(String(message.to)) : undefined;
    const first = Math.max(1, last - guessedEntries + 1);
    const termOf = (index: number): number =>
      (index <= acknowledged ? termAt(leaders, index) : undefined) ?? termAt(own, index) ?? said.term ?? 0;
    const isSame = own !== undefined && !isAck && own.first + own.log.length - 1 === last;
    const tail = isSame ? own : { first, log: Array.from({ length: last - first + 1 }, (_, i) => termOf(first + i)) };
    tails.set(process, tail);
    event.said = { ...said, ...tail };
  }
}
