/**
 * Moves the bytes of snapshots for one member: takes snapshots of the machine, stores received parts, reads parts for
 * other members, and restores the machine. The core decides when a snapshot counts; the driver calls this.
 */
import type { SnapshotRead, StagedPart } from '../core/effects.ts';
import { type Entry, entryBytes, type Index, type LogStart, type Snapshot } from '../core/types.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import type { Restorer } from '../machine/machine.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import { cutIntoParts, SectionReader } from '../machine/snapshot-stream.ts';
import type { SnapshotCopies, SnapshotCopiesInit } from './copied-snapshots.ts';

export interface SnapshotOptions {
  /** Takes a snapshot when so many entries were applied since the last one, */
  readonly entries: number;
  /** or so many bytes of them; or as many bytes as the last snapshot has, if that is more. */
  readonly bytes: number;
}

export const defaultSnapshotOptions: SnapshotOptions = { entries: 10_000, bytes: 4 * 1024 * 1024 };

/** With signed commands, a small snapshot is due after this part of `SnapshotOptions.entries`. */
const signedShare = 10;

/** Bytes of a part in the store. Chromium stores larger values separately, which is slow. */
const partBytes = 60 * 1024;

/** A member that cannot write snapshots ends when so many others in a row gave it none, and its log is too long. */
const maxTimesInVain = 10;

/** Random bits in the id of a snapshot, which is written in hexadecimal. */
const idWords = 4;

export interface SnapshotsInit extends Omit<
  SnapshotCopiesInit,
  'partBytes' | 'take' | 'copied' | 'askedInVain' | 'isNeeded' | 'abandoned'
> {
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'snapshot' | 'restorer' | 'hasState'>;
  readonly options: SnapshotOptions;
  /** Whether commands are signed. After a restart, a member checks those again that are not in its snapshot. */
  readonly isSigned: () => boolean;
  /**
   * The most bytes of entries that are kept while the machine fails to write a snapshot, because the log is in memory.
   * Beyond that `fail` is called.
   */
  readonly maxLogBytes: number;
  /** The store has failed for good, or the machine for too long. */
  readonly fail: (error: RaftError) => void;
  /** The machine was restored to this index. */
  readonly restored: (index: Index) => void;
  /** The snapshot of this index needs a newer version of the machine than this code has: the machine did not change. */
  readonly outgrown: (index: Index, error: RaftError) => void;
}

/** A snapshot of this member's machine that is being stored. */
interface Taking {
  readonly point: LogStart;
  readonly id: string;
  readonly parts: Iterator<Uint8Array>;
  offset: number;
  checksum: number;
}

/** A snapshot from which the machine is being restored. */
interface Restoring {
  readonly snapshot: Snapshot;
  readonly reader: SectionReader;
  readonly machine: Restorer<void>;
  /** It came from another member just now. */
  readonly isReceived: boolean;
  offset: number;
  checksum: number;
  /** What the machine threw. It counts when the checksum has shown that the bytes are those of the snapshot. */
  error: Error | null;
}

export class Snapshots {
  readonly #init: SnapshotsInit;
  /** Null until `copyWith` is called. */
  copies: SnapshotCopies | null = null;
  /** Entries applied since the last snapshot. */
  #entries = 0;
  #bytes = 0;
  #taking: Taking | null = null;
  #restoring: Restoring | null = null;
  #isOver = false;
  /** SNAPSHOT_FAILED after the machine has failed to write its state; null after it has succeeded. */
  error: RaftError | null = null;
  /** Bytes applied since the machine last wrote a snapshot. */
  #bytesSinceSnapshot = 0;
  /**
   * The state here is not that of the group, so snapshots are copied from others. `restores` says whether the machine
   * is restored from the first one, `copied` which one that is.
   */
  #foreign: { readonly restores: boolean; copied: Index | null } | null = null;

  constructor(init: SnapshotsInit) {
    this.#init = init;
  }

  /** From now on members without a state copy snapshots from here, and this one from others if it has none. */
  copyWith(Copies: typeof SnapshotCopies): void {
    const init = this.#init;
    this.copies = new Copies({
      ...init,
      partBytes,
      take: () => this.take(),
      copied: (index) => {
        if (this.#foreign !== null) this.#foreign.copied ??= index;
        this.#entries = Math.max(0, init.raft.appliedIndex - index);
        this.#bytes = 0;
        this.#bytesSinceSnapshot = 0;
      },
      isNeeded: () => this.#foreign?.restores === true && this.#foreign.copied === null && !this.isRestoring,
      abandoned: () => {
        this.#foreign = null;
        init.restored(init.raft.appliedIndex);
      },
      askedInVain: (times) => {
        if (times >= maxTimesInVain && this.#bytesSinceSnapshot > init.maxLogBytes) init.fail(nothingToCopy());
      },
    });
  }

  /** The machine is being restored: no entries may be applied. */
  get isRestoring(): boolean {
    return this.#restoring !== null;
  }

  /**
   * How much of a snapshot this member has taken in, from 0 to 1 in steps of a hundredth; null while it takes in none.
   * One that comes from another member is half done when it is stored.
   */
  get loading(): number | null {
    const restoring = this.#restoring;
    const received = restoring === null ? this.#init.raft.receivedShare : null;
    if (restoring === null) return received === null ? null : Math.floor(50 * received) / 100;
    const { offset, snapshot, isReceived } = restoring;
    const read = offset / Math.max(1, snapshot.bytes);
    return Math.floor(100 * (isReceived ? (1 + read) / 2 : read)) / 100;
  }

  /**
   * The state here is not that of the group: a snapshot of another member takes the place of ours in the store, so that
   * the next run begins with the right one.
   * @param restores whether this run goes on with it as well
   */
  copyFromOthers(restores: boolean): void {
    this.#foreign = { restores, copied: null };
    this.#taking = null;
    // An older snapshot would leave this code to apply the entries again at which it diverged.
    this.copies?.requireAfter(this.#init.raft.appliedIndex - 1);
    this.take();
  }

  /** The machine no longer follows the applied index, so no more snapshots of it are taken. */
  end(): void {
    this.#isOver = true;
    this.#taking = null;
  }

  applied(entries: readonly Entry[]): void {
    this.#entries += entries.length;
    for (const entry of entries) {
      this.#bytes += entryBytes(entry);
      this.#bytesSinceSnapshot += entryBytes(entry);
    }
    this.takeIfDue();
    if (this.error !== null && this.#bytesSinceSnapshot > this.#init.maxLogBytes) this.#init.fail(this.error);
  }

  /** Takes a snapshot if one is due and possible now. Called on every tick. */
  takeIfDue(): void {
    const { raft, options, isSigned } = this.#init;
    const last = raft.snapshot?.bytes ?? 0;
    // A small state is written sooner than a thousand signatures are checked.
    const entries = isSigned() && last < options.bytes ? options.entries / signedShare : options.entries;
    const isAwaited = this.#foreign?.copied === null;
    if (isAwaited || this.#entries >= entries || this.#bytes >= Math.max(options.bytes, last)) this.take();
  }

  /** Takes a snapshot now, unless one is being taken, or the store would have to keep one too many. */
  take(): void {
    const { raft, machine, random } = this.#init;
    if (this.#isOver || this.#taking !== null || this.isRestoring || raft.isSendingOldSnapshot) return;
    const point = raft.snapshotPoint();
    if (point === null || point.index <= (raft.snapshot?.index ?? 0)) return;
    if (!machine.hasState || this.#foreign !== null) {
      this.copies?.begin();
      return;
    }
    const id = Array.from({ length: idWords }, () =>
      random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, '0'),
    ).join('');
    this.#entries = 0;
    this.#bytes = 0;
    const parts = cutIntoParts(sectionsOf(machine), partBytes);
    this.#taking = { point, id, parts, offset: 0, checksum: 0 };
    this.#stageNext(this.#taking);
  }

  /**
   * The next part of the machine's state; null when the machine threw. Then the log is not compacted, and the machine
   * is asked again when the next snapshot would be due.
   */
  #nextPart({ parts }: Taking): IteratorResult<Uint8Array> | null {
    try {
      return parts.next();
    } catch (cause) {
      const message = `the machine could not create a snapshot (${String(cause)}): the log cannot be compacted`;
      this.error = new RaftError('SNAPSHOT_FAILED', message, { cause });
      return null;
    }
  }

  /** Stores one part after the other, so that only one at a time is in memory beside the machine. */
  #stageNext(taking: Taking): void {
    const { raft, storage } = this.#init;
    const { point, id, offset } = taking;
    const next = this.#nextPart(taking);
    if (next === null) {
      this.#taking = null;
      return;
    }
    if (next.done === true) {
      this.#taking = null;
      this.error = null;
      this.#bytesSinceSnapshot = 0;
      raft.snapshotTaken({ ...point, id, bytes: offset, checksum: taking.checksum });
      return;
    }
    const data = next.value;
    taking.offset += data.byteLength;
    taking.checksum = crc32c(data, taking.checksum);
    storage.stage({ snapshot: { index: point.index, id }, offset, data }, (error) => {
      this.#stopIfFailed(offset, error);
      this.#init.react(() => {
        // S9: if this fails, the old snapshot and the log after it are still there.
        if (this.#taking !== taking) return;
        if (error === null) this.#stageNext(taking);
        else this.#taking = null;
      });
    });
  }

  /** The write that made a snapshot the newest one is durable. */
  promoted(snapshot: Snapshot, applied: Index): void {
    if (snapshot.index > applied) {
      this.restore(snapshot, true);
      return;
    }
    this.#init.raft.compact();
    if (this.#foreign?.restores === true && this.#foreign.copied === snapshot.index) this.restore(snapshot, true);
  }

  /** Stores a received part. If the store refuses it, or its bytes are corrupt, the core has it sent again (S6). */
  keep(part: StagedPart): void {
    const { raft, storage, react } = this.#init;
    storage.stage(part, (error) => {
      this.#stopIfFailed(part.offset, error);
      react(() => {
        if (error === null) raft.partStaged(part);
        else raft.partsDamaged(part.snapshot);
      });
    });
  }

  /**
   * D8: a store may refuse a part because of an earlier one, or because of its bytes. Then the transfer begins anew. A
   * store that refuses a first part although it has room has failed for good.
   */
  #stopIfFailed(offset: number, error: RaftError | null): void {
    if (error === null || offset > 0 || error.code === 'QUOTA_EXCEEDED' || error.code === 'STORAGE_CORRUPT') return;
    this.#init.fail(error);
  }

  /** Reads a part for a member that is behind the log. */
  read(read: SnapshotRead): void {
    const { raft, storage, react } = this.#init;
    storage.readSnapshot(read.snapshot, read.offset, read.length, (result) => {
      react(() => {
        if (result instanceof RaftError) raft.reportSnapshot(read.to, 'failed');
        else raft.partRead(read, result);
      });
    });
  }

  /** Restores the machine from a snapshot, part by part. A later snapshot replaces one that is being read. */
  restore(snapshot: Snapshot, isReceived = false): void {
    if (this.#restoring !== null && this.#restoring.snapshot.index >= snapshot.index) return;
    const machine = this.#init.machine.restorer();
    this.#restoring = {
      snapshot,
      reader: new SectionReader(),
      machine,
      isReceived,
      offset: 0,
      checksum: 0,
      error: null,
    };
    this.#entries = 0;
    this.#bytes = 0;
    this.#readNext(this.#restoring);
  }

  #readNext(restoring: Restoring): void {
    const { storage, react } = this.#init;
    const { snapshot, offset } = restoring;
    const length = Math.min(partBytes, snapshot.bytes - offset);
    if (length === 0) {
      this.#finish(restoring);
      return;
    }
    storage.readSnapshot(snapshot, offset, length, (result) => {
      react(() => {
        if (this.#restoring !== restoring) return;
        if (result instanceof RaftError) {
          this.#init.fail(result);
          return;
        }
        restoring.offset += result.byteLength;
        restoring.checksum = crc32c(result, restoring.checksum);
        if (restoring.error === null) takeIn(restoring, result);
        this.#readNext(restoring);
      });
    });
  }

  #finish({ snapshot, reader, machine, checksum, error }: Restoring): void {
    const { fail, restored, outgrown } = this.#init;
    try {
      if (checksum !== snapshot.checksum) throw new RangeError('checksum mismatch');
      if (error !== null) throw error;
      reader.end();
      machine.end();
    } catch (cause) {
      if (cause instanceof RaftError) {
        this.#restoring = null;
        outgrown(snapshot.index, cause);
      } else {
        fail(unreadable(snapshot, cause));
      }
      return;
    }
    this.#restoring = null;
    if (this.#foreign?.restores === true) this.#foreign = null;
    restored(snapshot.index);
  }
}

/** Hands a part to the machine at once: the work is spread over the time in which the snapshot is read. */
function takeIn(restoring: Restoring, part: Uint8Array): void {
  const { reader, machine } = restoring;
  try {
    reader.add(part);
    for (const section of reader.sections.splice(0)) machine.add(section);
  } catch (error) {
    restoring.error = error instanceof Error ? error : new Error(String(error));
  }
}

/** Calls the machine only when the first part is read, so that all its errors are thrown there. */
function* sectionsOf(machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'snapshot'>): Generator<Uint8Array> {
  yield* machine.snapshot();
}

function nothingToCopy(): RaftError {
  const message = 'the log has grown too long, and no other member has provided a snapshot';
  return new RaftError('SNAPSHOT_FAILED', message);
}

function unreadable({ index }: Snapshot, cause: unknown): RaftError {
  const message = `the snapshot of entry ${index} cannot be restored (${String(cause)}); join the group as a new member`;
  return new RaftError('STORAGE_CORRUPT', message, { cause });
}
