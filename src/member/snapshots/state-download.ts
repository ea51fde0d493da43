/**
 * Downloads the current state into the memory of a log-only member, which cannot compute it (K25). The sources are
 * asked one after another, because any of them may be frozen, and the first that sends a chunk is used.
 */
import type { LinkActivity } from '../../core/link-activity.ts';
import type { Index, NodeId } from '../../core/types.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import type { SnapshotCopy, StateRefused } from '../../transport/messages.ts';
import type { Transport } from '../../transport/transport.ts';
import type { PeerDeps } from '../peer-reports.ts';
import type { StateImage } from './state-image.ts';

export interface StateDownloadInit extends PeerDeps {
  readonly transport: Transport & LinkActivity;
  /** The ticks of silence after which a download fails. The next source is asked after a quarter of them. */
  readonly silenceTicks: number;
  /** The ticks after which a download fails even if it makes progress. */
  readonly timeoutTicks: number;
}

export interface StateWish {
  /** The members to ask, in order. */
  readonly sources: readonly NodeId[];
  /** The state must include the entry at this index. */
  readonly index: Index;
  readonly maxBytes: number;
}

export interface DownloadedState extends StateImage {
  readonly source: NodeId;
}

export class StateDownload {
  readonly #init: StateDownloadInit;
  readonly #wish: StateWish;
  readonly #unasked: NodeId[];
  /** The sources that have neither refused nor lost the race. */
  #asked: readonly NodeId[] = [];
  #incoming: DownloadedState | null = null;
  #receivedBytes = 0;
  readonly #startedAt: number;
  #askedAt = Number.NEGATIVE_INFINITY;
  #heardAt: number;

  constructor(init: StateDownloadInit, wish: StateWish) {
    this.#init = init;
    this.#wish = wish;
    this.#unasked = [...wish.sources];
    this.#startedAt = init.raft.ticks;
    this.#heardAt = init.raft.ticks;
  }

  receive(message: SnapshotCopy | StateRefused): void {
    const { from } = message;
    if (!this.#asked.includes(from)) return;
    const isUsable = message.kind === 'SnapshotCopy' && message.snapshot.bytes <= this.#wish.maxBytes;
    if (!isUsable) {
      this.#asked = this.#asked.filter((id) => id !== from);
      return;
    }
    const { snapshot, offset, data } = message;
    // Other chunks answer an earlier request.
    if (offset !== this.#receivedBytes || snapshot.index < this.#wish.index) return;
    this.#incoming ??= { source: from, snapshot, data: new Uint8Array(snapshot.bytes) };
    if (this.#incoming.snapshot.id !== snapshot.id || offset + data.byteLength > this.#incoming.data.byteLength) return;
    this.#incoming.data.set(data, offset);
    this.#receivedBytes += data.byteLength;
    this.#asked = [from];
    this.#heardAt = this.#init.raft.ticks;
  }

  /** Asks the next source if that is due. Returns the state, null if the download has failed, or else `pending`. */
  advance(): DownloadedState | null | 'pending' {
    const { raft, peers, transport, silenceTicks, timeoutTicks } = this.#init;
    const incoming = this.#incoming;
    if (raft.ticks - this.#startedAt > timeoutTicks) return null;
    if (this.#receivedBytes === incoming?.snapshot.bytes) return this.#verified(incoming);
    this.#asked = this.#asked.filter((id) => peers.isConnected(id));
    if (this.#asked.some((id) => transport.isReceiving(id))) this.#heardAt = raft.ticks;
    if (raft.ticks - this.#heardAt > silenceTicks) return null;
    if (incoming !== null && this.#asked.length === 0) {
      this.#incoming = null;
      this.#receivedBytes = 0;
    }
    const isNextDue =
      this.#asked.length === 0 || raft.ticks - Math.max(this.#askedAt, this.#heardAt) >= silenceTicks / 4;
    if (this.#incoming === null && isNextDue) this.#askNext();
    return this.#asked.length > 0 ? 'pending' : null;
  }

  #askNext(): void {
    const { id: from, raft, transport } = this.#init;
    const { index, maxBytes } = this.#wish;
    for (let to = this.#unasked.shift(); to !== undefined; to = this.#unasked.shift()) {
      if (!transport.send(to, { kind: 'StateRequest', from, to, index, maxBytes }, 'control')) continue;
      this.#asked = [...this.#asked, to];
      this.#askedAt = raft.ticks;
      return;
    }
  }

  /** A state is usable if it ends at an entry that this member has applied. The source may learn of a commit first. */
  #verified(state: DownloadedState): DownloadedState | null | 'pending' {
    const { raft } = this.#init;
    const { index, term, checksum } = state.snapshot;
    if (index > raft.appliedIndex) return raft.ticks - this.#heardAt > this.#init.silenceTicks ? null : 'pending';
    const own = index === raft.snapshot?.index ? raft.snapshot : raft.entryAt(index);
    return own?.term === term && crc32c(state.data) === checksum ? state : null;
  }
}
