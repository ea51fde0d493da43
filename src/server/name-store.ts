/** The interface of the storage behind a server: a database for each name, which one process owns at a time. */
import type { ServerKey } from '../features/server/server-public-key.ts';
import type { GroupId } from '../ids.ts';
import type { IndexEntry } from '../node/serve/group-index.ts';
import type { LevelDatabase } from '../storage/leveldb.ts';

/** This process's ownership of a name. */
export interface Claim {
  readonly database: LevelDatabase;
  /**
   * Records whether `onOpen` may have unfinished work for the name. The record is durable before any later write to
   * `database`, and outlives the claim.
   */
  markActive(isActive: boolean): Promise<void>;
  /**
   * Closes the database and gives up the name.
   * @param how `discard` also deletes the database, which has nothing worth keeping
   */
  release(how: 'keep' | 'discard'): Promise<void>;
}

/** A group in the catalog of a store. */
export interface CatalogEntry extends IndexEntry {
  readonly name: string;
  readonly group: GroupId;
}

export interface NameStore {
  /** Whether the empty name is open for as long as the server runs. `countGroups` then leaves out its groups. */
  readonly hasPermanentRoot: boolean;
  /** The number of synced writes since the store was opened. */
  readonly syncs: number;
  /** Returns the key that all names share. A new store adopts the result of `create`. */
  serverKey(create: () => Promise<ServerKey>): Promise<ServerKey>;
  /** Takes ownership of a name, and creates its database if necessary. A process claims a name once at a time. */
  claim(name: string): Promise<Claim>;
  /** Lists the names that are marked with `markActive`, and that no running process owns. */
  activeNames(): Promise<readonly string[]>;
  /** Lists the groups of all names, without claiming any. */
  listGroups(): Promise<readonly CatalogEntry[]>;
  /** Counts the groups that an owner has registered in all names, or without `owner` all groups. */
  countGroups(owner?: string | null): Promise<number>;
  close(): Promise<void>;
}
