/**
 * Compares each receipt in the log with the state that this member had at the entry which it names (C42). The latest
 * receipt decides, whether this member leads, votes alone or is the majority:
 *
 * - **Running.** The member has matched it. Only such a member sends receipts, so each one continues the last.
 * - **Stopped.** The member differs. It sends no command, and takes and supplies no snapshot. It runs again when it has
 *   copied a snapshot, when a later receipt matches, or when the application accepts its state.
 *
 * A state is **confirmed** once a receipt has named it or a later one. Before that, a snapshot of it could hide the
 * receipt that refutes it, so it waits (C43).
 */
import type { Clock } from '../../clock.ts';
import type { Entry, Index } from '../../core/types.ts';
import { haveSameHost } from '../../ids.ts';
import type { EntryEffect } from '../../machine/apply/entry-phases.ts';
import { mayChangeState } from '../../machine/log/entries.ts';
import type { LoggedReceipt } from '../../machine/log/receipt.ts';
import { isReducer } from '../../machine/machine.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import type { PeerDeps } from '../peer-reports.ts';
import type { Alarm } from './alarm.ts';
import { type RecentState, RecentStates } from './recent-states.ts';
import { commandsOfHost, hasUnappliedReceipt } from './receipt-log.ts';

/** A receipt that this member's state contradicts. */
export interface Contradiction {
  readonly receipt: LoggedReceipt;
  /** The first entry at which a snapshot may lead to the state that the receipt names. */
  readonly from: Index;
  /** Identifies this member's state, if its user loses a result with it; otherwise null. */
  readonly lostKey: string | null;
}

export interface ReceiptCheckInit extends Pick<PeerDeps, 'id' | 'raft' | 'peers'> {
  readonly machine: ReplicatedMachine<unknown, unknown, unknown>;
  readonly clock: Pick<Clock, 'now'>;
  readonly alarm: Alarm;
  /** See `MemberOptions.sendsReceipts`. */
  readonly isEnabled: boolean;
  readonly isPersistent: boolean;
  /** Returns the session of this member's commands. */
  readonly session: () => string | null;
  /** Returns whether the application sees the machine's state, because the member has neither halted nor stopped. */
  readonly isRunning: () => boolean;
  /** Returns whether this member's state is the group's, whatever a receipt says, as a backend's is. */
  readonly isAuthority: () => boolean;
  readonly contradicted: (contradiction: Contradiction) => void;
}

/** Calls `done` with whether a state may be stored or supplied. May do so before it returns. */
export type Confirmation = (done: (isRight: boolean) => void) => void;

/** An entry that has changed the state, and when it was applied, on the monotonic clock. */
interface Change {
  readonly index: Index;
  readonly at: number;
}

/** A receipt is overdue after this time, which exceeds the time for which a leader holds it. */
export const overdueMs = 5000;

const noChange: Change = { index: 0, at: Number.NEGATIVE_INFINITY };

export class ReceiptCheck {
  readonly #init: ReceiptCheckInit;
  readonly states: RecentStates;
  /** The last index of the stored log when the member started. */
  readonly #lastStored: Index;
  #version: number | null = null;
  /** The last receipt, until it is compared. A replay hashes only the last of a batch. */
  #unchecked: { readonly receipt: LoggedReceipt; readonly own: RecentState } | null = null;
  /** Whether a receipt that overrules has been applied since the last comparison. */
  #isOverruled = false;
  /** The last entry that a receipt has named which this member could not compare. */
  #uncompared: Index = 0;
  /** The last command whose result this browser has reported. */
  #reported: Index = 0;
  /** The last entry that was applied while the member ran. Only a later receipt can end what has stopped it. */
  #ranThrough: Index = 0;
  #waiting: (Change & { readonly done: (isRight: boolean) => void })[] = [];
  lastChange: Change = noChange;
  /** The last receipt that has matched; null if none has since the start, or since a snapshot. */
  matched: LoggedReceipt | null = null;
  /** Non-null while this member is stopped. */
  contradiction: Contradiction | null = null;
  /** Whether a receipt has ever stopped this instance. */
  hasDiffered = false;
  /** The last entry that this member has proposed since it started, and so must send a receipt for. */
  lastOwn: Index = 0;
  /** The last command that any tab of this browser has proposed since this member started. */
  #lastShown: Index = 0;
  /** The last command of any tab of this browser; 0 if the snapshot has it. */
  lastWritten: Index = 0;
  /** Whether this member's next receipt overrules the last one. */
  mustOverrule = false;
  /** Whether the member was not running, and has matched a receipt or accepted its state. The driver resumes it. */
  mustResume = false;

  constructor(init: ReceiptCheckInit) {
    this.#init = init;
    this.states = new RecentStates(init.machine);
    this.#lastStored = init.raft.lastIndex;
  }

  /**
   * Development mode edits the rules all the time, and an unsealed command may have read the clock. A persistent
   * machine usually differs because its database is damaged, which its next command must not spread to the others.
   */
  get isActive(): boolean {
    const { seal, definition } = this.#init.machine;
    return this.#init.isEnabled && ((seal !== null && definition.onEdit === undefined) || this.isOfByteMachine);
  }

  /** Whether the state can be compared only with a receipt that follows its last change. */
  get isOfByteMachine(): boolean {
    const { machine, isPersistent } = this.#init;
    return !isReducer(machine.definition) && !isPersistent && machine.localInstance.digest !== undefined;
  }

  /** The last entry whose state is confirmed. */
  get confirmed(): Index {
    return this.matched?.index ?? 0;
  }

  /** Whether this member leads without any link, so that no receipt can precede its own. */
  get isAlone(): boolean {
    const { raft, peers } = this.#init;
    return raft.role === 'leader' && raft.electsItself && peers.linked.length === 0;
  }

  get isConfirmed(): boolean {
    return this.contradiction === null && (this.lastChange.index <= this.confirmed || this.isAlone);
  }

  /** Whether this browser has reported a result for which the log has no receipt. */
  get hasUnconfirmedResult(): boolean {
    return this.#reported > this.confirmed;
  }

  /** Whether the stored log has a command of this browser beyond the stored commit index, as after a crash. */
  get hasStoredCommand(): boolean {
    const { id, raft, machine } = this.#init;
    const length = Math.max(0, this.#lastStored - raft.appliedIndex);
    const unapplied = Array.from({ length }, (_, i) => raft.entryAt(raft.appliedIndex + 1 + i) ?? []).flat();
    return commandsOfHost(unapplied, id, machine).length > 0;
  }

  /** Whether this member has had a state of the group, unlike a newcomer that is still replaying. */
  get hadState(): boolean {
    return this.#lastStored > 0 || this.matched !== null;
  }

  /** Whether the store must keep the state's digest. A secondary tab has no store, so this also covers its results. */
  get needsStoredDigest(): boolean {
    return !this.isActive || Math.max(this.lastOwn, this.#lastShown) > this.confirmed;
  }

  /** Called after each entry, also while this member is stopped, and before the entry's outcome is reported. */
  applied(entry: Entry, effect: EntryEffect<unknown> | null): void {
    const { machine, isRunning } = this.#init;
    const { index, kind } = entry;
    if (isRunning()) this.#ranThrough = index;
    const isUpgraded = machine.version !== this.#version;
    this.#version = machine.version;
    if (!machine.hasState || !this.isActive) return;
    if (kind !== 'command') {
      this.states.extend(index);
      return;
    }
    if (mayChangeState(entry)) this.states.changed();
    if (machine.receipt?.position === index) this.#received(machine.receipt);
    else if (effect !== null && (effect.command !== null || isUpgraded)) this.#changed(index, effect);
    // An erasure deletes the earlier states too (P41).
    if (machine.erasedAt === index) this.states.clear();
    this.states.add(index);
  }

  #received(receipt: LoggedReceipt): void {
    const own = this.states.at(receipt.index);
    // Only a receipt that overrules can now take that result away, even if this one is never compared.
    if (receipt.index >= this.#reported && haveSameHost(receipt.proposer, this.#init.id)) this.#reported = 0;
    // A receipt of another history, or for a state that this code has migrated, says nothing about this one.
    const isComparable = own?.time === receipt.time && own.form === receipt.form;
    // The next command would change a byte machine's state before the batch ends.
    if (isComparable && (!this.isOfByteMachine || own.digest() !== null)) {
      this.#unchecked = { receipt, own };
      this.#isOverruled ||= receipt.sender === 'overruling';
    } else {
      this.#uncompared = receipt.index;
    }
    this.states.dropBefore(receipt.index);
  }

  #changed(index: Index, { session, command }: EntryEffect<unknown>): void {
    const { id, clock, isRunning } = this.#init;
    const isReplayed = index <= this.#lastStored;
    const isOwn = session === this.#init.session();
    const isOfBrowser = isOwn || (command !== null && haveSameHost(command.proposer, id));
    // No result is reported on top of a state that a receipt has refuted.
    if (isOfBrowser && !isReplayed) this.check();
    // A replay need not reach the state that the user was shown, so only the stored digest speaks for that.
    if (isOwn && !isReplayed) this.lastOwn = index;
    if (isOfBrowser && !isReplayed) this.#lastShown = index;
    if (isOfBrowser && isRunning()) this.#reported = index;
    if (isOfBrowser) this.lastWritten = index;
    this.lastChange = { index, at: isReplayed && !isOfBrowser ? noChange.at : clock.now() };
  }

  /** Compares the last receipt, unless that has been done. Called at the end of each batch of entries. */
  check(): void {
    const { isRunning, isAuthority, contradicted } = this.#init;
    const unchecked = this.#unchecked;
    const isOverruled = this.#isOverruled;
    this.#unchecked = null;
    this.#isOverruled = false;
    const digest = unchecked?.own.digest() ?? null;
    if (unchecked === null || digest === null) return;
    const { receipt, own } = unchecked;
    if (digest === receipt.digest) {
      // A stand-in may have replayed the log with the same wrong rules as this member (C36).
      const isConvincing = this.contradiction !== null || receipt.sender !== 'stand-in';
      this.mustResume = !isRunning() && receipt.position > this.#ranThrough && isConvincing;
      this.matched = receipt;
      this.contradiction = null;
      this.mustOverrule = false;
    } else if (isAuthority()) {
      // Two backends that differ would otherwise answer each other for ever.
      if (receipt.sender !== 'overruling') this.#overrule();
    } else {
      this.hasDiffered = true;
      const hasLost =
        (this.hasUnconfirmedResult && receipt.proposer !== this.#init.id) || (isOverruled && this.hadState);
      const lostKey = hasLost ? `${own.from}:${digest}` : null;
      this.mustResume = false;
      this.contradiction = {
        receipt,
        from: lostKey === null && this.#mayUseCheckpoint(receipt) ? 1 : own.from,
        lostKey,
      };
      contradicted(this.contradiction);
    }
  }

  /**
   * Returns whether a server's snapshot may help, even if it is older than the receipt. After a recovery, every member
   * replays the whole log, which no single engine may be able to do, and no page has a state to supply.
   */
  #mayUseCheckpoint({ proposer }: LoggedReceipt): boolean {
    const { raft, peers } = this.#init;
    return raft.snapshot === null && peers.linkTo(proposer) === null;
  }

  /** Makes this member's state the group's. Every member that differs from it then stops. */
  accept(): void {
    this.contradiction = null;
    this.mustResume = true;
    this.#overrule();
  }

  #overrule(): void {
    const index = this.states.latest?.to ?? 0;
    this.mustOverrule = true;
    this.lastOwn = this.lastWritten = index;
    this.lastChange = { index, at: this.#init.clock.now() };
  }

  /**
   * Records that a snapshot has replaced the state, unless the member only resumes with its own.
   * @param from the last entry of the snapshot that may have a time
   */
  restored(from: Index, index: Index): void {
    if (this.mustResume) return;
    const { machine } = this.#init;
    this.#version = machine.version;
    this.#unchecked = this.matched = this.contradiction = null;
    this.#isOverruled = this.mustOverrule = false;
    this.#uncompared = this.#reported = this.#lastShown = this.lastOwn = this.lastWritten = 0;
    this.lastChange = noChange;
    this.states.clear();
    for (const { done } of this.#waiting.splice(0)) done(false);
    if (machine.hasState && this.isActive) this.states.add(from, index);
  }

  /** Returns the confirmation of the current state. */
  confirmation(): Confirmation {
    const change = this.lastChange;
    return (done) => {
      this.#waiting.push({ ...change, done });
      this.answer();
    };
  }

  /** Whether a snapshot waits for a receipt. */
  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /** Ends the confirmations that are decided. Called after each event. */
  answer(): void {
    if (!this.isAwaited) return;
    const { raft, alarm } = this.#init;
    const isRight = this.contradiction === null;
    // A busy group always has an unapplied receipt, and a busy byte machine can compare none of them.
    const expectsReceipt = (index: Index): boolean => index > this.#uncompared && hasUnappliedReceipt(raft);
    const isDecided = ({ index, at }: Change): boolean =>
      !isRight ||
      index <= this.confirmed ||
      ((this.isAlone || alarm.hasPassed(at + overdueMs)) && !expectsReceipt(index));
    const decided = this.#waiting.filter(isDecided);
    this.#waiting = this.#waiting.filter((waiting) => !decided.includes(waiting));
    for (const { done } of decided) done(isRight);
  }
}
