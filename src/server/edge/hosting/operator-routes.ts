/**
 * The routes with which an operator lists, exports and deletes the groups of a hosting Worker, and the check of the
 * token for these and for `backup-routes.ts`.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { bufferSource } from '../../../identity/crypto.ts';
import { type GroupId, isGroupId } from '../../../ids.ts';
import { messageOf, type ProblemLog } from '../../hosting/catalog/server-settings.ts';
import type { ServerDeps } from '../../hosting/groups/server-deps.ts';
import { readStore } from '../../hosting/recovery/store-replay.ts';
import type { ServerCore } from '../../hosting/server-core.ts';
import { backupPath } from '../../hosting/backup/site-transfer.ts';
import { plain } from '../signaling/signaling-router.ts';
import { listSizes } from './group-sizes.ts';
import { serverPath } from './hosting-config.ts';

const groupsPath = `${serverPath}/groups`;
/** Attempts are not rate-limited, so the token must be too long to guess. */
const strongToken = /^[!-~]{16,}$/;
const weakTokenAdvice = 'it needs at least 16 ASCII characters without spaces, so the operator routes are off';
const uncached = { 'cache-control': 'no-store' };

const digestOf = (text: string): Uint8Array => createHash('sha256').update(text).digest();

/** Returns the rest of the path, which is empty for the list. */
const targetOf = ({ url }: Request): string => new URL(url).pathname.slice(groupsPath.length + 1);

const isBelow = (path: string, { url }: Request): boolean => `${new URL(url).pathname}/`.startsWith(`${path}/`);

export const isBackupRequest = (request: Request): boolean => isBelow(backupPath, request);

export const isOperatorRequest = (request: Request): boolean =>
  isBelow(groupsPath, request) || isBackupRequest(request);

function methodsFor(request: Request): readonly string[] {
  if (isBackupRequest(request)) return ['GET', 'PUT'];
  return targetOf(request) === '' ? ['GET'] : ['GET', 'DELETE'];
}

/** Returns a refusal, or null if the request may proceed. Runs in the Worker, so a stranger never wakes the object. */
export function checkOperator(
  request: Request,
  { FLOTILLA_OPERATOR_TOKEN: secret }: { readonly FLOTILLA_OPERATOR_TOKEN?: unknown },
  logProblem: ProblemLog,
): Response | null {
  const token = typeof secret === 'string' ? secret.trim() : '';
  if (!strongToken.test(token)) {
    if (secret !== undefined) logProblem('FLOTILLA_OPERATOR_TOKEN', weakTokenAdvice);
    return plain(404, 'not found');
  }
  const given = /^Bearer +(.+)$/i.exec(request.headers.get('authorization') ?? '')?.[1] ?? '';
  if (!timingSafeEqual(digestOf(given), digestOf(token))) {
    const headers = { 'www-authenticate': 'Bearer' };
    return new Response('send FLOTILLA_OPERATOR_TOKEN as "Authorization: Bearer TOKEN"\n', { status: 401, headers });
  }
  const methods = methodsFor(request);
  if (methods.includes(request.method)) return null;
  return new Response(`use ${methods.join(' or ')}\n`, { status: 405, headers: { allow: methods.join(', ') } });
}

/** Answers a request that `checkOperator` has passed. Runs in the object. */
export async function answerOperator(core: ServerCore, request: Request): Promise<Response> {
  const id = targetOf(request);
  if (id === '') return new URL(request.url).searchParams.has('sizes') ? listSizes(core.deps) : listGroups(core.deps);
  if (!isGroupId(id)) return plain(400, `expected a group id from ${groupsPath}`);
  if ((await core.deps.index.entry(id)) === null) return plain(404, `this Worker has no group ${id}`);
  try {
    if (request.method === 'GET') return await exportGroup(core.deps, id);
    await core.delete(id);
    return new Response(null, { status: 204 });
  } catch (error) {
    return plain(500, messageOf(error));
  }
}

async function listGroups({ index }: ServerDeps): Promise<Response> {
  const entries = await index.all();
  const groups = entries.map(([id, { usedAt }]) => ({ id, status: usedAt === null ? 'in-use' : 'idle', usedAt }));
  return Response.json(groups, { headers: uncached });
}

async function exportGroup({ database }: ServerDeps, id: GroupId): Promise<Response> {
  const record = await database.group(id);
  if (record === null || (await readStore(database, record)) === null) {
    return plain(409, `this Worker has only the invite of group ${id}, and waits for a browser that has its data`);
  }
  // A stream that failed halfway would leave a truncated backup with the status 200.
  const chunks = [];
  for await (const chunk of database.export(id)) chunks.push(bufferSource(chunk));
  const headers = { ...uncached, 'content-disposition': `attachment; filename="${id}.flotilla"` };
  return new Response(new Blob(chunks, { type: 'application/octet-stream' }), { headers });
}
