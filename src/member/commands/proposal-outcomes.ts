/**
 * Gives a proposal its outcome: turns the group's verdict into a result or an error, offers a failure to the keeper,
 * removes the command from the outbox, and holds the outcome until enough disks have its entry (D15).
 */
import type { Index } from '../../core/types.ts';
import { type Outcome, RaftError } from '../../errors.ts';
import { isVersionNotInForce } from '../../machine/apply/group-version.ts';
import { isCommand } from '../../machine/log/log-command.ts';
import type { KnownOutcome } from '../../machine/replicated-machine.ts';
import type { CommandSigning } from '../member-policy.ts';
import type { OutboxSync } from './outbox-sync.ts';
import type { ProposalQueue } from './proposal-queue.ts';
import {
  type KeptFailure,
  ofOtherUserError,
  type Proposal,
  type ProposalKeeper,
  type ProposalOutcome,
  rejectionError,
  type RestoredProposal,
  withheldResultError,
} from './proposal.ts';

/** See the fields of `Proposals`. */
interface OutcomeOwner<Result> {
  readonly keeper: ProposalKeeper | undefined;
  readonly restored: readonly RestoredProposal<Result>[];
  readonly signing: Pick<CommandSigning, 'isOtherThan'> | undefined;
  readonly refusals: WeakMap<Uint8Array, RaftError>;
}

export class ProposalOutcomes<Result> {
  readonly #owner: OutcomeOwner<Result>;
  readonly #queue: ProposalQueue<Result>;
  readonly #outboxSync: () => OutboxSync<Result> | null;
  #heldBytes = 0;

  constructor(owner: OutcomeOwner<Result>, queue: ProposalQueue<Result>, outboxSync: () => OutboxSync<Result> | null) {
    this.#owner = owner;
    this.#queue = queue;
    this.#outboxSync = outboxSync;
  }

  /** The size of the commands whose outcomes are held. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Offers a failed command of the application to the keeper, unless its caller has aborted it. */
  keep(proposal: Proposal<Result>, error: RaftError): KeptFailure | undefined {
    if (!isCommand(proposal.payload) || error.code === 'ABORTED' || proposal.isSavedWithoutResult) return undefined;
    const failure = this.#owner.keeper?.failed(proposal, error, this.#owner.restored.includes(proposal));
    if (this.#outboxSync() === null) failure?.done(false);
    return failure;
  }

  failAsUnknown(proposal: Proposal<Result>, reason: string): void {
    const message = `${reason}, so the command's outcome is unknown: check the state`;
    const error = new RaftError('SESSION_FORGOTTEN', message, { outcome: 'unknown' });
    const failure = this.keep(proposal, error);
    this.#outboxSync()?.removeSettled(proposal, failure);
    proposal.settle({ kind: 'failed', error });
  }

  /**
   * Reports the outcome of a proposal that has left the queue, or holds it.
   * @param minimum the group's `minDurableCopies`
   */
  report(proposal: Proposal<Result>, { index, verdict }: KnownOutcome<Result>, minimum?: number | null): void {
    proposal.index = index;
    let outcome: ProposalOutcome<Result>;
    if (verdict.kind === 'applied') {
      outcome = { kind: 'applied', result: verdict.result, index };
    } else if (verdict.kind === 'withheld') {
      proposal.isSavedWithoutResult = true;
      outcome = { kind: 'failed', error: withheldResultError() };
    } else if (proposal.madeBy && this.#owner.signing?.isOtherThan?.(proposal.madeBy) === true) {
      outcome = { kind: 'failed', error: ofOtherUserError() };
    } else if (isVersionNotInForce(verdict.reason)) {
      const message = 'the command was written for a machine version that the group does not run';
      const error = this.#owner.refusals.get(proposal.payload) ?? new RaftError('VERSION_NOT_IN_FORCE', message);
      outcome = { kind: 'failed', error };
    } else {
      outcome = { kind: 'failed', error: rejectionError(verdict) };
    }
    const failure = outcome.kind === 'failed' ? this.keep(proposal, outcome.error) : undefined;
    this.#outboxSync()?.removeSettled(proposal, failure);
    // With a minimum durability, the outcome waits for enough disks (D15). The library's own operations do not wait,
    // because they admit further disks and lower the minimum.
    if ((minimum || this.#queue.held.length > 0) && isCommand(proposal.payload)) {
      proposal.held = { index, outcome };
      this.#queue.held.push(proposal);
      this.#heldBytes += proposal.payload.byteLength;
    } else {
      proposal.settle(outcome);
    }
  }

  /** See `Proposals.acknowledge`. */
  acknowledge(upTo: Index, error?: (outcome: Outcome) => RaftError): void {
    const { held } = this.#queue;
    for (let first = held.at(0); first?.held !== undefined && first.held.index <= upTo; first = held.at(0)) {
      held.shift();
      this.#heldBytes -= first.payload.byteLength;
      this.#queue.changes++;
      // Another history may replace the entry of a command whose outcome is unknown.
      if (error) first.index = undefined;
      first.settle(error ? { kind: 'failed', error: error('unknown') } : first.held.outcome);
    }
  }
}
