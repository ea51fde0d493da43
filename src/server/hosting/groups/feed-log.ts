/** The committed log of a server's member, as change feeds read it. */
import { type Entry, entryBytes, type Index, type Snapshot } from '../../../core/types.ts';
import { type Generation, recoveryBefore } from '../../../identity/group-generation.ts';
import { resultOf } from '../../../storage/storage.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import { checksumOf, type FeedPosition, origin, positionOf } from '../catalog/feed-position.ts';

export class FeedLog {
  readonly generation: Generation;
  readonly #log: GroupReplica['member']['components'];

  constructor({ member }: GroupReplica, generation: Generation) {
    this.generation = generation;
    this.#log = member.components;
  }

  get snapshot(): Snapshot | null {
    return this.#log.raft.snapshot;
  }

  get #lastIndex(): Index {
    return Math.max(this.#log.raft.appliedIndex, this.snapshot?.index ?? 0);
  }

  /** The position of the last entry that is known to be committed. */
  get head(): FeedPosition {
    const entry = this.#log.raft.entryAt(this.#lastIndex);
    return entry === undefined ? this.base : positionOf(this.generation, entry);
  }

  /** The position of the snapshot, or the origin if there is none. */
  get base(): FeedPosition {
    const { index, term } = this.snapshot ?? origin;
    const entry = this.#log.raft.entryAt(index);
    if (entry !== undefined) return positionOf(this.generation, entry);
    return { recovery: recoveryBefore(this.generation, index), index, term, checksum: 0 };
  }

  /**
   * Looks up a position. It is `present` if the log has it and all entries after it, and `foreign` if it belongs to
   * another history or is beyond the entries that are known to be committed.
   */
  find({ recovery, index, term, checksum }: FeedPosition): 'present' | 'compacted' | 'foreign' {
    const { raft } = this.#log;
    if (index > this.#lastIndex || recovery !== recoveryBefore(this.generation, index)) return 'foreign';
    const entry = raft.entryAt(index);
    if (entry !== undefined) return entry.term === term && checksumOf(entry) === checksum ? 'present' : 'foreign';
    if (index === this.snapshot?.index) return term === this.snapshot.term ? 'present' : 'foreign';
    return index === 0 && raft.startIndex === 0 ? 'present' : 'compacted';
  }

  /** Returns whether the state at `index` can be computed, from the snapshot or from the first entry. */
  canReplayTo(index: Index): boolean {
    return index >= (this.snapshot?.index ?? 0) || this.#log.raft.startIndex === 0;
  }

  /** Returns whether a command is committed after `index`, which must be in the log. */
  hasCommandAfter(index: Index): boolean {
    for (let next = index + 1; next <= this.#lastIndex; next++) {
      if (this.#log.raft.entryAt(next)?.kind === 'command') return true;
    }
    return false;
  }

  /** Returns the committed entries after `index`, up to a count and about `maxBytes`. */
  entriesAfter(index: Index, maxCount: number, maxBytes: number): Entry[] {
    const entries: Entry[] = [];
    const last = Math.min(this.#lastIndex, index + maxCount);
    for (let next = index + 1, bytes = 0; next <= last && bytes < maxBytes; next++) {
      const entry = this.#log.raft.entryAt(next);
      if (entry === undefined) break;
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return entries;
  }

  /** Returns the size of the committed entries after `index`, and the index of the last. */
  sizeAfter(index: Index): { readonly bytes: number; readonly last: Index } {
    const last = this.#lastIndex;
    let bytes = 0;
    for (let next = index + 1; next <= last; next++) {
      const entry = this.#log.raft.entryAt(next);
      if (entry !== undefined) bytes += entryBytes(entry);
    }
    return { bytes, last };
  }

  /** @throws RaftError STORAGE_FAILED if the snapshot has been deleted; STORAGE_CORRUPT */
  async readSnapshot(snapshot: Snapshot, offset: number, length: number): Promise<Uint8Array> {
    const { storage, driver, snapshots } = this.#log;
    try {
      return await resultOf<Uint8Array>((done) => storage.readSnapshot(snapshot, offset, length, done));
    } catch (error) {
      driver.react(() => snapshots.damage.suspect({ snapshot, offset, length }));
      throw error;
    }
  }
}
