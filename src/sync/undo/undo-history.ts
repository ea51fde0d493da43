/**
 * The undo and redo stacks of a tracker. They are in memory, and hold the changes that this tab has made.
 *
 * `undo` and `redo` move a step to the other stack at once, and its reversal is then due. A reversal that waits for an
 * outcome holds up the later commands in its direction, because each inverse expects the state that the one before it
 * leaves. The opposite call cancels a reversal that is still due.
 *
 * A change that was refused at once is no step, but while its notice is shown, `undo` withdraws it first. Its user
 * would otherwise lose an older change.
 */
import type { RaftError } from '../../errors.ts';
import type { KeptRow } from '../../storage/kept-table.ts';
import type { Attempt } from '../change-sender.ts';
import type { RefusedChange } from '../context.ts';
import { awaitsOwnRules, blockingError } from '../kept-rows.ts';
import type { UndoStatus } from '../types.ts';
import { type StepParts, UndoStep } from './undo-step.ts';

const maxSteps = 1000;

type Direction = 'undo' | 'redo';

/** Brings back a change that was refused at once, and then withdrawn. */
type Restore = ReturnType<RefusedChange['withdraw']>;

export interface HistoryParts extends StepParts {
  /** Returns the change whose immediate refusal is shown. */
  readonly refused: () => RefusedChange | undefined;
  /** See `Changes.refusal`. */
  readonly refusal: () => RaftError | null;
}

const lasts = (entry: UndoStep | Restore): boolean => !(entry instanceof UndoStep && entry.hasEnded);

export class UndoHistory {
  readonly #parts: HistoryParts;
  #done: UndoStep[] = [];
  #undone: (UndoStep | Restore)[] = [];
  /** In the order of the calls. */
  readonly #due = new Map<UndoStep, Direction>();
  readonly #withdrawing = new Set<UndoStep>();
  #isReversing = false;
  /** The user who has made the steps. */
  #user: string | undefined;

  constructor(parts: HistoryParts) {
    const { context } = parts;
    const { reloadGuards } = context.environment.memory;
    this.#parts = parts;
    this.#user = context.users.id;
    const holdsReload = (): boolean => this.isWaiting && this.#isActive;
    reloadGuards.add(holdsReload);
    context.signal.addEventListener('abort', () => reloadGuards.delete(holdsReload));
  }

  get #isActive(): boolean {
    const { context, refusal } = this.#parts;
    return context.options.invert !== undefined && blockingError(context) === null && refusal() === null;
  }

  status(): UndoStatus {
    if (!this.#isActive) return { canUndo: false, canRedo: false };
    const canUndo = this.#parts.refused() !== undefined || this.#done.some(lasts);
    return { canUndo, canRedo: this.#undone.some(lasts) };
  }

  /** Whether a reversal is due, which only this page's memory knows. */
  get isWaiting(): boolean {
    return this.#due.size > 0;
  }

  /** The number of reversals that are neither durable nor pending commands. */
  get unsaved(): number {
    return this.#due.size + [...this.#withdrawing].filter((step) => step.isWithdrawing).length;
  }

  /**
   * Adds a change as the newest step.
   * @param source the kept row that the change replaces
   */
  record(attempt: Attempt, source?: KeptRow): void {
    const { context } = this.#parts;
    if (context.options.invert === undefined) return;
    this.#followUser();
    if (source !== undefined && awaitsOwnRules(context, source)) {
      // An upgrade has sent it, and not its user, so it keeps its place.
      const steps = [...this.#done, ...this.#undone].filter((entry) => entry instanceof UndoStep);
      steps.find(({ row }) => row === source.id)?.follow(attempt);
      return;
    }
    const step = new UndoStep(this.#parts, attempt);
    if (step.hasEnded) return;
    if (this.#done.push(step) > maxSteps) this.#done.shift();
    this.#undone = [];
    context.changed();
  }

  undo(): void {
    if (!this.#isActive) return;
    this.#followUser();
    const refused = this.#parts.refused();
    this.#parts.report(null);
    if (refused !== undefined) {
      this.#undone.push(refused.withdraw());
      return;
    }
    const step = takeLast(this.#done);
    if (step === undefined) return;
    this.#undone.push(step);
    this.#request(step, 'undo');
  }

  redo(): void {
    if (!this.#isActive) return;
    this.#followUser();
    this.#parts.report(null);
    const entry = takeLast(this.#undone);
    if (entry instanceof UndoStep) {
      this.#done.push(entry);
      this.#request(entry, 'redo');
    } else entry?.();
  }

  #request(step: UndoStep, direction: Direction): void {
    if (!this.#due.delete(step)) this.#due.set(step, direction);
    this.reconcile();
    this.#parts.context.changed();
  }

  /** Runs the reversals that no longer have to wait. */
  reconcile(): void {
    this.#followUser();
    // Sending can render at once, and the page can then call `undo`. The loop below sees what that adds.
    if (this.#isReversing || !this.#isActive) return;
    this.#isReversing = true;
    try {
      this.#reverseDue();
    } finally {
      this.#isReversing = false;
    }
    for (const step of this.#withdrawing) if (!step.isWithdrawing) this.#withdrawing.delete(step);
  }

  #reverseDue(): void {
    const heldUp = new Set<Direction>();
    for (const [step, direction] of this.#due) {
      const isOver = step.hasEnded || (!(step.isReady && heldUp.has(direction)) && step.reverse());
      if (isOver) this.#due.delete(step);
      else heldUp.add(direction);
      if (step.isWithdrawing) this.#withdrawing.add(step);
    }
  }

  /** One user must not undo, or redo as hers, what another has done in this browser. */
  #followUser(): void {
    const { id: user } = this.#parts.context.users;
    if (user === undefined || user === this.#user) return;
    if (this.#user !== undefined) {
      this.#done = [];
      this.#undone = [];
      this.#due.clear();
    }
    this.#user = user;
  }
}

/** Removes and returns the newest entry that has not ended, and drops those above it. */
function takeLast<Entry extends UndoStep | Restore>(stack: Entry[]): Entry | undefined {
  const index = stack.findLastIndex(lasts);
  const [first] = stack.splice(Math.max(index, 0));
  return index < 0 ? undefined : first;
}
