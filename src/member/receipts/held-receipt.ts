/**
 * The receipt that a leader has not appended yet (C41). Its sender's next one replaces it, so that steady commands
 * cost one receipt each second. It is appended before any other member's batch, whose sender must meet it before its
 * own result, and when a link opens or closes.
 *
 * A leader that leaves or crashes appends nothing more, so it shares its own receipt with the voters, and its successor
 * appends that first. Every other sender repeats its receipt for the next leader.
 */
import type { Clock } from '../../clock.ts';
import { decodeContent } from '../../machine/log/entries.ts';
import type { Receipt } from '../../machine/log/receipt.ts';
import type { ProposalBatch } from '../commands/proposal-queue.ts';
import type { PeerDeps } from '../peer-reports.ts';
import type { Alarm } from './alarm.ts';
import { lastChangeThrough, maxReceiptLag, wouldCount } from './receipt-log.ts';
import type { Index, NodeId } from '../../core/types.ts';
import type { CheckedBatch } from '../commands/command-appender.ts';

export interface HeldReceiptInit extends PeerDeps {
  readonly clock: Pick<Clock, 'now'>;
  readonly alarm: Alarm;
  /** Returns whether a member may write. The receipt of any other would not count, and would void the next one. */
  readonly mayWrite: (id: NodeId) => boolean;
  /** Appends a batch like any other. Returns whether it was appended. */
  readonly append: (batch: CheckedBatch, proposer: NodeId) => boolean;
}

interface SentReceipt {
  readonly batch: CheckedBatch;
  readonly proposer: NodeId;
  /** The entry that the receipt names. */
  readonly index: Index;
}

/** A receipt that this member took as the leader. */
interface Offered extends SentReceipt {
  readonly kind: 'offered';
  /** When to append it, on the monotonic clock. */
  readonly until: number;
  /** The value of `PeerReports.linkChanges` when the leader began to hold a receipt of this sender. */
  readonly linkChanges: number;
}

/** A receipt that another leader shared. It is appended as soon as this member leads, and nothing replaces it. */
interface Inherited extends SentReceipt {
  readonly kind: 'inherited';
}

/** A server pays for each row that it writes. */
const holdMs = { page: 1000, server: 2500 };

export class HeldReceipt {
  readonly #init: HeldReceiptInit;
  #held: Offered | Inherited | null = null;

  constructor(init: HeldReceiptInit) {
    this.#init = init;
  }

  /** Whether this leader has a receipt that the log lacks. */
  get isHolding(): boolean {
    return this.#held !== null && this.#init.raft.role === 'leader';
  }

  /** The receipt of another member that this leader holds. */
  get ofOther(): Receipt | null {
    const held = this.isHolding ? this.#held : null;
    return held === null || held.proposer === this.#init.id ? null : receiptIn(held.batch);
  }

  /** Takes a receipt as the leader. One that would not count is dropped, and its sender names a later state. */
  offer(batch: CheckedBatch, proposer: NodeId): void {
    const { id, raft, peers, clock, mayWrite } = this.#init;
    this.beforeBatchOf(proposer);
    const receipt = receiptIn(batch);
    if (receipt === null || !mayWrite(proposer) || !wouldCount(raft, receipt.index, proposer)) return;
    const { index, sender } = receipt;
    // The author of a later command may have been shown its result, and this receipt would void hers.
    if (sender === 'stand-in' && lastChangeThrough(raft, raft.lastIndex) > index) return;
    // Nothing may replace a receipt from an earlier visit, or one that overrules. 1.0.0-rc.3 votes in the meantime.
    const mayWait = sender === 'author' && index >= batch.checkedAt && !peers.hasPeerWithoutReceipts;
    const replaced = this.#held?.kind === 'offered' ? this.#held : null;
    const { until, linkChanges } = replaced ?? {
      until: clock.now() + holdMs[peers.isAlwaysOn(id) ? 'server' : 'page'],
      linkChanges: peers.linkChanges,
    };
    this.#held = { kind: 'offered', batch, proposer, index, until, linkChanges };
    if (!mayWait) this.release();
    else if (proposer === id) this.share();
  }

  /** Keeps the receipt that the leader holds, in case this member succeeds it. */
  inherit(batch: CheckedBatch, proposer: NodeId): void {
    const index = receiptIn(batch)?.index;
    if (index !== undefined) this.#held = { kind: 'inherited', batch, proposer, index };
  }

  /**
   * Called before the leader appends a batch.
   * @param entries the length of the batch, after which the receipt must still count
   */
  beforeBatchOf(proposer: NodeId, entries = 0): void {
    const held = this.#held;
    if (held === null) return;
    const isOutrun = this.#init.raft.lastIndex + entries - held.index >= maxReceiptLag;
    if (held.kind === 'inherited' || held.proposer !== proposer || isOutrun) this.release();
  }

  /** Called after each event. */
  advance(): void {
    const { raft, peers, alarm } = this.#init;
    const held = this.#held;
    if (held === null || raft.role !== 'leader') return;
    if (held.kind === 'inherited' || held.linkChanges !== peers.linkChanges || alarm.hasPassed(held.until))
      this.release();
  }

  /** Appends the receipt now, if this member leads. */
  release(): void {
    const { raft, append } = this.#init;
    const held = this.#held;
    if (held === null || raft.role !== 'leader') return;
    this.#held = null;
    if (wouldCount(raft, held.index, held.proposer)) append(held.batch, held.proposer);
  }

  /** Gives the receipt to this leader's possible successors. */
  share(): void {
    const { id: from, raft, transport } = this.#init;
    const held = this.#held;
    if (held === null || raft.role !== 'leader') return;
    for (const to of raft.configuration.voters) {
      if (to !== from)
        transport.send(to, { ...held.batch, kind: 'Propose', from, to, proposer: held.proposer }, 'control');
    }
  }
}

function receiptIn({ session, sequence, payloads }: ProposalBatch): Receipt | null {
  const [payload] = payloads;
  const content =
    payload !== undefined && payloads.length === 1 && sequence === 1 ? decodeContent(payload, session) : null;
  return content?.kind === 'receipt' ? content.receipt : null;
}
