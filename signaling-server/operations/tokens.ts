/** Bearer token authentication for signaling clients. */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

const digest = (token: string): string => createHash('sha256').update(token).digest('base64');

/** Returns an `authorize` function that accepts a request if it carries one of the given bearer tokens. */
export function acceptTokens(tokens: readonly string[]): (request: IncomingMessage) => boolean {
  // Compare hashes, so that lookup timing does not reveal how much of a guessed token is correct.
  const digests = new Set(tokens.map(digest));
  return (request) => {
    const token = bearerToken(request);
    if (token === null || token === '') return false;
    // Also try `+` as a space, because `URLSearchParams` encodes spaces that way.
    return digests.has(digest(token)) || digests.has(digest(token.replaceAll('+', ' ')));
  };
}

/**
 * Returns a request's bearer token, or null. It is taken from the `Authorization` header; else from a `bearer.TOKEN`
 * subprotocol, because browsers cannot set WebSocket headers; else from `?access_token=`, which proxies may log. A `+`
 * in the query is read as a plus sign, as in base64, rather than as a space. The scheme `Bearer-Escaped` and the
 * subprotocol `bearer-escaped.` carry a percent-encoded token.
 */
export function bearerToken({ headers, url = '' }: Pick<IncomingMessage, 'headers' | 'url'>): string | null {
  const fromHeader = /^bearer(-escaped)? +(\S+)$/i.exec(headers.authorization ?? '');
  const fromProtocol = /(?:^|,) *bearer(-escaped)?\.([^\s,]+)/.exec(headers['sec-websocket-protocol'] ?? '');
  const [, escaped, token] = fromHeader ?? fromProtocol ?? [];
  if (token === undefined) return tokenInQuery(url.replace(/^[^?]*\??/, ''));
  return escaped === undefined ? token : tokenInQuery(`access_token=${token}`);
}

const tokenInQuery = (query: string): string | null =>
  new URLSearchParams(query.replaceAll('+', '%2B')).get('access_token');
