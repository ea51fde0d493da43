/**
 * The contract of a host's database: the key of the host, the groups that it has members of, and a store for each.
 * IndexedDB, LevelDB and memory implement it.
 */
import { reader, type Reader } from '../arguments.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { AccessSecret } from '../identity/derived-keys.ts';
import type { Generation } from '../identity/group-generation.ts';
import type { GroupKeys } from '../identity/stored-keys.ts';
import type { HostIdentity } from '../identity/host-keys.ts';
import type { Openings, Point } from '../identity/cloned-store.ts';
import type { GroupRoom } from '../identity/room-name.ts';
import { type GroupId, isGroupId, isMemberId } from '../ids.ts';
import type { GroupTimes } from './group-times.ts';
import type { Storage } from './storage.ts';

/** When a host last saw another member. */
export interface Sighting {
  /** The name that it showed in its presence; null for none. */
  readonly name: string | null;
  /** In milliseconds since 1970. */
  readonly at: number;
  /** Whether it was a tab of the same browser, so that its store lies on the same disk. */
  readonly isSameBrowser: boolean;
  /** How far its disk had the commands; -1 without a disk. Left out by earlier builds, and by LevelDB. */
  readonly kept?: Index;
  /** How far its store had come; left out for tabs of the first release, which do not say it. */
  readonly point?: Point;
}

/** By the ids of the members. */
export type Sightings = Readonly<Record<string, Sighting>>;

/** What a host stores of a group that it has a member of: written before the member speaks to others. */
export interface GroupRecord {
  readonly group: GroupId;
  readonly member: NodeId;
  /** The address of the signaling server through which the members find each other; null for tabs of one browser. */
  readonly signaling: string | null;
  /** The secret that opens the group. */
  readonly access: AccessSecret;
  /** The name of the group's machine; empty until a member without the application's code knows it. */
  readonly machine: string;
  /** The room that the group was last found in, if it was found in one. */
  readonly room?: GroupId;
  /** All rooms that lead to the group, as far as this host knows; with full access only. */
  readonly rooms?: readonly GroupRoom[];
  /** The recoveries that the group has had; left out for none. */
  readonly generation?: Generation;
  /** What this browser has of the keys of a group with people; left out elsewhere. */
  readonly keys?: GroupKeys;
  /** Recorded by servers, and in groups with access control. */
  readonly times?: GroupTimes;
  /** The name of the member's store; left out where that is the id of the group. */
  readonly store?: GroupId;
  /** The openings of that store; left out where the first release has opened it last. */
  readonly openings?: Openings;
  /** The store is a copy, or came back in an older state: its member does not take part (I3). */
  readonly isCopy?: boolean;
  /** The tab that runs the member writes with the durability `relaxed`. */
  readonly isRelaxed?: boolean;
  /** The other members, as this host last saw them. */
  readonly seen?: Sightings;
  /** What the application calls the group in this browser. */
  readonly name?: string;
  /** When the group was last opened here, in milliseconds since 1970. */
  readonly usedAt?: number;
}

export const aRecord: Reader = reader('the record of a group, as `groups` gives it', (given) => {
  const { group, member } = given as GroupRecord;
  return isGroupId(group) && isMemberId(member);
});

/** The name under which the database has the store of a member: for `Database.storage`. */
export const storeOf = ({ group, store = group }: Pick<GroupRecord, 'group' | 'store'>): GroupId => store;

export type GroupChange = Partial<Omit<GroupRecord, 'group'>>;

/** Identity and stores lie in one database, so that a host never loses only one of them. */
export interface Database extends HostIdentity {
  /** All groups but those whose record is damaged. */
  groups(): Promise<readonly GroupRecord[]>;
  /**
   * Null for a group that is not there.
   * @throws RaftError STORAGE_CORRUPT for one whose record is damaged
   */
  group(group: GroupId): Promise<GroupRecord | null>;
  /** @throws RaftError when the group is there already */
  addGroup(record: GroupRecord): Promise<void>;
  updateGroup(group: GroupId, change: GroupChange): Promise<void>;
  /** Deletes the record of a group, and the store under its id. */
  removeGroup(group: GroupId): Promise<void>;
  /** How many commands wait in the outboxes of a group. @param store see `storeOf` */
  waiting(group: GroupId, store: GroupId): Promise<number>;
  /** @param store see `storeOf` */
  storage(store: GroupId): Storage;
  /**
   * Resolves when a store contains all that its member in this process has acknowledged, including the commit index.
   * The member may be open or may just have closed. Never rejects: the member reports write errors.
   * @param store see `storeOf`; all stores if omitted
   */
  flush?(store?: GroupId): Promise<void>;
  /** Closes the database and its stores. Another process or tab may open it once this has resolved. */
  close(): Promise<void>;
}
