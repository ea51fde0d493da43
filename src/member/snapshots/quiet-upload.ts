/**
 * Stores the state on a server after a quiet spell (K26), and when its author leaves (K27). Without it, a newcomer
 * who arrives while no page is open would replay every command since the server's last compaction.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index, NodeId } from '../../core/types.ts';
import type { Applier } from '../applier.ts';
import {
  affordableBytes,
  earnedBytes,
  partBytes,
  type SnapshotOptions,
  type UploadLimits,
} from './snapshot-options.ts';
import type { Snapshots } from './snapshots.ts';
import type { DownloadedState } from './state-download.ts';
import type { PeerState } from './state-sources.ts';
import type { Receipts } from '../receipts/receipts.ts';
import { receiptFor } from '../receipts/receipt-log.ts';
import type { SnapshotCopy } from '../../transport/messages.ts';
import type { PeerReports } from '../peer-reports.ts';

export interface QuietUploadInit {
  readonly raft: Raft;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'lastChange'>;
  readonly snapshots: Pick<Snapshots, 'copies' | 'storeWithoutCompacting'>;
  readonly source: PeerState;
  readonly peers: Pick<PeerReports, 'backends'>;
  readonly receipts: Pick<Receipts, 'held'>;
  readonly options: SnapshotOptions;
  readonly limits: UploadLimits;
  readonly tickMs: number;
}

/** How long no command must have been applied. */
const quietMs = 10_000;
/** The least time between two uploads, which bounds the writes of a group with a command every few seconds. */
const intervalMs = 30_000;
/** This many entries pay for an upload, which then follows a short pause, before their author leaves. */
const burst = { entries: 256, quietMs: 500 };

export class QuietUpload {
  readonly #init: QuietUploadInit;
  #lastCommand: { readonly index: Index; readonly at: number } = { index: 0, at: 0 };
  /** The last request. It is not repeated before the next command, because the state may be too large. */
  #request: { readonly index: Index; readonly at: number } = { index: 0, at: Number.NEGATIVE_INFINITY };

  /** The chunks of the state that a leaving page is sending. */
  #offered: { readonly id: string; readonly chunks: Uint8Array[]; bytes: number } | null = null;

  constructor(init: QuietUploadInit) {
    this.#init = init;
  }

  tick(): void {
    const { raft, applier, snapshots, source, receipts, options, limits, tickMs } = this.#init;
    const index = applier.lastChange;
    const now = raft.ticks * tickMs;
    if (index !== this.#lastCommand.index) this.#lastCommand = { index, at: now };
    const entries = index - Math.max(this.#request.index, raft.snapshot?.index ?? 0);
    const dueAt =
      entries >= burst.entries
        ? this.#lastCommand.at + burst.quietMs
        : Math.max(this.#lastCommand.at + quietMs, this.#request.at + intervalMs);
    if (entries <= 0 || now < dueAt) return;
    if (source.isBusy || snapshots.copies.isBusy || source.sources.length === 0) return;
    if (options.isHeldBack?.(raft.appliedIndex) === true) return;
    this.#request = { index, at: now };
    // The page supplies only a state that has its receipt (C43).
    receipts.held.release();
    const earned = Math.min(limits.maxBytes, earnedBytes(index - (raft.snapshot?.index ?? 0)));
    source.obtain(
      index,
      Math.max(this.#usualBytes, earned),
      (state) => state && this.#mayStoreFrom(state.source) && this.#store(state),
    );
  }

  get #usualBytes(): number {
    return Math.min(this.#init.limits.usualBytes, affordableBytes(0));
  }

  /** Stores the state of a page that leaves, if that page has sent or passed the receipt for exactly that state. */
  receiveOffer({ from, snapshot, offset, data }: SnapshotCopy): void {
    const { raft, snapshots, receipts, options } = this.#init;
    if (snapshot.bytes > this.#usualBytes) return;
    if (offset === 0) this.#offered = { id: snapshot.id, chunks: [], bytes: 0 };
    const offered = this.#offered;
    if (offered?.id !== snapshot.id || offered.bytes !== offset) return;
    offered.chunks.push(data);
    offered.bytes += data.byteLength;
    if (offered.bytes < snapshot.bytes) return;
    this.#offered = null;
    if (offered.bytes > snapshot.bytes || options.isHeldBack?.(snapshot.index) === true) return;
    receipts.held.release();
    const receipt = receiptFor(raft, snapshot.index);
    const isConfirmed = receipt !== null && (receipt.proposer === from || receipt.position <= snapshot.index);
    if (isConfirmed && this.#mayStoreFrom(from)) snapshots.storeWithoutCompacting(from, snapshot, offered.chunks);
  }

  /** A backend that is open may overrule a page's state, and the next one would start from that state (C44). */
  #mayStoreFrom(source: NodeId): boolean {
    const { backends } = this.#init.peers;
    return backends.length === 0 || backends.includes(source);
  }

  #store({ source, snapshot, data }: DownloadedState): void {
    const chunks: Uint8Array[] = [];
    for (let offset = 0; offset < data.byteLength; offset += partBytes)
      chunks.push(data.subarray(offset, offset + partBytes));
    this.#init.snapshots.storeWithoutCompacting(source, snapshot, chunks);
  }
}
