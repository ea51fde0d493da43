/**
 * Copies snapshots between members. A log-only member has no state from which to take a snapshot, and without snapshots
 * its log could never be compacted (K8). It therefore pulls another member's newest snapshot and stores it as its own.
 * This is outside consensus: the snapshot only covers entries that this member already has and has applied.
 *
 * Each request is answered with one chunk, so the requester controls the rate. A member whose state has diverged copies
 * a snapshot in the same way. A log-only member that is asked for a newer snapshot than it has first copies one itself.
 *
 * A transfer does not time out while a chunk is arriving, and the next attempt resumes one that did. The source retains
 * the snapshot meanwhile, even if it has taken a newer one.
 */
import type { LinkActivity } from '../../core/link-activity.ts';
import type { Raft } from '../../core/raft.ts';
import type { Random } from '../../core/random.ts';
import type { Index, NodeId, Snapshot } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { Storage } from '../../storage/storage.ts';
import type { CopySnapshot, SnapshotCopy } from '../../transport/messages.ts';
import type { Transport } from '../../transport/transport.ts';
import type { DivergentState } from './divergent-state.ts';
import type { SnapshotDamage } from './snapshot-damage.ts';
import { bootstrapConfiguration } from '../../core/configuration.ts';

export interface SnapshotCopierInit {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly storage: Storage;
  readonly transport: Transport & LinkActivity;
  readonly random: Random;
  readonly damage: SnapshotDamage;
  readonly divergentState: Pick<DivergentState, 'beforeSnapshot'>;
  /** Returns whether a chunk may be stored. Chunks must be passed in order. */
  readonly accepts: (snapshot: Snapshot, offset: number, data: Uint8Array) => boolean;
  /** Returns the connected members from which a snapshot can be requested, after `timeouts` failed transfers. */
  readonly sources: (timeouts: number) => readonly NodeId[];
  /** The number of ticks without progress after which a transfer is abandoned. */
  readonly timeoutTicks: number;
  readonly chunkBytes: number;
  readonly options: { readonly isHeldBack?: (index: Index) => boolean };
  /**
   * Runs `action` immediately inside the driver, and schedules the processing of the core's output. For storage
   * callbacks.
   */
  readonly react: (action: () => void) => void;
  /** Takes (or copies) a new snapshot. Called when another member requests a newer snapshot than this member has. */
  readonly take: () => void;
  readonly copied: (index: Index) => void;
  /** Called when a transfer times out, without any progress, with the number of such consecutive timeouts. */
  readonly timedOut: (times: number) => void;
  /** Returns whether this member has diverged and needs a copied snapshot to continue. */
  readonly isNeeded: () => boolean;
  /** Called when a diverged member stops waiting for a snapshot and continues with its own state. */
  readonly abandoned: () => void;
}

interface Transfer {
  readonly source: NodeId;
  /** The snapshot being received; null until its first chunk arrives. */
  snapshot: Snapshot | null;
  /** The number of bytes stored so far, which is the offset of the next chunk. */
  offset: number;
  isStoring: boolean;
  /** Whether the source has sent a chunk in this attempt that was stored, or that only came too early. */
  isResponsive: boolean;
  idleTicks: number;
  /** The remaining chunks, if the source has supplied all at once. */
  readonly supplied?: Uint8Array[];
}

/** The last chunk that was sent to a requester, and the ticks since its link delivered that chunk. */
interface Served {
  readonly snapshot: Snapshot;
  readonly offset: number;
  ticks: number;
  /** False while the store is still reading the chunk. */
  isRead: boolean;
}

/** The number of timeouts for which a source retains a snapshot after the last request for it. */
const retainedTimeouts = 5;

/** The factor by which the timeout grows once a chunk has arrived too late. */
const slowPathFactor = 6;

export class SnapshotCopier {
  readonly #init: SnapshotCopierInit;
  #transfer: Transfer | null = null;
  /** The last transfer that timed out, which the next one resumes; null if there is none. */
  #interrupted: Transfer | null = null;
  /**
   * A snapshot that is completely staged and held back. No newer one replaces it, so a change feed that always lags a
   * little still passes it.
   */
  #heldBack: Snapshot | null = null;
  #lastCopied: Snapshot | null = null;
  /** The last copied snapshot, if a change feed still needed the log before it. Adopting it compacts nothing. */
  aheadOfFeeds: Snapshot | null = null;
  readonly #served = new Map<NodeId, Served>();
  /** The last snapshot that the store failed to read. Its requesters restart once a newer one exists. */
  #unreadable: Snapshot | null = null;
  #timeouts = 0;
  /** Whether a chunk has arrived after its transfer timed out. Reset by the next timeout, and when a copy ends. */
  #isPathSlow = false;
  /** Only snapshots with a higher index than this are accepted. */
  #after: Index = 0;
  /** Requests for a newer snapshot than this member has, by sender. Each is answered once one exists, or times out. */
  readonly #deferred = new Map<NodeId, { readonly request: CopySnapshot; ticks: number }>();

  constructor(init: SnapshotCopierInit) {
    this.#init = init;
  }

  /** Whether this member needs a copied snapshot to continue, and no source is sending one. */
  get isAwaited(): boolean {
    return this.#init.isNeeded() && ((this.#transfer?.snapshot ?? null) === null || !this.isArriving);
  }

  /** Whether a snapshot is being copied to this member, and its source is sending. */
  get isArriving(): boolean {
    const transfer = this.#transfer;
    if (transfer === null) return false;
    return transfer.isResponsive || this.#interrupted?.isResponsive === true || this.#isReceiving(transfer);
  }

  /** Whether a snapshot is being copied, or is held back. */
  get isBusy(): boolean {
    return this.#transfer !== null || this.#heldBack !== null;
  }

  get isStoringSupplied(): boolean {
    return this.#transfer?.supplied !== undefined;
  }

  /** Whether a complete snapshot waits for a change feed. */
  get isHeldBack(): boolean {
    return this.#heldBack !== null;
  }

  /** Whether the newest snapshot is older than `requireAfter` demands. */
  get isRequired(): boolean {
    return this.#after > 0 && this.#after >= this.#init.damage.coveredIndex;
  }

  /** Whether another member is still copying a snapshot older than the newest, which a further one would evict (K9). */
  get isServingOldSnapshot(): boolean {
    const { raft, chunkBytes } = this.#init;
    return [...this.#served.values()].some(
      ({ snapshot, offset }) => snapshot === raft.previousSnapshot && offset + chunkBytes < snapshot.bytes,
    );
  }

  #isReceiving({ source }: Transfer): boolean {
    return this.#init.transport.isReceiving(source);
  }

  /** From now on, accepts only snapshots with a higher index than `index`. */
  requireAfter(index: Index): void {
    this.#after = Math.max(this.#after, index);
  }

  get #oldest(): Index {
    return Math.max(this.#after, this.#init.damage.coveredIndex);
  }

  /** Stops waiting for a snapshot, because the local state has become the group's state. */
  abandon(): void {
    this.#transfer = null;
    this.#interrupted = null;
    this.#init.abandoned();
  }

  /**
   * Resumes an interrupted transfer, or starts to copy a snapshot from a random source. Does nothing if a transfer is
   * in progress or there is no source.
   */
  start(): void {
    const { sources, random } = this.#init;
    if (this.isBusy) return;
    const all = sources(this.#timeouts);
    const last = this.#interrupted;
    const keepsSource = last?.isResponsive === true && all.includes(last.source);
    const source = keepsSource ? last.source : all[random.below(Math.max(1, all.length))];
    if (source === undefined) return;
    const resumed = last?.snapshot && this.#isUsable(last.snapshot) ? last : null;
    const { snapshot = null, offset = 0 } = resumed ?? {};
    this.#transfer = { source, snapshot, offset, isStoring: false, isResponsive: false, idleTicks: 0 };
    this.#requestChunk(this.#transfer);
  }

  /** Stores a snapshot that a source has sent whole, in place of the current transfer. The source may then leave. */
  supply(source: NodeId, offered: Snapshot, [first, ...supplied]: readonly Uint8Array[]): void {
    if (first === undefined || this.isHeldBack || !this.#init.sources(Infinity).includes(source)) return;
    const snapshot = this.#isUsable(offered) && this.#withConfiguration(offered);
    if (!snapshot) return;
    this.#transfer = { source, snapshot, offset: 0, isStoring: false, isResponsive: true, idleTicks: 0, supplied };
    this.#store(this.#transfer, snapshot, first);
  }

  /** Like `supply`, for a snapshot that this host has stored earlier. It may be older than `requireAfter` demands. */
  supplyOwn(own: Snapshot, [first, ...supplied]: readonly Uint8Array[]): void {
    const { id: source, raft } = this.#init;
    const isInLog = own.index <= raft.appliedIndex && raft.entryAt(own.index)?.term === own.term;
    if (first === undefined || !isInLog || own.index <= (raft.snapshot?.index ?? 0)) return;
    this.#after = Math.min(this.#after, own.index - 1);
    // Its configuration is that of the replaced generation.
    const bare = { ...own, configuration: bootstrapConfiguration([]) };
    const snapshot = this.#withConfiguration(bare) ?? bare;
    this.#transfer = { source, snapshot, offset: 0, isStoring: false, isResponsive: true, idleTicks: 0, supplied };
    this.#store(this.#transfer, snapshot, first);
  }

  tick(ticks: number): void {
    const { transport, timeoutTicks } = this.#init;
    if (this.#heldBack !== null) this.#finish(this.#heldBack);
    this.#answerDeferred(ticks);
    for (const [to, served] of this.#served) {
      if (!transport.isDelivering(to)) served.ticks += ticks;
      if (served.ticks >= retainedTimeouts * timeoutTicks) this.#served.delete(to);
    }
    const transfer = this.#transfer;
    if (transfer === null || transfer.isStoring || this.#isReceiving(transfer)) return;
    transfer.idleTicks += ticks;
    if (transfer.idleTicks < timeoutTicks * (this.#isPathSlow ? slowPathFactor : 1)) return;
    this.#isPathSlow = false;
    this.#transfer = null;
    this.#interrupted = transfer;
    if (transfer.isResponsive) return;
    this.#timeouts++;
    this.#init.timedOut(this.#timeouts);
  }

  #answerDeferred(ticks: number): void {
    const { raft, timeoutTicks: patienceTicks } = this.#init;
    for (const [from, deferred] of this.#deferred) {
      deferred.ticks += ticks;
      const isAvailable = (raft.snapshot?.index ?? 0) > deferred.request.after;
      if (isAvailable || deferred.ticks >= patienceTicks) this.#deferred.delete(from);
      if (isAvailable) this.receiveRequest(deferred.request);
    }
  }

  #requestChunk({ source: to, snapshot, offset }: Transfer): void {
    const { id: from, transport } = this.#init;
    const held = snapshot && { id: snapshot.id, offset };
    transport.send(to, { kind: 'CopySnapshot', from, to, after: this.#oldest, held }, 'control');
  }

  /**
   * Handles another member's request for a snapshot chunk. After a failed read, the requester times out and
   * retries.
   */
  receiveRequest(request: CopySnapshot): void {
    const { from: to, after, held } = request;
    const { id: from, raft, storage, transport, chunkBytes, react, take } = this.#init;
    const { previousSnapshot: previous } = raft;
    const isResumed = previous !== null && previous.id === held?.id && previous !== this.#unreadable;
    const snapshot = isResumed && previous.index > after ? previous : raft.snapshot;
    if (snapshot === null || snapshot.index <= after) {
      this.#deferred.set(to, { request, ticks: 0 });
      this.requireAfter(Math.min(after, raft.appliedIndex - 1));
      take();
      return;
    }
    if (this.#init.damage.isRejected(snapshot)) return;
    // If the requester was copying a different snapshot, restart at offset 0.
    const offset = held?.id === snapshot.id ? held.offset : 0;
    if (offset >= snapshot.bytes) return;
    const last = this.#served.get(to);
    if (last?.snapshot === snapshot && last.offset === offset && (!last.isRead || transport.isDelivering(to))) return;
    const served: Served = { snapshot, offset, ticks: 0, isRead: false };
    this.#served.set(to, served);
    const length = Math.min(chunkBytes, snapshot.bytes - offset);
    storage.readSnapshot(snapshot, offset, length, (data) => {
      react(() => {
        served.isRead = true;
        if (data instanceof RaftError) {
          this.#unreadable = snapshot;
          this.#init.damage.suspect({ snapshot, offset, length });
        } else {
          transport.send(to, { kind: 'SnapshotCopy', from, to, snapshot, offset, data }, 'bulk');
        }
      });
    });
  }

  receiveChunk({ from, snapshot, offset, data }: SnapshotCopy): void {
    const transfer = this.#transfer;
    const timedOut = this.#interrupted?.source;
    if (timedOut !== undefined && (from === timedOut || from !== transfer?.source)) this.#isPathSlow = true;
    if (transfer?.source !== from || transfer.isStoring) return;
    if (transfer.snapshot?.id !== snapshot.id) {
      // After an unusable snapshot the transfer times out. One that is ahead of this member is usable next time.
      transfer.isResponsive ||= snapshot.index > this.#init.raft.appliedIndex;
      const usable = this.#isUsable(snapshot) && this.#withConfiguration(snapshot);
      if (!usable) return;
      // Stored snapshots are compared by identity, and a copy may replace an unreadable one with the same id.
      transfer.snapshot = { ...usable };
      transfer.offset = 0;
    }
    if (offset !== transfer.offset || data.byteLength === 0 || offset + data.byteLength > snapshot.bytes) return;
    this.#store(transfer, transfer.snapshot, data);
  }

  /** Returns whether a snapshot is new enough, and ends at an entry that is in the local log and already applied. */
  #isUsable({ index, term }: Snapshot): boolean {
    const { raft } = this.#init;
    const own = index === raft.snapshot?.index ? raft.snapshot : raft.entryAt(index);
    return index > this.#oldest && index <= raft.appliedIndex && own?.term === term;
  }

  /**
   * Adds the configuration that a source lacks if it has joined after a recovery, because a generation's first
   * configuration is not in the log. Returns null if the configuration has changed since the snapshot.
   */
  #withConfiguration(snapshot: Snapshot): Snapshot | null {
    const { raft } = this.#init;
    const { configuration } = raft;
    if (snapshot.configuration.voters.length > 0 || configuration.voters.length === 0) return snapshot;
    for (let index = snapshot.index + 1; raft.entryAt(index); index++) {
      if (raft.entryAt(index)?.kind === 'configuration') return null;
    }
    return { ...snapshot, configuration };
  }

  /** Stages a chunk, then requests the next chunk or finishes. The store verifies the checksum after the last chunk. */
  #store(transfer: Transfer, snapshot: Snapshot, data: Uint8Array): void {
    const { storage, react, accepts, divergentState } = this.#init;
    if (!accepts(snapshot, transfer.offset, data)) {
      letTimeOut(transfer);
      return;
    }
    transfer.isStoring = true;
    const staged = (error: RaftError | null): void => {
      react(() => {
        transfer.isStoring = false;
        if (this.#transfer !== transfer) return;
        if (error !== null) {
          letTimeOut(transfer);
          return;
        }
        transfer.isResponsive = true;
        transfer.offset += data.byteLength;
        transfer.idleTicks = 0;
        const next = transfer.supplied?.shift();
        if (next !== undefined) this.#store(transfer, snapshot, next);
        else if (transfer.offset < snapshot.bytes) this.#requestChunk(transfer);
        else this.#finish(snapshot);
      });
    };
    storage.stage({ snapshot, offset: transfer.offset, data }, (error) => {
      const isLast = transfer.offset + data.byteLength >= snapshot.bytes;
      if (error !== null || !isLast || this.#transfer !== transfer) {
        staged(error);
        return;
      }
      // The snapshot has arrived, so the member must not stop waiting for it now.
      transfer.isResponsive = true;
      divergentState.beforeSnapshot(snapshot, () => staged(null));
    });
  }

  #finish(snapshot: Snapshot): void {
    const { raft, copied, options, damage } = this.#init;
    this.#isPathSlow = false;
    this.#transfer = null;
    this.#interrupted = null;
    this.#timeouts = 0;
    const isLogNeeded = options.isHeldBack?.(snapshot.index) === true;
    // No feed can start from a damaged snapshot, so waiting might never end. After an outage, a feed needs it again.
    this.#heldBack = isLogNeeded && !damage.isPermanent ? snapshot : null;
    this.#lastCopied = snapshot;
    this.aheadOfFeeds = isLogNeeded ? snapshot : null;
    if (this.#heldBack === null && raft.snapshotTaken(snapshot, damage.unreadable)) copied(snapshot.index);
  }

  /** Handles a snapshot that has become durable. A change feed may have started while it was being written. */
  promoted(snapshot: Snapshot): void {
    if (snapshot !== this.#lastCopied) return;
    if (this.#init.options.isHeldBack?.(snapshot.index) === true) this.aheadOfFeeds = snapshot;
  }
}

/** Drops what a transfer has received. A new transfer starts after its timeout. */
function letTimeOut(transfer: Transfer): void {
  transfer.isResponsive = false;
  transfer.snapshot = null;
  transfer.supplied?.splice(0);
}
