/**
 * Follows clients' requests through the records of a simulated run, which name neither their entries nor their retries.
 *
 * A member sends a write again until it has a result: in a `Propose` message, or by appending it if it leads. A
 * `Propose` identifies writes by sequence numbers, which count the member's writes since its start. An entry has only
 * the command's text, so it is attributed to a write with that text which has just reached the leader.
 */
import type { NodeId } from 'flotilla';
import { type MemberPicture, termIn } from '../../toolkit/trace/picture.ts';
import type { EntryRecord, FlightRecord, OperationRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { letterOf } from './names.ts';

/** A member has sent the write of its client. */
export interface Send {
  readonly at: number;
  /** The receiver, which is the member itself if it leads. */
  readonly to: NodeId;
  /** The member has no contact with the leader, and asks the receiver to relay the write. */
  readonly isToRelay: boolean;
}

export interface Submission extends Send {
  readonly write: OperationRecord;
  readonly isRetry: boolean;
}

/** A leader has appended a write. */
export interface Append {
  readonly entry: EntryRecord;
  readonly leader: NodeId;
  readonly at: number;
  committedAt: number | null;
}

/** Names the receiver of a write. A student would take a relay for the leader. */
export const receiverOf = ({ to, isToRelay }: Send): string =>
  isToRelay ? `${letterOf(to)} (a relay to the leader)` : letterOf(to);

/** The way of a request, as far as it is recorded. A read has no sends and no appends. */
export interface Trail {
  /** Its member knew no leader when it arrived. */
  readonly wasHeld: boolean;
  readonly sends: Send[];
  readonly appends: Append[];
  /** When its member first went down after it had arrived. */
  droppedAt: number | null;
}

interface Write {
  readonly operation: OperationRecord;
  readonly trail: Trail;
  /** The names of the messages that have carried it, in order. Its member's own appends count as messages. */
  readonly attempts: string[];
  readonly flights: Map<number, FlightRecord>;
}

/** A write that a leader may be appending, with the attempt that brought it, and the time of its arrival. */
interface Arrival {
  readonly write: Write;
  readonly attempt: string;
  readonly at: number;
}

/** Names a `Propose`. The copies of a relay or of the network have the same name. */
const attemptOf = ({ msg }: FlightRecord): string => `propose ${String(msg.attempt)}`;
const keyOf = ({ index, term }: EntryRecord): string => `${index} ${term}`;

export class ClientRetries {
  /** The writes that have not been answered with a certain outcome, by the id of their operation. */
  readonly #open: Map<number, Write> = new Map();
  /** The writes of each member since its start, in the order of their sequence numbers. */
  readonly #sessions: Map<NodeId, Write[]> = new Map();
  readonly #retriedEntries: Set<string> = new Set();
  readonly #trails: Map<number, Trail> = new Map();
  /** The trails of each member's requests since it last went down. */
  readonly #trailsOfMember: Map<NodeId, Trail[]> = new Map();
  /** The appends that no member has committed or overtaken yet. */
  readonly #undecided: Set<Append> = new Set();

  /** Returns the trail of the operation with this id. */
  trailOf(id: number): Trail | undefined {
    return this.#trails.get(id);
  }

  /** Returns whether a leader has appended this entry for a retry. */
  isRetry(entry: EntryRecord): boolean {
    return this.#retriedEntries.has(keyOf(entry));
  }

  /**
   * Takes the next record, and returns the submissions that it shows.
   * @param members the members before the record
   */
  take(record: TraceRecord, members: ReadonlyMap<NodeId, MemberPicture>): readonly Submission[] {
    if (record.name === 'Flight') return record.msg.kind === 'Propose' ? this.#sent(record, members) : [];
    if (record.name === 'Operation') this.#operation(record, members.get(record.node));
    if (record.name === 'InitState' || (record.name === 'Condition' && record.condition === 'gone'))
      this.#wentDown(record.node, record.at);
    if (record.name === 'Commit') this.#committed(record.state.commit, members.get(record.node), record.at);
    if (record.name === 'InitState') this.#sessions.delete(record.node);
    if (record.name !== 'Replicate') return [];
    const leader = members.get(record.node);
    return leader === undefined ? [] : this.#appended(record.entry, leader, record.at);
  }

  #wentDown(node: NodeId, at: number): void {
    for (const trail of this.#trailsOfMember.get(node) ?? []) trail.droppedAt = at;
    this.#trailsOfMember.delete(node);
  }

  #committed(commit: number, member: MemberPicture | undefined, at: number): void {
    for (const append of this.#undecided) {
      const { index, term } = append.entry;
      const committedTerm = member === undefined || index > commit ? undefined : termIn(member.log, index);
      if (committedTerm === undefined) continue;
      if (committedTerm === term) append.committedAt = at;
      this.#undecided.delete(append);
    }
  }

  #operation(operation: OperationRecord, member: MemberPicture | undefined): void {
    const { id, node, text, outcome } = operation;
    if (outcome === 'unknown') return;
    if (outcome !== null) {
      this.#open.delete(id);
      return;
    }
    const trail: Trail = { wasHeld: member?.leader === null, sends: [], appends: [], droppedAt: null };
    this.#trails.set(id, trail);
    this.#trailsOfMember.set(node, [...(this.#trailsOfMember.get(node) ?? []), trail]);
    if (text.endsWith('?')) return;
    const write: Write = { operation, trail, attempts: [], flights: new Map() };
    this.#open.set(id, write);
    this.#sessions.set(node, [...(this.#sessions.get(node) ?? []), write]);
  }

  #sent(flight: FlightRecord, members: ReadonlyMap<NodeId, MemberPicture>): readonly Submission[] {
    const { proposer, sequence, count, attempt, from, to } = flight.msg;
    // The library's own proposals have no attempt.
    if (attempt === undefined) return [];
    const first = Number(sequence) - 1;
    const writes = this.#sessions.get(proposer as NodeId)?.slice(first, first + Number(count)) ?? [];
    for (const { flights } of writes) flights.set(flight.id, flight);
    if (from !== proposer) return [];
    const isToRelay = members.get(from)?.leader !== to && members.get(to)?.role !== 'leader';
    return writes.flatMap((write) => attempted(write, attemptOf(flight), { at: flight.sent, to, isToRelay }));
  }

  #appended(entry: EntryRecord, leader: MemberPicture, now: number): readonly Submission[] {
    // A leader appends a write once in its term, and not at all if it has applied it.
    const isKnown = ({ entry: { index, term } }: Append): boolean =>
      term === entry.term || (index <= leader.applied && termIn(leader.log, index) === term);
    const [arrival] = [...this.#open.values()]
      .filter(({ operation, trail }) => operation.text === entry.text && !trail.appends.some(isKnown))
      .flatMap((write): Arrival[] =>
        write.operation.node === leader.id
          ? [{ write, attempt: `append ${entry.term}`, at: now }]
          : arrivalsOf(write, leader.id, now),
      )
      .sort((one, other) => other.at - one.at);
    if (arrival === undefined) return [];
    const { write, attempt } = arrival;
    const submissions = attempted(write, attempt, { at: now, to: leader.id, isToRelay: false });
    if (write.attempts[0] !== attempt) this.#retriedEntries.add(keyOf(entry));
    const append: Append = { entry, leader: leader.id, at: now, committedAt: null };
    write.trail.appends.push(append);
    this.#undecided.add(append);
    return submissions;
  }
}

function arrivalsOf(write: Write, leader: NodeId, now: number): Arrival[] {
  return [...write.flights.values()]
    .filter(({ msg, due, lost }) => msg.to === leader && due <= now && lost === null)
    .map((flight) => ({ write, attempt: attemptOf(flight), at: flight.due }));
}

/** Notes an attempt, and returns it as a submission if it is new. */
function attempted({ operation, trail, attempts }: Write, attempt: string, send: Send): Submission[] {
  if (attempts.includes(attempt)) return [];
  attempts.push(attempt);
  trail.sends.push(send);
  return [{ ...send, write: operation, isRetry: attempts.length > 1 }];
}
