/** Asks a server for its public key: a GET of its path answers with its address, `wss://HOST/PATH#KEY`. */
import { unlessAborted } from '../group/calls.ts';
import { isServerAddress } from '../identity/invite.ts';
import { askToken, authorizationWith, TokenFailure } from '../transport/signaling/access-token.ts';
import type { ServerRefusal, TokenSource } from '../transport/transport.ts';
import type { Platform } from './platform.ts';

/** The `Accept` header of the request. A Node server needs it, because its path may also serve the application. */
export const addressMediaType = 'text/x-flotilla-address';

export type KeyAnswer =
  | { readonly kind: 'key'; readonly key: string }
  /** Something answers that hosts no groups, such as a signaling server or an application's `index.html`. */
  | { readonly kind: 'no-key'; readonly status: number }
  | { readonly kind: 'refused'; readonly reason: ServerRefusal }
  | { readonly kind: 'unreachable' };

export interface KeyRequest extends Pick<Platform, 'clock' | 'fetch'> {
  /** The server's WebSocket address. */
  readonly address: string;
  readonly token?: TokenSource | undefined;
  readonly timeoutMs: number;
}

/** Never rejects. */
export async function requestKey(request: KeyRequest): Promise<KeyAnswer> {
  const timeout = new AbortController();
  const stopTimer = request.clock.after(request.timeoutMs, () => timeout.abort());
  try {
    return await unlessAborted(timeout.signal, send(request, timeout.signal).then(answerOf));
  } catch (error) {
    return error instanceof TokenFailure ? { kind: 'refused', reason: 'token-failed' } : { kind: 'unreachable' };
  } finally {
    stopTimer();
  }
}

async function send(request: KeyRequest, signal: AbortSignal): Promise<Response> {
  const { address, clock } = request;
  const token = request.token && (await askToken(request.token, (ms, callback) => clock.after(ms, callback)));
  const headers = { accept: addressMediaType, ...(token !== undefined && { authorization: authorizationWith(token) }) };
  // The page encrypts the group's secret for this key, so it must come from neither a cache nor another origin.
  const init = { headers, signal, cache: 'no-store', mode: 'same-origin' } as const;
  return (request.fetch ?? fetch)(address.replace(/^ws/, 'http'), init);
}

async function answerOf(response: Response): Promise<KeyAnswer> {
  const { status, ok } = response;
  const text = (await response.text()).trim();
  // Only the key counts. Behind a proxy, a server may not know the address at which pages reach it.
  if (ok && isServerAddress(text)) return { kind: 'key', key: text.slice(text.indexOf('#') + 1) };
  if (status === 401) return { kind: 'refused', reason: 'unauthorized' };
  if (status === 403) return { kind: 'refused', reason: 'origin-refused' };
  if (status >= 500 || status === 408 || status === 429) return { kind: 'refused', reason: 'unavailable' };
  return { kind: 'no-key', status };
}
