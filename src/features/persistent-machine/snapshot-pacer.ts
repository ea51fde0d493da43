/**
 * Bounds the log of a persistent machine, which is held in memory until a snapshot covers it. Otherwise it could
 * grow as large as the state, or faster than a snapshot is stored.
 */
import { concatenate } from '../../encoding/concatenate.ts';
import { splitIntoChunks } from '../../machine/snapshot/snapshot-stream.ts';

/** A snapshot is stored at least this many times as fast as commands arrive, so the log grows by an eighth of it. */
const minLead = 8;

/** The range of the bytes that are staged in one write. The maximum bounds the time for which the event loop blocks. */
const minWriteBytes = 256 * 1024;
const maxWriteBytes = 8 * 1024 * 1024;

export class SnapshotPacer {
  /** The bytes of commands after which a snapshot is due, unless the state is very large. */
  limit: number = Number.POSITIVE_INFINITY;
  #sinceSnapshot = 0;
  #sinceWrite = 0;

  /** Returns whether a snapshot is due. A very large state waits longer, which bounds the write amplification. */
  isDue(lastSnapshotBytes: number): boolean {
    return this.#sinceSnapshot >= Math.max(this.limit, lastSnapshotBytes / minLead);
  }

  applied(bytes: number): void {
    this.#sinceSnapshot += bytes;
    this.#sinceWrite += bytes;
  }

  /** Restarts the count, because a snapshot is being taken or restored. */
  restart(): void {
    this.#sinceSnapshot = 0;
    this.#sinceWrite = 0;
  }

  /**
   * Like `splitIntoChunks`, but each chunk grows with the commands that were applied while the last one was stored. A
   * snapshot thus slows the writers down instead of falling behind them.
   */
  *split(sections: Iterable<Uint8Array>, partBytes: number): Generator<Uint8Array> {
    let parts: Uint8Array[] = [];
    for (const part of splitIntoChunks(sections, partBytes)) {
      const wanted = Math.min(Math.max(minWriteBytes, minLead * this.#sinceWrite), maxWriteBytes);
      if (parts.push(part) * partBytes < wanted) continue;
      const chunk = concatenate(parts);
      parts = [];
      this.#sinceWrite = 0;
      yield chunk;
    }
    if (parts.length > 0) yield concatenate(parts);
  }
}
