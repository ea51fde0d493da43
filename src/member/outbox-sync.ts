/**
 * Keeps the queue of proposals and the outbox in step, so that proposals survive this run of the member. Three orders
 * matter. A command that is stored without a sequence is not sent before its sequence is stored, too: the next run
 * would send it with another one. A new command is stored with its sequence at once, so it can be sent meanwhile. A
 * withdrawn command is removed from the outbox before its caller is told. A command with an outcome is removed before
 * the group may forget the outcome.
 */
import { RaftError } from '../errors.ts';
import type { SessionId } from '../machine/log-command.ts';
import type { StoredProposal } from '../storage/storage.ts';
import type { Outbox } from './outbox.ts';
import type { ProposalQueue } from './proposal-queue.ts';
import type { OutboxState, Proposal } from './proposal.ts';

/** How much of one session may be sent, and was removed from the outbox. */
interface OutboxProgress {
  /** The last command that may be sent. */
  sendableTo: number;
  /** The last command that was removed. */
  removedTo: number;
  /** How many commands with an outcome are still stored. */
  removing: number;
}

const noProgress = (): OutboxProgress => ({ sendableTo: 0, removedTo: 0, removing: 0 });

export interface OutboxQueueInit<Result> {
  readonly queue: ProposalQueue<Result>;
  /** Null when the outbox is off and empty. */
  readonly outbox: Outbox | null;
  /** The driver has to store something, or to notify the listener. */
  readonly changed: () => void;
  /** The store has failed for good. */
  readonly failed: (error: RaftError) => void;
}

/** The content of the outbox from an earlier run. */
interface RestoredOutbox<Result> {
  /** The session in which the earlier run may have sent some of the commands; null when it sent none. */
  readonly session: SessionId | null;
  readonly commands: Proposal<Result>[];
}

export class OutboxQueue<Result> {
  readonly #init: OutboxQueueInit<Result>;
  readonly #queue: ProposalQueue<Result>;
  #outbox: Outbox | null;
  /** Progress of the present session. Writes in flight for an earlier session report to that session's object. */
  #progress: OutboxProgress = noProgress();
  /** Withdrawn, but not yet removed from the outbox. */
  readonly #withdrawn: Set<Proposal<Result>> = new Set();

  constructor(init: OutboxQueueInit<Result>) {
    this.#init = init;
    this.#queue = init.queue;
    this.#outbox = init.outbox;
  }

  /** Whether the outbox stores commands, or still has some to remove. */
  get isInUse(): boolean {
    return this.#outbox !== null;
  }

  /** Lets go of an outbox that holds nothing. Returns false for any other. */
  leaveOutbox(): boolean {
    if (this.#outbox?.isIdle !== true || this.#queue.length > 0) return false;
    this.#outbox = null;
    return true;
  }

  /** Keeps new commands in this outbox, which is empty, and those that are not sent yet. */
  moveTo(outbox: Outbox): void {
    this.#outbox = outbox;
    this.#progress = { sendableTo: this.#queue.assignedTo, removedTo: this.#queue.settledTo, removing: 0 };
    for (const proposal of this.#queue.unassigned) this.add(proposal);
  }

  /** Restores the commands of an earlier run into the queue, in order and with their sequences. */
  restore(newProposal: (stored: StoredProposal) => Proposal<Result>): RestoredOutbox<Result> {
    if (this.#outbox === null) return { session: null, commands: [] };
    const { placement, commands: stored } = this.#outbox.restored;
    const commands = stored.map((one) => {
      const proposal = newProposal(one);
      proposal.outboxNumber = one.number;
      proposal.outboxState = 'kept';
      return proposal;
    });
    const { session = null, next = 1, last = 0 } = placement ?? {};
    const assigned = stored.filter(({ number }) => number <= last).length;
    for (const one of commands) this.#queue.push(one);
    if (assigned === 0) return { session: null, commands };
    this.#queue.begin(next - 1 - assigned);
    this.#queue.assignSequences(assigned);
    this.#progress = { sendableTo: next - 1, removedTo: this.#queue.settledTo, removing: 0 };
    return { session: session as SessionId | null, commands };
  }

  add(proposal: Proposal<Result>): void {
    if (this.#outbox?.keepsNew !== true) return;
    proposal.outboxState = 'on-its-way';
    const { payload, wallTime, expiry } = proposal;
    const stored = {
      payload,
      time: Math.floor(wallTime),
      expires: expiry === null ? null : Math.ceil(expiry.wallTime),
    };
    proposal.outboxNumber = this.#outbox.add(stored, (error) => {
      this.#queue.changes++;
      if (error === null) proposal.outboxState = 'kept';
      else if (this.#queue.takeUnassigned(proposal)) proposal.settle({ kind: 'failed', error });
    });
  }

  /**
   * A command without a sequence was taken out of the queue.
   * @param done called once the command cannot come back: what was called "not done" must not be done after a crash
   */
  withdraw(proposal: Proposal<Result>, done: () => void): void {
    const stored = this.#takeBack(proposal);
    if (stored === null) {
      done();
      return;
    }
    this.#withdrawn.add(proposal);
    stored.outbox.remove(stored.number, true, () => {
      if (this.#withdrawn.delete(proposal)) done();
    });
    this.#init.changed();
  }

  /** Takes withdrawn commands that would come back after a crash. Their callbacks are not called any more. */
  takeWithdrawn(): readonly Proposal<Result>[] {
    const leaving = [...this.#withdrawn];
    this.#withdrawn.clear();
    return leaving;
  }

  /** Assigns sequences to the commands that have none, and stores those of commands in the outbox. */
  assignSequences(session: SessionId): void {
    const outbox = this.#outbox;
    if (outbox === null) return;
    const progress = this.#progress;
    if (outbox.keepsNew && progress.sendableTo === this.#queue.assignedTo) progress.sendableTo += this.#assignUnkept();
    const { unassigned, assignedTo } = this.#queue;
    const first = unassigned[0]?.outboxNumber ?? null;
    if (first === null) return;
    // They are stored together with their sequences, or not at all.
    const areNew = progress.sendableTo === assignedTo && outbox.isGathered(first);
    if (!areNew && !outbox.mayWrite) return;
    const end = unassigned.findIndex(({ outboxNumber }) => outboxNumber === null);
    const count = end === -1 ? unassigned.length : end;
    const last = unassigned[count - 1]?.outboxNumber ?? first;
    this.#queue.assignSequences(count);
    const next = assignedTo + count + 1;
    if (areNew) {
      progress.sendableTo = next - 1;
      outbox.place({ session, next, last }, null);
      return;
    }
    outbox.place({ session, next, last }, (error) => {
      if (this.#progress !== progress) return;
      if (error === null) progress.sendableTo = next - 1;
      else this.#queue.unassignAfter(progress.sendableTo);
    });
  }

  /** Commands that came while there was no outbox wait for no store. */
  #assignUnkept(): number {
    const { unassigned } = this.#queue;
    const kept = unassigned.findIndex(({ outboxNumber }) => outboxNumber !== null);
    const count = kept === -1 ? unassigned.length : kept;
    if (count > 0) this.#queue.assignSequences(count);
    return count;
  }

  maySend(sequence: number): boolean {
    return this.#outbox === null || sequence <= this.#progress.sendableTo;
  }

  /** Takes back the sequences with which nothing was sent. */
  displaceUnsent(): void {
    if (this.#outbox !== null) this.#queue.unassignAfter(this.#progress.sendableTo);
  }

  /** A command has its outcome: removes it from the outbox. */
  forget(proposal: Proposal<Result>): void {
    const stored = this.#takeBack(proposal);
    if (stored === null) return;
    const progress = this.#progress;
    progress.removing++;
    stored.outbox.remove(stored.number, false, () => {
      progress.removing--;
      progress.removedTo = Math.max(progress.removedTo, proposal.sequence ?? 0);
    });
  }

  /** Where a command is stored, or about to be; null when it is not, and never will be. */
  #takeBack({ outboxNumber: number }: Proposal<Result>): { readonly outbox: Outbox; readonly number: number } | null {
    const outbox = this.#outbox;
    return number === null || outbox === null || outbox.cancel(number) ? null : { outbox, number };
  }

  /** This run ends before the command was sent: says whether the next one may find it. */
  leave(proposal: Proposal<Result>): OutboxState {
    return this.#takeBack(proposal) === null ? 'not-kept' : proposal.outboxState;
  }

  /** The group may forget the outcomes of commands up to this sequence. */
  get outcomesKnownTo(): number {
    const { removing, removedTo } = this.#progress;
    return this.#outbox === null || removing === 0 ? this.#queue.settledTo : removedTo;
  }

  /** The session has ended: no command has a sequence any more. */
  endSession(): void {
    this.#progress = noProgress();
  }

  /** The next run must not send the stored commands in the session that they had. */
  dropSession(): void {
    this.#outbox?.place(null, null);
  }

  /** See `Proposals.flush`. */
  flush(mayCommandsWait: boolean, isTick: boolean): void {
    this.#outbox?.flush(mayCommandsWait, isTick, this.#changed, this.#init.failed);
  }

  readonly #changed = (): void => {
    this.#leaveIfDone();
    this.#init.changed();
  };

  /** Lets go of an outbox that was only to be emptied, when it is empty: new commands are not stored. */
  #leaveIfDone(): void {
    const outbox = this.#outbox;
    if (outbox === null || outbox.keepsNew || !outbox.isIdle || this.#queue.assignedLength > 0) return;
    if (this.#queue.unassigned.some(({ outboxNumber }) => outboxNumber !== null)) return;
    this.#outbox = null;
  }
}

/** The error for a command that stays in the outbox when its member ends. */
export function keptInOutbox({ code, message, cause }: RaftError): RaftError {
  const more = 'the command is in the outbox, and will be sent when this tab reopens the group';
  return new RaftError(code, `${message}; ${more}`, { outcome: 'unknown', cause });
}
