/**
 * One change in an `UndoHistory`. Undo and redo are the same operation here: each reverses the step's last command.
 *
 * ```text
 * state      its last command                                  `reverse`
 * pending    is proposed, and has no outcome                   withdraws it if it is unsent, and otherwise waits
 * reviewing  has failed, and `FailureReview` has not decided   waits
 * kept       is a kept row: refused, or awaiting an upgrade    takes the row
 * dropped    has failed, and the application has dropped it    has nothing to take back
 * taking     is a kept row that is being taken                 waits
 * ready      was applied, or has been withdrawn                sends the inverse, or the withdrawn command
 * unknown    may have been applied, but has no known inverse   tells the user, and ends the step
 * ended      no longer belongs to the history
 * ```
 *
 * An inverse is never computed from a prediction. If the prediction were wrong, it would revert what others have done.
 */
import { RaftError } from '../../errors.ts';
import type { Proposed } from '../../group/proposing.ts';
import type { ProposalHandle } from '../../member/commands/proposal.ts';
import type { ItemStamp } from '../../storage/erasure-mark.ts';
import type { Attempt, ChangeSender } from '../change-sender.ts';
import type { SyncContext } from '../context.ts';
import type { FailureReview } from '../failure-review.ts';
import type { KeptList } from '../kept-list.ts';
import { asFailed, commandOf, describeCommand, newRow, payloadOf, type Readable } from '../kept-rows.ts';
import { predict } from '../result-watch.ts';

/** The parts of a tracker with which steps work. */
export interface StepParts {
  readonly context: SyncContext;
  readonly list: KeptList;
  readonly review: FailureReview;
  readonly sender: ChangeSender;
  /** See `Changes.report`. Null closes the notice. */
  readonly report: (reason: RaftError | null) => void;
}

type StepState =
  | { readonly kind: 'pending' | 'reviewing'; readonly command: unknown; readonly proposal: ProposalHandle }
  | { readonly kind: 'kept'; readonly command: unknown; readonly row: string }
  | { readonly kind: 'dropped' | 'ready'; readonly command: unknown }
  | { readonly kind: 'taking' | 'unknown' | 'ended' };

export class UndoStep {
  readonly #parts: StepParts;
  readonly #stamp: ItemStamp;
  #state: StepState = { kind: 'ended' };
  /** Whether the option `invert` has made the command of the state. */
  #isInverse = false;
  #expiresInMs = Infinity;
  /** The user's words in a row that the step has taken. */
  #text: string | undefined;
  /** The number of withdrawn commands that the outbox still has, so that a crash would send them. */
  #leaving = 0;

  constructor(parts: StepParts, attempt: Attempt) {
    this.#parts = parts;
    this.#stamp = parts.context.host.erasures.stamp();
    this.follow(attempt);
  }

  /** The id of the kept row that the step's command has become. */
  get row(): string | undefined {
    const state = this.#current();
    return state.kind === 'kept' ? state.row : undefined;
  }

  /** A step also ends when its row is retried or discarded, in any tab, and when an erasure covers its text. */
  get hasEnded(): boolean {
    const { list, context } = this.#parts;
    const { row } = this;
    if (row !== undefined && list.isTaken(row)) return true;
    return this.#state.kind === 'ended' || context.host.erasures.covers(this.#stamp);
  }

  /** Whether a withdrawal is not yet durable. */
  get isWithdrawing(): boolean {
    return this.#leaving > 0 || this.#state.kind === 'taking';
  }

  /** Whether `reverse` would send a command. */
  get isReady(): boolean {
    return this.#state.kind === 'ready';
  }

  /** Makes `attempt` the step's last command. */
  follow(attempt: Attempt): void {
    const { context } = this.#parts;
    // The caller may go on to change the objects in its command, so the step decodes its own.
    const readable = commandOf(context, attempt.kind === 'kept' ? attempt.row : attempt.proposal);
    if (readable === null) this.#state = { kind: 'ended' };
    else if (attempt.kind === 'kept') this.#state = { kind: 'kept', command: readable.command, row: attempt.row.id };
    else {
      this.#expiresInMs = attempt.expiresInMs;
      this.#followCall(attempt.proposed, attempt.proposal, readable.command);
    }
  }

  #followCall(proposed: Proposed<unknown>, proposal: ProposalHandle, command: unknown): void {
    const { context } = this.#parts;
    const prediction = predict(context, proposed);
    if (prediction?.kind === 'applied' && this.#inverseOf(command, prediction.result) === 'none') {
      this.#state = { kind: 'ended' };
      return;
    }
    const pending: StepState = { kind: 'pending', command, proposal };
    this.#state = pending;
    const settle = (next: () => StepState): void => {
      if (this.#state === pending) this.#state = next();
      else this.#leaving--;
      context.changed();
    };
    proposed.settled.then(
      (result) => settle(() => this.#applied(command, result)),
      (error: unknown) => {
        const hasNoEffect = error instanceof RaftError && error.outcome === 'not-done';
        settle(() => (hasNoEffect ? { kind: 'reviewing', command, proposal } : { kind: 'unknown' }));
      },
    );
  }

  #inverseOf(command: unknown, result: unknown): Readable | 'none' | 'failed' {
    const { context } = this.#parts;
    const inverse = context.guarded(() => ({ command: context.options.invert?.(command, result) ?? null }));
    if (inverse === undefined) return 'failed';
    return inverse.command === null ? 'none' : inverse;
  }

  #applied(command: unknown, result: unknown): StepState {
    const inverse = this.#inverseOf(command, result);
    if (inverse === 'none') return { kind: 'ended' };
    if (inverse === 'failed') return { kind: 'unknown' };
    this.#isInverse = true;
    this.#expiresInMs = Infinity;
    this.#text = undefined;
    return { kind: 'ready', command: inverse.command };
  }

  /** Returns the state, after catching up with the review of a failure. */
  #current(): StepState {
    const state = this.#state;
    if (state.kind !== 'reviewing') return state;
    const { command, proposal } = state;
    const fate = this.#parts.review.fateOf(proposal);
    if (fate === undefined) this.#state = { kind: 'ended' };
    else if (fate === 'dropped') this.#state = { kind: 'dropped', command };
    else if (fate !== 'undecided') this.#state = { kind: 'kept', command, row: fate.row };
    return this.#state;
  }

  /** Takes back the step's last command, or brings back a withdrawn one. Returns false if that must wait. */
  reverse(): boolean {
    const { context, report } = this.#parts;
    const state = this.#current();
    switch (state.kind) {
      case 'pending':
        return this.#withdraw(state.proposal, state.command);
      case 'reviewing':
      case 'taking':
        return false;
      case 'kept':
        void this.#take(state.row, state.command);
        return true;
      case 'dropped':
        this.#state = { kind: 'ready', command: state.command };
        return true;
      case 'ready':
        this.#send(state.command);
        return true;
      case 'unknown':
        this.#state = { kind: 'ended' };
        report(
          new RaftError('REJECTED', 'the command has no known inverse', { userMessage: context.texts.cannotUndo }),
        );
        return true;
      case 'ended':
        return true;
    }
  }

  #withdraw(proposal: ProposalHandle, command: unknown): boolean {
    // Until the write that takes its row has ended, a withdrawn retry could stay listed.
    if (proposal.take !== undefined && proposal.outboxState === 'persisting') return false;
    const error = new RaftError('ABORTED', 'the user has undone the command before it was sent');
    if (!this.#parts.context.group.control.proposing.withdraw(proposal, error)) return false;
    this.#leaving++;
    this.#state = { kind: 'ready', command };
    return true;
  }

  async #take(id: string, command: unknown): Promise<void> {
    const { context, list, report } = this.#parts;
    this.#state = { kind: 'taking' };
    try {
      // Whoever has taken the row first may have sent its command, which a redo would then repeat.
      const isTaken = await list.locked(async () => {
        const row = list.get(id);
        this.#text = row?.review?.text;
        return row !== undefined && row.error?.outcome !== 'unknown' && list.take([id]);
      });
      this.#state = isTaken ? { kind: 'ready', command } : { kind: 'ended' };
    } catch (error) {
      this.#state = { kind: 'ended' };
      if (error instanceof RaftError) report(error);
    }
    context.changed();
  }

  #send(command: unknown): void {
    const { context, list, sender, report } = this.#parts;
    this.#state = { kind: 'ended' };
    const { error } = sender.send(command, this.#expiresInMs, undefined, (attempt) => this.follow(attempt));
    if (error === undefined) return;
    const text = this.#text ?? describeCommand(context, command);
    const row = { ...newRow(context, list.newId(), { fate: 'failed', text }), payload: payloadOf(context, command) };
    const failed = this.#isWorthKeeping(command, text, error) ? asFailed(context, row, error, false) : null;
    if (failed === null) {
      report(error);
      return;
    }
    void list.put([failed]);
    this.#state = { kind: 'kept', command, row: failed.id };
  }

  /**
   * A withdrawn change is the user's own work, and no field has it. An inverse that the rules refuse is listed only if
   * the option `retry` has a way to save it, such as another place for a removed item.
   */
  #isWorthKeeping(command: unknown, text: string | undefined, error: RaftError): boolean {
    const { context } = this.#parts;
    if (!this.#isInverse || error.code !== 'REJECTED') return true;
    const fitted = context.guarded(() => context.options.retry?.({ command, text: text ?? '' }, context.state()));
    return fitted !== undefined && fitted !== null && !(context.host.preview(fitted) instanceof RaftError);
  }
}
