/**
 * `POST /keep`: a page registers its group with the server. The invite is encrypted to the server's key, so a proxy
 * that terminates TLS cannot read it.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { bearerToken } from '../../../signaling-server/operations/tokens.ts';
import { RaftError } from '../../errors.ts';
import { accessKindOf } from '../../identity/derived-keys.ts';
import { decodeInvite, type Invite } from '../../identity/invite.ts';
import { openFromPage, type ServerKey } from '../../features/server/server-public-key.ts';
import type { KeepRefusal } from './group-registration.ts';

export interface KeepRequestsInit {
  readonly key: ServerKey;
  readonly authorize: (request: IncomingMessage) => boolean | Promise<boolean>;
  readonly allowsOrigin: (origin: string | undefined) => boolean;
  readonly keep: (invite: Invite, owner: string | null) => Promise<KeepRefusal | null>;
}

interface Refusal {
  readonly status: number;
  readonly code: 'token' | 'origin' | KeepRefusal['code'];
  readonly message: string;
}

/** The maximum size of the request body. An encrypted invite is much smaller. */
const maxBytes = 8192;

const statuses = { 'too-many-groups': 403, full: 413, invalid: 400, recovering: 503 } as const;
const invalid = (message: string): Refusal => ({ status: 400, code: 'invalid', message });

export async function handleKeepRequest(
  init: KeepRequestsInit,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Allow every origin in CORS, so that a page from a refused origin can read the reason.
  response.setHeader('access-control-allow-origin', request.headers.origin ?? '*');
  response.setHeader('vary', 'origin');
  if (request.method === 'OPTIONS') {
    const headers = { 'access-control-allow-headers': 'authorization, content-type', 'access-control-max-age': '3600' };
    response.writeHead(204, { ...headers, 'access-control-allow-methods': 'POST' }).end();
    return;
  }
  const refusal = await refusalOf(init, request);
  if (refusal === null) {
    response.writeHead(204).end();
    return;
  }
  const { status, ...body } = refusal;
  response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(JSON.stringify(body));
}

async function refusalOf(
  { key, authorize, allowsOrigin, keep }: KeepRequestsInit,
  request: IncomingMessage,
): Promise<Refusal | null> {
  const { method, headers } = request;
  const { origin } = headers;
  if (method !== 'POST') return { ...invalid('send the sealed invite with POST'), status: 405 };
  if (!allowsOrigin(origin)) {
    return { status: 403, code: 'origin', message: `this server does not allow the origin ${String(origin)}` };
  }
  const isAuthorized = await Promise.resolve(request)
    .then(authorize)
    .catch(() => false);
  if (!isAuthorized)
    return { status: 401, code: 'token', message: 'this server requires an access token, and it is missing or wrong' };
  if (!(Number(headers['content-length']) <= maxBytes))
    return invalid('the body is not a sealed invite: it is too long, or has no Content-Length');
  let invite: Invite;
  try {
    invite = decodeInvite(new TextDecoder().decode(await openFromPage(key, await buffer(request))));
  } catch (error) {
    const isSealed = error instanceof RaftError && error.code === 'INVALID_INVITE';
    return invalid(
      isSealed ? error.message : "the invite was not sealed for this server: check the key in the server's address",
    );
  }
  if (accessKindOf(invite.access) !== 'full')
    return invalid('a server cannot vote with a read-only invite: send one with write access');
  const token = bearerToken(request);
  const refused = await keep(invite, token && createHash('sha256').update(token).digest('base64url'));
  return refused && { status: statuses[refused.code], ...refused };
}
