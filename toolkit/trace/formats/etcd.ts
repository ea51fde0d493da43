/**
 * Reads the trace events that etcd-io/raft writes with the build tag `with_tla`, for validation against its TLA+
 * specification. They include each message and the length of each log, but not the log's contents.
 */
import { CountColumn, DictionaryColumn } from './columns.ts';
import type { EventTable } from './event-table.ts';
import { votersOf } from './json-fields.ts';
import { isObject } from './lines.ts';
import { inOrder } from './order.ts';
import {
  countOf,
  type ReceivedMessage,
  type JsonLine,
  nameOf,
  type SourceLocation,
  roleOf,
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
  readonly message: Fields | null;
  readonly name: string;
}

/** The messages between different nodes, by row. */
interface Messages {
  /** Each message as JSON, which is the same for its sender and its receiver. */
  readonly texts: DictionaryColumn<string>;
  readonly directions: DictionaryColumn<'sent' | 'received'>;
}

const messageAt = ({ texts }: Messages, row: number): Fields => JSON.parse(texts.get(row) ?? '{}') as Fields;

/**
 * Adds the events of etcd trace lines to a table.
 * @throws Error that names the first invalid line and field
 */
export function readEtcd(lines: Iterable<JsonLine>, table: EventTable): void {
  table.hasOnlyLogLengths = true;
  const messages: Messages = { texts: new DictionaryColumn(), directions: new DictionaryColumn() };
  const starting = new Set<string>();
  for (const line of lines) {
    const event = eventOf(eventIn(line), timeOf(line.value.ts) ?? null, line.place);
    const { process, name, reported, message } = event;
    if (name === 'InitState' && table.lanes.has(process)) starting.add(process);
    // A restarting node emits these events before it loads its term.
    if (starting.has(process) && reported.term === 0 && (name === 'InitState' || name === 'ApplyConfChange')) continue;
    const row = table.add(event);
    if (starting.delete(process) || name === 'InitState') table.mark(row, 'restart');
    if (message === null || message.from === message.to) continue;
    messages.texts.set(row, JSON.stringify(message));
    messages.directions.set(row, name.startsWith('Send') ? 'sent' : 'received');
  }
  linkMessages(table, messages);
  markVolatile(table);
  if (table.display !== null) guessLogs(table, messages);
}

/**
 * Marks the events whose state may have been lost in a crash. Events report in-memory state, which must be durable only
 * once a message is sent.
 */
function markVolatile(table: EventTable): void {
  const isReceived = new Uint8Array(table.length);
  for (let row = 0; row < table.length; row++) for (const cause of table.causes.get(row) ?? []) isReceived[cause] = 1;
  for (const rows of table.lanes.values()) {
    let isBeforeCrash = false;
    for (const row of rows.toReversed()) {
      if (isReceived[row] === 1) isBeforeCrash = false;
      if (table.hasMark(row, 'restart')) isBeforeCrash = true;
      else if (isBeforeCrash) table.mark(row, 'volatile');
    }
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
  const name = nameOf(fields.name) ?? '';
  const vote = nameOf(state.vote) ?? '0';
  return {
    place,
    name,
    process: String(fields.nid),
    text: isShown.test(name) ? '' : name,
    time,
    reported: {
      term: counted('state.term', state.term),
      commit: counted('state.commit', state.commit),
      vote: vote === '0' ? null : vote,
      role,
      // An empty log that ends at the reported index.
      log: [],
      first: counted('log', fields.log) + 1,
    },
    voters: votersOf(fields.conf),
    message: isObject(fields.msg) ? fields.msg : null,
  };
}

/**
 * Pairs each received message with the event that sent it. Heartbeats are identical and many are lost, so if sends
 * precede receives in the trace, the newest matching send is chosen. Otherwise the oldest is, which is certain to be
 * earlier.
 */
function linkMessages(table: EventTable, messages: Messages): void {
  const { texts, directions } = messages;
  const rows = Uint32Array.from({ length: table.length }, (_, row) => row).filter(
    (row) => texts.get(row) !== undefined,
  );
  if (table.hasTimes) rows.sort((one, other) => table.times.get(one) - table.times.get(other));
  const idAt = (row: number): number => texts.idAt(row) ?? 0;
  const isSent = (row: number): boolean => directions.get(row) === 'sent';
  // The unmatched sends of each message form a stack: its top by message id, and the next send by row.
  const tops = new CountColumn();
  const below = new CountColumn();
  const send = (row: number): void => {
    below.set(row, tops.get(idAt(row)));
    tops.set(idAt(row), row);
  };
  const receive = (row: number): void => {
    const from = tops.get(idAt(row));
    if (from === undefined) return;
    tops.set(idAt(row), below.get(from));
    table.causes.set(row, [from]);
    table.display?.received.set(row, [{ from, message: messageOf(messageAt(messages, row)) }]);
  };
  const firstSent = new CountColumn();
  for (const [i, row] of rows.entries()) if (isSent(row)) firstSent.set(idAt(row), firstSent.get(idAt(row)) ?? i);
  const isInOrder = rows.every((row, i) => (firstSent.get(idAt(row)) ?? 0) <= i);
  if (!isInOrder) for (const row of rows.toReversed()) if (isSent(row)) send(row);
  for (const row of rows) {
    if (firstSent.get(idAt(row)) === undefined) table.truncated.add(String(messageAt(messages, row).from));
    else if (!isSent(row)) receive(row);
    else if (isInOrder) send(row);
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
function guessLogs(table: EventTable, messages: Messages): void {
  const tails = new Map<string, Tail>();
  const termAt = (tail: Tail | undefined, index: number): number | undefined => tail?.log[index - tail.first];
  for (const { row } of inOrder(table)) {
    const process = table.processAt(row);
    const reported = table.stateAt(row);
    const last = (reported.first ?? 1) - 1;
    const message = messages.directions.get(row) === 'sent' ? messageAt(messages, row) : null;
    const own = tails.get(process);
    const isAck = message?.type === 'MsgAppResp' && message.reject !== true;
    const acknowledged = isAck ? (countOf(message.index) ?? 0) : 0;
    const leaders = isAck ? tails.get(String(message.to)) : undefined;
    const first = Math.max(1, last - guessedEntries + 1);
    const termOf = (index: number): number =>
      (index <= acknowledged ? termAt(leaders, index) : undefined) ?? termAt(own, index) ?? reported.term ?? 0;
    const isSame = own !== undefined && !isAck && own.first + own.log.length - 1 === last;
    const tail = isSame ? own : { first, log: Array.from({ length: last - first + 1 }, (_, i) => termOf(first + i)) };
    tails.set(process, tail);
    table.setState(row, tail);
  }
}
