/**
 * Tracks a leader's heartbeat rounds and the reads that wait for them (dissertation, section 6.4). The commit index is
 * a valid read index only if this replica was still the leader when the read arrived. A quorum of responses to a later
 * round proves that (Q2). Reads that arrive during one round share the next.
 */
import type { Index, NodeId } from './types.ts';

/** A read that is not confirmed yet. */
export interface PendingRead {
  /** The replica that requested the read; this replica's own id for a local read. */
  readonly from: NodeId;
  readonly context: number;
}

export interface ConfirmedRead extends PendingRead {
  readonly index: Index;
}

/** The reads covered by one `ReadIndex` request: this replica's own and those of its subscribers. */
export interface ReadBatch {
  /** The leader or sync source to which the request was sent. */
  readonly to: NodeId;
  /** The request id, which the response echoes. */
  readonly context: number;
  readonly reads: readonly PendingRead[];
  /** The ticks since the request was last sent. */
  ticks: number;
  attempts: number;
}

interface Round {
  readonly number: number;
  readonly reads: readonly ConfirmedRead[];
}

export class ReadRounds {
  /** How many reads were requested. */
  requested = 0;
  #number = 0;
  /** Rounds with reads that no quorum has acknowledged yet, oldest first. */
  #open: Round[] = [];
  /** Reads whose round is acknowledged, oldest first, until their index is committed (Q10). */
  confirmed: ConfirmedRead[] = [];
  /** Reads that have no read index yet, because the leader has not committed an entry in its term (Q1). */
  #early: PendingRead[] = [];
  /** Reads that are waiting for the next round to start. */
  #queue: ConfirmedRead[] = [];
  /** Whether the queued reads should trigger an extra round instead of waiting for the next regular heartbeat. */
  #isUrgent = false;
  /** Whether a read-only replica has triggered an extra round since the last tick. */
  #hasExtraRoundForReader = false;

  /** The number of the most recently started round; 0 before the first. */
  get round(): number {
    return this.#number;
  }

  get pending(): number {
    const inRounds = this.#open.reduce((sum, { reads }) => sum + reads.length, 0);
    return this.#early.length + this.#queue.length + inRounds + this.confirmed.length;
  }

  /**
   * Whether the leader should start an extra round now: urgent reads are queued, and no round with reads is in flight.
   */
  get wantsRound(): boolean {
    return this.#isUrgent && this.#open.length === 0;
  }

  tick(): void {
    this.#hasExtraRoundForReader = false;
    this.#isUrgent ||= this.#queue.length > 0;
  }

  /**
   * Queues a read for the next heartbeat round.
   * @param index the read index; null until an entry of this term is committed, in which case the read first waits
   *   for `commitKnown`
   * @param isOfReader whether the read comes from a read-only member or a non-member. A round sends a heartbeat to
   *   every member, so all such replicas together may trigger only one extra round per tick (Q9).
   */
  request(read: PendingRead, index: Index | null, isOfReader = false): void {
    this.requested++;
    if (index === null) {
      this.#early.push(read);
      return;
    }
    this.#queue.push({ ...read, index });
    this.#isUrgent ||= !isOfReader || !this.#hasExtraRoundForReader;
    this.#hasExtraRoundForReader ||= isOfReader;
  }

  /**
   * Assigns `commit` as the read index of the reads that were waiting for the first commit of this term, and queues
   * them.
   */
  commitKnown(commit: Index): void {
    for (const read of this.#early) this.#queue.push({ ...read, index: commit });
    this.#isUrgent ||= this.#early.length > 0;
    this.#early = [];
  }

  /** Starts a new round that includes all queued reads, and returns its number. */
  begin(): number {
    this.#number++;
    // Track only rounds with reads. Plain heartbeat rounds would accumulate on a leader without a quorum.
    if (this.#queue.length > 0) this.#open.push({ number: this.#number, reads: this.#queue });
    this.#queue = [];
    this.#isUrgent = false;
    return this.#number;
  }

  /** Whether any started round has unconfirmed reads. Responses to any later round confirm those reads too. */
  get isAwaited(): boolean {
    return this.#open.length > 0;
  }

  hasReadsIn(round: number): boolean {
    return this.#open.at(-1)?.number === round;
  }

  /**
   * Removes the rounds that a quorum has acknowledged, and moves their reads to `confirmed`.
   * @param isConfirmed returns whether a quorum has acknowledged the given round
   */
  confirm(isConfirmed: (round: number) => boolean): void {
    let ended = 0;
    for (const round of this.#open) {
      if (!isConfirmed(round.number)) break;
      for (const read of round.reads) this.confirmed.push(read);
      ended++;
    }
    if (ended > 0) this.#open.splice(0, ended);
  }

  /** Removes and returns all reads, so that they can be failed when the leader steps down (Q4). */
  takeAll(): PendingRead[] {
    const all = [...this.#early, ...this.#queue, ...this.#open.flatMap(({ reads }) => reads), ...this.confirmed];
    this.confirmed = [];
    this.#early = [];
    this.#queue = [];
    this.#open = [];
    this.#isUrgent = false;
    return all;
  }
}
