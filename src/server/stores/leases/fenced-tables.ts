/**
 * What `LeasedStore` needs from a database that several processes share. PostgreSQL implements it, and a simulation can
 * implement it in memory. Each method is one atomic step, which holds no lock once it has run.
 */
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { LevelRange, LevelOperation } from '../../../storage/key-value/leveldb-connection.ts';
import type { CatalogEntry, RemoteOwner } from '../../namespaces/namespace-store.ts';

/** The interval between two heartbeats of a process. */
export const beatMs = 500;
/** The namespaces of a process may be claimed after it has been silent for this long. */
export const leaseMs = 3000;
/** The same, if its port refuses connections or another process has its address. */
export const unreachableLeaseMs = 1000;
/**
 * A process that has itself been silent for this long counts the silence of others from its own return, because the
 * database may have been away for all of them.
 */
export const gapMs = 2000;
/** A process that has not completed a heartbeat for this long gives up all its claims. */
export const cutOffMs = 10_000;

/** Thrown by a step that may or may not have run, or may still run, and that is worth repeating. */
export class Unanswered extends Error {}

/** Identifies one claim. The token is random, because a counter would repeat after the database has gone back. */
export interface Fence {
  readonly name: string;
  readonly token: string;
}

export interface Beat {
  /** The processes whose lease has not expired. */
  readonly alive: readonly RemoteOwner[];
  /** The number of namespaces that the database attributes to this process, and the sum of their write counts. */
  readonly namespaces: number;
  readonly writes: number;
}

/** An entry in the list of the processes that may have paused their heartbeat. See `IdlePause`. */
export interface IdleEntry extends RemoteOwner {
  /** Random, so that a delayed removal cannot remove a later entry of the same process. */
  readonly id: string;
}

export interface Claimed {
  readonly writes: number;
  readonly isActive: boolean;
}

export interface FencedChange {
  /** At most one for each key. */
  readonly operations: readonly LevelOperation[];
  /** See `Claim.markActive`. Omitted to leave it unchanged. */
  readonly isActive?: boolean;
}

export interface RecordQuery {
  readonly select: LevelRange | { readonly keys: readonly string[] };
  /** Larger values are left out of the result. */
  readonly maxValueBytes: number;
}

export interface FoundRecord {
  readonly key: string;
  readonly bytes: number;
  /** Null if the value is larger than `maxValueBytes`. */
  readonly value: Uint8Array | null;
}

/** A namespace's fence and records, as they were on the primary at one moment. */
export interface FencedReading {
  readonly token: string | null;
  /** -1 if the namespace does not exist. */
  readonly writes: number;
  readonly records: readonly FoundRecord[];
}

/**
 * `process` is always the caller. Silence is measured by the database's clock, and counts at most from the start of the
 * database and from the end of the caller's last gap (`gapMs`).
 */
export interface FencedTables {
  /** The IP address by which this process reaches the database; null if there is none. */
  readonly localHost: string | null;
  /** Returns the stored key, or null. Given a key, first stores it unless there is one. */
  serverKey(first: ServerKey | null): Promise<ServerKey | null>;
  /** Renews the lease of a process, and removes the processes that have long been silent. */
  beat(process: string, address: string | null): Promise<Beat>;
  /** Ends the lease of a process, which frees all its namespaces. */
  leave(process: string): Promise<void>;
  idleList(): Promise<readonly IdleEntry[]>;
  addIdle(entry: IdleEntry): Promise<void>;
  removeIdle(ids: readonly string[]): Promise<void>;
  /**
   * Replaces the token of a namespace, which is created if necessary. Returns the owner instead if that is another
   * process, and has been silent for less than `silentMs`.
   * @throws Unanswered also while the caller is in a gap
   */
  claim(fence: Fence, process: string, silentMs: number): Promise<Claimed | RemoteOwner>;
  /** Returns the owner of a namespace, if it is another process whose lease has not expired. */
  ownerOf(name: string, process: string): Promise<RemoteOwner | null>;
  claimsOf(process: string): Promise<readonly (Fence & { readonly writes: number })[]>;
  /**
   * Applies a change durably and sets the write count to `number`, if the token matches and the count is `number` or
   * one less. Returns whether it did.
   */
  write(fence: Fence, number: number, change: FencedChange): Promise<boolean>;
  /** @param query null to read only the fence */
  read(name: string, query: RecordQuery | null): Promise<FencedReading>;
  /** Frees a namespace, or with `discard` deletes it, if the token matches. */
  release(fence: Fence, how: 'keep' | 'discard'): Promise<void>;
  /** Lists the active namespaces that are free, or whose owner's lease has expired. */
  activeNames(process: string): Promise<readonly string[]>;
  /** See `WakeIndex`. */
  namesToWake(until: number, process: string): Promise<readonly string[]>;
  nextWakeAt(): Promise<number | null>;
  listGroups(): Promise<readonly CatalogEntry[]>;
  countGroups(owner?: string | null): Promise<number>;
  /** Disconnects. Pending steps throw `Unanswered`. */
  close(): Promise<void>;
}
