/**
 * A proposal: a command of this member's application that has no outcome yet. `ProposalHandle` is its public side,
 * `Proposal` what the queue works with.
 */
import type { Index } from '../core/types.ts';
import type { RaftError } from '../errors.ts';

export type ProposalOutcome<Result> =
  | { readonly kind: 'applied'; readonly result: Result; readonly index: Index }
  | { readonly kind: 'failed'; readonly error: RaftError };

/** Whether a command survives this run of its member; `kept` once it is durable in the outbox. */
export type OutboxState = 'not-kept' | 'on-its-way' | 'kept';

/** A proposed command, until it has its outcome. */
export interface ProposalHandle {
  /** The encoded command, as `encodePayload` returns it. */
  readonly payload: Uint8Array;
  /** The group's time when the command was proposed; 0 if that was not known. */
  readonly time: number;
  /** When it was proposed, in milliseconds since 1970 on this computer's wall clock. */
  readonly wallTime: number;
  /** Its sequence in this member's session. Null before it is sent: until then it cannot take effect. */
  readonly sequence: number | null;
  readonly outboxState: OutboxState;
  /** The entry that applied it; null before that, and for a command that failed. */
  readonly appliedAt: Index | null;
  /**
   * Withdraws the command. It ends with this error as not done, at once, or as soon as it is removed from the outbox.
   * Returns false for one that has ended, or was sent: that keeps its sequence, and its outcome is told when known.
   */
  withdraw(error: RaftError): boolean;
}

/** A proposal from an earlier run, without a caller in this one. */
export interface RestoredProposal<Result> extends ProposalHandle {
  /** Calls back once with the outcome, at once if there is one. */
  whenSettled(settled: (outcome: ProposalOutcome<Result>) => void): void;
}

/** The proposals of several tabs by time. The order of each tab stays, also if the wall clock was set back. */
export function inOrder<Result>(
  lists: readonly (readonly RestoredProposal<Result>[])[],
): readonly RestoredProposal<Result>[] {
  const dated = lists.flatMap((list) => {
    let latest = 0;
    return list.map((proposal) => ({ proposal, time: (latest = Math.max(latest, proposal.wallTime)) }));
  });
  return dated.sort((one, other) => one.time - other.time).map(({ proposal }) => proposal);
}

/** The times of a proposal for the metrics, in milliseconds on the meter's clock. */
export interface ProposalTimes {
  /** Null for a proposal from an earlier run. */
  proposedAt: number | null;
  /** When it was first sent to the leader, or appended to the log; null before. */
  sentAt: number | null;
}

interface ProposalOwner {
  withdraw(proposal: ProposalHandle, error: RaftError): boolean;
  ended(proposal: ProposalTimes, outcome: ProposalOutcome<unknown>): void;
}

/**
 * When a command expires if it was not sent: as soon as one of the two clocks says so. A monotonic clock may stand
 * still while the computer sleeps, and a wall clock may be set back.
 */
interface Expiry {
  /** In milliseconds on the monotonic clock, */
  readonly now: number;
  /** and in milliseconds since 1970. */
  readonly wallTime: number;
}

interface ProposalInit {
  readonly payload: Uint8Array;
  readonly time: number;
  readonly wallTime: number;
  readonly expiry: Expiry | null;
  readonly owner: ProposalOwner;
}

export class Proposal<Result> implements RestoredProposal<Result>, ProposalTimes {
  readonly payload: Uint8Array;
  readonly time: number;
  readonly wallTime: number;
  /** Null if it does not expire. */
  readonly expiry: Expiry | null;
  sequence: number | null = null;
  outboxState: OutboxState = 'not-kept';
  /** Its number in the outbox; null for a command that is not stored. */
  outboxNumber: number | null = null;
  /** A copy was sent outside the session, so it may take effect although it has no sequence. */
  isSentAhead = false;
  proposedAt: number | null = null;
  sentAt: number | null = null;
  readonly #owner: ProposalOwner;
  #outcome: ProposalOutcome<Result> | null = null;
  /** A caller, and in an outbox perhaps others. */
  #follower: ((outcome: ProposalOutcome<Result>) => void) | null = null;

  constructor({ payload, time, wallTime, expiry, owner }: ProposalInit) {
    this.payload = payload;
    this.time = time;
    this.wallTime = wallTime;
    this.expiry = expiry;
    this.#owner = owner;
  }

  get appliedAt(): Index | null {
    return this.#outcome?.kind === 'applied' ? this.#outcome.index : null;
  }

  withdraw(error: RaftError): boolean {
    return this.#owner.withdraw(this, error);
  }

  settle(outcome: ProposalOutcome<Result>): void {
    this.#outcome = outcome;
    this.#owner.ended(this, outcome);
    const follower = this.#follower;
    this.#follower = null;
    follower?.(outcome);
  }

  whenSettled(settled: (outcome: ProposalOutcome<Result>) => void): void {
    const before = this.#follower;
    if (this.#outcome !== null) settled(this.#outcome);
    else if (before === null) this.#follower = settled;
    else {
      this.#follower = (outcome) => {
        before(outcome);
        settled(outcome);
      };
    }
  }
}
