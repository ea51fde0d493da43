/**
 * What a hosting Worker exchanges with `flotilla backup` and `flotilla restore`. The folder is on the operator's
 * computer, so it travels one group at a time.
 *
 *     GET  /signaling/backup      answers with a `Site`, as JSON
 *     GET  /signaling/backup/ID   answers with a group: a manifest's length (4 bytes), the manifest, an exported store
 *     PUT  /signaling/backup      takes a `RestorePlan`, as one record, and answers with a `PlanOutcome`
 *     PUT  /signaling/backup/ID   takes a group, and answers with a `GroupOutcome`
 *
 * `flotilla rollback` also sends a `RollbackRequest`, with its store as the body, and gets a `RollbackOutcome`:
 *
 *     PUT  /signaling/backup/ID/rollback?id=REQUEST&saved=MARK
 */
import type { FieldReader } from '../../../encoding/field-reader.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import { bufferSource } from '../../../identity/crypto.ts';
import { type GroupId, isGroupId } from '../../../ids.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import { decodeRecord, encodeRecord } from '../../../storage/record-format.ts';
import { bytesOf, lengthBytes } from '../../../storage/write-backup.ts';
import type { RestoreState } from '../catalog/group-index.ts';
import type { KeyRing, KeyText } from '../catalog/server-keys.ts';
import { decodeManifest, encodeManifest, type Manifest } from './backup-folder.ts';

export const backupPath = '/signaling/backup';
export const siteFormat = 'flotilla site 1';
const planFormat = 'flotilla restore 1';

/** A deleted group, and its signaling topics. */
export type Tombstone = readonly [group: GroupId, topics: readonly string[]];
export type GroupManifest = readonly [group: GroupId, manifest: Manifest];

export interface SiteGroup {
  readonly id: GroupId;
  readonly usedAt: number | null;
  readonly restore?: RestoreState | undefined;
  /** Whether the group has outgrown the size limit, and has not been hosted since. */
  readonly isHandedOver: boolean;
}

export interface Site {
  readonly format: typeof siteFormat;
  readonly keys: KeyRing;
  readonly maxGroupBytes: number;
  /** The largest request that a restore may send. */
  readonly maxUploadBytes: number;
  /** Release 0.8.0 omits it. */
  readonly canRollBack?: true;
  /** The limit at which the Worker now refuses new groups. It has no record of them. 1.0.0-rc.3 omits it. */
  readonly refusesAt?: 'maxGroups' | 'memory' | undefined;
  readonly groups: readonly SiteGroup[];
  readonly tombstones: readonly Tombstone[];
}

/** All of a backup except its stores. */
export interface RestorePlan {
  readonly keys: KeyRing;
  readonly tombstones: readonly Tombstone[];
  /** The groups whose stores follow. Their manifests have no checkpoint yet. */
  readonly groups: readonly GroupManifest[];
  /** The groups that have expired, or have no usable store. If a browser brings one back, its checkpoint applies. */
  readonly absent: readonly GroupManifest[];
}

export interface PlanOutcome {
  /** The groups that an earlier run has imported from the same files, and that nobody has visited since. */
  readonly imported: readonly GroupId[];
  /** The deleted groups that browsers had registered again. */
  readonly deletedAgain: readonly GroupId[];
}

export interface GroupOutcome {
  readonly outcome: 'restored' | 'present' | 'deleted';
  /** The ids of the commands that the backup has, and that a recovery has left out of the Worker's copy. */
  readonly missing: readonly string[];
}

export interface RollbackRequest {
  /** Random, and the same in each repetition. */
  readonly id: GroupId;
  /** The `markOfLog` of the store that the operator has saved. */
  readonly saved: string;
  /** The exported store to roll back to. */
  readonly store: Blob;
}

export type RollbackOutcome =
  | { readonly outcome: 'rolled-back'; readonly notes: readonly string[] }
  /** The group's log is not the saved one, and stays. The group is paused, so that it can be saved again. */
  | { readonly outcome: 'changed' };

/** Returns the part of a rollback's address that follows `backupPath`. */
export const rollbackPath = (group: GroupId, { id, saved }: RollbackRequest): string =>
  `/${group}/rollback?id=${id}&saved=${encodeURIComponent(saved)}`;

/** Identifies a member's whole log: by Log Matching, its last entry does so within a generation. */
export function markOfLog({ member }: GroupRecord, { state, generation }: Backup): string {
  const { index, term } = state.entries.at(-1) ?? state.start;
  return [member, generation.length, index, term].join(' ');
}

export function encodePlan({ keys, tombstones, groups, absent }: RestorePlan): Uint8Array {
  const keyFields = ({ publicKey, privateKey }: KeyText): unknown[] => [publicKey, privateKey];
  const groupFields = ([group, manifest]: GroupManifest): unknown[] => [group, encodeManifest(manifest)];
  return encodeRecord([
    planFormat,
    keys.server.map(keyFields),
    keys.host.map(keyFields),
    tombstones.map(([group, topics]) => [group, ...topics]),
    groups.map(groupFields),
    absent.map(groupFields),
  ]);
}

/** @throws RaftError STORAGE_CORRUPT */
export const decodePlan = (bytes: Uint8Array): RestorePlan =>
  decodeRecord('the request', bytes, readPlan, 'send it with `flotilla restore` of the same version as the Worker');

const isWord = (text: string): text is string => /^\S{1,256}$/.test(text);

function readPlan(fields: FieldReader): RestorePlan {
  const listOf = <Item>(read: (item: FieldReader) => Item): Item[] => fields.list((list) => list.record(read));
  fields.text((text): text is string => text === planFormat);
  return {
    keys: { server: listOf(readKey), host: listOf(readKey) },
    tombstones: listOf(readTombstone),
    groups: listOf(readGroupManifest),
    absent: listOf(readGroupManifest),
  };
}

const readKey = (fields: FieldReader): KeyText => ({ publicKey: fields.text(isWord), privateKey: fields.text(isWord) });

const readGroupManifest = (fields: FieldReader): GroupManifest => [
  fields.text(isGroupId),
  decodeManifest(fields.bytes()),
];

function readTombstone(fields: FieldReader): Tombstone {
  const group = fields.text(isGroupId);
  const topics: string[] = [];
  while (fields.remaining > 0) topics.push(fields.text(isWord));
  return [group, topics];
}

export interface GroupFiles {
  readonly manifest: Manifest;
  readonly store: Blob;
}

export function packGroup({ manifest, store }: GroupFiles): Blob {
  const encoded = encodeManifest(manifest);
  const length = new DataView(new ArrayBuffer(lengthBytes));
  length.setUint32(0, encoded.byteLength, true);
  return new Blob([length.buffer, bufferSource(encoded), store], { type: 'application/octet-stream' });
}

/**
 * Verifies the manifest, but not the store.
 * @throws RaftError STORAGE_CORRUPT
 */
export async function unpackGroup(packed: Blob): Promise<GroupFiles> {
  const prefix = await bytesOf(packed, 0, lengthBytes);
  const length = prefix.reduceRight((sum, byte) => sum * 256 + byte, 0);
  const manifest = decodeManifest(await bytesOf(packed, lengthBytes, length));
  return { manifest, store: packed.slice(lengthBytes + length) };
}
