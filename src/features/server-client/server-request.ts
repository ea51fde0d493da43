/** Sends a page's HTTP requests to its server, with the application's token and cookies. */
import type { Clock } from '../../clock.ts';
import { askToken, authorizationWith, tokenFor } from '../../transport/signaling/access-token.ts';
import type { TokenOptions } from '../../transport/transport.ts';
import { unlessBlocked } from './policy-fallback.ts';

export interface ServerRequest {
  /** The server's WebSocket address. */
  readonly signaling: string;
  /** The route below that address, such as `keep`. The request must be safe to repeat. */
  readonly route: string;
  readonly body: Uint8Array<ArrayBuffer>;
  /** The options of the call that has opened the group. Its token is sent only if it names this server. */
  readonly options: TokenOptions;
  readonly clock: Pick<Clock, 'after'>;
  readonly signal: AbortSignal;
  readonly fetch?: typeof fetch | undefined;
}

/**
 * Sends an authenticated POST, and resolves with the response, whatever its status.
 * @throws TokenFailure if the `token` function fails, PolicyFailure, and any error of `fetch`
 */
export async function postToServer(request: ServerRequest): Promise<Response> {
  const { signaling, route, body, options, clock, signal } = request;
  const source = tokenFor(options, signaling);
  const startTimer = (ms: number, callback: () => void): (() => void) => {
    const stop = clock.after(ms, callback);
    signal.addEventListener('abort', stop);
    return stop;
  };
  signal.throwIfAborted();
  const token = source && (await askToken(source, startTimer));
  const url = new URL(signaling.replace(/^ws/, 'http'));
  url.pathname = `${url.pathname.replace(/\/$/, '')}/${route}`;
  const headers = {
    'content-type': 'application/octet-stream',
    ...(token !== undefined && { authorization: authorizationWith(token) }),
  };
  const post = (credentials: 'include' | 'same-origin'): Promise<Response> =>
    (request.fetch ?? fetch)(url, { method: 'POST', headers, body, signal, credentials });
  const { location } = globalThis as { readonly location?: { readonly origin: string } };
  const send = async (): Promise<Response> => {
    if (location === undefined || location.origin === url.origin) return post('same-origin');
    // A request with cookies fails its CORS preflight unless the server accepts them from this origin, and the browser
    // logs an error. A page with a token therefore tries without them first.
    if (token === undefined && !url.searchParams.has('access_token'))
      return post('include').catch(() => post('same-origin'));
    const response = await post('same-origin');
    return response.status === 401 ? post('include').catch(() => response) : response;
  };
  return unlessBlocked({ url, body, token, clock, signal }, send);
}
