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

/** Returns whether a token has only the characters of a subprotocol (RFC 6455, 4.1), as a JWT and base64url do. */
export const fitsSubprotocol = (token: string): boolean => /^[\w!#$%&'*+.^`|~-]+$/.test(token);

/** Returns whether a token has only the characters that an `Authorization` header can carry. */
export const fitsHeader = (token: string): boolean => /^[!-~]+$/.test(token);

/** Returns an address with the token in its query, for a token that has characters which no header can carry. */
export function withQueryToken(address: string, token: string): string {
  const url = new URL(address);
  url.searchParams.delete('access_token');
  // `searchParams` would encode a space as `+`, which the server reads as a plus sign.
  url.search += `${url.search && '&'}access_token=${encodeURIComponent(token)}`;
  return url.href;
}

/** Returns the part of a signaling address that all names of its server share. */
export const rootOf = (signaling: string): string => placeOf(signaling).replace(/\/g\/[\w-]+$/, '');
