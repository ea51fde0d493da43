/**
 * Replaces this host's member with a new one: to force-recover the group into a new generation, or because the member's
 * store is a clone or belongs to an earlier generation. The new state is written to a separate store, and a single
 * update of the group's record then switches to it. A crash therefore leaves either the old member or the new one. The
 * member must be stopped first.
 */
import { bootstrapConfiguration, configurationIn } from '../../core/configuration.ts';
import { emptyState } from '../../core/initial-state.ts';
import type { Entry, Index, PersistentState } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { deleteStored } from '../../host/delete-stored.ts';
import { generationOfLog, yieldedGeneration } from '../../host/log-generation.ts';
import { newAccess } from '../../identity/derived-keys.ts';
import { copiedFrom, type Generation, type Recovery, sharedLength } from '../../identity/group-generation.ts';
import { type HostIdentity, hostSigner } from '../../identity/host-keys.ts';
import { serverKeyOf } from '../../identity/invite.ts';
import { switchedYield } from '../../identity/pending-yield.ts';
import { signGeneration } from '../../identity/recovery-proof.ts';
import type { GroupId, RandomBytes } from '../../ids.ts';
import type { CommittedState } from '../../storage/cross-tab-database.ts';
import { type Database, type GroupChange, type GroupRecord, storeOf } from '../../storage/database.ts';
import { newGroupId, newMemberId, type SnapshotReader, storeNewMember, writeMember } from '../../storage/new-member.ts';
import { withAllCommitted } from '../../storage/restore-backup.ts';
import type { CopyCause, LostEntries } from '../../storage/retained-log.ts';
import { loadFrom, resultOf, type Storage, type StoredDigest } from '../../storage/storage.ts';

/** The state in a backup file or store. Its log may extend beyond its commit index. */
export interface Backup extends CommittedState {
  /** The generation in which the backup was made. */
  readonly generation: Generation;
}

/** A recovery, and the commands to append after it. A null command becomes a no-op entry. */
export interface RecoveryStep {
  readonly id: GroupId;
  /** @param last the last index of the log before these commands */
  commands?(member: GroupRecord['member'], last: Index): readonly (Uint8Array | null)[];
}

/** The data from which a server starts a new generation. */
export interface GenerationSource extends Backup {
  /** The newest known generation of the group, which the new generation succeeds. Defaults to the local generation. */
  readonly follows?: Generation;
  /** The bans that stay in force. Defaults to those of the member's store. */
  readonly banned?: readonly string[];
  /** The recoveries to add, in order. By default, one without commands. */
  readonly steps?: readonly RecoveryStep[];
  /** The host that signs the recoveries. Defaults to this one. */
  readonly signer?: HostIdentity | undefined;
}

/**
 * Force-recovers a group: starts a new generation from the member's whole log, with a new member as the only voter.
 * Entries not known to be committed are retained, because a lost member may have acknowledged them.
 * @param backup the state to start from instead of the member's store
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export async function forceNewGeneration(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  backup?: GenerationSource,
): Promise<void> {
  // Re-read the record: since the group was opened, access control may have been enabled or the generation changed.
  const latest = (await database.group(record.group)) ?? record;
  const { keys } = latest;
  // A host that has yielded in a split, but never reached the survivor, continues its own side again (M25).
  const generation = switchedYield(latest)?.from ?? yieldedGeneration(latest) ?? latest.generation ?? [];
  await replace(database, latest, random, async (stored, member) => {
    const { state, read } = backup ?? { state: stored };
    const { index, term } = state.entries.at(-1) ?? state.start;
    const only = { ...bootstrapConfiguration([member]), banned: backup?.banned ?? configurationIn(stored).banned };
    // A stale store lacks the later recoveries, as a backup does.
    const ofLog = backup?.generation ?? generationOfLog(latest);
    let next = recoveriesBefore({ index, term }, backup?.follows ?? generation, ofLog);
    const added: Entry[] = [];
    for (const step of backup?.steps ?? [{ id: newGroupId(random) }]) {
      const recovery = { id: step.id, index: index + added.length, term };
      next = keys
        ? await signGeneration(await hostSigner(backup?.signer ?? database), record.group, next, recovery)
        : [...next, recovery];
      for (const data of step.commands?.(member, recovery.index) ?? []) {
        added.push({
          index: index + added.length + 1,
          term,
          kind: data ? 'command' : 'empty',
          data: data ?? new Uint8Array(0),
        });
      }
    }
    return {
      ...(read && { read }),
      state: withAllCommitted({ ...state, entries: [...state.entries, ...added] }, only),
      generation: next,
    };
  });
}

/**
 * Replaces this host's member with a new one that has the state in `backup` and is not yet in any
 * configuration.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export function replaceMember(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  backup: Backup,
): Promise<void> {
  return replace(database, record, random, () => Promise.resolve(backup));
}

/** Returns the fields that move a record to another generation, while its store stays where it is. */
export function leavingStoreBehind(record: GroupRecord, generation: Generation): GroupChange {
  const { member } = record;
  const ofLog = generationOfLog(record);
  const staleLog = { member, recoveries: sharedLength(ofLog, generation) };
  // A rollback moves the recoveries that its file lacks, but the log's signatures depend on where they were.
  const isPrefix = ofLog.every(
    ({ id, index }, place) => id === generation[place]?.id && index === generation[place].index,
  );
  return { generation, staleLog, ...(!isPrefix && { yielded: { member, generation: ofLog } }) };
}

/** The decision to retain a log. */
export interface Retention {
  /** Absent if the log has yet to be compared with the group. */
  readonly lost?: LostEntries;
  readonly cause?: CopyCause;
  /** Hashes the state of the log in this tab. It stands in for the digest that a store in memory does not keep. */
  readonly digestState?: () => StoredDigest | null;
  /** Receives the id of the group that holds the log, before the member is replaced. */
  stored(kept: GroupId): Promise<void> | void;
}

/**
 * Replaces this host's member, whose store is cloned or stale, with an empty member that rejoins the group under a new
 * id. Commands that exist only in the old store are retained (rule I4).
 * @param inspectLog receives the old store's log. It returns null if the group already has all of it. Otherwise the old
 *   store is retained as a separate group.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED; the member is then unchanged
 */
export async function replaceClonedMember(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  inspectLog: (entries: readonly Entry[]) => Retention | null,
): Promise<void> {
  const preserve: PreserveStore = async (state, read, { durability, digestSlot }) => {
    const retention = inspectLog(state.entries);
    if (retention === null) return;
    const { lost, cause } = retention;
    const isLateDigest = durability === 'memory' || digestSlot === undefined;
    const digest = isLateDigest ? retention.digestState?.() : digestSlot.digest;
    const group = await storeCopy(database, record, random, { state, read, lost, digest, isLateDigest, cause });
    await retention.stored(group);
  };
  const { generation = [] } = record;
  await replace(database, record, random, () => Promise.resolve({ state: emptyState([]), generation }), preserve);
}

/** What a copy holds. */
interface CopyContent extends Pick<CommittedState, 'state' | 'read'> {
  readonly lost: LostEntries | undefined;
  readonly digest: StoredDigest | null | undefined;
  /** See `ReplacedMember.isLateDigest`. */
  readonly isLateDigest: boolean;
  readonly cause?: CopyCause | undefined;
}

/**
 * Stores a log of the group in `record` as a separate group, which is private: it has a new secret and no signaling
 * server. Resolves with its id.
 * @throws RaftError STORAGE_FAILED, QUOTA_EXCEEDED; no copy is stored then
 */
export async function storeCopy(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  { state, read, lost, digest, isLateDigest, cause }: CopyContent,
): Promise<GroupId> {
  const group = newGroupId(random);
  const member = newMemberId(database.host, random);
  const { machine, name, account } = record;
  const access = newAccess(random);
  const kept: GroupRecord = {
    group,
    member,
    access,
    machine,
    signaling: null,
    origin: { group: record.group, serverKey: serverKeyOf(record.signaling) },
    replaced: {
      ...(account !== undefined && { account }),
      ...(digest && { digest, isLateDigest }),
      ...(cause && { cause }),
    },
    ...(lost && { lost }),
    ...(name !== undefined && { name }),
    ...(record.keys && { generation: copiedFrom(record.group, generationOfLog(record)) }),
  };
  await storeNewMember(database, kept, withAllCommitted(state, bootstrapConfiguration([member])), read);
  return group;
}

/**
 * Returns the recovery history that precedes a generation started from a backup. A recovery that the backup does not
 * include has no entries in the backup's log, so it is repositioned at the end of that log.
 * @param last the last index and term of the backup's log
 * @param before the group's current generation
 * @param ofBackup the generation in which the backup was made
 */
function recoveriesBefore(
  last: Pick<Recovery, 'index' | 'term'>,
  before: Generation,
  ofBackup: Generation,
): Generation {
  const inBackup = new Map(ofBackup.map((recovery) => [recovery.id, recovery]));
  const known = new Set(before.map(({ id }) => id));
  return [
    ...before.map((recovery) => inBackup.get(recovery.id) ?? { ...recovery, ...last }),
    ...ofBackup.filter(({ id }) => !known.has(id)),
  ];
}

/** A callback that can preserve the contents of a store before the store is replaced. */
type PreserveStore = (state: PersistentState, read: SnapshotReader, storage: Storage) => Promise<void>;

async function replace(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  renew: (state: PersistentState, member: GroupRecord['member']) => Promise<Replacement>,
  preserve?: PreserveStore,
): Promise<void> {
  const before = database.storage(storeOf(record));
  try {
    const state = await loadFrom(before);
    if (state === null) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
    const { snapshot } = state;
    const member = newMemberId(database.host, random);
    const store = newGroupId(random);
    const read: SnapshotReader = (offset, length) =>
      resultOf((done) => {
        if (snapshot) before.readSnapshot(snapshot, offset, length, done);
        else done(new Uint8Array(0));
      });
    await preserve?.(state, read, before);
    const { state: next, generation, read: readNext = read } = await renew(state, member);
    const { spareStores = [] } = (await database.group(record.group)) ?? {};
    await database.updateGroup(record.group, { spareStores: [...new Set([...spareStores, storeOf(record), store])] });
    await writeMember(database, store, next, readNext, before.outbox);
    // This fails if another tab has taken over meanwhile, which may have deleted the new store as a leftover.
    await resultOf<null>((done) => before.write({ hardState: null, truncateFrom: null, entries: [] }, done)).catch(
      async (error: unknown) => {
        await database.removeGroup(store);
        throw error;
      },
    );
    await database.updateGroup(record.group, { member, store, generation, openings: [], isCopy: false });
  } finally {
    before.close();
  }
  // `StoreCleanup` gives other tabs time to finish reading, and also repeats a deletion that fails here.
  if (database.isCrossTab !== true) {
    await deleteStored({ database }, 'storeReplacement', record.group).catch(() => undefined);
  }
}

interface Replacement {
  readonly state: PersistentState;
  readonly generation: Generation;
  /** Reads the snapshot of `state`. Defaults to reading the old store's snapshot. */
  readonly read?: SnapshotReader;
}
