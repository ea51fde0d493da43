/** The calls of a backend at the owner of a namespace: find the namespace's group, create it, store invite keys. */
import type { Index, NodeId, PersistentState } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { KeyBytes } from '../../identity/host-keys.ts';
import { type GroupId, hostOf } from '../../ids.ts';
import { statelessName } from '../../machine/define/stateless-machine.ts';
import { backendOwner, type InviteKeys } from '../hosting/catalog/group-index.ts';
import type { ServerDeps } from '../hosting/groups/server-deps.ts';
import { lastIndexOf, readStore } from '../hosting/recovery/store-replay.ts';
import { committedPart } from '../../storage/cross-tab-database.ts';
import { recordBytes } from '../../storage/record-format.ts';
import type { GroupRecord } from '../../storage/database.ts';
import { storeNewMember } from '../../storage/new-member.ts';
import { inheritedRights } from './inherited-rights.ts';

/**
 * What a backend needs in order to replicate a group. It contains the namespace's private key and the group's secrets.
 */
export interface FoundGroup {
  readonly kind: 'found';
  readonly hostKey: KeyBytes;
  readonly record: GroupRecord;
  /** The voters of the generation's first configuration, which is not in the log. Empty once it has changed. */
  readonly firstVoters: readonly NodeId[];
  /** Whether a backend has created the group, rather than a page. */
  readonly isOwned: boolean;
  /** The index of the restored state, if the group awaits recovery. */
  readonly restoredIndex?: Index;
  /** Whether a rollback has stopped the server's member (I3), so that it serves no entries until the recovery. */
  readonly isRolledBack?: true;
  /** Whether the server needs a snapshot, which the backend should supply. */
  readonly wantsSnapshot?: true;
  /** The committed content of a rolled-back store. Only `readRolledBack` returns it. */
  readonly stored?: { readonly state: PersistentState; readonly snapshot: readonly Uint8Array[] };
}

/** A namespace without a group. */
export interface EmptyNamespace {
  readonly kind: 'empty';
  /** The key with which a new group must be created. */
  readonly hostKey: KeyBytes;
  /** The operations on accounts that a new group must start with (O3). */
  readonly inherited?: readonly Uint8Array[];
}

export type GroupLookup =
  | FoundGroup
  | EmptyNamespace
  /** The namespace has groups, but not the requested one. */
  | { readonly kind: 'missing' }
  | { readonly kind: 'several'; readonly count: number }
  | { readonly kind: 'awaits-restore' }
  /** The group is being created, cannot be loaded now, or has not received the data of its page yet. */
  | { readonly kind: 'pending' };

/** The first and only member of a group that a backend has created. Its log has no snapshot. */
export interface NewGroup {
  readonly record: GroupRecord;
  readonly state: PersistentState;
}

/**
 * Looks up a group of a namespace.
 * @param id null for the group that a backend has created, or else the only one
 */
export async function findGroup(deps: ServerDeps, id: GroupId | null): Promise<GroupLookup> {
  const { index, database, groups, host, expired } = deps;
  const hostKey = await database.hostKey();
  if (id === null && index.isFreeForBackend) {
    if (expired.isReturning()) return { kind: 'pending' };
    return { kind: 'empty', hostKey, inherited: inheritedRights(await expired.table()) };
  }
  if (index.size === 0) return { kind: 'empty', hostKey };
  if (id === null && index.size > 1 && !index.hasBackendGroup) return { kind: 'several', count: index.size };
  const all = id === null ? await index.all() : [[id, await index.entry(id)] as const];
  const [group, entry] = all.find(([each]) => each === index.backendGroup) ?? all[0] ?? [];
  if (group === undefined || !entry) return { kind: id === null ? 'pending' : 'missing' };
  if (entry.restore === 'awaited') return { kind: 'awaits-restore' };
  const stored = await database.group(group);
  const isOwned = entry.owner === backendOwner;
  if (stored === null || stored.machine === statelessName) {
    const isAbandoned = isOwned && entry.usedAt !== null && entry.restore === undefined && !groups.isInUse(group);
    if (isAbandoned) await removeUnstored(deps, group);
    return { kind: 'pending' };
  }
  const hosted = await groups.load(group);
  // Loading can replace the member, and waits for a recovery that is running.
  const loaded = await database.group(group);
  const configuration = host.replicaOf(group)?.member.configuration;
  if (configuration === undefined || loaded === null) return { kind: 'pending' };
  const firstVoters = configuration.version === 0 ? configuration.voters : [];
  const isRolledBack = hosted?.isClone === true;
  const restoredIndex = isRolledBack || groups.awaitsRecovery(group) ? hosted?.group.status().member.commit : undefined;
  const { member, access, machine, generation = [], rooms = [], keys } = loaded;
  const record: GroupRecord = {
    group,
    member,
    access,
    machine,
    generation,
    rooms,
    signaling: null,
    ...(keys && { keys: { cameBy: null, made: await index.inviteKeys(group), secrets: keys.secrets } }),
  };
  return {
    kind: 'found',
    hostKey,
    record,
    firstVoters,
    isOwned,
    ...(restoredIndex !== undefined && { restoredIndex }),
    ...(isRolledBack && { isRolledBack }),
    ...(restoredIndex === undefined && hosted?.intake.isWanted === true && { wantsSnapshot: true }),
  };
}

/** Like `findGroup`, and adds the content of a rolled-back store. */
export async function readRolledBack(deps: ServerDeps, id: GroupId): Promise<GroupLookup> {
  const found = await findGroup(deps, id);
  if (found.kind !== 'found' || !found.isRolledBack) return found;
  const record = await deps.database.group(id);
  const log = record?.member === found.record.member ? await readStore(deps.database, record) : null;
  if (log === null) return { kind: 'pending' };
  // A server persists its commit index late.
  const { hardState } = log.state;
  const commit = Math.max(hardState.commit, Math.min(found.restoredIndex ?? 0, lastIndexOf(log)));
  const state = committedPart({ ...log.state, hardState: { ...hardState, commit } });
  const snapshot: Uint8Array[] = [];
  for (let at = 0; at < (state.snapshot?.bytes ?? 0); at += recordBytes) snapshot.push(await log.read(at, recordBytes));
  return { ...found, stored: { state, snapshot } };
}

/**
 * Stores a backend's new group as the only one of a namespace. The group exists once its record is written, which is
 * the last step. The next start removes an index entry without a record.
 * @returns false if the namespace has a group, or another host key than the creator has used
 */
export async function createGroup(deps: ServerDeps, { record, state }: NewGroup): Promise<boolean> {
  const { index, database, groups, host, clock, expired, settings } = deps;
  const { group, keys } = record;
  const predecessor = expired.group;
  if (hostOf(record.member) !== database.host) return false;
  const isCreated = await groups.whileUnloaded(group, async () => {
    const usedAt = Math.max(0, Math.floor(clock.wallTime()));
    const entry = { owner: backendOwner, usedAt, ...(predecessor && { createdThrough: state.entries.at(-1)?.index }) };
    if (!(await index.addIf(() => index.isFreeForBackend && !expired.isReturning(), record, entry))) return false;
    try {
      await index.addInviteKeys(group, keys?.made ?? [], { isPostponed: true });
      await host.restore(async (stores) => {
        const stored = { ...record, ...(keys && { keys: { ...keys, made: [] } }) };
        await database.inOneBatch(group, 'added', () => storeNewMember(stores, stored, state));
        return record;
      });
      return true;
    } catch (error) {
      if ((await database.group(group)) === null) await index.remove(group);
      throw error;
    }
  });
  // Write the manifest now, so that a server that loses its disk does not create the group again.
  if (isCreated) await deps.backups?.updateManifest(group);
  if (isCreated && predecessor !== null) {
    const restart = `the group ${predecessor.id} has expired, so \`open\` has created the empty group ${group}`;
    settings.logProblem('expiry', `${restart}. Until that is used, a browser can bring the expired one back`);
  }
  return isCreated;
}

/** Removes the entry of a failed creation, or of an expired group whose browser has left without sending any data. */
function removeUnstored(deps: ServerDeps, group: GroupId): Promise<void> {
  const { index, database, groups, host } = deps;
  return groups.whileUnloaded(group, async () => {
    const record = await database.group(group);
    if ((await index.entry(group))?.restore !== undefined) return;
    if (record !== null) {
      if (!index.former.has(group) || (await readStore(database, record)) !== null) return;
      await host.forget(group);
    }
    await index.remove(group);
  });
}

/** Persists the keys of invites that a backend has generated, so that every replica can build their links. */
export async function storeInviteKeys({ index, backups }: ServerDeps, group: GroupId, keys: InviteKeys): Promise<void> {
  if ((await index.entry(group)) === null) throw new RaftError('NO_SUCH_GROUP', 'the group was deleted');
  await index.addInviteKeys(group, keys);
  backups?.groupChanged(group);
}
