/** Sends a page's request as a WebSocket handshake, as a page under a Content Security Policy does. */
import { once } from 'node:events';
import { type ClientOptions, WebSocket } from 'ws';
import { decodeResponse, protocolsFor } from '../../../../src/features/server-client/socket-request.ts';

export async function requestOverSocket(
  url: string,
  body: Uint8Array,
  { token, ...options }: ClientOptions & { readonly token?: string } = {},
): Promise<Response | null> {
  const socket = new WebSocket(url, [...protocolsFor(body), ...(token ? [`bearer.${token}`] : [])], options);
  const [[message]] = (await Promise.all([once(socket, 'message'), once(socket, 'close')])) as [[Buffer], unknown];
  return decodeResponse(message.toString());
}
