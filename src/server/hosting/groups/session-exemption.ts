/** Measures the sessions in the snapshots of one loaded group, which `SizeLimit` does not count (K13). */
import type { Snapshot } from '../../../core/types.ts';
import { exemptBytes, measureSessions, SessionMeter } from '../../../machine/snapshot/snapshot-size.ts';
import { resultOf, type SnapshotPart, type Storage } from '../../../storage/storage.ts';

type Store = Pick<Storage, 'retention' | 'readSnapshot'>;

/**
 * A retained snapshot is measured by reading it from the store, so a sender's claim never decides. Until then, and
 * while it is being staged, it is assumed to have the sessions of the last snapshot that was offered or measured.
 */
export class SessionExemption {
  readonly #limit: number;
  /** The exempt bytes of the retained snapshots, by id. */
  readonly #measured = new Map<string, number>();
  #assumed = 0;
  #measuring: Promise<void> | null = null;
  /** The meter of the last snapshot of which a chunk has arrived. */
  offer: SessionMeter | null = null;

  constructor(limit: number) {
    this.#limit = limit;
  }

  isMeasured({ id }: Snapshot): boolean {
    return this.#measured.has(id);
  }

  /** Returns the exempt bytes of a stored snapshot. */
  inSnapshot({ id, bytes }: Snapshot): number {
    return Math.min(bytes, this.#measured.get(id) ?? this.#assumed);
  }

  /** Returns the exempt bytes of all retained and staged snapshots. */
  inStore({ retention }: Store): number {
    let staged = retention?.bytes ?? 0;
    let exempt = 0;
    for (const { snapshot } of retention?.retained ?? []) {
      staged -= snapshot.bytes;
      exempt += this.inSnapshot(snapshot);
    }
    return exempt + Math.min(staged, this.#assumed);
  }

  /** Measures the retained snapshots that are new. The next call retries those that cannot be read. */
  measure(store: Store): Promise<void> {
    return (this.#measuring ??= this.#measureAll(store).finally(() => (this.#measuring = null)));
  }

  async #measureAll(store: Store): Promise<void> {
    const retained = store.retention?.retained.map(({ snapshot }) => snapshot) ?? [];
    for (const id of this.#measured.keys()) if (!retained.some((one) => one.id === id)) this.#measured.delete(id);
    for (const snapshot of retained.filter((one) => !this.isMeasured(one))) {
      const read = (offset: number, length: number): Promise<Uint8Array> =>
        resultOf((done) => store.readSnapshot(snapshot, offset, length, done));
      const sessionBytes = await measureSessions(snapshot, read).catch(() => null);
      if (sessionBytes === null) continue;
      this.#assumed = exemptBytes(sessionBytes, this.#limit);
      this.#measured.set(snapshot.id, this.#assumed);
    }
  }

  /**
   * Inspects a chunk that a peer has sent, and returns how much of its snapshot counts. Returns null while that could
   * be on either side of the limit, because a table of users can push the sessions beyond the first chunk.
   */
  offered({ snapshot, offset, data }: SnapshotPart & { readonly snapshot: Snapshot }): number | null {
    const limit = this.#limit;
    const { id, bytes } = snapshot;
    if (this.offer?.snapshot.id !== id || this.offer.snapshot.bytes !== bytes) this.offer = new SessionMeter(snapshot);
    this.offer.add(offset, data);
    if (this.offer.wantedAt === null) {
      this.#assumed = exemptBytes(this.offer.sessionBytes(), limit);
      return bytes - this.#assumed;
    }
    const isCertain = bytes <= limit || bytes - exemptBytes(bytes, limit) > limit;
    return isCertain ? bytes : null;
  }
}
