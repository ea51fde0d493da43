/**
 * The format of a page's request over a WebSocket, for a site whose Content Security Policy allows only the server's
 * `wss:` address. The page opens the request's route with the body in a subprotocol. The server sends one message
 * with the response, and closes the socket.
 */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';

/** The subprotocol that a server selects if it has understood the request. */
export const requestProtocol = 'flotilla-request';

/** Returns the subprotocols of a request. The first is the one that servers of earlier releases select. */
export const protocolsFor = (body: Uint8Array): string[] => ['flotilla', requestProtocol, `body.${toBase64Url(body)}`];

/** Returns the POST that a WebSocket handshake stands for; null if the handshake carries no valid request. */
export function requestIn({ url, headers: given }: Request): Request | null {
  const offered = given.get('sec-websocket-protocol')?.split(/\s*,\s*/) ?? [];
  const encoded = offered.find((protocol) => protocol.startsWith('body.'))?.slice('body.'.length);
  if (encoded === undefined || !offered.includes(requestProtocol)) return null;
  try {
    const body = fromBase64Url(encoded) as Uint8Array<ArrayBuffer>;
    const headers = new Headers(given);
    headers.set('content-length', String(body.byteLength));
    return new Request(url, { method: 'POST', headers, body });
  } catch {
    return null;
  }
}

/** Encodes a response as its status, a space, and its body. */
export const encodeResponse = async (response: Response): Promise<string> =>
  `${response.status} ${await response.text()}`;

/** Returns the response in a message; null if it is malformed. */
export function decodeResponse(message: unknown): Response | null {
  const [, status, body = ''] = /^([2-5]\d\d) (.*)$/s.exec(typeof message === 'string' ? message : '') ?? [];
  return status === undefined
    ? null
    : new Response(status === '204' || body === '' ? null : body, { status: Number(status) });
}
