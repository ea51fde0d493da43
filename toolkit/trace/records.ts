/**
 * The trace format: one JSON-serializable record per event in a group. Simulations, real groups and browser tests all
 * write the same records, and `recording.ts` plays them back. As JSON Lines, a trace can be analysed by other tools or
 * validated against a specification.
 */
import { decodeConfiguration } from '../../src/core/configuration.ts';
import type { TraceContext, TraceDetail, TraceEvent } from '../../src/core/trace.ts';
import type { Entry, EntryKind, Index, Message, NodeId, Term } from '../../src/core/types.ts';
import { entryLabel } from './entry-label.ts';

/** A log entry without its payload. */
export interface EntryRecord {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  /** The voters of a configuration, the label of an entry of the library, or the command as text if that is known. */
  readonly text?: string;
}

/** The fields of a traced message. Some names follow the specification by the authors of etcd. */
export interface MessageRecord {
  readonly kind: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term?: Term;
  readonly [field: string]: unknown;
}

/** The `TraceDetail` of `core/trace.ts`, with messages and entries replaced by their record forms. */
type EventDetail =
  | Exclude<
      TraceDetail,
      { readonly message: Message } | { readonly entry: Entry } | { readonly entries: readonly Entry[] }
    >
  | { readonly name: `Send${string}` | `Receive${string}`; readonly msg?: MessageRecord; readonly ackIndex?: Index }
  | { readonly name: 'Replicate'; readonly entry: EntryRecord }
  | WithEntryRecords<Extract<TraceDetail, { readonly name: 'InitState' }>>
  | WithEntryRecords<Extract<TraceDetail, { readonly name: 'TakeEntries' }>>;

type WithEntryRecords<Detail> = Omit<Detail, 'entries'> & { readonly entries: readonly EntryRecord[] };

/** A trace record of an event in a replica. */
export type EventRecord = { readonly at: number } & TraceContext & EventDetail;

/** The externally visible state of a member's process. */
export type Condition = 'running' | 'starting' | 'frozen' | 'gone';

/** Records a change in the `Condition` of a process, its troubles or its applied state. */
export interface ConditionRecord {
  readonly at: number;
  readonly name: 'Condition';
  readonly node: NodeId;
  readonly condition: Condition;
  /** Additional faults that affect the process, such as `hidden` or `disk full`. */
  readonly troubles: readonly string[];
  /** The state of the process's state machine as a short text, if the recorder can describe it. */
  readonly appliedState?: string;
}

/** Records a message in flight between two members. */
export interface FlightRecord {
  readonly at: number;
  readonly name: 'Flight';
  /** Identifies the flight. A later record with the same id replaces this one. */
  readonly id: number;
  readonly msg: MessageRecord;
  readonly sent: number;
  /** When the message arrives, unless it is lost first. */
  readonly due: number;
  readonly lost: number | null;
}

/** The state of the network path from one member to another. */
export interface LinkRecord {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Whether all messages are dropped. */
  readonly isCut: boolean;
  /** The latency in milliseconds; null for the default. */
  readonly ms: number | null;
  /** The message loss rate, in percent. */
  readonly loss: number;
}

/** Lists all impaired network paths. Recorded after each change. */
export interface LinksRecord {
  readonly at: number;
  readonly name: 'Links';
  readonly links: readonly LinkRecord[];
}

/** A human-readable note, for example about an action of a user or a test. */
export interface NoteRecord {
  readonly at: number;
  readonly name: 'Note';
  readonly text: string;
  /** The members that the note refers to. */
  readonly nodes: readonly NodeId[];
  /** The Raft rule that a third-party implementation violated at this point. */
  readonly broken?: { readonly message: string; readonly rule: string };
  /** Marks a note about the whole trace rather than one moment, such as what was skipped and what was checked. */
  readonly isRemark?: true;
}

/** A client operation submitted through a member. A later record with the same id replaces it and adds the response. */
export interface OperationRecord {
  readonly at: number;
  readonly name: 'Operation';
  readonly id: number;
  readonly node: NodeId;
  readonly text: string;
  readonly invoked: number;
  /** When the response arrived; null while there is none. */
  readonly returned: number | null;
  readonly outcome: 'done' | 'not-done' | 'unknown' | null;
  readonly answer: string | null;
  /** The command's log index; null until it is known. */
  readonly index: Index | null;
}

/** Any record in the trace of a simulated or real group. */
export type TraceRecord = EventRecord | ConditionRecord | FlightRecord | LinksRecord | NoteRecord | OperationRecord;

export type TextOf = (entry: Entry) => string | undefined;

/**
 * Converts a trace event of the Raft core into a record.
 * @param at milliseconds since the start of the run
 * @param textOf formats an entry's command for display
 */
export function eventRecord(event: TraceEvent, at: number, textOf: TextOf = () => undefined): EventRecord {
  const { node, name, state, role, last, conf, learners, leader, timer, ...detail } = event;
  const record: Record<string, unknown> = {
    at,
    node,
    name,
    state,
    role,
    last,
    conf,
    learners,
    leader,
    timer,
    ...detail,
  };
  const toRecord = (entry: Entry): EntryRecord => entryRecord(entry, textOf);
  if ('message' in event) {
    delete record.message;
    record.msg = messageRecord(event.message);
  }
  if ('entry' in event) record.entry = toRecord(event.entry);
  if ('entries' in event) record.entries = event.entries.map(toRecord);
  return record as unknown as EventRecord;
}

function entryRecord(entry: Entry, textOf: TextOf): EntryRecord {
  const { index, term, kind } = entry;
  const text = textOf(entry) ?? (kind === 'configuration' ? votersText(entry) : entryLabel(entry));
  return { index, term, kind, ...(text !== undefined && { text }) };
}

/** Lists the voters of a configuration entry, and after `&` the outgoing ones; undefined if it is malformed. */
export function votersText({ data, index }: Entry): string | undefined {
  try {
    const { voters = [], outgoing = [] } = decodeConfiguration(data, index) ?? {};
    return [voters, outgoing].flatMap((ids) => (ids.length === 0 ? [] : [ids.join(' ')])).join(' & ');
  } catch {
    return undefined;
  }
}

/**
 * Converts a message into a record: replaces payloads with their sizes, and adds the field names of etcd's TLA+
 * specification.
 */
export function messageRecord(message: {
  readonly kind: string;
  readonly from: NodeId;
  readonly to: NodeId;
}): MessageRecord {
  const fields: Record<string, unknown> = { ...message };
  for (const [name, value] of Object.entries(fields)) {
    if (value instanceof Uint8Array) fields[name] = { bytes: value.byteLength };
  }
  if (Array.isArray(fields.entries)) {
    fields.count = fields.entries.length;
    delete fields.entries;
  }
  if (Array.isArray(fields.payloads)) {
    fields.count = fields.payloads.length;
    delete fields.payloads;
  }
  switch (message.kind) {
    case 'AppendEntriesResponse': {
      const { index, conflict } = fields;
      delete fields.index;
      delete fields.conflict;
      Object.assign(fields, { ackIndex: index, reject: conflict !== null, hint: conflict });
      break;
    }
    case 'RequestVoteResponse':
    case 'RequestPreVoteResponse':
      fields.reject = fields.granted !== true;
      break;
    default:
      break;
  }
  return fields as MessageRecord;
}

/**
 * Serializes a record as one line of JSON.
 * @param sequence the record's number in the run, starting at 1
 */
export function formatRecord(record: TraceRecord, sequence: number): string {
  return JSON.stringify({ seq: sequence, ...record });
}
