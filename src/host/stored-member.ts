/**
 * What a host has stored of a group: its member, which is loaded and deleted here. A tab that follows the member of its
 * browser begins with a copy in memory.
 */
import { emptyState } from '../core/initial-state.ts';
import type { PersistentState } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { copyRules, type Openings } from '../identity/cloned-store.ts';
import type { NodeId } from '../ids.ts';
import { type GroupRecord, storeOf } from '../storage/database.ts';
import { outboxStore } from '../storage/cross-tab-database.ts';
import { newMemberId } from '../storage/new-member.ts';
import { type Durability, loadFrom, type Storage } from '../storage/storage.ts';
import { type Platform, randomOf } from './platform.ts';

/** What a replica begins with. */
export interface StoredReplica {
  readonly record: GroupRecord;
  /** Another tab of this browser runs its member: this replica is in no configuration, and never asks to be. */
  readonly isFollower: boolean;
  readonly storage: Storage;
  readonly persistent: PersistentState;
  /** The openings of the member's store, this one included; none for a follower. */
  readonly openings: Openings;
  /** Followers only: reads the durability of the tab that now runs the member, which `storage` reports from then on. */
  readonly refreshDurability?: () => Promise<Durability>;
}

/** A new id for a replica of this browser or process. */
export function newReplicaId(platform: Pick<Platform, 'database' | 'fillRandom'>): NodeId {
  return newMemberId(platform.database.host, randomOf(platform));
}

/**
 * The member of this browser or process. I1: the mark of this opening is stored before the member speaks.
 * @throws RaftError STORAGE_CORRUPT, also for an empty store: a member that lost its vote must not come back (D9)
 * @param isOurs whether no other tab has the member meanwhile, which has stored a mark of its own
 */
export async function loadMember(
  platform: Platform,
  record: GroupRecord,
  isOurs: () => boolean = () => true,
): Promise<StoredReplica> {
  const { database, clock, shared } = platform;
  // The previous owner in this process may still be writing its commit index.
  await database.flush?.(storeOf(record));
  const storage = database.storage(storeOf(record));
  const persistent = await loadFrom(storage);
  if (persistent !== null) {
    const { openings: before = [] } = (await database.group(record.group)) ?? record;
    const [random = 0] = randomOf(platform)(1);
    const openings = copyRules.withOpening(before, persistent.hardState.commit, clock.wallTime(), random);
    const isRelaxed = shared?.durability === 'relaxed';
    const change = isRelaxed === (record.isRelaxed ?? false) ? { openings } : { openings, isRelaxed };
    if (isOurs()) await database.updateGroup(record.group, change);
    return { record, isFollower: false, storage, persistent, openings };
  }
  throw new RaftError('STORAGE_CORRUPT', 'the store of this member is missing: call forgetGroup, then rejoin');
}

/**
 * A replica that follows the member, and begins with what that has stored.
 * @param isEmpty whether it begins with nothing: the store is a copy (I3)
 * @throws RaftError NOT_SUPPORTED when the page cannot load the code for it
 */
export async function newFollower(platform: Platform, record: GroupRecord, isEmpty = false): Promise<StoredReplica> {
  const { shared } = platform;
  const stored = (await shared?.database.group(record.group)) ?? record;
  const committed = isEmpty ? null : ((await shared?.database.committed(storeOf(stored))) ?? null);
  let durability = followerDurability(shared, stored);
  const refreshDurability = async (): Promise<Durability> => {
    durability = followerDurability(shared, (await shared?.database.group(record.group)) ?? stored);
    return durability;
  };
  const { copiedStorage } = await platform.linkedCode.load();
  const storage = await copiedStorage(committed, () => durability);
  const persistent = (await loadFrom(storage)) ?? emptyState([]);
  const own = { ...stored, member: newReplicaId(platform) };
  return { record: own, isFollower: true, storage, persistent, openings: [], refreshDurability };
}

/** D12: the tab that runs the member writes the log, so its level applies, whatever this tab has requested. */
function followerDurability(shared: Platform['shared'], { isRelaxed = false }: GroupRecord): Durability {
  if (shared === undefined) return 'memory';
  if (shared.durability === 'unknown' || shared.durability === 'memory') return shared.durability;
  return isRelaxed ? 'relaxed' : 'strict';
}

/** Deletes the record of a group with all stores of its members, and all outboxes. */
export async function forgetMember(
  { database, shared }: Pick<Platform, 'database' | 'shared'>,
  { group, store }: Pick<GroupRecord, 'group' | 'store'>,
): Promise<void> {
  for (const number of (await shared?.database.outboxes(group)) ?? []) {
    await database.removeGroup(outboxStore(group, number));
  }
  await database.removeGroup(group);
  if (store !== undefined) await database.removeGroup(store);
}
