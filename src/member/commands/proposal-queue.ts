/**
 * The pending proposals, in the order in which they are sent to the leader: first those with consecutive sequence
 * numbers in the session, then those without a number. All sequence numbers before the first proposal are settled.
 */
import { isCommand, type SessionId } from '../../machine/log/log-command.ts';
import { Queue } from '../../queue.ts';
import type { Maker } from '../../storage/storage.ts';
import type { Proposal, ProposalHandle, RestoredProposal } from './proposal.ts';

/** Consecutive commands of one session, to be sent to the leader together. */
export interface ProposalBatch {
  readonly session: SessionId;
  readonly sequence: number;
  /** The sequence number up to which this member knows the outcomes, so that the group can discard them. */
  readonly known: number;
  readonly payloads: readonly Uint8Array[];
  /** Who has made each payload, as far as that is known. It is not sent. */
  readonly makers?: readonly (Maker | undefined)[] | undefined;
}

/**
 * The maximum number of commands in flight. It bounds the replicated state, which retains each outcome until the
 * proposer acknowledges it with a later command.
 */
const maxInFlight = 4096;

/** Commands in flight are resent on a mere suspicion of loss only up to this many bytes, about the cost of a probe. */
export const maxResentBytes = 1024;

/** The limits that the outbox puts on sending. See `outbox-sync.ts`. */
interface SendLimits {
  maySend(sequence: number): boolean;
  readonly outcomesKnownTo: number;
}

export class ProposalQueue<Result> {
  #assigned: Queue<Proposal<Result>> = new Queue();
  #unassigned: Proposal<Result>[] = [];
  /** The committed commands that wait for more disks (D15), in log order. They are listed, but never sent again. */
  readonly held: Queue<Proposal<Result>> = new Queue();
  #settledTo = 0;
  /** The number of commands at the head of the queue that are in flight. The rest still have to be sent. */
  #inFlight = 0;
  /** The size of the commands in flight. */
  inFlightBytes = 0;
  /** Incremented whenever commands in flight are marked for resending. Sent as `Propose.attempt`. */
  attempt = 0;
  /** Whether the leader must be asked if it has the commands in flight. Set by `retry`. */
  isProbeDue = false;
  #bytes = 0;
  #expiring = 0;
  #operations = 0;
  /** Incremented whenever `list` or a proposal in it changes. */
  changes = 0;
  #list: readonly RestoredProposal<Result>[] = [];
  #listedAt = 0;
  /** When the earliest pending command of the browser's other tabs was made. See `CommandOrder`. */
  earliestElsewhere: number = Number.POSITIVE_INFINITY;

  get length(): number {
    return this.#assigned.length + this.#unassigned.length;
  }

  get assignedLength(): number {
    return this.#assigned.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether any proposal has an expiry time. Usually none has, which saves scanning a long queue. */
  get mayExpire(): boolean {
    return this.#expiring > 0;
  }

  /** Whether any proposal is an operation of the library, and not a command of the application. */
  get hasOperations(): boolean {
    return this.#operations > 0;
  }

  /** The highest sequence number that has an outcome. */
  get settledTo(): number {
    return this.#settledTo;
  }

  get assignedTo(): number {
    return this.#settledTo + this.#assigned.length;
  }

  get assigned(): Iterable<Proposal<Result>> {
    return this.#assigned;
  }

  get unassigned(): readonly Proposal<Result>[] {
    return this.#unassigned;
  }

  /** The proposals that have no outcome yet, in order. */
  get unsettled(): readonly Proposal<Result>[] {
    return this.#assigned.toArray().concat(this.#unassigned);
  }

  /** All pending proposals, in order. Returns the same array until the queue changes. */
  get list(): readonly RestoredProposal<Result>[] {
    if (this.#listedAt !== this.changes) {
      // `concat` copies a long list as a block, which spreading does not.
      this.#list = this.held.toArray().concat(this.#assigned.toArray(), this.#unassigned);
      this.#listedAt = this.changes;
    }
    return this.#list;
  }

  at(i: number): Proposal<Result> | undefined {
    return this.#assigned.at(i) ?? this.#unassigned[i - this.#assigned.length];
  }

  push(proposal: Proposal<Result>): void {
    this.#unassigned.push(proposal);
    this.#bytes += proposal.payload.length;
    if (proposal.expiry !== null) this.#expiring++;
    if (!isCommand(proposal.payload)) this.#operations++;
    this.changes++;
  }

  /** Assigns the next sequence numbers to the first `count` proposals that have none. */
  assignSequences(count: number): void {
    for (const proposal of this.#unassigned.splice(0, count)) {
      this.#assigned.push(proposal);
      proposal.sequence = this.assignedTo;
    }
    this.changes++;
  }

  /** Revokes all sequence numbers above `lastRetained`. The proposals stay in the queue. */
  unassignAfter(lastRetained: number): void {
    const displaced = this.#assigned.cut(Math.max(0, lastRetained - this.#settledTo));
    for (const proposal of displaced) proposal.sequence = null;
    this.#unassigned.unshift(...displaced);
    this.changes++;
  }

  /** Revokes all sequence numbers for a new session, in which numbering restarts at 1. */
  restart(): void {
    this.unassignAfter(this.#settledTo);
    this.#settledTo = 0;
    this.rewind();
  }

  get isAwaitingOutcomes(): boolean {
    return this.#inFlight > 0;
  }

  /** Whether the commands in flight are too large to resend without evidence that they were lost. */
  get isLarge(): boolean {
    return this.inFlightBytes > maxResentBytes;
  }

  /** The sequence number of the first command that is not in flight. */
  get nextSequence(): number {
    return this.#settledTo + this.#inFlight + 1;
  }

  /** Whether all pending commands are in flight. */
  get hasSentAll(): boolean {
    return this.#inFlight === this.length;
  }

  /** Returns whether a command must get no sequence number yet, because another tab has an earlier one (D22). */
  isHeldUp({ sequence, wallTime, payload }: Proposal<Result>): boolean {
    return sequence === null && Math.floor(wallTime) > this.earliestElsewhere && isCommand(payload);
  }

  /** Returns the next commands to send: up to `maxBytes`, but at least one command. Null if none can be sent now. */
  nextBatch(session: SessionId, maxBytes: number, limits: SendLimits | null): ProposalBatch | null {
    const sequence = this.nextSequence;
    const payloads: Uint8Array[] = [];
    let makers: Maker[] | undefined;
    let bytes = 0;
    while (this.#inFlight + payloads.length < maxInFlight && limits?.maySend(sequence + payloads.length) !== false) {
      const proposal = this.at(this.#inFlight + payloads.length);
      if (proposal === undefined || this.isHeldUp(proposal)) break;
      const { payload, madeBy } = proposal;
      bytes += payload.length;
      if (bytes > maxBytes && payloads.length > 0) break;
      if (madeBy) (makers ??= [])[payloads.length] = madeBy;
      payloads.push(payload);
    }
    return payloads.length === 0
      ? null
      : { session, sequence, known: limits?.outcomesKnownTo ?? this.settledTo, payloads, makers };
  }

  /** Marks the next `count` commands as in flight, assigns any missing sequence numbers, and returns the commands. */
  sent(count: number): readonly Proposal<Result>[] {
    const sent: Proposal<Result>[] = [];
    for (let i = 0; i < count; i++) {
      const proposal = this.at(this.#inFlight++);
      if (proposal === undefined) continue;
      sent.push(proposal);
      this.inFlightBytes += proposal.payload.length;
    }
    const unassigned = this.#inFlight - this.#assigned.length;
    if (unassigned > 0) this.assignSequences(unassigned);
    return sent;
  }

  /** Marks the commands from `sequence` onward for resending; by default, all pending commands. */
  rewind(sequence = 0): void {
    const retained = Math.max(0, sequence - this.#settledTo - 1);
    if (retained >= this.#inFlight) return;
    this.attempt++;
    this.#inFlight = retained;
    this.inFlightBytes = 0;
    for (let i = 0; i < retained; i++) this.inFlightBytes += this.at(i)?.payload.length ?? 0;
  }

  /** Handles a suspected loss of commands in flight: resends small ones, and requests a probe for large ones. */
  retry(): void {
    if (this.isLarge) this.isProbeDue = true;
    else this.rewind();
  }

  /** Starts the numbering after `settledTo`, for a restored session. No sequence numbers may be assigned yet. */
  startAfter(settledTo: number): void {
    this.#settledTo = settledTo;
  }

  /** Removes and returns the first proposal, whose outcome is known; undefined if no proposal has a sequence number. */
  settle(): Proposal<Result> | undefined {
    const settled = this.#assigned.shift();
    if (settled !== undefined) {
      this.#settledTo++;
      if (this.#inFlight > 0) this.inFlightBytes -= settled.payload.length;
      this.#inFlight = Math.max(0, this.#inFlight - 1);
    }
    return this.#without(settled);
  }

  /**
   * Removes and returns `proposal` if it has no sequence number. Returns undefined if it has one, or is not in the
   * queue.
   */
  takeUnassigned(proposal: ProposalHandle): Proposal<Result> | undefined {
    const at = this.#unassigned.findIndex((one) => one === proposal);
    return at === -1 ? undefined : this.#without(this.#unassigned.splice(at, 1)[0]);
  }

  #without(proposal: Proposal<Result> | undefined): Proposal<Result> | undefined {
    if (proposal === undefined) return undefined;
    this.#bytes -= proposal.payload.length;
    if (proposal.expiry !== null) this.#expiring--;
    if (!isCommand(proposal.payload)) this.#operations--;
    this.changes++;
    return proposal;
  }

  clear(): { readonly assigned: readonly Proposal<Result>[]; readonly unassigned: readonly Proposal<Result>[] } {
    const all = { assigned: [...this.#assigned], unassigned: this.#unassigned };
    this.#assigned = new Queue();
    this.#unassigned = [];
    this.#settledTo = 0;
    this.#bytes = 0;
    this.#expiring = 0;
    this.#operations = 0;
    this.changes++;
    return all;
  }
}
