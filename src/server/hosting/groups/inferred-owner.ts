/**
 * Rebuilds the record of a backend's namespace (O1) where it is missing: after a lost disk, and in the store of a
 * released server. The evidence is a backup's manifest, or a table of accounts whose backend has this namespace's host
 * key.
 */
import { noInviteKey } from '../../../features/access-control/keys/invite-key.ts';
import type { AccessTable } from '../../../features/access-control/table/access-table.ts';
import { deriveTopic } from '../../../identity/derived-keys.ts';
import type { GroupId, HostId } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type { BackupFolder, Manifest } from '../backup/backup-folder.ts';
import { CarriedRights, withoutNames } from '../recovery/carried-rights.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';
import { checkpointOfStore } from '../recovery/store-replay.ts';
import { backendOwner, type GroupIndex, type IndexEntry } from '../catalog/group-index.ts';

/** A group that has expired or was deleted. */
interface Trace {
  readonly group: GroupId;
  readonly isOfBackend: boolean;
  readonly topic: string | null;
  readonly usedAt: number;
}

/** Returns the table of a checkpoint if it has accounts, and `host` is their backend. Otherwise returns null. */
export function tableOwnedBy(host: HostId, checkpoint: RightsCheckpoint | null): AccessTable | null {
  const table = checkpoint?.table ? new CarriedRights(checkpoint.table) : null;
  return table !== null && table.authorOf(host)?.id === table.backend ? table : null;
}

async function adopt(index: GroupIndex, name: string, traces: readonly Trace[]): Promise<void> {
  const isDeleted = ({ group }: Trace): boolean => index.tombstones.has(group);
  // Pages may have taken a namespace after a deletion: always the empty one, and any other from a server before 0.4.
  const hasPageGroups = index.size > 0 || traces.some((trace) => !trace.isOfBackend && !isDeleted(trace));
  const isLeftToPages = !index.hasBackendGroup && hasPageGroups;
  for (const trace of traces.toSorted((one, other) => one.usedAt - other.usedAt)) {
    if (!trace.isOfBackend || index.former.has(trace.group)) continue;
    const isGivenUp = name === '' ? isDeleted(trace) || isLeftToPages : isDeleted(trace) && isLeftToPages;
    if (!isGivenUp) await index.former.add(trace.group, trace.topic);
  }
}

/** Records the backend's groups that a backup folder lists as expired or deleted. */
export async function adoptManifests(
  index: GroupIndex,
  name: string,
  manifests: ReadonlyMap<GroupId, Manifest | null>,
): Promise<void> {
  if (index.former.size > 0 || ![...manifests.values()].some((one) => one?.owner === backendOwner)) return;
  const traces: Trace[] = [];
  for (const [group, manifest] of manifests) {
    if (manifest === null || !(manifest.isDeleted || index.tombstones.has(group))) continue;
    const { owner, access, usedAt, checkpoint, isDeleted } = manifest;
    const isOfBackend = owner === backendOwner;
    const hasExpired = isOfBackend && isDeleted && !index.tombstones.has(group);
    if (hasExpired) await index.retainCheckpoint(group, checkpoint && withoutNames(checkpoint));
    traces.push({ group, isOfBackend, topic: await deriveTopic(group, access), usedAt: usedAt ?? 0 });
  }
  await adopt(index, name, traces);
}

/** Finds the backend's groups in the database of a namespace that has no record of them. Skips what it cannot read. */
export async function inferOwner(
  database: LevelDatabase,
  index: GroupIndex,
  name: string,
  folder: BackupFolder | null,
): Promise<void> {
  if (name === '' || index.isBackendName) return;
  const entries = new Map(await index.all());
  const traces: Trace[] = [];
  for (const group of await index.checkpointedGroups()) {
    const table = tableOwnedBy(database.host, await index.checkpoint(group).catch(() => null));
    const manifest = entries.size > 0 ? null : await folder?.manifest(group).catch(() => null);
    const isOfBackend = table !== null || manifest?.owner === backendOwner;
    const topic = manifest ? await deriveTopic(group, manifest.access) : null;
    const usedAt = manifest?.usedAt ?? Math.max(0, ...(table?.users.map(({ lastSeen }) => lastSeen) ?? []));
    if (!entries.has(group)) traces.push({ group, isOfBackend, topic, usedAt });
    else if (isOfBackend) await index.update(group, { owner: backendOwner });
  }
  for (const [group, entry] of entries) {
    const checkpoint = await replayIfDoubtful(database, group, entry).catch(() => null);
    if (checkpoint === null) continue;
    const isOfBackend = tableOwnedBy(database.host, checkpoint) !== null;
    await index.update(group, isOfBackend ? { owner: backendOwner } : { isOwnerVerified: true });
  }
  await adopt(index, name, traces);
}

/** Replays an access-controlled group that the server has joined without an invite, as after an expiry or an import. */
async function replayIfDoubtful(
  database: LevelDatabase,
  group: GroupId,
  { isOwnerVerified }: IndexEntry,
): Promise<RightsCheckpoint | null> {
  const record = isOwnerVerified ? null : await database.group(group);
  if (record?.keys === undefined || (record.keys.cameBy ?? noInviteKey) !== noInviteKey) return null;
  return checkpointOfStore(database, record);
}
