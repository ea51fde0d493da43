/**
 * A proposal is a command from this member that has no outcome yet. `ProposalHandle` is the view for callers, and
 * `Proposal` is the mutable object in the queue.
 */
import type { Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { userMessageOf } from '../../machine/log/committed-command.ts';
import type { CommandOutcome } from '../../machine/machine.ts';
import type { Maker } from '../../storage/storage.ts';
import type { KeptWrite } from '../../storage/kept-table.ts';

export type ProposalOutcome<Result> =
  | { readonly kind: 'applied'; readonly result: Result; readonly index: Index }
  | { readonly kind: 'failed'; readonly error: RaftError };

/** Returns the error that tells a proposer that the machine rejects its command. */
export function rejectionError(verdict: Extract<CommandOutcome<never>, { readonly kind: 'rejected' }>): RaftError {
  const { reason, cause, isForbidden = false } = verdict;
  if (isForbidden) return new RaftError('NOT_ALLOWED', reason);
  const userMessage = userMessageOf(reason, cause);
  return new RaftError('REJECTED', `the machine rejected the command: ${reason}`, { userMessage, cause });
}

/** The error of a command that was not sent, because its browser has become another user (P54). */
export const ofOtherUserError = (): RaftError =>
  new RaftError('NOT_ALLOWED', 'the command was proposed while this browser was another user, so it is not sent', {
    userMessage: 'The change was not sent, because this browser had become another member.',
  });

/** The error of a call whose command was applied, but whose result no member that is online has (K24). */
export const withheldResultError = (): RaftError =>
  new RaftError('SESSION_FORGOTTEN', 'the command was applied, but its result is not known: do not propose it again', {
    outcome: 'unknown',
    userMessage: 'Your change was saved.',
  });

/** Whether the outbox has a command: not stored, being written, or written. */
export type OutboxState = 'not-persisted' | 'persisting' | 'persisted';

/** An outcome that is reported once the log up to `index` is stored on enough disks. */
interface HeldOutcome<Result = unknown> {
  readonly index: Index;
  readonly outcome: ProposalOutcome<Result>;
}

/** A caller's view of a pending command. */
export interface ProposalHandle {
  /** The encoded command, as `encodePayload` returns it. */
  readonly payload: Uint8Array;
  /** The group time when the command was proposed, in milliseconds; 0 if unknown or restored from the outbox. */
  readonly time: number;
  /** When the command was proposed, in milliseconds since the Unix epoch on the local wall clock. */
  readonly wallTime: number;
  /** The command's sequence number in this member's session; null until one is assigned for sending. */
  readonly sequence: number | null;
  readonly outboxState: OutboxState;
  /** Whether the command survives a restart: it is written to an outbox, and that is not in memory. */
  readonly isPersisted: boolean;
  /** Whether the command is stored before it is sent, so that it outlasts its call's timeout and this instance. */
  readonly needsOutbox: boolean;
  /** See `StoredProposal.madeBy`. */
  readonly madeBy?: Maker | undefined;
  /** See `OutboxRequest.take`. */
  readonly take?: KeptWrite | undefined;
  /** The index of the entry that applied the command; null while it is pending, and if it failed. */
  readonly appliedAt: Index | null;
  /** The outcome of a committed command while it waits for more disks (D15). The state already reflects it. */
  readonly held?: HeldOutcome | undefined;
  /** The index of the entry at which the machine applied or rejected the command; undefined until then. */
  readonly index?: Index | undefined;
  /** Whether the command was applied, although its call fails with `withheldResultError`. */
  readonly isSavedWithoutResult?: true | undefined;
  /** Whether the application has read `settled` of the command's entry in `pending` or `restored`. */
  isObserved?: boolean;
  /**
   * Withdraws an unsent command, which fails with `error` as soon as it is removed from the outbox.
   * @returns false if the command has already settled or may have been sent. A sent command still settles normally.
   */
  withdraw(error: RaftError): boolean;
}

/** Asks for a command to enter the outbox before it is sent. See `OutboxPolicy`. */
export interface OutboxRequest {
  /**
   * The write that takes the kept row which the command replaces, in the transaction that stores the command. The
   * command must have no deadline: if it expired before that transaction, it would get a second row.
   */
  readonly take?: KeptWrite | undefined;
}

/** What a caller chooses for one proposal. */
export interface ProposalOptions {
  /** Milliseconds after which the command is withdrawn if it is still unsent. Default: no expiry. */
  readonly expiresInMs?: number | null | undefined;
  readonly outbox?: OutboxRequest | undefined;
}

/** How a failed command leaves the outbox. */
export interface KeptFailure {
  /** Stores the command's row, in the transaction that removes the command. */
  readonly kept: KeptWrite | undefined;
  /** Called when no outbox has the command any more, with whether `kept` was written. */
  done: (isStored: boolean) => void;
}

/** Keeps failed commands for their user. `host/failure-keeper.ts` implements it. */
export interface ProposalKeeper {
  /** Called before a failed command leaves the outbox. Returns undefined if it is not kept. */
  failed(proposal: ProposalHandle, error: RaftError, isRestored: boolean): KeptFailure | undefined;
}

/** A proposal whose outcome can be observed without its original caller, such as one restored from the outbox. */
export interface RestoredProposal<Result> extends ProposalHandle {
  /** Calls `settled` once with the outcome, immediately if it is already known. */
  whenSettled(settled: (outcome: ProposalOutcome<Result>) => void): void;
}

/**
 * Merges the proposals of several tabs by time. Preserves the order within each tab, even if the clock was set back.
 */
export function mergeByTime<Result>(
  lists: readonly (readonly RestoredProposal<Result>[])[],
): readonly RestoredProposal<Result>[] {
  const dated = lists.flatMap((list) => {
    let latest = 0;
    return list.map((proposal) => ({ proposal, time: (latest = Math.max(latest, proposal.wallTime)) }));
  });
  return dated.sort((one, other) => one.time - other.time).map(({ proposal }) => proposal);
}

/** The timestamps of a proposal for metrics, in milliseconds on the monotonic clock. */
export interface ProposalTimes {
  /** When the command was proposed; null if it was restored from the outbox. */
  proposedAt: number | null;
  /** When the command was first sent to the leader or appended to the log; null until then. */
  sentAt: number | null;
}

interface ProposalOwner {
  withdraw(proposal: ProposalHandle, error: RaftError): boolean;
  ended(proposal: ProposalTimes, outcome: ProposalOutcome<unknown>): void;
}

/**
 * The deadline of an unsent command on two clocks. The command expires when either clock reaches it, because a
 * monotonic clock may stop during system sleep, and a wall clock may be set back.
 */
interface Expiry {
  /** The deadline on the monotonic clock, in milliseconds. */
  readonly now: number;
  /** The deadline on the wall clock, in milliseconds since the Unix epoch. */
  readonly wallTime: number;
}

interface ProposalInit {
  readonly payload: Uint8Array;
  readonly time: number;
  readonly wallTime: number;
  readonly expiry: Expiry | null;
  readonly madeBy?: Maker | undefined;
  readonly owner: ProposalOwner;
}

export class Proposal<Result> implements RestoredProposal<Result>, ProposalTimes {
  readonly payload: Uint8Array;
  readonly time: number;
  readonly wallTime: number;
  /** When the command expires if it is still unsent; null if it never does. */
  readonly expiry: Expiry | null;
  readonly madeBy: Maker | undefined;
  sequence: number | null = null;
  index: Index | undefined = undefined;
  outboxState: OutboxState = 'not-persisted';
  isPersisted = false;
  needsOutbox = false;
  /** The number under which the outbox has the command, or would store it; null without an outbox. */
  outboxNumber: number | null = null;
  /** Whether a copy was sent in a separate session, so that the command may take effect without a sequence number. */
  isSentAhead = false;
  /** The write that takes the kept row which this command retries. */
  declare take: KeptWrite | undefined;
  held: HeldOutcome<Result> | undefined;
  declare isSavedWithoutResult: true | undefined;
  proposedAt: number | null = null;
  sentAt: number | null = null;
  readonly #owner: ProposalOwner;
  #outcome: ProposalOutcome<Result> | null = null;
  /** Notifies everything that registered through `whenSettled`; null if nothing has, and after settling. */
  #onSettled: ((outcome: ProposalOutcome<Result>) => void) | null = null;

  constructor({ payload, time, wallTime, expiry, madeBy, owner }: ProposalInit) {
    this.payload = payload;
    this.time = time;
    this.wallTime = wallTime;
    this.expiry = expiry;
    this.madeBy = madeBy;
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
    const onSettled = this.#onSettled;
    this.#onSettled = null;
    onSettled?.(outcome);
  }

  whenSettled(settled: (outcome: ProposalOutcome<Result>) => void): void {
    const before = this.#onSettled;
    if (this.#outcome !== null) settled(this.#outcome);
    else if (before === null) this.#onSettled = settled;
    else {
      this.#onSettled = (outcome) => {
        before(outcome);
        settled(outcome);
      };
    }
  }
}
