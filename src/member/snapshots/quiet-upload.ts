/**
 * Stores the state on a server after a quiet spell (K26), for the newcomers that arrive while no page is open. Without
 * it, they would receive every command since the server's last compaction.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index } from '../../core/types.ts';
import type { Applier } from '../applier.ts';
import { partBytes, type SnapshotOptions } from './snapshot-options.ts';
import type { Snapshots } from './snapshots.ts';
import type { DownloadedState } from './state-download.ts';
import type { PeerState } from './state-sources.ts';

export interface QuietUploadInit {
  readonly raft: Raft;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'lastCommand'>;
  readonly snapshots: Pick<Snapshots, 'copies' | 'storeWithoutCompacting'>;
  readonly source: PeerState;
  readonly options: SnapshotOptions;
  /** The size of the largest state that is uploaded. */
  readonly maxBytes: number;
  readonly tickMs: number;
}

/** How long no command must have been applied. */
const quietMs = 10_000;
/** The least time between two uploads, which bounds the writes of a group with a command every few seconds. */
const intervalMs = 30_000;

export class QuietUpload {
  readonly #init: QuietUploadInit;
  #lastCommand: { readonly index: Index; readonly at: number } = { index: 0, at: 0 };
  /** The last request. It is not repeated before the next command, because the state may be too large. */
  #request: { readonly index: Index; readonly at: number } = { index: 0, at: Number.NEGATIVE_INFINITY };

  constructor(init: QuietUploadInit) {
    this.#init = init;
  }

  tick(): void {
    const { raft, applier, snapshots, source, options, maxBytes, tickMs } = this.#init;
    const index = applier.lastCommand;
    const now = raft.ticks * tickMs;
    if (index !== this.#lastCommand.index) this.#lastCommand = { index, at: now };
    if (index <= Math.max(this.#request.index, raft.snapshot?.index ?? 0)) return;
    if (now < this.#lastCommand.at + quietMs || now < this.#request.at + intervalMs) return;
    if (source.isBusy || snapshots.copies.isBusy || source.sources.length === 0) return;
    if (options.isHeldBack?.(raft.appliedIndex) === true) return;
    this.#request = { index, at: now };
    source.obtain(index, maxBytes, (state) => state && this.#store(state));
  }

  #store({ source, snapshot, data }: DownloadedState): void {
    const chunks: Uint8Array[] = [];
    for (let offset = 0; offset < data.byteLength; offset += partBytes)
      chunks.push(data.slice(offset, offset + partBytes));
    this.#init.snapshots.storeWithoutCompacting(source, snapshot, chunks);
  }
}
