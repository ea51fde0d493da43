/** Reads a stored snapshot into a member's machine, and verifies its checksum. */
import type { Index, Snapshot } from '../../core/types.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { RaftError } from '../../errors.ts';
import type { Restorer } from '../../machine/machine.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { SectionReader, sharedSections } from '../../machine/snapshot/snapshot-stream.ts';
import type { SnapshotCopierInit } from './snapshot-copier.ts';

export interface SnapshotLoaderInit extends Pick<SnapshotCopierInit, 'storage' | 'react' | 'damage' | 'chunkBytes'> {
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'restorer' | 'hasState'>;
  /** Stops the member, because the snapshot cannot be read. */
  readonly fail: (error: RaftError) => void;
  /** Called before the first chunk of a snapshot is read. */
  readonly started: () => void;
  /** Called after the machine was restored from a snapshot at `index`. */
  readonly restored: (index: Index) => void;
  /**
   * Called when this code cannot restore the snapshot at `index`, such as a newer version's. The machine is unchanged.
   */
  readonly halted: (index: Index, error: RaftError) => void;
}

/** A snapshot from which the machine is being restored. */
interface Restoring {
  readonly snapshot: Snapshot;
  readonly reader: SectionReader;
  readonly machine: Restorer<void>;
  /** Whether the snapshot was just received from another member, rather than loaded at startup. */
  readonly isReceived: boolean;
  /** The number of complete sections that have been read. */
  sections: number;
  offset: number;
  checksum: number;
  /** The error that the machine threw, or null. It is reported only after the checksum has ruled out corrupt bytes. */
  error: Error | null;
}

export class SnapshotLoader {
  readonly #init: SnapshotLoaderInit;
  #restoring: Restoring | null = null;

  constructor(init: SnapshotLoaderInit) {
    this.#init = init;
  }

  get isRestoring(): boolean {
    return this.#restoring !== null;
  }

  /** The value of `Snapshots.loading` during a restore; otherwise null. */
  get progress(): number | null {
    if (this.#restoring === null) return null;
    const { offset, snapshot, isReceived } = this.#restoring;
    const read = offset / Math.max(1, snapshot.bytes);
    return Math.floor(isReceived ? 90 + 10 * read : 100 * read) / 100;
  }

  /** Restores the machine from a stored snapshot, chunk by chunk. A newer snapshot supersedes a restore in progress. */
  restore(snapshot: Snapshot, isReceived: boolean): void {
    if (this.#restoring !== null && this.#restoring.snapshot.index >= snapshot.index) return;
    const machine = this.#init.machine.restorer(snapshot.index);
    this.#restoring = {
      snapshot,
      reader: new SectionReader(),
      machine,
      isReceived,
      sections: 0,
      offset: 0,
      checksum: 0,
      error: null,
    };
    this.#init.started();
    this.#readNext(this.#restoring);
  }

  #readNext(restoring: Restoring): void {
    const { storage, react, chunkBytes } = this.#init;
    const { snapshot, offset } = restoring;
    const length = Math.min(chunkBytes, snapshot.bytes - offset);
    if (length === 0) {
      this.#finish(restoring);
      return;
    }
    storage.readSnapshot(snapshot, offset, length, (result) => {
      react(() => {
        if (this.#restoring !== restoring) return;
        if (result instanceof RaftError) {
          this.#readFailed(restoring, length, result);
          return;
        }
        restoring.offset += result.byteLength;
        restoring.checksum = crc32c(result, restoring.checksum);
        if (restoring.error === null) feedChunk(restoring, result);
        this.#readNext(restoring);
      });
    });
  }

  /**
   * Stops the member, unless it is log-only and has read the sections that it needs. Those precede the application's
   * state, and the store has verified them. The member then starts, and replaces the snapshot with a peer's (K11).
   */
  #readFailed(restoring: Restoring, length: number, error: RaftError): void {
    const { snapshot, offset, sections } = restoring;
    if (this.#init.machine.hasState || sections < sharedSections) {
      this.#init.fail(error);
      return;
    }
    this.#finish(restoring);
    this.#init.damage.suspect({ snapshot, offset, length });
  }

  #finish({ snapshot, reader, machine, offset, checksum, error }: Restoring): void {
    const isWhole = offset === snapshot.bytes;
    const { fail, restored, halted } = this.#init;
    try {
      if (isWhole && checksum !== snapshot.checksum) throw new RangeError('checksum mismatch');
      if (error !== null) throw error;
      if (isWhole) reader.end();
      machine.end();
    } catch (cause) {
      if (cause instanceof RaftError) {
        this.#restoring = null;
        halted(snapshot.index, cause);
      } else {
        fail(unreadable(snapshot, cause));
      }
      return;
    }
    this.#restoring = null;
    restored(snapshot.index);
  }
}

/**
 * Feeds a chunk to the machine as soon as it is read, to spread out the decoding work. Errors go into
 * `restoring.error`.
 */
function feedChunk(restoring: Restoring, part: Uint8Array): void {
  const { reader, machine } = restoring;
  try {
    reader.add(part);
    restoring.sections += reader.sections.length;
    for (const section of reader.sections.splice(0)) machine.add(section);
  } catch (error) {
    restoring.error = error instanceof Error ? error : new Error(String(error));
  }
}

function unreadable({ index }: Snapshot, cause: unknown): RaftError {
  const message = `the snapshot of entry ${index} cannot be restored (${String(cause)}); join the group as a new member`;
  return new RaftError('STORAGE_CORRUPT', message, { cause });
}
