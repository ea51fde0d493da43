/** Opens a signaling WebSocket that carries the application's access token. */
import type { Clock } from '../../clock.ts';
import type { TokenOptions } from '../transport.ts';
import { askToken, protocolWith, tokenFor } from './access-token.ts';
import type { WebSocketFactory } from './signaling-client.ts';

/** Stands in for a WebSocket that cannot be opened before the token is known. */
interface PendingSocket {
  close(): void;
  send?: WebSocket['send'];
  onmessage?: ((event: MessageEvent) => void) | null;
  onclose?: ((event: { readonly reason: string }) => void) | null;
}

export interface TokenSocketDeps {
  readonly openWebSocket: WebSocketFactory;
  readonly clock: Clock;
}

/**
 * Returns a socket that opens once the application has supplied a token.
 * @param calls the options of the groups that share the connection. Their functions take turns, so that one group's
 *   outdated token cannot keep the others offline.
 * @param attempt the number of earlier dials of this connection
 */
export function openWithToken(
  url: string,
  calls: readonly TokenOptions[],
  attempt: number,
  deps: TokenSocketDeps,
): WebSocket {
  const pending: PendingSocket = { close: () => undefined };
  dial(pending, url, calls, attempt, deps).catch(() => pending.onclose?.({ reason: '' }));
  return pending as WebSocket;
}

/** Gets a token, opens the socket, and connects `pending` to it. */
async function dial(
  pending: PendingSocket,
  url: string,
  calls: readonly TokenOptions[],
  attempt: number,
  { openWebSocket, clock }: TokenSocketDeps,
): Promise<void> {
  const sources = [...new Set(calls.flatMap((call) => tokenFor(call, url) ?? []))];
  const source = sources[attempt % sources.length];
  const cancelled = new AbortController();
  pending.close = () => cancelled.abort();
  const after: Clock['after'] = (ms, callback) => {
    const stop = clock.after(ms, callback);
    cancelled.signal.addEventListener('abort', stop);
    return stop;
  };
  const token = source && (await askToken(source, after).catch(() => null));
  if (cancelled.signal.aborted) return;
  if (token === null) {
    pending.onclose?.({ reason: 'token-failed' });
    return;
  }
  const socket = token === undefined ? openWebSocket(url) : openWebSocket(url, ['flotilla', protocolWith(token)]);
  socket.binaryType = 'arraybuffer';
  socket.onmessage = (event) => pending.onmessage?.(event);
  socket.onclose = (event) => pending.onclose?.(event);
  socket.onerror = () => undefined;
  pending.send = (data) => socket.send(data);
  pending.close = () => socket.close();
}
