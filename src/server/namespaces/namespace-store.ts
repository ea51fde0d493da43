/** The interface of the storage behind a server: a database for each namespace, which one process owns at a time. */
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { GroupId } from '../../ids.ts';
import type { IndexEntry } from '../hosting/catalog/group-index.ts';
import type { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import type { WakeRecord } from './due/wake-time.ts';

/** Opens a namespace later without a visitor, so that work that has stalled need not keep it open (Z6). */
export interface WorkAlarm {
  /** About how long the namespace has paused before the current attempt; 0 if a visitor has started it. */
  readonly waitedMs: number;
  /** Replaces the note in the namespace's database. */
  readonly wakeRecord: WakeRecord;
  /** Schedules the next attempt. The namespace stays marked as active. */
  postpone(): Promise<void>;
}

/** This process's ownership of a namespace. */
export interface Claim {
  readonly database: LevelDatabase;
  /**
   * Aborted, with an error that gives the reason, when another process owns the namespace or the store has lost writes.
   * From then on `database` rejects reads and writes. Not aborted by `release`, which must be called in either case.
   */
  readonly lost: AbortSignal;
  /**
   * Records whether `onOpen` may have unfinished work for the namespace. The record is durable before any later write
   * to `database`, and outlives the claim.
   */
  markActive(isActive: boolean): Promise<void>;
  /** Present where an open namespace is billed. */
  readonly alarm?: WorkAlarm | undefined;
  /**
   * Closes the database and gives up the namespace.
   * @param how `discard` also deletes the database, which has nothing worth keeping
   */
  release(how: 'keep' | 'discard'): Promise<void>;
}

/** Another process that owns a namespace, and whose lease has not expired. */
export interface RemoteOwner {
  readonly process: string;
  /** What it has passed to `setAddress`, such as `http://10.0.0.7:8080/sync`; null if it has not. */
  readonly address: string | null;
}

export interface ClaimOptions {
  /** Whether the owner's port refuses connections. Its lease then expires after 1 s of silence instead of 3 s. */
  readonly isOwnerUnreachable: boolean;
}

/** Reaches the other processes without the database. */
export interface LeasePeers {
  /** Wakes `peer`, and asks it for the state of the lease of `process`. Never rejects. */
  askLease(peer: RemoteOwner, process: string): Promise<'valid' | 'expired' | 'unknown'>;
}

/** A part of a server that queries the store without a request. It sends no query while `Cluster.isPaused`. */
export interface WorkSource {
  /** Returns whether work is outstanding. Called before each pause, so it can read what it needs during the pause. */
  hasWork(): Promise<boolean>;
}

/** What a shared store needs from the rest of its process. */
export interface ClusterMember {
  readonly peers: LeasePeers;
  readonly work: readonly WorkSource[];
}

/** The processes that share a store. */
export interface Cluster {
  /** The id of this process. It is random, and different after each start. */
  readonly process: string;
  /** The address that the application has configured for this process, if any. Only `setAddress` publishes it. */
  readonly configuredAddress: string | null;
  /** Why this process cannot serve, because it cannot renew its lease; otherwise null. */
  readonly problem: string | null;
  /** Whether the heartbeat is paused, because all processes are idle. A claim resumes it. */
  readonly isPaused: boolean;
  /**
   * Lets the store ask other processes to wake (H10), or to confirm that its lease has expired (H11). Call it once,
   * before the first claim.
   */
  join(member: ClusterMember): void;
  /** Resumes the heartbeats of all processes, after which `peers` is current. */
  wake(): Promise<void>;
  /** Resumes the heartbeat, and returns whether a process has a lease. Rejects if the database does not answer. */
  hasLease(process: string): Promise<boolean>;
  /** Publishes the address at which other processes reach this one, or withdraws it. Later claims wait for that. */
  setAddress(address: string | null): void;
  /** Returns the IP address from which this process connects to the database; null for a Unix socket. */
  localHost(): string | null;
  /** Returns the other process that owns a namespace, or null if none does. Claims nothing. */
  ownerOf(name: string): Promise<RemoteOwner | null>;
  /** Returns whether a process had a lease at the last heartbeat, or has been returned as an owner since. */
  isAlive(process: string): boolean;
  /** Lists the other processes that had a lease at the last heartbeat. */
  peers(): readonly RemoteOwner[];
  /** Calls `listener` after each heartbeat, including a failed one. Returns a function that removes it. */
  onHeartbeat(listener: () => void): () => void;
}

/** A group in the catalog of a store. */
export interface CatalogEntry extends IndexEntry {
  readonly name: string;
  readonly group: GroupId;
}

/** Finds namespaces by their `WakeTime`, without claiming any. Times are in Unix milliseconds. */
export interface WakeIndex {
  /**
   * Lists the namespaces whose time is at most `until`, the earliest first, unless another running process owns them.
   */
  namesToWake(until: number): Promise<readonly string[]>;
  nextWakeAt(): Promise<number | null>;
}

export interface NamespaceStore extends WakeIndex {
  /** Whether the empty namespace is always open, unless it hibernates. `countGroups` then leaves out its groups. */
  readonly hasPermanentRoot: boolean;
  /** The number of synced writes since the store was opened. */
  readonly syncs: number;
  /** Present if several processes can share the store. */
  readonly cluster?: Cluster;
  /** Returns the key that all namespaces share. A new store adopts the result of `create`. */
  serverKey(create: () => Promise<ServerKey>): Promise<ServerKey>;
  /**
   * Takes ownership of a namespace, and creates its database if necessary, unless another process owns it. A process
   * claims a namespace once at a time. A namespace that is still recorded as this process's, after a failed release,
   * can be claimed.
   */
  claim(name: string, options: ClaimOptions): Promise<Claim | RemoteOwner>;
  /** Lists the namespaces that are marked with `markActive`, and that no running process owns. */
  activeNames(): Promise<readonly string[]>;
  /** Lists the groups of all namespaces, without claiming any. */
  listGroups(): Promise<readonly CatalogEntry[]>;
  /** Counts the groups that an owner has registered in all namespaces, or without `owner` all groups. */
  countGroups(owner?: string | null): Promise<number>;
  close(): Promise<void>;
}
