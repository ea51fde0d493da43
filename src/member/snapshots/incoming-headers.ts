/** Reads the header of each snapshot that arrives from another member, for the checks that precede its adoption. */
import type { Snapshot } from '../../core/types.ts';
import { maxVersion } from '../../machine/log/log-command.ts';
import { readSnapshotHeader, type SnapshotHeader } from '../../machine/snapshot/snapshot-header.ts';
import { SectionReader } from '../../machine/snapshot/snapshot-stream.ts';

export class IncomingHeaders {
  /** Each header, or the reader of its incomplete section. */
  readonly #headers = new WeakMap<Snapshot, SnapshotHeader | SectionReader>();

  /** Takes the next chunk of a snapshot. Returns the header if that chunk completes it; otherwise null. */
  add(snapshot: Snapshot, offset: number, data: Uint8Array): SnapshotHeader | null {
    if (offset === 0) this.#headers.set(snapshot, new SectionReader());
    const reader = this.#headers.get(snapshot);
    if (!(reader instanceof SectionReader)) return null;
    try {
      reader.add(data);
      const [section] = reader.sections;
      if (section !== undefined) this.#headers.set(snapshot, readSnapshotHeader(section, maxVersion, true));
    } catch {
      // The store's checksum reports damage, and the loader reports an unknown format.
      this.#headers.delete(snapshot);
    }
    return this.of(snapshot);
  }

  /** Returns null if the header is incomplete or unreadable. */
  of(snapshot: Snapshot): SnapshotHeader | null {
    const header = this.#headers.get(snapshot);
    return header === undefined || header instanceof SectionReader ? null : header;
  }
}
