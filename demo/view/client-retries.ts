/**
 * Finds the retries of clients' writes in the records of a simulated run, which do not name them.
 *
 * A member sends a write again until it has a result: in a `Propose` message, or by appending it if it leads. A
 * `Propose` identifies writes by sequence numbers, which count the member's writes since its start. An entry has only
 * the command's text, so it is attributed to a write with that text which has just reached the leader.
 */
import type { NodeId } from 'flotilla';
import { type MemberPicture, termIn } from '../../toolkit/trace/picture.ts';
import type { EntryRecord, FlightRecord, OperationRecord, TraceRecord } from '../../toolkit/trace/records.ts';

/** A member has submitted the write of its client again. */
export interface Retry {
  readonly write: OperationRecord;
  /** The receiver, which is the member itself if it leads. */
  readonly to: NodeId;
}

interface Write {
  readonly operation: OperationRecord;
  /** The names of the messages that have carried it, in order. Its member's own appends count as messages. */
  readonly attempts: string[];
  readonly flights: Map<number, FlightRecord>;
  readonly entries: EntryRecord[];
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

  /** Returns whether a leader has appended this entry for a retry. */
  isRetry(entry: EntryRecord): boolean {
    return this.#retriedEntries.has(keyOf(entry));
  }

  /**
   * Takes the next record, and returns the retries that it shows.
   * @param members the members before the record
   */
  take(record: TraceRecord, members: ReadonlyMap<NodeId, MemberPicture>): readonly Retry[] {
    if (record.name === 'Flight') return record.msg.kind === 'Propose' ? this.#sent(record) : [];
    if (record.name === 'Operation') this.#operation(record);
    if (record.name === 'InitState') this.#sessions.delete(record.node);
    if (record.name !== 'Replicate') return [];
    const leader = members.get(record.node);
    return leader === undefined ? [] : this.#appended(record.entry, leader, record.at);
  }

  #operation(operation: OperationRecord): void {
    const { id, node, text, outcome } = operation;
    if (text.endsWith('?') || outcome === 'unknown') return;
    if (outcome !== null) {
      this.#open.delete(id);
      return;
    }
    const write: Write = { operation, attempts: [], flights: new Map(), entries: [] };
    this.#open.set(id, write);
    this.#sessions.set(node, [...(this.#sessions.get(node) ?? []), write]);
  }

  #sent(flight: FlightRecord): readonly Retry[] {
    const { proposer, sequence, count, attempt, from, to } = flight.msg;
    // The library's own proposals have no attempt.
    if (attempt === undefined) return [];
    const first = Number(sequence) - 1;
    const writes = this.#sessions.get(proposer as NodeId)?.slice(first, first + Number(count)) ?? [];
    for (const { flights } of writes) flights.set(flight.id, flight);
    return from === proposer ? writes.flatMap((write) => attempted(write, attemptOf(flight), to)) : [];
  }

  #appended(entry: EntryRecord, leader: MemberPicture, now: number): readonly Retry[] {
    // A leader appends a write once in its term, and not at all if it has applied it.
    const isKnown = ({ index, term }: EntryRecord): boolean =>
      term === entry.term || (index <= leader.applied && termIn(leader.log, index) === term);
    const [arrival] = [...this.#open.values()]
      .filter(({ operation, entries }) => operation.text === entry.text && !entries.some(isKnown))
      .flatMap((write): Arrival[] =>
        write.operation.node === leader.id
          ? [{ write, attempt: `append ${entry.term}`, at: now }]
          : arrivalsOf(write, leader.id, now),
      )
      .sort((one, other) => other.at - one.at);
    if (arrival === undefined) return [];
    const { write, attempt } = arrival;
    const retries = attempted(write, attempt, leader.id);
    if (write.attempts[0] !== attempt) this.#retriedEntries.add(keyOf(entry));
    write.entries.push(entry);
    return retries;
  }
}

function arrivalsOf(write: Write, leader: NodeId, now: number): Arrival[] {
  return [...write.flights.values()]
    .filter(({ msg, due, lost }) => msg.to === leader && due <= now && lost === null)
    .map((flight) => ({ write, attempt: attemptOf(flight), at: flight.due }));
}

/** Notes an attempt, and returns it as a retry if it is new and not the first. */
function attempted({ operation, attempts }: Write, attempt: string, to: NodeId): Retry[] {
  if (attempts.includes(attempt)) return [];
  attempts.push(attempt);
  return attempts.length > 1 ? [{ write: operation, to }] : [];
}
