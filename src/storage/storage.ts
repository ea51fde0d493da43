/**
 * The `Storage` interface, through which a member persists its state. A member loads the state once at startup, and
 * then writes atomic batches that take effect in the order in which they were issued.
 */
import type { Entry, HardState, Index, LogStart, PersistentState, Snapshot } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { KeptWrite } from './kept-table.ts';
import type { Maker } from './browser-user.ts';

/**
 * What a completed write survives. `strict`: a power failure. `relaxed`: a tab or browser crash, but not an operating
 * system crash. `memory`: nothing is persisted. `unknown`: nothing has been written yet, or the platform does not
 * report it.
 */
export type Durability = 'strict' | 'relaxed' | 'memory' | 'unknown';

export type KnownDurability = Exclude<Durability, 'unknown'>;

/** How a single write is persisted. */
export interface WriteOptions {
  /**
   * Allows the store to skip the sync, because nothing is acknowledged on the basis of this write. It must still be
   * atomic and survive a crash of the browser or process. A power failure may lose it, but no other write with it
   * unless that is relaxed too. It does not affect `Storage.durability`. A store may ignore this option.
   */
  readonly isRelaxed?: boolean;
  /** Committed together with a change of the outbox. Only the stores of a database with `kept` get any. @internal */
  readonly kept?: readonly KeptWrite[];
}

/** The options for writing a hint: a value whose loss in a power failure breaks no promise (D19). */
export const relaxedWrite: WriteOptions = { isRelaxed: true };

/** One atomic write to a `Storage`. Its fields are applied in the order in which they are declared. */
export interface Batch extends WriteOptions {
  /**
   * Promotes this staged snapshot to be the latest. The previous snapshot is retained for members that are still
   * reading it; older snapshots, including staged ones, are deleted.
   */
  readonly snapshot?: Snapshot | null;
  /**
   * Sets the start of the log and deletes the entries up to it. Present in a store's first batch, which initializes the
   * store, and after each compaction. It never moves backwards. It counts as committed, like a snapshot: the commit
   * index returned by `load` is never lower than either.
   */
  readonly start?: LogStart | null;
  /** The term, vote and commit index to persist; null if they are unchanged. */
  readonly hardState: HardState | null;
  /** Deletes the entries at and after this index before appending; null to delete none. */
  readonly truncateFrom: Index | null;
  /** The entries to append after the last remaining entry. */
  readonly entries: readonly Entry[];
  /** Marks the first retry after QUOTA_EXCEEDED, which makes the store accept writes again. See `Storage.write`. */
  readonly resumes?: boolean;
}

/** Identifies a snapshot that is being staged. `bytes` and `checksum` are absent while it is still being produced. */
export type SnapshotName = Pick<Snapshot, 'index' | 'id'> & Partial<Pick<Snapshot, 'bytes' | 'checksum'>>;

/** A chunk of a snapshot. */
export interface SnapshotPart {
  /** The snapshot that the chunk belongs to. */
  readonly snapshot: SnapshotName;
  /** The chunk's byte offset in the snapshot. */
  readonly offset: number;
  /** The chunk's bytes. */
  readonly data: Uint8Array;
}

/** A byte range of a stored snapshot. */
export interface SnapshotRange {
  readonly snapshot: Snapshot;
  readonly offset: number;
  readonly length: number;
}

export { asMaker, type BrowserUser, hasReturnedByInvite, type Maker } from './browser-user.ts';

/** A command in the outbox. It stays there until its outcome is known. */
export interface StoredProposal {
  /** A counter that increases in proposal order. */
  readonly number: number;
  /** When the command was proposed, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** The deadline for first sending the command, in milliseconds since the Unix epoch; null if it never expires. */
  readonly expires: number | null;
  /** The encoded command. */
  readonly payload: Uint8Array;
  /** Absent without roles, with an account, before the first admission, and up to 1.0.0-rc.1. @internal */
  readonly madeBy?: Maker | undefined;
}

/** The session sequence numbers assigned to the commands in the outbox. */
export interface Placement {
  /** The id of the client session. */
  readonly session: string;
  /**
   * The next sequence number to assign. They are consecutive, so the command whose `number` is `last` has the sequence
   * number `next - 1`.
   */
  readonly next: number;
  /** The `number` of the last command that has a sequence number. Later commands have not been sent yet. */
  readonly last: number;
}

/** Returns how many of an outbox's first commands have a sequence number, and the lowest of those numbers. */
export function sequencesIn({ placement, commands }: OutboxContent): {
  readonly count: number;
  readonly first: number;
} {
  const { next = 1, last = 0 } = placement ?? {};
  const count = commands.filter(({ number }) => number <= last).length;
  return { count, first: next - count };
}

/** The persisted outbox: a member's own pending commands, which survive a restart. */
export interface OutboxContent {
  /** The commands' sequence numbers; null if none has been assigned. */
  readonly placement: Placement | null;
  /** The pending commands, sorted by `number`. */
  readonly commands: readonly StoredProposal[];
}

/** One atomic update of the outbox. */
export interface OutboxChange extends WriteOptions {
  /** The commands to add. */
  readonly add: readonly StoredProposal[];
  /** The `number` of each command to remove. Unknown numbers are ignored. */
  readonly remove: readonly number[];
  /** The new sequence number assignment. If omitted, it is unchanged. */
  readonly placement?: Placement | null;
}

export const emptyOutbox: OutboxContent = { placement: null, commands: [] };

/** Which snapshots a store retains. See `snapshot-retention.ts`. @internal */
export interface SnapshotRetention {
  /** The retained snapshots, oldest first. */
  readonly retained: readonly { readonly snapshot: Snapshot }[];
  /** The size of the retained snapshots, and of the chunks that are staged. */
  readonly bytes: number;
  /** How many snapshots remain when the next one is promoted. */
  count: number;
  /** The ids of corrupt snapshots, which the next promotion deletes. */
  corrupt: readonly string[];
  /** The next promotion also deletes the snapshots before this index. */
  notBefore: Index;
}

/** The digest of a state that a member had. See `replay-check.ts`. */
export interface StoredDigest {
  /** The index of the state's last command; 0 for the initial state. */
  readonly index: Index;
  /** The group time of that command, which distinguishes it from a command of another history. */
  readonly time: number;
  /** The machine version that defines the digest. */
  readonly form: number;
  /** The version whose reducer ran in place of the first one that the code lacked; 0 if it lacked none. */
  readonly substitute: number;
  readonly digest: number;
}

/** Holds a store's digest. A new value causes no write: it is persisted with the next one, if there is one. */
export interface DigestSlot {
  digest: StoredDigest | null;
}

/** The persistent storage of one member: its Raft state, log, snapshots and outbox. */
export interface Storage {
  /** The outbox as read by `load`, also from an otherwise new store. Empty before `load` completes. */
  readonly outbox: OutboxContent;

  /** Returns whether a record may still hold an entry up to `index`, or an earlier state. @internal */
  hasDataThrough?(index: Index): boolean;

  /**
   * The actual durability of completed writes, as reported by the platform. A store on disk may report `unknown`
   * before its first write.
   */
  readonly durability: Durability;

  /** Why writes are stalled or held only in memory, worded for end users; null or undefined if storage works. */
  readonly problem?: string | null;

  /** Absent if the store always retains two snapshots. @internal */
  readonly retention?: SnapshotRetention | undefined;

  /** Filled by `load`. Absent if the store cannot hold a digest. @internal */
  readonly digestSlot?: DigestSlot | undefined;

  /**
   * Loads the persisted state, or null from a new store. Called once, before any write. It fences off any previous
   * owner of the store, whose writes then fail with STORAGE_LOST. Fails with STORAGE_CORRUPT if a record is corrupt,
   * with STORAGE_FAILED if the store cannot be read, and with QUOTA_EXCEEDED if there is no space to record the new
   * owner.
   */
  load(done: (result: PersistentState | null | RaftError) => void): void;

  /**
   * Persists a batch atomically, after all earlier batches. `done` is called asynchronously, once per batch and in
   * order, with an error if the batch may not have been persisted. After a failure all later batches fail too, so that
   * the log never has a gap. An empty batch writes nothing, but verifies that the caller still owns the store.
   *
   * Only QUOTA_EXCEEDED is recoverable. It means that nothing of the batch was written; batches already queued behind
   * it fail the same way, in order. The store then accepts only snapshot chunks, outbox changes and batches that free
   * space (containing at most `snapshot` and `start`). Other batches fail with QUOTA_EXCEEDED until one with `resumes`
   * starts retrying the failed writes in order. If that batch fails too, the failure is permanent.
   */
  write(batch: Batch, done: (error: RaftError | null) => void): void;

  /**
   * Persists a chunk of a snapshot that is being taken or received; it is durable once `done` is called with null. The
   * chunks of a snapshot must arrive in order without gaps, and offset 0 restarts it. Several snapshots can be staged
   * at once. The next `load` discards staged snapshots that were never promoted. Chunks are ordered with batches, so a
   * batch issued after the last chunk sees the whole snapshot.
   *
   * Fails with STORAGE_CORRUPT if the snapshot has the wrong size or checksum, with STORAGE_FAILED if the chunk is out
   * of order, and with QUOTA_EXCEEDED if storage is full. The store then remains usable, but the snapshot must restart.
   */
  stage(part: SnapshotPart, done: (error: RaftError | null) => void): void;

  /**
   * Persists a change to the outbox atomically; it is durable once `done` is called with null. Also works on a new
   * store. Ordered with batches, snapshot chunks and other outbox changes.
   *
   * Fails with QUOTA_EXCEEDED if storage is full; nothing is changed and the store remains usable. A store that is
   * paused after a batch failed with QUOTA_EXCEEDED still accepts outbox changes.
   */
  keep(change: OutboxChange, done: (error: RaftError | null) => void): void;

  /**
   * Reads `length` bytes at `offset` of a retained snapshot, or fewer at its end. Fails with STORAGE_CORRUPT if the
   * bytes differ from those staged, and with STORAGE_FAILED if the snapshot has been deleted. The store remains usable
   * after either error.
   */
  readSnapshot(
    snapshot: Snapshot,
    offset: number,
    length: number,
    done: (result: Uint8Array | RaftError) => void,
  ): void;

  /**
   * Registers the owner's callback for `Database.flush`. The callback synchronously issues the writes that the owner
   * has postponed, such as that of the commit index. Optional, like `Database.flush`.
   */
  onFlush?(writePostponed: () => void): void;

  /** Registers the owner's callback for a snapshot that another reader, such as an export, cannot read. @internal */
  onUnreadable?(listener: (range: SnapshotRange) => void): void;

  /** Closes the store. Queued batches fail with CLOSED; batches already in flight may still complete. */
  close(): void;
}

/**
 * Calls `storage.load` as a promise: fences off the store's previous owner, and resolves to the stored state, or to
 * null if the store is new.
 * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED, QUOTA_EXCEEDED
 */
export function loadFrom(storage: Storage): Promise<PersistentState | null> {
  return resultOf((done) => storage.load(done));
}

export function resultOf<Result>(call: (done: (result: Result | RaftError) => void) => void): Promise<Result> {
  return new Promise((resolve, reject) => {
    call((result) => {
      if (result instanceof RaftError) reject(result);
      else resolve(result);
    });
  });
}
