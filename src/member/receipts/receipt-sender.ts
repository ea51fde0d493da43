/**
 * Sends this member's receipts (C40). No result waits for one. A member sends a receipt in three cases:
 *
 * - **As an author**, after each of its results. While it is alone, it keeps only the stored digest.
 * - **For an earlier visit**, whose stored digest may not have reached the log. It does so even if it cannot reproduce
 *   that state, because others may.
 * - **As a stand-in**, if the last change has had no receipt for a while, as after `due`. It does so only while another
 *   page is connected, because a member that is alone could only overrule an absent author.
 */
import type { Clock } from '../../clock.ts';
import type { Index, Term } from '../../core/types.ts';
import { hostOf } from '../../ids.ts';
import { receiptSession } from '../../machine/log/disguises.ts';
import { encodeReceipt, type Receipt } from '../../machine/log/receipt.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import type { StoredDigest } from '../../storage/storage.ts';
import type { ProposalBatch } from '../commands/proposal-queue.ts';
import type { CommandSigning } from '../member-policy.ts';
import type { PeerDeps } from '../peer-reports.ts';
import type { Alarm } from './alarm.ts';
import { overdueMs, type ReceiptCheck } from './receipt-check.ts';
import { landmarkInterval, maxReceiptLag, voids } from './receipt-log.ts';

export interface ReceiptSenderInit extends Pick<PeerDeps, 'id' | 'raft' | 'peers'> {
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'receipt' | 'hasState'>;
  readonly check: ReceiptCheck;
  readonly clock: Pick<Clock, 'now'>;
  readonly alarm: Alarm;
  readonly signing: Pick<CommandSigning, 'signAlone'>;
  /** The digest that an earlier instance has stored, unless the stored log has a later receipt. */
  readonly stored: StoredDigest | null;
  readonly isRunning: () => boolean;
  readonly mayWrite: () => boolean;
  /** Sends a batch toward the leader. Returns false if it was not sent. */
  readonly send: (batch: ProposalBatch) => boolean;
  /** Makes the driver process an event. */
  readonly wake: () => void;
}

/** The last receipt that was sent. It is repeated if one of these changes, or when it is overdue. */
interface Sent {
  readonly owed: Index;
  /** The position of the last receipt in the log, which may have voided this one. */
  readonly after: Index;
  readonly link: object | null;
  readonly term: Term;
  readonly at: number;
}

export class ReceiptSender {
  readonly #init: ReceiptSenderInit;
  /** Null once the log has a later receipt. */
  #stored: { readonly receipt: Receipt; sentIn: Term | null } | null;
  #sent: Sent | null = null;
  /** One receipt is signed at a time, so a burst of results needs few signatures. */
  #signing: 'idle' | 'busy' | ProposalBatch = 'idle';
  /** The last change that this member has taken over from its author. */
  #standsInFor: Index = 0;
  /** The last landmark that a receipt has named. */
  #landmark: Index = 0;
  /** The number of connected pages and the leader's term, and since when both are unchanged. */
  #company: { count: number; term?: Term | undefined; since: number } = { count: 0, since: 0 };

  constructor(init: ReceiptSenderInit) {
    this.#init = init;
    this.#stored = init.stored && { receipt: { ...init.stored, sender: 'author' }, sentIn: null };
  }

  /** Whether this member has reported a result for which the log has no receipt. */
  get isOwing(): boolean {
    const { lastOwn, confirmed } = this.#init.check;
    return lastOwn > confirmed;
  }

  /** Whether the digest of an earlier visit has not reached the log. */
  get hasStoredDigest(): boolean {
    const { id, machine } = this.#init;
    if (this.#stored !== null && voids(machine.receipt, this.#stored.receipt.index, id)) this.#stored = null;
    return this.#stored !== null;
  }

  /** Forgets the stored digest, because another state has replaced its own. */
  replaced(): void {
    this.#stored = null;
    this.#standsInFor = 0;
  }

  /** Called after each event. */
  advance(): void {
    const { raft, machine, check, mayWrite, send } = this.#init;
    if (!machine.hasState || !check.isActive) return;
    this.#standInIfDue();
    const hasWork = this.#signing !== 'idle' || this.hasStoredDigest || this.#owed > check.confirmed;
    const term = raft.contact?.term;
    // The next replay would stop at the overruled receipt, unless the log has a later one.
    const mayWait = check.isAlone && !check.mustOverrule;
    if (!hasWork || mayWait || term === undefined || raft.upstream === null || !mayWrite()) return;
    if (typeof this.#signing === 'object') {
      send(this.#signing);
      this.#signing = 'idle';
    }
    const stored = this.hasStoredDigest ? this.#stored : null;
    if (this.#signing === 'idle' && stored !== null && stored.sentIn !== term) {
      stored.sentIn = term;
      this.#sign(stored.receipt);
    }
    if (this.#signing === 'idle') this.#sendOwed(term);
  }

  get #owed(): Index {
    return Math.max(this.#init.check.lastOwn, this.#standsInFor);
  }

  #standInIfDue(): void {
    const { raft, peers, clock, alarm, check } = this.#init;
    const { lastChange, confirmed } = check;
    if (lastChange.index <= confirmed) {
      this.#company.count = 0;
      return;
    }
    const count = peers.linked.filter((peer) => !peers.isAlwaysOn(peer)).length;
    const term = raft.contact?.term;
    // The author may just have returned, or may repeat her receipt for a new leader.
    if (count !== this.#company.count || term !== this.#company.term) {
      this.#company = { count, term, since: clock.now() };
      this.#standsInFor = 0;
    }
    if (count > 0 && alarm.hasPassed(Math.max(lastChange.at, this.#company.since) + overdueMs))
      this.#standsInFor = lastChange.index;
  }

  #sendOwed(term: Term): void {
    const { raft, peers, machine, clock, alarm, check, isRunning } = this.#init;
    const owed = this.#owed;
    if (owed <= check.confirmed || !isRunning()) return;
    const after = machine.receipt?.position ?? 0;
    const link = raft.upstream === null ? null : peers.linkTo(raft.upstream);
    const sent = this.#sent;
    const isRepeat = sent?.owed === owed && sent.after === after && sent.link === link && sent.term === term;
    if (isRepeat && !alarm.hasPassed(sent.at + overdueMs)) return;
    const index = this.#chooseIndex(owed, after);
    const state = check.states.at(index);
    const digest = state?.digest() ?? null;
    if (state === undefined || digest === null) return;
    const sender = check.mustOverrule ? 'overruling' : this.isOwing ? 'author' : 'stand-in';
    this.#sent = { owed, after, link, term, at: clock.now() };
    alarm.hasPassed(clock.now() + overdueMs);
    this.#sign({ index, time: state.time, form: state.form, digest, sender });
  }

  /** Returns the entry to name. A later command is left to its own author, where the receipt still counts. */
  #chooseIndex(owed: Index, after: Index): Index {
    const { raft, check } = this.#init;
    const applied = check.states.latest?.to ?? 0;
    // A byte machine has no earlier state.
    if (check.isOfByteMachine) return applied;
    const landmark = applied - (applied % landmarkInterval);
    if (
      applied - after > landmarkInterval &&
      landmark > this.#landmark &&
      landmark <= owed &&
      check.states.at(landmark)
    ) {
      this.#landmark = landmark;
      return landmark;
    }
    const earliest = Math.max(owed, after);
    return check.lastChange.index > earliest && raft.lastIndex - earliest < maxReceiptLag / 2 ? earliest : applied;
  }

  #sign(receipt: Receipt): void {
    const { id, signing, send, wake } = this.#init;
    const session = receiptSession(hostOf(id), receipt.index);
    const batchOf = (payload: Uint8Array): ProposalBatch => ({ session, sequence: 1, known: 0, payloads: [payload] });
    const plain = encodeReceipt(receipt);
    const isSigning = signing.signAlone(session, plain, (signed) => {
      this.#signing = batchOf(signed);
      wake();
    });
    if (!isSigning) send(batchOf(plain));
    else if (this.#signing === 'idle') this.#signing = 'busy';
  }
}
