/**
 * How much of a snapshot counts toward a server's `maxGroupBytes` (K13). Each visit leaves a session, which neither the
 * application nor its users can delete, so the sessions are exempt. The exemption has a cap, because a session holds
 * results, and those can be as large as any state.
 */
import type { Snapshot } from '../../core/types.ts';
import { lengthBytes, sharedSections } from './snapshot-stream.ts';

/** The multiple of the limit up to which sessions are exempt. With 1 MB, each of 10,000 may have 500 bytes. */
const exemptFactor = 5;

/** Returns how many of the measured bytes of sessions do not count toward `limit`. */
export const exemptBytes = (sessionBytes: number, limit: number): number =>
  Math.min(sessionBytes, exemptFactor * limit);

/**
 * Finds the sessions in the chunks of one snapshot. They are the last of the shared sections, so only the length
 * prefixes up to there are needed. Chunks may be repeated or skipped.
 */
export class SessionMeter {
  readonly snapshot: Snapshot;
  /** The sections whose length prefix is complete. */
  #sections = 0;
  /** The bytes of the current prefix that have been read, and their value. */
  #prefixBytes = 0;
  #length = 0;
  /** The offset of the next byte of a prefix. At the end, that of the sessions. */
  #at = 0;

  constructor(snapshot: Snapshot) {
    this.snapshot = snapshot;
  }

  /** The offset of the next byte that `add` needs; null once the sessions are measured. */
  get wantedAt(): number | null {
    return this.#sections < sharedSections && this.#at < this.snapshot.bytes ? this.#at : null;
  }

  add(offset: number, data: Uint8Array): void {
    for (let at = this.wantedAt; at !== null; at = this.wantedAt) {
      const byte = data[at - offset];
      if (byte === undefined) return;
      this.#length = 256 * this.#length + byte;
      this.#at++;
      if (++this.#prefixBytes < lengthBytes || ++this.#sections === sharedSections) continue;
      this.#at += this.#length;
      this.#prefixBytes = 0;
      this.#length = 0;
    }
  }

  /** Returns the bytes of sessions before the offset `end`; 0 until they are measured. */
  sessionBytes(end: number = this.snapshot.bytes): number {
    return this.#sections < sharedSections ? 0 : Math.max(0, Math.min(this.#length, end - this.#at));
  }
}

/** Returns the bytes of sessions in a stored snapshot. Rejects if `read` does. */
export async function measureSessions(
  snapshot: Snapshot,
  read: (offset: number, length: number) => Promise<Uint8Array>,
): Promise<number> {
  const meter = new SessionMeter(snapshot);
  for (let section = 0; section < sharedSections; section++) {
    const at = meter.wantedAt;
    if (at !== null) meter.add(at, await read(at, lengthBytes));
  }
  return meter.sessionBytes();
}
