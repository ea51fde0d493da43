/**
 * Collects the metrics of one member. They are always enabled and hold only numbers; `Group.metrics` returns a copy.
 */
import type { Clock } from '../clock.ts';
import type { Write } from '../core/effects.ts';
import type { HardState, Index, NodeId, Term } from '../core/types.ts';
import type { ProposalOutcome, ProposalTimes } from './commands/proposal.ts';

/** A member's metrics since it was opened, as plain data. */
export interface MemberMetrics {
  readonly counters: {
    /**
     * The number of commands proposed on this member, by outcome. Commands without an outcome are counted in `pending`.
     * A version upgrade counts as one command; a call that is refused immediately (BUSY, TOO_LARGE, ...) is not
     * counted.
     */
    readonly proposals: OutcomeCounts;
    /** The number of elections in which this member was a candidate, excluding pre-votes. */
    readonly elections: number;
    /** The number of terms in which this member learned of a leader. */
    readonly leaderChanges: number;
    /** The number of log entries that this member has written to storage. */
    readonly entriesAppended: number;
    readonly snapshotsTaken: number;
    readonly snapshotsInstalled: number;
  };
  readonly gauges: {
    /** The number of commands proposed on this member whose outcome is not yet known. */
    readonly pending: number;
    readonly term: Term;
    readonly commitIndex: Index;
    readonly appliedIndex: Index;
  };
  /** Latencies in milliseconds. For local commands, `commit` is the sum of `waiting`, `network` and `apply`. */
  readonly histograms: {
    /**
     * The end-to-end latency of a committed or rejected proposal, from the call to its outcome. It is the sum of
     * `waiting`, `network` and `apply`.
     */
    readonly commit: HistogramReading;
    /** The time from the call until the command was appended to the log (on a leader) or forwarded (on a follower). */
    readonly waiting: HistogramReading;
    /** The time from appending or forwarding the command until it was known to be committed. Overlaps with `disk`. */
    readonly network: HistogramReading;
    /** The time from learning that the command was committed until it was applied on this member. */
    readonly apply: HistogramReading;
    /** The time until each write to this member's storage was durable. */
    readonly disk: HistogramReading;
  };
}

export class MemberMeter {
  readonly proposals: ProposalMeter;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #disk = new Histogram();
  /** The start times of the writes in flight, in order. */
  readonly #writing: number[] = [];
  #electionTerm: Term;
  #leaderTerm: Term = 0;
  #elections = 0;
  #leaderChanges = 0;
  #entriesAppended = 0;
  #snapshotsTaken = 0;
  #snapshotsInstalled = 0;

  /** Takes the term that was stored when the member opened, so that elections before the restart are not counted. */
  constructor(clock: Pick<Clock, 'now'>, { term }: Pick<HardState, 'term'>) {
    this.#clock = clock;
    this.#electionTerm = term;
    this.proposals = new ProposalMeter(clock);
  }

  /** Records the start of a storage write, and counts its entries and any election that it starts. */
  writing({ hardState, entries }: Write, id: NodeId): void {
    this.#writing.push(this.#clock.now());
    this.#entriesAppended += entries.length;
    // A candidate persists its own vote first (D2), so a vote for itself in a new term means an election.
    if (hardState?.vote !== id || hardState.term <= this.#electionTerm) return;
    this.#electionTerm = hardState.term;
    this.#elections++;
  }

  /**
   * Records that the oldest write in flight is durable. Writes complete in the order in which they were issued (D5).
   */
  written({ snapshot }: Write, applied: Index): void {
    const startedAt = this.#writing.shift();
    if (startedAt !== undefined) this.#disk.observe(this.#clock.now() - startedAt);
    // A snapshot beyond the applied index was received from a peer, and is counted when it is installed.
    if (snapshot !== null && snapshot.index <= applied) this.#snapshotsTaken++;
  }

  installed(): void {
    this.#snapshotsInstalled++;
  }

  observeLeader(leader: NodeId | null, term: Term): void {
    if (leader === null || term <= this.#leaderTerm) return;
    this.#leaderTerm = term;
    this.#leaderChanges++;
  }

  read(gauges: MemberMetrics['gauges']): MemberMetrics {
    const { outcomes, total, waiting, network, apply } = this.proposals;
    return {
      counters: {
        proposals: outcomes,
        elections: this.#elections,
        leaderChanges: this.#leaderChanges,
        entriesAppended: this.#entriesAppended,
        snapshotsTaken: this.#snapshotsTaken,
        snapshotsInstalled: this.#snapshotsInstalled,
      },
      gauges,
      histograms: {
        commit: total.read(),
        waiting: waiting.read(),
        network: network.read(),
        apply: apply.read(),
        disk: this.#disk.read(),
      },
    };
  }
}

/* Histograms have fixed buckets and store only counts, so recording a value is cheap. */

/** The inclusive upper bounds of the buckets, in milliseconds. One extra bucket counts longer durations. */
const bounds: readonly number[] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

/** A histogram as plain data. Times are in milliseconds. */
export interface HistogramReading {
  /** The inclusive upper bound of each bucket. */
  readonly bounds: readonly number[];
  /** The count per bucket (not cumulative). One extra count at the end is for durations above the highest bound. */
  readonly counts: readonly number[];
  readonly sum: number;
  readonly count: number;
}

export class Histogram {
  readonly #counts: number[] = new Array<number>(bounds.length + 1).fill(0);
  #sum = 0;
  #count = 0;

  /** Records a duration, in milliseconds. It must not be negative. */
  observe(ms: number): void {
    let i = 0;
    while (ms > (bounds[i] ?? Infinity)) i++;
    this.#counts[i] = (this.#counts[i] ?? 0) + 1;
    this.#sum += ms;
    this.#count++;
  }

  read(): HistogramReading {
    return { bounds, counts: [...this.#counts], sum: this.#sum, count: this.#count };
  }
}

/** Proposal counts by outcome (rule C1). Commands that fail with REJECTED count as `rejected`, not as `notDone`. */
export type OutcomeCounts = Readonly<Record<'committed' | 'rejected' | 'notDone' | 'unknown', number>>;

/** Measures proposals: their outcomes, and the times until they are sent, known to be committed, and applied. */
export class ProposalMeter {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #outcomes: Record<keyof OutcomeCounts, number> = { committed: 0, rejected: 0, notDone: 0, unknown: 0 };
  readonly total: Histogram = new Histogram();
  readonly waiting: Histogram = new Histogram();
  readonly network: Histogram = new Histogram();
  readonly apply: Histogram = new Histogram();
  /**
   * When the current batch of committed entries started to be applied, on the monotonic clock; null between batches.
   */
  #applyingSince: number | null = null;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  get outcomes(): OutcomeCounts {
    return { ...this.#outcomes };
  }

  proposed(proposal: ProposalTimes): void {
    proposal.proposedAt = this.#clock.now();
  }

  sent(batch: readonly ProposalTimes[]): void {
    const now = this.#clock.now();
    for (const proposal of batch) proposal.sentAt ??= now;
  }

  /** Marks the start of applying a batch of committed entries. `applied` marks the end. */
  applying(): void {
    this.#applyingSince = this.#clock.now();
  }

  applied(): void {
    this.#applyingSince = null;
  }

  ended({ proposedAt, sentAt }: ProposalTimes, outcome: ProposalOutcome<unknown>): void {
    const kind = kindOf(outcome);
    this.#outcomes[kind]++;
    if (kind === 'notDone' || kind === 'unknown' || proposedAt === null || sentAt === null) return;
    const now = this.#clock.now();
    this.total.observe(now - proposedAt);
    // The outcome came from a snapshot, so the commit time is unknown.
    if (this.#applyingSince === null) return;
    this.waiting.observe(sentAt - proposedAt);
    this.network.observe(this.#applyingSince - sentAt);
    this.apply.observe(now - this.#applyingSince);
  }
}

function kindOf(outcome: ProposalOutcome<unknown>): keyof OutcomeCounts {
  if (outcome.kind === 'applied') return 'committed';
  const { code, outcome: known } = outcome.error;
  if (code === 'REJECTED') return 'rejected';
  return known === 'not-done' ? 'notDone' : 'unknown';
}
