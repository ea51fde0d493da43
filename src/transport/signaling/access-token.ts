/** Gets the application's access token from its `token` function. */
import type { TokenOptions, TokenSource } from '../transport.ts';

/** Shorter than the timeouts of a connection and a request, so that the status names the function as the cause. */
const tokenMs = 8000;

/** The `token` function has thrown, timed out or returned no text. The message contains nothing that it produced. */
export class TokenFailure extends Error {}

/** Calls `callback` after a delay, and returns a function that cancels the timer. */
type After = (milliseconds: number, callback: () => void) => () => void;

/** Returns an address without its query and its trailing slash. */
export function placeOf(address: string): string {
  const { origin, pathname } = new URL(address);
  return origin + pathname.replace(/\/$/, '');
}

/**
 * Returns the `token` function of a call if that call has named the server at `address`. A group's address can come
 * from a stranger's invite, and must not receive the token then.
 */
export const tokenFor = ({ token, signaling }: TokenOptions, address: string): TokenSource | undefined =>
  signaling !== undefined && placeOf(signaling) === placeOf(address) ? token : undefined;

/** The functions whose last call has failed. Only the first failure in a row is logged. */
const failing = new WeakSet<TokenSource>();

/** @throws TokenFailure */
export async function askToken(source: TokenSource, after: After): Promise<string> {
  let stopTimer = (): void => undefined;
  const outcome = await new Promise<{ readonly token: string } | string>((resolve) => {
    stopTimer = after(tokenMs, () => resolve(`did not return within ${tokenMs} ms`));
    const returned = (token: unknown): void =>
      // A lone surrogate cannot be encoded.
      resolve(typeof token === 'string' && /^\P{Cs}+$/u.test(token) ? { token } : 'must return a non-empty string');
    void Promise.resolve()
      .then(() => source())
      .then(returned, () => resolve('threw an error'));
  });
  stopTimer();
  if (typeof outcome !== 'string') {
    failing.delete(source);
    return outcome.token;
  }
  const message = `the \`token\` function ${outcome}`;
  // oxlint-disable-next-line no-console -- the status is worded for users, and the mistake may be the developer's
  if (!failing.has(source)) console.warn(`flotilla: ${message}; it is called again with backoff`);
  failing.add(source);
  throw new TokenFailure(message);
}

/** Percent-encodes a token, so that it has only the characters of a subprotocol (RFC 6455, 4.1). */
const escaped = (token: string): string => encodeURIComponent(token).replaceAll('(', '%28').replaceAll(')', '%29');

/**
 * Returns the subprotocol that carries a token, because proxies log URLs and browsers cannot set a WebSocket's headers.
 * A server echoes the first subprotocol, so offer another one before this.
 */
export const protocolWith = (token: string): string =>
  /^[\w!#$%&'*+.^`|~-]+$/.test(token) ? `bearer.${token}` : `bearer-escaped.${escaped(token)}`;

/** Returns the value of the `Authorization` header that carries a token. */
export const authorizationWith = (token: string): string =>
  /^[!-~]+$/.test(token) ? `Bearer ${token}` : `Bearer-Escaped ${escaped(token)}`;

/** Returns the part of a signaling address that all names of its server share. */
export const rootOf = (signaling: string): string => placeOf(signaling).replace(/\/g\/[\w-]+$/, '');
