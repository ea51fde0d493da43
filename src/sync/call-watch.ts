/**
 * Follows each pending command of a tab, whoever has proposed it, until the outbox has it or it ends. It passes on the
 * failures that `FailureSource` does not report, and whose commands would otherwise be lost.
 */
import { RaftError } from '../errors.ts';
import type { Proposed } from '../group/proposing.ts';
import type { ProposalHandle } from '../member/commands/proposal.ts';
import { changedTail } from '../shared-prefix.ts';
import type { SyncContext } from './context.ts';
import type { FailureReview } from './failure-review.ts';

interface Call {
  readonly proposal: ProposalHandle;
  readonly stored: Promise<boolean>;
  readonly setStored: (isStored: boolean | Promise<boolean>) => void;
  /** Whether a row keeps the change until the outbox has it. */
  isTaking: boolean;
}

/** Calls `listener` when there may be new pending commands, and before any of them can settle. */
export function onPending({ group }: SyncContext, listener: () => void): void {
  group.on('pending', listener);
  group.control.observables.optimistic.onLocalChange(listener);
}

export class CallWatch {
  readonly #context: SyncContext;
  readonly #review: FailureReview;
  /** By the call's `settled`. */
  readonly #calls = new Map<Promise<unknown>, Call>();
  /** The tracker's own calls whose commands are on their way to the outbox. */
  readonly #storing = new Set<Call>();
  readonly #newIn = changedTail<ProposalHandle>();

  constructor(context: SyncContext, review: FailureReview) {
    this.#context = context;
    this.#review = review;
    onPending(context, () => this.#scan());
    this.#scan();
  }

  /** Marks a new call as the tracker's own. Returns its `Sent.stored`, or null if `propose` has refused it. */
  adopt({ settled }: Proposed<unknown>, isTaking = false): Promise<boolean> | null {
    if (!this.#calls.has(settled)) this.#scan();
    const call = this.#calls.get(settled);
    if (call === undefined) return null;
    call.isTaking = isTaking;
    if (call.proposal.needsOutbox) this.#storing.add(call);
    this.#review.submitted.add(call.proposal);
    return call.stored;
  }

  /** Returns undefined once the call has settled. */
  proposalOf({ settled }: Proposed<unknown>): ProposalHandle | undefined {
    return this.#calls.get(settled)?.proposal;
  }

  #scan(): void {
    const { proposing, replica } = this.#context.group.control;
    for (const proposal of this.#newIn(replica().member.proposals)) {
      const settled = proposing.settledOf(proposal);
      if (settled !== undefined && !this.#calls.has(settled)) this.#follow(proposal, settled);
    }
    for (const call of this.#storing) {
      // The outbox writes its commands in order.
      if (call.proposal.outboxState === 'persisting') break;
      if (call.proposal.outboxState === 'not-persisted') continue;
      this.#storing.delete(call);
      call.setStored(true);
    }
  }

  #follow(proposal: ProposalHandle, settled: Promise<unknown>): void {
    const { promise: stored, resolve: setStored } = Promise.withResolvers<boolean>();
    const call: Call = { proposal, stored, setStored, isTaking: false };
    const end: Call['setStored'] = (isStored) => {
      this.#calls.delete(settled);
      this.#storing.delete(call);
      setStored(isStored);
    };
    this.#calls.set(settled, call);
    settled.then(
      () => end(true),
      (error: unknown) => end(error instanceof RaftError && this.#failed(call, error)),
    );
  }

  #failed({ proposal, isTaking }: Call, error: RaftError): boolean | Promise<boolean> {
    // The outbox has the command, or exchanges it for a row, or the group has it.
    if (proposal.outboxState === 'persisted' || proposal.isSavedWithoutResult) return true;
    if (isTaking) return false;
    // The user has undone the change, so its draft must not come back.
    if (error.code === 'ABORTED') return true;
    return this.#review.keepUnstored(proposal, error);
  }
}
