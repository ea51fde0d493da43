/**
 * The leader's replication state for one member (`tracker/progress.go` in etcd-io/raft):
 *
 * - `probe`: the member's log position is unknown, so the leader sends one append at a time (R13).
 * - `replicate`: the leader pipelines appends without waiting for responses.
 * - `snapshot`: the member needs compacted entries, and gets no appends until the snapshot transfer ends (K1).
 *
 * `match < next` always holds, and `match` never decreases under one leader (R10).
 */
import { InvariantViolation } from './invariant-violation.ts';
import { Inflights, SendBudget } from './flow-control.ts';
import type { RaftOptions } from './options.ts';
import type { SnapshotProgress } from './snapshot-progress.ts';
import type { Fetch, Index } from './types.ts';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** A probe may carry this many bytes of entries even if they are likely to be duplicates (R24). */
const maxRepeatedBytes = 1024;

export class Progress {
  readonly inflights: Inflights;
  readonly budget: SendBudget;
  #state: ProgressState = 'probe';
  #match: Index;
  #next: Index;
  #sentCommit: Index = 0;
  #probeSent = false;
  /** Whether a probe has been sent from the current `next`, so that a further probe repeats it. */
  #hasProbedNext = false;
  /** The last index and the size of a large probe that its link may still be delivering; null if there is none. */
  largeProbe: readonly [lastIndex: Index, bytes: number] | null = null;
  /** True after the transport has refused an append. No more entries are sent until the member responds. */
  #isHeld = false;
  #transfer: SnapshotProgress | null = null;
  /** See `SnapshotReceiver`. */
  lastTransfer: SnapshotProgress | null = null;
  held: Fetch['held'] = null;
  /** The index of the snapshot in the latest transfer, even if that has ended; 0 before the first. */
  sentSnapshotIndex: Index = 0;
  /**
   * Whether the member has responded since the last CheckQuorum. A member that was just added also counts as active.
   */
  recentlyActive: boolean;
  /** The ticks since the member last responded (E23). */
  silentTicks = 0;
  /**
   * The ticks for which the link has been delivering the entry at `awaited`. Counted only by a server with one other
   * voter, which commits alone after an election timeout of that (W7).
   */
  backlogTicks = 0;
  awaited: Index = 0;
  /** True if the member's link has closed and it has not responded since. */
  isDisconnected = false;
  /** Whether there may be something to send to the member. `sendAppends` checks and clears this flag. */
  dirty = false;
  /**
   * Forces the next append to be sent even without entries, to probe the member or to recover from lost
   * acknowledgements (R15).
   */
  mustProbe = false;
  /** The newest heartbeat round that the member has acknowledged, used to confirm reads (Q2). */
  round = 0;
  /**
   * After an aborted leadership transfer, the heartbeat round that the member must acknowledge before it can be a
   * target again (T2).
   */
  nextTransferRound = 0;
  /** The round-trip time to the member, measured with heartbeats and used to scale election timeouts (E21). */
  readonly roundTrip: RoundTripMeter = new RoundTripMeter();
  /** Tracks whether a learner has caught up enough to be promoted; null for voters. */
  catchUp: CatchUp | null = null;
  /** The values in the last `Progress` trace event for this member; null before the first. */
  traced: Pick<Progress, 'state' | 'match' | 'next'> | null = null;

  constructor(match: Index, next: Index, recentlyActive: boolean, options: RaftOptions) {
    this.#match = match;
    this.#next = next;
    this.recentlyActive = recentlyActive;
    this.inflights = new Inflights(options.maxInflightMessages, options.maxInflightBytes);
    this.budget = new SendBudget(options.maxVainBytes);
  }

  get state(): ProgressState {
    return this.#state;
  }

  /** Records that the member has responded, which marks it as active and connected. */
  markActive(): void {
    this.recentlyActive = true;
    this.silentTicks = 0;
    this.isDisconnected = false;
  }

  /** The highest index known to be durable on the follower and equal to the leader's log. */
  get match(): Index {
    return this.#match;
  }

  /** The index of the next entry to send. */
  get next(): Index {
    return this.#next;
  }

  /** The snapshot transfer in progress; null unless the state is `snapshot`. */
  get transfer(): SnapshotProgress | null {
    return this.#transfer;
  }

  /** Whether flow control allows sending entries to the member. If not, only empty appends may be sent. */
  get mayCarryEntries(): boolean {
    return !this.paused && !this.budget.isSpent();
  }

  /**
   * Returns whether the next append must leave out entries of `bytes` bytes, because it is a probe and they may be
   * duplicates (R24). A slow link may still be delivering the previous probe, and the member may have entries after
   * `match` whose acknowledgement is late. The response to an empty probe shows what is missing.
   */
  withholds(bytes: number): boolean {
    const isRepeat = this.#hasProbedNext || (this.#match > 0 && this.#next === this.#match + 1);
    return this.#state === 'probe' && isRepeat && bytes > maxRepeatedBytes;
  }

  /**
   * Whether sending entries must wait for a response: a probe or snapshot is in flight, or the window or the transport
   * is full.
   */
  get paused(): boolean {
    switch (this.#state) {
      case 'probe':
        return this.#probeSent;
      case 'replicate':
        return this.#isHeld || this.inflights.full;
      case 'snapshot':
        return true;
    }
  }

  /**
   * Switches to the `probe` state.
   * @param next the next index to send; after a snapshot was delivered, this can be well beyond the match index
   */
  becomeProbe(next: Index = this.#match + 1): void {
    this.#reset('probe', Math.max(next, this.#match + 1));
  }

  /**
   * Switches to the `replicate` state. The acknowledgement that causes this may respond to something other than the
   * probe, such as a snapshot, so `largeProbe` counts as in flight (R24). If the member rejects that probe or never
   * receives it, replication recovers as it does for any other append (R15).
   */
  becomeReplicate(): void {
    const probe = this.largeProbe;
    this.#reset('replicate', this.#match + 1);
    if (probe === null || probe[0] <= this.#match) return;
    this.#next = probe[0] + 1;
    this.inflights.add(...probe);
  }

  becomeSnapshot(transfer: SnapshotProgress): void {
    this.#reset('snapshot', transfer.snapshot.index + 1);
    this.#transfer = transfer;
    this.sentSnapshotIndex = transfer.snapshot.index;
  }

  #reset(state: ProgressState, next: Index): void {
    this.#state = state;
    this.#transfer = null;
    this.#resume();
    this.inflights.clear();
    this.#moveNext(next);
  }

  #resume(): void {
    this.#probeSent = false;
    this.#isHeld = false;
  }

  #moveNext(next: Index): void {
    if (next <= this.#match)
      throw new InvariantViolation('R10', `next index ${next} must exceed match index ${this.#match}`);
    this.#next = next;
    this.#hasProbedNext = false;
    this.largeProbe = null;
    this.#sentCommit = Math.min(this.#sentCommit, next - 1);
  }

  /** Records that an append with `entries` entries, totalling `bytes`, was sent starting at `next`. */
  sent(entries: number, bytes: number): void {
    this.budget.sent(bytes);
    if (this.#state === 'probe') {
      this.#probeSent = this.#hasProbedNext = true;
      if (bytes > maxRepeatedBytes) this.largeProbe = [this.#next - 1 + entries, bytes];
    } else if (entries > 0) {
      this.#next += entries;
      this.inflights.add(this.#next - 1, bytes);
    }
  }

  /**
   * Allows the next probe, or another attempt after the transport refused an append. Called when the member responds to
   * a heartbeat (R13).
   */
  allowNext(): void {
    this.#resume();
  }

  /**
   * Rolls back `next` after the transport refused the append following `prevIndex`, and all later ones. Earlier appends
   * stay in flight.
   * @param bytes the size of the entries in the refused append
   */
  unsent(prevIndex: Index, bytes: number): void {
    if (this.#state === 'probe') {
      this.budget.unsent(bytes);
      if (bytes > 0) this.#moveNext(this.#next);
    }
    if (this.#state !== 'replicate' || prevIndex >= this.#next) return;
    this.#isHeld = true;
    this.budget.unsent(this.inflights.dropAfter(prevIndex));
    this.#moveNext(Math.max(prevIndex, this.#match) + 1);
    this.#sentCommit = 0;
  }

  /**
   * Returns whether sending `commit` would advance the follower's commit index, so that a notification is due (R19).
   */
  wantsCommit(commit: Index): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.#next - 1;
  }

  /** An earlier offer stays valid, although a later append may carry less (R28). */
  sentCommit(commit: Index): void {
    this.#sentCommit = Math.max(this.#sentCommit, commit);
  }

  /** Records an acknowledgement up to `index`. Returns whether it advanced the match index. */
  acknowledge(index: Index): boolean {
    this.inflights.freeTo(index);
    if (index <= this.#match) return false;
    this.#match = index;
    if (this.#next <= index) this.#next = index + 1;
    this.#resume();
    return true;
  }

  /**
   * Handles a rejected append by moving `next` back. Returns false, and changes nothing, if the rejection is stale
   * (R11).
   * @param rejected the `prevIndex` of the rejected append
   * @param mayAgree the last index at which the logs may still match
   */
  reject(rejected: Index, mayAgree: Index): boolean {
    switch (this.#state) {
      case 'replicate':
        if (rejected <= this.#match) return false;
        this.becomeProbe();
        return true;
      case 'probe':
        // Ignore rejections of older probes, and of acknowledged entries. The latter mean that the member has lost data
        // (R7); it is then probed only once per heartbeat.
        if (rejected !== this.#next - 1 || rejected <= this.#match) return false;
        this.#moveNext(Math.max(Math.min(rejected, mayAgree + 1), this.#match + 1));
        this.#resume();
        return true;
      case 'snapshot':
        return false;
    }
  }
}

/**
 * Measures whether a learner has caught up with the log, so that promoting it does not stall the group (M14;
 * dissertation, section 4.2.1). Replication is timed in rounds. Each round ends when the learner has all entries that
 * the leader had when the round began. The learner is caught up if a round takes no longer than an election timeout.
 */
export class CatchUp {
  #electionTicks: number;
  #target: Index;
  #ticks = 0;
  #isCaughtUp = false;

  constructor(lastIndex: Index, electionTicks: number) {
    this.#target = lastIndex;
    this.#electionTicks = electionTicks;
  }

  /** Whether the last round finished within an election timeout, and the current round has not yet exceeded one. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp && this.#ticks <= this.#electionTicks;
  }

  /**
   * Advances the round's timer, and ends the round if the learner has reached its target. An up-to-date learner of an
   * idle group sends no acknowledgements, so its rounds must end here.
   * @param electionTicks the election timeout, scaled to the learner's round-trip time (E21)
   */
  tick(match: Index, lastIndex: Index, electionTicks: number): void {
    this.#electionTicks = electionTicks;
    this.#ticks++;
    this.reached(match, lastIndex);
  }

  reached(match: Index, lastIndex: Index): void {
    if (match < this.#target) return;
    this.#isCaughtUp = this.#ticks <= this.#electionTicks;
    this.#target = lastIndex;
    this.#ticks = 0;
  }
}

/** The number of recent round-trip samples that `RoundTripMeter` retains. */
const maxSamples = 4;

/**
 * Measures the round-trip time from a heartbeat to its response, timing one heartbeat at a time. Reports the minimum of
 * the recent samples, because a tab that was frozen responds late.
 */
export class RoundTripMeter {
  #samples: readonly number[] = [];
  /** The round and send tick of the heartbeat being timed; null if there is none. */
  #awaited: readonly [round: number, tick: number] | null = null;

  sent(round: number, tick: number): void {
    this.#awaited ??= [round, tick];
  }

  /** Stops timing a heartbeat that was sent before the member reconnected, which would measure its absence. */
  reconnected(): void {
    this.#awaited = null;
  }

  acknowledged(round: number, tick: number): void {
    if (this.#awaited === null || round < this.#awaited[0]) return;
    this.#samples = [...this.#samples, tick - this.#awaited[1]].slice(-maxSamples);
    this.#awaited = null;
  }

  /** The shortest recent round-trip time, in ticks; null before the first response. */
  get ticks(): number | null {
    return this.#samples.length === 0 ? null : Math.min(...this.#samples);
  }
}
