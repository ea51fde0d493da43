/** Adds, loads and deletes a host's stored member of a group, and creates the in-memory store of a secondary tab. */
import { emptyState } from '../core/initial-state.ts';
import type { Index, PersistentState } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { cloneRules, type Openings, type Point } from '../identity/cloned-store.ts';
import type { Generation } from '../identity/group-generation.ts';
import type { NodeId } from '../ids.ts';
import { isLogOnly } from '../machine/log/log-command.ts';
import type { MachineStore } from '../member/member-components.ts';
import { type GroupRecord, storeOf } from '../storage/database.ts';
import type { SharedDatabase } from '../storage/cross-tab-database.ts';
import { newMemberId, storeNewMember } from '../storage/new-member.ts';
import { retainSnapshots } from '../storage/snapshot-retention.ts';
import { type Durability, loadFrom, type Storage } from '../storage/storage.ts';
import { generationOfLog } from './log-generation.ts';
import type { OpeningGroup } from './feature.ts';
import { type Platform, randomOf } from './platform.ts';
import { secondaryTabStorage } from '../storage/memory-records.ts';

/** The stored state from which a replica starts. */
export interface StoredReplica {
  readonly record: GroupRecord;
  /** Whether this is an in-memory replica that never joins the configuration, such as that of a secondary tab. */
  readonly isSecondary: boolean;
  /** See `MemberInit.isProvisional`. */
  readonly isProvisional?: boolean;
  readonly storage: Storage;
  readonly persistent: PersistentState;
  /** The generation for which the log was signed, if this host has left it by stepping down or yielding. */
  readonly staleGeneration?: Generation | undefined;
  /** The open database of a persistent machine. Defined only for the stored member. */
  readonly store?: MachineStore<unknown, never, unknown>;
  /** The incarnations of the member's store, including the current one. Empty for a secondary tab. */
  readonly openings: Openings;
  /** Re-reads the primary tab's durability level, which `storage` then reports. Defined only for a secondary tab. */
  readonly refreshDurability?: () => Promise<Durability>;
}

export interface FirstIncarnation {
  /** The incarnation that `storeEmptyMember` has just persisted, under which no replica has run. */
  readonly unused?: Point | undefined;
}

/** A machine that keeps its state in the application's database. */
export interface OpensStore {
  /** Opens that database for a stored member. If this fails, it closes the member's store. */
  readonly openStore?: (replica: StoredReplica) => Promise<StoredReplica>;
}

/** Generates a new member id for a replica of this browser or process. */
export function newReplicaId(platform: Pick<Platform, 'database' | 'fillRandom'>): NodeId {
  return newMemberId(platform.database.host, randomOf(platform));
}

/** Returns whether a member has yet to download the group. No call waits for the state of a log-only member. */
function startsDownload({ hardState, start }: PersistentState, machine: OpeningGroup['machine']): boolean {
  return hardState.commit === 0 && start.configuration.voters.length === 0 && !isLogOnly(machine.version);
}

/**
 * Returns whether this host is known to have created the group. The records of releases before 1.0.0-rc.4 do not say.
 * There, only the creator's log starts with a voter, until a recovery or a compaction replaces its start.
 */
function hasCreated({ isCreator, generation = [], member }: GroupRecord, { start }: PersistentState): boolean {
  const isFirstStart = start.index === 0 && generation.length === 0;
  return isCreator === true || (isFirstStart && start.configuration.voters.includes(member));
}

function withIncarnation(platform: Platform, before: Openings, reached: Index): Openings {
  const [random = 0] = randomOf(platform)(1);
  return cloneRules.withOpening(before, reached, platform.clock.wallTime(), random);
}

/**
 * Stores a member with an empty log together with its first incarnation, which saves `loadMember` a write.
 * @returns that incarnation, for exactly one call of `loadMember`; undefined for a log-only member
 * @throws RaftError STORAGE_FAILED, QUOTA_EXCEEDED
 */
export async function storeEmptyMember(
  platform: Platform,
  machine: OpeningGroup['machine'],
  record: GroupRecord,
  voters: readonly NodeId[],
): Promise<Point | undefined> {
  const state = emptyState(voters);
  // A server postpones a new member's writes until `loadMember` updates the record (D17), so that update must stay.
  const openings = isLogOnly(machine.version) ? [] : withIncarnation(platform, [], 0);
  const download = startsDownload(state, machine) ? { isIncomplete: true } : {};
  await storeNewMember(platform.database, { ...record, ...download, openings }, state);
  return openings[0];
}

/**
 * Loads the persistent member of this browser or process. Persists a new incarnation id before the member can send any
 * message (I1).
 * @param isOurs returns whether this tab still holds the lock. If not, the new primary's incarnation is not
 *   overwritten.
 * @throws RaftError STORAGE_CORRUPT, also for an empty store: a member that has lost its vote must not return (D9)
 */
export async function loadMember(
  { platform, machine, options, unused }: Pick<OpeningGroup, 'platform' | 'machine' | 'options'> & FirstIncarnation,
  record: GroupRecord,
  isOurs: () => boolean = () => true,
): Promise<StoredReplica> {
  const { database, shared } = platform;
  // The previous owner in this process may still be writing its commit index.
  await database.flush?.(storeOf(record));
  const storage = database.storage(storeOf(record));
  let persistent = await loadFrom(storage);
  if (persistent !== null) {
    const retain = options.snapshots?.retain;
    if (retain !== undefined) persistent = await retainSnapshots(storage, persistent, retain);
    const current = (await database.group(record.group)) ?? record;
    const { openings: before = [] } = current;
    const { hardState, entries } = persistent;
    // Every replay of a copy is compared with the state of the member that it was taken from (C19).
    if (current.replaced?.digest && storage.digestSlot) storage.digestSlot.digest = current.replaced.digest;
    // The commit index is persisted late, so peers may know that any entry of the log is committed (I2).
    const reached = Math.max(entries.at(-1)?.index ?? hardState.commit, before.at(-1)?.commit ?? 0);
    // Another tab may have taken over the new store in the meantime.
    const isPersisted = unused !== undefined && unused.mark === before.at(-1)?.mark;
    const openings = isPersisted ? before : withIncarnation(platform, before, reached);
    const isRelaxed = (shared ?? storage).durability === 'relaxed';
    const isIncomplete = startsDownload(persistent, machine) || current.isIncomplete === true;
    // A server stores the first member of its backend's group, and the catalog says whose that is.
    const isCreator = !isLogOnly(machine.version) && hasCreated(current, persistent);
    const change = {
      ...(isCreator && current.isCreator !== true && { isCreator }),
      ...(!isPersisted && { openings }),
      ...(isRelaxed !== (record.isRelaxed ?? false) && { isRelaxed }),
      ...(isIncomplete && current.isIncomplete !== true && { isIncomplete }),
    };
    if (isOurs() && Object.keys(change).length > 0) await database.updateGroup(record.group, change);
    const { replayedThrough } = current;
    const loaded = { ...record, isIncomplete, isCreator, ...(replayedThrough !== undefined && { replayedThrough }) };
    const replica = { record: loaded, isSecondary: false, storage, persistent, openings };
    return (machine as OpensStore).openStore?.(replica) ?? replica;
  }
  throw new RaftError('STORAGE_CORRUPT', 'the store of this member is missing: call forgetGroup, then rejoin');
}

/**
 * Creates the in-memory store of a secondary tab, initialized with the committed state in the member's store. A host
 * that starts with a stale store, shared or not, reads it this way too, and so enforces its permissions (P14).
 * @param isEmpty whether to start empty instead, because the member's store is stale, for example a clone (I3)
 */
export async function newSecondaryReplica(
  platform: Platform,
  record: GroupRecord,
  isEmpty = false,
): Promise<StoredReplica> {
  const { shared } = platform;
  const stored = (await shared?.database.group(record.group)) ?? record;
  // Every `RecordDatabase` has `committed`, whether or not it is shared.
  const database: Partial<SharedDatabase> = platform.database;
  const committed = isEmpty ? null : ((await database.committed?.(storeOf(stored))) ?? null);
  let durability = secondaryDurability(shared, stored);
  const refreshDurability = async (): Promise<Durability> => {
    durability = secondaryDurability(shared, (await shared?.database.group(record.group)) ?? stored);
    return durability;
  };
  const storage = await secondaryTabStorage(committed, () => durability);
  const persistent = (await loadFrom(storage)) ?? emptyState([]);
  const own = { ...stored, member: newReplicaId(platform), isCreator: hasCreated(stored, persistent) };
  const { isCopy, staleLog, member } = stored;
  // This tab replays the same log as the primary tab, so it must reach the same state (C36).
  if (committed && storage.digestSlot && isCopy !== true)
    storage.digestSlot.digest = stored.replaced?.digest ?? committed.digest ?? null;
  const staleGeneration =
    !isEmpty && isCopy === true && staleLog?.member === member ? generationOfLog(stored) : undefined;
  return { record: own, isSecondary: true, storage, persistent, staleGeneration, openings: [], refreshDurability };
}

/**
 * Returns the durability that a secondary tab reports. The primary tab writes the log, so its level applies regardless
 * of what this tab requested (D12).
 */
function secondaryDurability(shared: Platform['shared'], { isRelaxed = false }: GroupRecord): Durability {
  if (shared === undefined) return 'memory';
  if (shared.durability === 'unknown' || shared.durability === 'memory') return shared.durability;
  return isRelaxed ? 'relaxed' : 'strict';
}
