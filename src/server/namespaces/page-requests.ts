/** The HTTP requests of pages, in any runtime: CORS, authorization and the size limit. The owner does the rest. */
import type { IncomingMessage } from 'node:http';
import type { Refusal } from '../../../signaling-server/admission.ts';
import { notNow } from './not-now.ts';
import type { AuthorizedPage, PageAccess } from './page-access.ts';

/** An authorized request, as the owner of its namespace receives it. */
export interface PageRequest {
  /** Released processes exchange the page under this name. */
  readonly visitor: AuthorizedPage;
  readonly body: Uint8Array;
}

export interface PageResponse {
  readonly status: number;
  /** The body. For a refusal it has a `code` and a `message`. */
  readonly json?: object;
}

export interface PageRequestInit {
  readonly access: Pick<PageAccess, 'allowsOrigin' | 'allowsCookies' | 'identify'>;
  readonly name: string;
  readonly incoming: IncomingMessage | undefined;
  /** Passes the request to the owner of the namespace. */
  readonly deliver: (request: PageRequest) => Promise<PageResponse>;
}

/** The maximum size of the request body. An encrypted invite is much smaller. */
const maxBytes = 8192;

/** What a page receives for `notNow`. It retries. */
export const undecided: Refusal = { code: 'unavailable', message: 'access cannot be checked at the moment' };

export const refusal = (status: number, code: string, message: string): PageResponse => ({
  status,
  json: { code, message },
});
export const invalidRequest = (message: string): PageResponse => refusal(400, 'invalid', message);

export async function handlePageRequest(request: Request, init: PageRequestInit): Promise<Response> {
  // Allow every origin in CORS, so that a page from a refused origin can read the reason.
  const headers = new Headers({ 'access-control-allow-origin': request.headers.get('origin') ?? '*', vary: 'origin' });
  if (init.access.allowsCookies(request)) headers.set('access-control-allow-credentials', 'true');
  if (request.method === 'OPTIONS') {
    headers.set('access-control-allow-headers', 'authorization, content-type');
    headers.set('access-control-allow-methods', 'POST');
    headers.set('access-control-max-age', '3600');
    return new Response(null, { status: 204, headers });
  }
  const { status, json } = await answer(request, init);
  return json === undefined ? new Response(null, { status, headers }) : Response.json(json, { status, headers });
}

async function answer(request: Request, { access, name, incoming, deliver }: PageRequestInit): Promise<PageResponse> {
  const { method, headers } = request;
  const origin = headers.get('origin') ?? undefined;
  if (method !== 'POST') return refusal(405, 'invalid', 'send the encrypted invite with POST');
  if (!access.allowsOrigin(origin)) {
    return refusal(403, 'origin', `this server does not allow the origin ${String(origin)}`);
  }
  const visitor = await access.identify(() => request, name, incoming);
  if (visitor === notNow) return refusal(503, undecided.code, undecided.message);
  if (visitor === null) {
    return refusal(401, 'token', 'this server requires an access token, and it is missing or wrong');
  }
  if (!(Number(headers.get('content-length') ?? Number.NaN) <= maxBytes))
    return invalidRequest('the body is not an encrypted invite: it is too long, or has no Content-Length');
  const body = await request.arrayBuffer().catch(() => null);
  return body === null ? invalidRequest('the body is incomplete') : deliver({ visitor, body: new Uint8Array(body) });
}
