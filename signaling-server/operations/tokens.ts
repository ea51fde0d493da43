/** Bearer token authentication for signaling clients. */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

const digest = (token: string): string => createHash('sha256').update(token).digest('base64');

/** Returns an `authorize` function that accepts a request if it carries one of the given bearer tokens. */
export function acceptTokens(tokens: readonly string[]): (request: IncomingMessage) => boolean {
  // By their hashes, so that the time of a look-up does not tell which tokens are nearly right.
  const digests = new Set(tokens.map(digest));
  return (request) => {
    const token = bearerToken(request);
    if (token === null || token === '') return false;
    // `URLSearchParams` writes the spaces of a token as `+`.
    return digests.has(digest(token)) || digests.has(digest(token.replaceAll('+', ' ')));
  };
}

/**
 * The bearer token of a request: from its header; or from a subprotocol `bearer.TOKEN`, because pages cannot set
 * headers; or from `?access_token=`, which proxies may write to their logs. A `+` in the query is a plus sign,
 * as in base64, and not a space.
 */
export function bearerToken({ headers, url = '' }: IncomingMessage): string | null {
  const query = url.replace(/^[^?]*\??/, '').replaceAll('+', '%2B');
  const [, fromHeader] = /^bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  const [, fromProtocol] = /(?:^|,) *bearer\.([^\s,]+)/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
  return fromHeader ?? fromProtocol ?? new URLSearchParams(query).get('access_token');
}
