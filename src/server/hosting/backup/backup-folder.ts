/**
 * The layout of a backup folder, apart from the key files (`server-keys.ts`). Each group has:
 *
 *     GROUP.DATE.flotilla   exported stores, as `flotilla inspect --export` writes them
 *     GROUP.manifest        what a server needs besides a store, and the order in which the stores were written
 *     GROUP.deleted         a tombstone, if an operator has deleted the group: its topics, one on each line
 *
 * The manifest is one record of `storage/record-format.ts`. Release 0.2.0 wrote none, so it is always optional. The
 * dates in file names come from a clock that may have been wrong: they only order files that no manifest lists.
 */
import { join } from 'node:path';
import { decodeText } from '../../../../signaling-server/operations/text-encoding.ts';
import type { FieldReader } from '../../../encoding/field-reader.ts';
import { RaftError } from '../../../errors.ts';
import { type AccessSecret, isAccessSecret } from '../../../identity/derived-keys.ts';
import { type GroupSecret, isGroupSecret, isInvite, isInviteKey } from '../../../identity/stored-keys.ts';
import { type GroupRoom, readRooms, roomFields } from '../../../identity/group-room.ts';
import { type GroupId, isGroupId, isHostId } from '../../../ids.ts';
import { BackupFile } from '../../../storage/read-backup.ts';
import { decodeRecord, encodeRecord } from '../../../storage/record-format.ts';
import { type RightsCheckpoint, checkpointFields, readCheckpoint } from '../catalog/checkpoint.ts';
import type { InviteKeys, Rerun } from '../catalog/group-index.ts';
import { partialSuffix, readBytes, type ServerFiles, writeDurably } from '../catalog/server-files.ts';

export interface Manifest {
  readonly access: AccessSecret;
  /** A hash of the token that registered the group, or null. See `IndexEntry.owner`. */
  readonly owner: string | null;
  readonly rooms: readonly GroupRoom[];
  /** The rotating secrets of an access-controlled group; null without access control. */
  readonly secrets: readonly GroupSecret[] | null;
  /**
   * The group's latest checkpoint. It is updated whenever permissions change, so it is usually ahead of the backups.
   */
  readonly checkpoint: RightsCheckpoint | null;
  /** The file names of the group's exported stores, oldest first. */
  readonly stores: readonly string[];
  /** `IndexEntry.usedAt` when the newest store was written. */
  readonly usedAt: number | null;
  /** Whether `--forget-after` has deleted the group. Restoring the whole server then skips it. */
  readonly isDeleted: boolean;
  /** The names of the registered change feeds; absent if there are none. */
  readonly feeds?: readonly string[];
  /** The keys of the invites that a backend has created; absent if there are none. */
  readonly inviteKeys?: InviteKeys;
  /** The commands that recoveries have run again; absent if there are none. */
  readonly reruns?: readonly Rerun[];
}

const manifestFormat = 'flotilla manifest 1';
const storeName = /^([\w-]+)\.(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.flotilla$/;
const manifestName = /^([\w-]+)\.manifest$/;
const tombstoneName = /^([\w-]+)\.deleted$/;

export const nameOfStore = (group: GroupId, wallTime: number): string =>
  `${group}.${new Date(wallTime).toISOString().replaceAll(':', '-')}.flotilla`;

/** Parses the time in a backup's file name, in Unix milliseconds. Returns NaN for an invalid date. */
export const dateOfStore = (name: string): number => Date.parse(name.replace(storeName, '$2:$3:$4'));

/**
 * Sorts the existing backup files, oldest first: those not in the manifest by name, then the rest in manifest order.
 */
export function inWriteOrder(present: readonly string[], manifest: Manifest | null): readonly string[] {
  const exists = new Set(present);
  const listed = new Set(manifest?.stores);
  return [...present.filter((name) => !listed.has(name)).sort(), ...[...listed].filter((name) => exists.has(name))];
}

/**
 * Opens a backup file.
 * @throws RaftError INVALID_ARGUMENT for a file that is missing, unreadable or not an exported store
 */
export async function openStoreFile(files: ServerFiles, path: string): Promise<BackupFile> {
  const blob = await files.open(path).catch(() => null);
  if (blob !== null) return BackupFile.open(blob);
  throw new RaftError('INVALID_ARGUMENT', `cannot read ${path}: check that it exists and that the server may read it`);
}

export class BackupFolder {
  readonly files: ServerFiles;
  readonly path: string;

  constructor(files: ServerFiles, path: string) {
    this.files = files;
    this.path = path;
  }

  pathOf(name: string): string {
    return join(this.path, name);
  }

  /** Returns the names of the stores of each group that has a store or a manifest here, in no particular order. */
  async groups(): Promise<ReadonlyMap<GroupId, readonly string[]>> {
    const groups = new Map<GroupId, string[]>();
    for (const name of (await this.files.list(this.path)) ?? []) {
      const [, group = ''] = storeName.exec(name) ?? manifestName.exec(name) ?? [];
      if (!isGroupId(group)) continue;
      const stores = groups.get(group) ?? [];
      groups.set(group, stores);
      if (storeName.test(name)) stores.push(name);
    }
    return groups;
  }

  /** Returns the groups that have a tombstone here. */
  async deletedGroups(): Promise<ReadonlySet<GroupId>> {
    const names = (await this.files.list(this.path)) ?? [];
    return new Set(names.map((name) => tombstoneName.exec(name)?.[1]).filter(isGroupId));
  }

  /** Returns the topics in a group's tombstone. */
  async tombstone(group: GroupId): Promise<readonly string[]> {
    const bytes = await readBytes(this.files, this.pathOf(`${group}.deleted`));
    return decodeText(bytes ?? new Uint8Array()).match(/\S+/g) ?? [];
  }

  writeTombstone(group: GroupId, topics: readonly string[]): Promise<void> {
    return writeDurably(this.files, this.pathOf(`${group}.deleted`), [new TextEncoder().encode(topics.join('\n'))]);
  }

  async removeTombstone(group: GroupId): Promise<void> {
    await this.files.remove(this.pathOf(`${group}.deleted`));
    await this.files.sync(this.path);
  }

  /** Deletes the stores that a killed process has left incomplete. */
  async removePartialStores(): Promise<void> {
    for (const name of (await this.files.list(this.path)) ?? []) {
      const isPartial = name.endsWith(partialSuffix) && storeName.test(name.slice(0, -partialSuffix.length));
      if (isPartial) await this.files.remove(this.pathOf(name));
    }
  }

  /**
   * Reads a group's manifest, or returns null if it has none.
   * @throws RaftError STORAGE_CORRUPT for a damaged manifest
   */
  async manifest(group: GroupId): Promise<Manifest | null> {
    const path = this.pathOf(`${group}.manifest`);
    const bytes = await readBytes(this.files, path);
    return bytes && decodeRecord(`the manifest ${path}`, bytes, readManifest, 'it is ignored');
  }

  /** Like `manifest`, but reports a damaged one and returns null for it. */
  async intactManifest(group: GroupId, onDamage: (problem: string) => void): Promise<Manifest | null> {
    return this.manifest(group).catch((error: unknown) => {
      if (!(error instanceof RaftError)) throw error;
      onDamage(error.message);
      return null;
    });
  }

  writeManifest(group: GroupId, manifest: Manifest): Promise<void> {
    return writeDurably(this.files, this.pathOf(`${group}.manifest`), [encodeManifest(manifest)]);
  }
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  const { access, owner, rooms, secrets, checkpoint, stores, usedAt, isDeleted } = manifest;
  const latest = checkpoint && checkpointFields(checkpoint);
  const fields = [manifestFormat, access, owner, roomFields(rooms), secrets, latest, stores, usedAt, isDeleted];
  const invites = manifest.inviteKeys?.map(({ id, key }) => [id, key]) ?? [];
  const { reruns = [] } = manifest;
  if (reruns.length > 0) return encodeRecord([...fields, manifest.feeds ?? null, invites, reruns]);
  if (invites.length > 0) return encodeRecord([...fields, manifest.feeds ?? null, invites]);
  return encodeRecord(manifest.feeds === undefined ? fields : [...fields, manifest.feeds]);
}

const isText = (text: string): text is string => text.length > 0;

/** @throws RaftError STORAGE_CORRUPT */
export const decodeManifest = (bytes: Uint8Array): Manifest =>
  decodeRecord('the manifest', bytes, readManifest, 'use another copy');

function readManifest(fields: FieldReader): Manifest {
  fields.text((text): text is string => text === manifestFormat);
  return {
    access: fields.text(isAccessSecret),
    owner: fields.textOrNull(isText),
    rooms: fields.record(readRooms),
    secrets: fields.takeNull() ? null : fields.list((list) => list.text(isGroupSecret)),
    checkpoint: fields.takeNull() ? null : fields.record(readCheckpoint),
    stores: fields.list((list) => list.text(isText)),
    usedAt: fields.integerOrNull(),
    isDeleted: fields.boolean(),
    ...(fields.remaining > 0 && !fields.takeNull() && { feeds: fields.list((list) => list.text(isText)) }),
    ...(fields.remaining > 0 && { inviteKeys: fields.list((list) => list.record(readInviteKey)) }),
    ...(fields.remaining > 0 && { reruns: fields.list((list) => list.record(readRerun)) }),
  };
}

const readRerun = (fields: FieldReader): Rerun => [fields.text(isGroupId), fields.text(isHostId), fields.text(isText)];

const readInviteKey = (fields: FieldReader): InviteKeys[number] => ({
  id: fields.text(isInvite),
  key: fields.text(isInviteKey),
});
