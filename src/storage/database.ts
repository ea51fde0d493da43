/**
 * The `Database` interface: a host's key, the records of its groups, and a store for each group. It is implemented on
 * IndexedDB, on LevelDB and in memory.
 */
import { validator, type Validator } from '../arguments.ts';
import type { Entry, Index, NodeId, PersistentState } from '../core/types.ts';
import type { AccessSecret } from '../identity/derived-keys.ts';
import type { Generation } from '../identity/group-generation.ts';
import type { GroupKeys } from '../identity/stored-keys.ts';
import type { HostIdentity } from '../identity/host-keys.ts';
import type { Openings, Point } from '../identity/cloned-store.ts';
import type { GroupRoom } from '../identity/group-room.ts';
import type { SignOutNotice } from '../identity/sign-out-notice.ts';
import { type GroupId, type HostId, type PersonId, isGroupId, isMemberId } from '../ids.ts';
import type { ErasureMark } from './erasure-mark.ts';
import type { GroupIdentities } from './group-identities.ts';
import type { GroupTimes } from './group-times.ts';
import type { HistoryStore } from './history-store.ts';
import type { DatabaseUser } from './indexeddb/indexeddb-connection.ts';
import type { KeptTable } from './kept-table.ts';
import type { Authorship, LostEntries, ReplacedMember, RetainedLog } from './retained-log.ts';
import type { KnownSide } from '../identity/known-side.ts';
import type { PendingYield } from '../identity/pending-yield.ts';
import type { Rival } from '../identity/rival.ts';
import { loadFrom, type Storage, type StoredDigest, type WriteOptions } from './storage.ts';

/** What a host remembers about the last time it was connected to another member. */
export interface Sighting {
  /** The `name` field of the member's presence value; null if there was none. */
  readonly name: string | null;
  /** When the member was last seen, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** Whether the member was a tab of the same browser, and therefore stored on the same disk. */
  readonly isSameBrowser: boolean;
  /** Set if the member is always on and log-only, as a server is. Absent in older records. */
  readonly isServer?: true;
  /**
   * The last log index that the member is believed to have applied and stored; -1 if it stores data only in memory.
   * Absent in older records.
   */
  readonly kept?: Index;
  /**
   * The latest incarnation id (new each time a store is opened) and commit index seen from the member's store. A store
   * that later turns out to be behind them was cloned or rolled back. Absent if the member reported none, as in release
   * 0.1.
   */
  readonly point?: Point;
  /**
   * The last term that the member has led as a server. It has stored every entry of that term that it has sent (I8).
   * @internal
   */
  readonly ledTerm?: number;
  /**
   * The last term in which the member has reported that it leads. It has every committed entry up to that term. Unlike
   * `ledTerm`, this promises nothing about uncommitted entries.
   * @internal
   */
  readonly electedIn?: number;
}

/** The last sighting of each member, keyed by member id. */
export type Sightings = Readonly<Record<string, Sighting>>;

/** The metadata that a host stores for each of its groups. It is persisted before the member sends any message. */
export interface GroupRecord {
  /** The group's id. */
  readonly group: GroupId;
  /** The id of this host's member. */
  readonly member: NodeId;
  /** The URL of the group's signaling server; null if the group is limited to the tabs of one browser. */
  readonly signaling: string | null;
  /**
   * The checksums of addresses from which the group's server has moved. An invite with such an address is outdated.
   * @internal
   */
  readonly formerAddresses?: readonly number[];
  /** The secret that grants access to the group. */
  readonly access: AccessSecret;
  /** The name of the group's machine. Empty on a log-only member that has not learned it yet. */
  readonly machine: string;
  /** The id of the room through which the group was last found, if any. */
  readonly room?: GroupId;
  /** All known rooms that resolve to this group. Stored only by members with full access. */
  readonly rooms?: readonly GroupRoom[];
  /** The group's history of forced recoveries; absent if there were none. */
  readonly generation?: Generation;
  /** This browser's keys for an access-controlled group; absent for other groups. */
  readonly keys?: GroupKeys;
  /**
   * The local wall-clock times of the last commands and of invite expiry. Recorded by servers and in access-controlled
   * groups.
   * @internal
   */
  readonly times?: GroupTimes;
  /** The group time minus this host's wall-clock time, in milliseconds, when it last had a leader. @internal */
  readonly timeOffset?: number;
  /** Recorded in a group without a server (C18). @internal */
  readonly idleTime?: IdleTime;
  /** The name of the member's store; absent if it equals the group id. */
  readonly store?: GroupId;
  /**
   * The old and the new store of a recovery, recorded before it writes, so that a crash leaves no store without a name.
   * All but `store` are to be deleted.
   * @internal
   */
  readonly spareStores?: readonly GroupId[] | undefined;
  /**
   * The store's recent incarnations: one id and commit index for each time it was opened, used to detect a cloned
   * store. Absent or empty until a release that records them has opened the store.
   */
  readonly openings?: Openings;
  /** Whether the store was found to be cloned or rolled back, so that its member must not participate (rule I3). */
  readonly isCopy?: boolean;
  /**
   * The length that `generation` had when the stale store of `member` was last written. The signatures in its log are
   * valid only in that generation. Ignored once the member has been replaced.
   * @internal
   */
  readonly staleLog?: { readonly member: NodeId; readonly recoveries: number };
  /**
   * The generation in which the store of `member` was written, if `generation` does not start with it: this host has
   * yielded to another side of a split, or a rollback has moved a recovery. It takes the place of `staleLog`, and is
   * ignored once the member has been replaced.
   * @internal
   */
  readonly yielded?: { readonly member: NodeId; readonly generation: Generation };
  /** The peers that were last seen on another side of a split, and the servers that decide it (M24). @internal */
  readonly rivals?: readonly Rival[];
  /** The sides of a split that ask nobody to yield (P55). @internal */
  readonly sides?: readonly KnownSide[];
  /** The user's decision to give up this side of a split (M25). @internal */
  readonly yielding?: PendingYield | undefined;
  /**
   * The logs of members that a recovery has replaced, whose losses the application has yet to learn of.
   * @internal
   */
  readonly retainedLogs?: readonly RetainedLog[];
  /** The number of recoveries whose rerun commands the application has received (I13). @internal */
  readonly reportedRecoveries?: number;
  /** For a retained log, the group that has lost it and that group's server, whose sign-out deletes it. @internal */
  readonly origin?: { readonly group: GroupId; readonly serverKey: string | null };
  /** For a retained log, what the group lacked when it was compared with it. @internal */
  readonly lost?: LostEntries;
  /** For a retained log, what its member had. Releases before 1.0 have not recorded it. @internal */
  readonly replaced?: ReplacedMember;
  /** For a retained log, the offers about which its user has decided. @internal */
  readonly decided?: readonly Authorship[];
  /**
   * Whether the member started empty and may not have finished its first download. Earlier releases do not set it.
   * @internal
   */
  readonly isIncomplete?: boolean;
  /** The last command from before its arrival that the member has run as a newcomer (K28). @internal */
  readonly replayedThrough?: number;
  /** Whether this host has created the group, and so becomes its owner if it gains roles (P58). @internal */
  readonly isCreator?: boolean;
  /** No command waits for one that another tab has made up to this time, in Unix milliseconds (D22). @internal */
  readonly overtakenThrough?: number | undefined;
  /** Whether the store's latest owner writes with `relaxed` durability. */
  readonly isRelaxed?: boolean;
  /** When this host last saw each of the other members. */
  readonly seen?: Sightings;
  /** The sign-outs of other members (V11). @internal */
  readonly signOuts?: readonly SignOutNotice[];
  /** When this store first had each browser as a member, by host id, in Unix milliseconds (V14). @internal */
  readonly memberSince?: Readonly<Record<string, number>>;
  /** The local name set with `group.rename`. */
  readonly name?: string;
  /** When the group was last opened on this host, in milliseconds since the Unix epoch. */
  readonly usedAt?: number;
  /** The application's user for whom this host has joined the group; absent without an account. @internal */
  readonly account?: PersonId;
  /**
   * Whether a page has called `trackSync`, so that restored commands are kept if they fail before that call. @internal
   */
  readonly keepsFailures?: boolean;
  /** Whether a tracker has had `onResult`, so that only an open page may send commands. @internal */
  readonly reportsResults?: boolean;
  /** What this host knows of the erasures of a group with accounts (P45). @internal */
  readonly erasure?: ErasureMark;
  /** Whether an erasure has deleted unsaved work, and the user has yet to dismiss the notice. @internal */
  readonly hasErasedWork?: boolean;
  /** The key of the stored state while it is known to differ from the group's, and has not been replaced. @internal */
  readonly divergentState?: string | undefined;
  /** The last time that this host has given up a state for the group's (C32). @internal */
  readonly lastDivergence?: Replacement;
  /** The last time that a replay has reached another state than this host had (C19). @internal */
  readonly lastReplayDifference?: Replacement;
  /** The ids of those of these two whose notice the user has dismissed. @internal */
  readonly dismissedReplacements?: readonly string[];
  /** The personal links that this host has begun to create, and has not given to its user. @internal */
  readonly unreceivedLinks?: readonly HostId[];
}

/** The replacement of a state by a different one. */
export interface Replacement {
  /** Identifies the difference, by log index and digests. */
  readonly key: string;
  /** The wall-clock time until which this host had the earlier state, in Unix milliseconds. */
  readonly at: number;
}

/** For how long a group has been open since its last command. */
export interface IdleTime {
  /** The applied index at the measurement. */
  readonly index: number;
  /** The group time of that command. */
  readonly lastTime: number;
  readonly elapsedMs: number;
}

export const validateGroupRecord: Validator = validator('a group record, as returned by `groups()`', (given) => {
  const { group, member } = given as GroupRecord;
  return isGroupId(group) && isMemberId(member);
});

/** Returns the name of the store of a group's member, for use with `Database.storage`. */
export const storeOf = ({ group, store = group }: Pick<GroupRecord, 'group' | 'store'>): GroupId => store;

/** The fields of a `GroupRecord` to update. */
export type GroupChange = Partial<Omit<GroupRecord, 'group'>>;

/** All that a store has, except for its outbox. */
export interface WholeLog {
  readonly state: PersistentState;
  readonly read: (offset: number, length: number) => Promise<Uint8Array>;
  readonly digest?: StoredDigest | null;
}

/** A host's persistent data. Its identity and its stores share one database, so that neither can be lost alone. */
export interface Database extends HostIdentity {
  /** The table of failed commands, or the connection on which `keptTableOf` builds it. @internal */
  readonly kept?: KeptTable | DatabaseUser;
  /** Deletes a group's kept rows. Their tombstones stay. @internal */
  removeKept?(group: GroupId): Promise<unknown>;
  /** Opens a group's version history, or is the connection on which the optional code builds it. @internal */
  readonly history?: ((group: GroupId) => HistoryStore) | DatabaseUser;
  /** The keys of single groups. Without them, a sign-out keeps the browser's user. @internal */
  readonly groupIdentities?: GroupIdentities;
  /** Returns the records of all groups, skipping corrupt ones. */
  groups(): Promise<readonly GroupRecord[]>;
  /**
   * Returns a group's record, or null if the group is not stored.
   * @throws RaftError STORAGE_CORRUPT if the record is corrupt
   */
  group(group: GroupId): Promise<GroupRecord | null>;
  /**
   * Stores the record of a new group.
   * @throws RaftError if the group is already stored
   */
  addGroup(record: GroupRecord): Promise<void>;
  /**
   * Stores the record of a new group and its member's initial state in one atomic write. Returns false if the group is
   * already stored or its store has been used before; the caller must then delete both first.
   * @internal
   */
  addMember?(record: GroupRecord, state: Omit<PersistentState, 'snapshot'>): Promise<boolean>;
  /** Updates fields of a group's record. Has no effect if the group is not stored. */
  updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void>;
  /** Deletes a group's record and the store named after its id. */
  removeGroup(group: GroupId): Promise<void>;
  /**
   * Deletes a store, and fences off its owner. The record, the kept rows and the history of a group with that id stay.
   * @internal
   */
  removeStore?(store: GroupId): Promise<void>;
  /** Returns the names of the stores that may have a log or a snapshot. @internal */
  storeIds?(): Promise<readonly GroupId[]>;
  /** Set if other tabs may be reading a store of this database. @internal */
  readonly isCrossTab?: true;
  /**
   * Counts the commands in a group's outboxes.
   * @param store the store's name: `GroupRecord.store`, or else the group id
   */
  waiting(group: GroupId, store: GroupId): Promise<number>;
  /**
   * Returns the `Storage` for a store.
   * @param store the store's name: `GroupRecord.store`, or else the group id
   */
  storage(store: GroupId): Storage;
  /**
   * Resolves once a store has persisted everything that its member in this process has acknowledged, including the
   * commit index. The member may be open or may have just closed. Never rejects, because the member reports write
   * errors.
   * @param store the store's name (see `storeOf`); if omitted, all stores are flushed
   */
  flush?(store?: GroupId): Promise<void>;
  /**
   * Reads a store with its uncommitted entries, without fencing off its member; null if the store is empty.
   * @internal
   */
  wholeLog?(store: GroupId): Promise<WholeLog | null>;
  /** Closes the database and its stores. Once this resolves, another process or tab can open it. */
  close(): Promise<void>;
}

/** Reads a store's log, without fencing if the database can, because the application may have opened its group. */
export async function entriesOf(database: Database, store: GroupId): Promise<readonly Entry[]> {
  const whole = await database.wholeLog?.(store);
  if (whole) return whole.state.entries;
  const storage = database.storage(store);
  const state = await loadFrom(storage).finally(() => storage.close());
  return state?.entries ?? [];
}
