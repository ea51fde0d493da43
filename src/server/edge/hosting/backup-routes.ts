/** The routes behind `flotilla backup`, `restore` and `rollback`, which `site-transfer.ts` lists. */
import { RaftError } from '../../../errors.ts';
import { bufferSource } from '../../../identity/crypto.ts';
import { type GroupId, isGroupId } from '../../../ids.ts';
import { storeOf } from '../../../storage/database.ts';
import type { Manifest } from '../../hosting/backup/backup-folder.ts';
import {
  backupPath,
  decodePlan,
  packGroup,
  type PlanOutcome,
  type Site,
  siteFormat,
  unpackGroup,
} from '../../hosting/backup/site-transfer.ts';
import { messageOf, type ServerSettings } from '../../hosting/catalog/server-settings.ts';
import type { ServerDeps } from '../../hosting/groups/server-deps.ts';
import { hostKeysOf } from '../../hosting/procedures/key-change.ts';
import { applyPlan, restoreSentGroup } from '../../hosting/procedures/site-restore.ts';
import type { NamespaceServer } from '../../namespaces/namespace-server.ts';
import type { ObjectServer } from '../object-server.ts';
import type { ObjectSockets } from '../object-sockets.ts';
import { plain } from '../signaling/signaling-router.ts';
import type { StoredKey } from './stored-key.ts';

export interface BackupTarget {
  readonly server: ObjectServer;
  readonly sockets: ObjectSockets;
  readonly key: StoredKey;
}

const uncached = { headers: { 'cache-control': 'no-store' } };
/** The errors that a repetition of the request would meet again. */
const refusalCodes = new Set(['INVALID_ARGUMENT', 'STORAGE_CORRUPT', 'NOT_ALLOWED', 'NOT_RECOVERABLE', 'TOO_LARGE']);

/**
 * Whatever the Worker exports must fit. A store has up to two snapshots, each with sessions of five times the limit,
 * and a log that may end with a few commands of 1 MiB.
 */
const maxUploadBytes = ({ maxGroupBytes }: ServerSettings): number =>
  Math.min(Number.MAX_SAFE_INTEGER, 16 * maxGroupBytes + 4e6);

/** Answers a request that `checkOperator` has passed. */
export async function answerBackup(target: BackupTarget, request: Request): Promise<Response> {
  try {
    return await target.server.use((opened) => route(target, opened, request));
  } catch (error) {
    const isRefused = error instanceof RaftError && refusalCodes.has(error.code);
    return plain(isRefused ? 422 : 503, messageOf(error));
  }
}

async function route(target: BackupTarget, opened: NamespaceServer, request: Request): Promise<Response> {
  const { deps } = opened.core;
  const path = new URL(request.url).pathname.slice(backupPath.length + 1);
  const rollback = request.method === 'PUT' ? /^(.+)\/rollback$/.exec(path) : null;
  const id = rollback?.[1] ?? path;
  if (id !== '' && !isGroupId(id)) return plain(400, 'expected a group id');
  if (request.method === 'GET') {
    return id === '' ? Response.json(await describeSite(deps, target.key), uncached) : sendGroup(deps, id);
  }
  const limit = maxUploadBytes(deps.settings);
  if (!(Number(request.headers.get('content-length') ?? Number.NaN) <= limit)) {
    // The runtime would close the connection during the upload, and the client would not see the reason.
    await request.body?.pipeTo(new WritableStream());
    return plain(413, `the request has more than ${limit} bytes, or no Content-Length`);
  }
  if (id !== '' && rollback !== null) return rollBack(opened, id, request);
  if (id !== '') return Response.json(await restoreSentGroup(deps, id, await unpackGroup(await request.blob())));
  const plan = decodePlan(new Uint8Array(await request.arrayBuffer()));
  const { needsReopening, ...outcome } = await applyPlan(deps, plan);
  target.key.adopt(plan.keys.server);
  if (needsReopening) await reopen(target, opened);
  return Response.json(outcome satisfies PlanOutcome);
}

async function rollBack({ core }: NamespaceServer, group: GroupId, request: Request): Promise<Response> {
  const store = await request.blob();
  const { id, saved } = Object.fromEntries(new URL(request.url).searchParams);
  if (!isGroupId(id) || saved === undefined) return plain(400, 'send this request with `flotilla rollback`');
  return Response.json(await core.rollbacks.rollBack(group, { id, saved, store }));
}

/** Closes and opens the namespace. The pages go first, or one of them might become a leader. */
async function reopen({ server, sockets }: BackupTarget, opened: NamespaceServer): Promise<void> {
  for (const socket of sockets.connected())
    sockets.end(socket, { code: 'draining', message: 'the server has restarted' });
  server.hibernate(opened);
  await server.use(() => undefined);
}

function limitReached({ index, settings, groups }: ServerDeps): Site['refusesAt'] {
  if (index.size >= settings.maxGroups) return 'maxGroups';
  return groups.memory?.refusesNewGroup() === true ? 'memory' : undefined;
}

async function describeSite(deps: ServerDeps, key: StoredKey): Promise<Site> {
  const { database, index, settings } = deps;
  return {
    format: siteFormat,
    keys: { server: key.all(), host: await hostKeysOf(database, index) },
    maxGroupBytes: Math.min(Number.MAX_SAFE_INTEGER, settings.maxGroupBytes),
    maxUploadBytes: maxUploadBytes(settings),
    canRollBack: true,
    refusesAt: limitReached(deps),
    groups: (await index.all()).map(([id, { usedAt, restore, handedOverBytes }]) => ({
      id,
      usedAt,
      restore,
      isHandedOver: handedOverBytes !== undefined,
    })),
    tombstones: [...index.tombstones.all],
  };
}

/** Reads the store once and does not replay it, because rows and processor time count toward the quotas. */
async function sendGroup({ database, index }: ServerDeps, id: GroupId): Promise<Response> {
  // Read before the store: if the group changes in between, the next backup finds another `usedAt`.
  const entry = await index.entry(id);
  const record = await database.group(id);
  if (entry === null || record === null) return new Response(null, { status: 204 });
  const manifest: Manifest = {
    access: record.access,
    owner: entry.owner,
    rooms: record.rooms ?? [],
    secrets: record.keys?.secrets ?? null,
    checkpoint: await index.checkpoint(id),
    stores: [],
    usedAt: entry.usedAt,
    isDeleted: false,
    reruns: await index.reruns(id),
  };
  await database.flush(storeOf(record));
  // A stream that failed halfway would have the status 200.
  const chunks = [];
  for await (const chunk of database.export(id)) chunks.push(bufferSource(chunk));
  return new Response(packGroup({ manifest, store: new Blob(chunks) }), uncached);
}
