/**
 * Copies snapshots between members. A member without the application's code has no state to write into a snapshot, and
 * without snapshots its log would grow for ever (S8). So it copies the newest one of another member, part by part, as
 * if it had taken that one itself. This is no part of consensus: the snapshot is of entries that this member holds
 * already, and has applied.
 *
 * Each question is answered with one part, so the member that asks sets the pace. A member whose state has diverged
 * copies a snapshot in the same way. If it asks a log-only member, that member first copies one itself.
 */
import type { Raft } from '../core/raft.ts';
import type { Random } from '../core/random.ts';
import type { Index, NodeId, Snapshot } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { Storage } from '../storage/storage.ts';
import type { CopySnapshot, SnapshotCopy } from '../transport/messages.ts';
import type { Transport } from '../transport/transport.ts';

export interface SnapshotCopiesInit {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly storage: Storage;
  readonly transport: Transport;
  readonly random: Random;
  /** The members that can be asked now. */
  readonly sources: () => readonly NodeId[];
  /** Ticks without progress after which another member is asked. */
  readonly patienceTicks: number;
  readonly partBytes: number;
  /** Runs an action when the store has answered, and then carries out the core's output. */
  readonly react: (action: () => void) => void;
  /** Another member wants a newer snapshot than there is. */
  readonly take: () => void;
  readonly copied: (index: Index) => void;
  /** So many members in a row have sent nothing of use. */
  readonly askedInVain: (times: number) => void;
  /** Whether this member has diverged, and needs a copy to continue. */
  readonly isNeeded: () => boolean;
  /** The diverged member continues with its own state. */
  readonly abandoned: () => void;
}

interface Copying {
  readonly source: NodeId;
  /** Null until the first part is here. */
  snapshot: Snapshot | null;
  /** All bytes before this offset are stored. */
  offset: number;
  isStoring: boolean;
  idleTicks: number;
}

export class SnapshotCopies {
  readonly #init: SnapshotCopiesInit;
  #copying: Copying | null = null;
  #timesInVain = 0;
  /** Only snapshots after this index are copied. */
  #after: Index = 0;
  /** Requests for a newer snapshot than there is, which are answered as soon as there is one. */
  readonly #deferred = new Map<NodeId, { readonly request: CopySnapshot; ticks: number }>();

  constructor(init: SnapshotCopiesInit) {
    this.#init = init;
  }

  /** Whether this member needs a copy to continue, and no source has begun to send one. */
  get isAwaited(): boolean {
    return this.#init.isNeeded() && (this.#copying?.snapshot ?? null) === null;
  }

  /** From now on, copies only snapshots after this index. */
  requireAfter(index: Index): void {
    this.#after = Math.max(this.#after, index);
  }

  get #oldest(): Index {
    return Math.max(this.#after, this.#init.raft.snapshot?.index ?? 0);
  }

  /** Stops waiting for a copy, because the state here has become that of the group. */
  abandon(): void {
    this.#copying = null;
    this.#init.abandoned();
  }

  /** Begins to copy a snapshot, unless one is being copied, or no other member is linked. */
  begin(): void {
    const { sources, random } = this.#init;
    if (this.#copying !== null) return;
    const all = sources();
    const source = all[random.below(Math.max(1, all.length))];
    if (source === undefined) return;
    this.#copying = { source, snapshot: null, offset: 0, isStoring: false, idleTicks: 0 };
    this.#ask(this.#copying);
  }

  tick(ticks: number): void {
    this.#answerDeferred(ticks);
    const copying = this.#copying;
    if (copying === null || copying.isStoring) return;
    copying.idleTicks += ticks;
    if (copying.idleTicks < this.#init.patienceTicks) return;
    this.#copying = null;
    this.#timesInVain++;
    this.#init.askedInVain(this.#timesInVain);
  }

  #answerDeferred(ticks: number): void {
    const { raft, patienceTicks } = this.#init;
    for (const [from, deferred] of this.#deferred) {
      deferred.ticks += ticks;
      const isAvailable = (raft.snapshot?.index ?? 0) > deferred.request.after;
      if (isAvailable || deferred.ticks >= patienceTicks) this.#deferred.delete(from);
      if (isAvailable) this.asked(deferred.request);
    }
  }

  #ask({ source: to, snapshot, offset }: Copying): void {
    const { id: from, transport } = this.#init;
    const held = snapshot && { id: snapshot.id, offset };
    transport.send(to, { kind: 'CopySnapshot', from, to, after: this.#oldest, held }, 'control');
  }

  /** Another member asks for a part. Without an answer it asks again. */
  asked(request: CopySnapshot): void {
    const { from: to, after, held } = request;
    const { id: from, raft, storage, transport, partBytes, react, take } = this.#init;
    const { snapshot } = raft;
    if (snapshot === null || snapshot.index <= after) {
      this.#deferred.set(to, { request, ticks: 0 });
      this.requireAfter(Math.min(after, raft.appliedIndex - 1));
      take();
      return;
    }
    // A copy that was begun from an older snapshot begins anew.
    const offset = held?.id === snapshot.id ? held.offset : 0;
    if (offset >= snapshot.bytes) return;
    storage.readSnapshot(snapshot, offset, Math.min(partBytes, snapshot.bytes - offset), (data) => {
      react(() => {
        if (data instanceof RaftError) return;
        transport.send(to, { kind: 'SnapshotCopy', from, to, snapshot, offset, data }, 'bulk');
      });
    });
  }

  received({ from, snapshot, offset, data }: SnapshotCopy): void {
    const copying = this.#copying;
    if (copying?.source !== from || copying.isStoring) return;
    if (copying.snapshot?.id !== snapshot.id) {
      // Useless answers do not count as progress, so another member is asked soon.
      if (!this.#isOfUse(snapshot)) return;
      copying.snapshot = snapshot;
      copying.offset = 0;
    }
    if (offset !== copying.offset || data.byteLength === 0 || offset + data.byteLength > snapshot.bytes) return;
    this.#store(copying, copying.snapshot, data);
  }

  /** Only a snapshot of entries that are in our log and applied can take their place. */
  #isOfUse({ index, term }: Snapshot): boolean {
    const { raft } = this.#init;
    return index > this.#oldest && index <= raft.appliedIndex && raft.entryAt(index)?.term === term;
  }

  /** The store compares the checksum when it has all parts. */
  #store(copying: Copying, snapshot: Snapshot, data: Uint8Array): void {
    const { storage, react } = this.#init;
    copying.isStoring = true;
    storage.stage({ snapshot, offset: copying.offset, data }, (error) => {
      react(() => {
        copying.isStoring = false;
        if (this.#copying !== copying) return;
        if (error !== null) {
          // After the time for an answer, the next copy begins.
          copying.snapshot = null;
          return;
        }
        copying.offset += data.byteLength;
        copying.idleTicks = 0;
        if (copying.offset < snapshot.bytes) this.#ask(copying);
        else this.#finish(snapshot);
      });
    });
  }

  #finish(snapshot: Snapshot): void {
    const { raft, copied } = this.#init;
    this.#copying = null;
    this.#timesInVain = 0;
    if (raft.snapshotTaken(snapshot)) copied(snapshot.index);
  }
}
