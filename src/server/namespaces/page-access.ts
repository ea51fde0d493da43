/** Decides who may use a namespace: by the request's origin, and by the application's `authorize` function. */
import { createHash, createHmac } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { type AllowedOrigins, originCheck } from '../../../signaling-server/origins.ts';
import { bearerToken } from '../../../signaling-server/operations/tokens.ts';
import type { Clock } from '../../clock.ts';
import { isError } from '../../realms.ts';
import { type Account, readAccount } from './account.ts';
import { notNow } from './not-now.ts';

type AuthorizeResult = Account | boolean | null | undefined | typeof notNow;

/**
 * Decides whether a page may connect to a namespace. Return the user's account, or `true` to accept the page
 * anonymously. Return `notNow` if you cannot decide at the moment; taking longer than 8 s means the same. The page is
 * refused if this returns anything else, or throws an error. It runs for every connection and request, before anything
 * is loaded or stored.
 * @param request the page's request, without its body. The page's token is in the `Authorization: Bearer` header. It
 *   has cookies only if the page's origin is the server's own, or is listed in `allowedOrigins`.
 * @param incoming the same request as Node received it, for session middleware
 */
export type Authorize = (
  request: Request,
  name: string,
  incoming: IncomingMessage | undefined,
) => AuthorizeResult | Promise<AuthorizeResult>;

/** A client that `authorize` has accepted. */
export interface AuthorizedPage {
  /** The hash under which the page's groups count toward `maxGroups`; null if all pages count together. */
  readonly owner: string | null;
  /** The application's user; absent for an anonymous page. */
  readonly account?: Account;
}

/** The accepted page, null if it is refused, or `notNow` if it has to retry. */
type Identified = AuthorizedPage | null | typeof notNow;

export interface PageAccessInit {
  readonly clock: Pick<Clock, 'after' | 'now' | 'wallTime'>;
  readonly authorize: Authorize | undefined;
  /** The origins whose pages may connect; null allows all. */
  readonly allowedOrigins: AllowedOrigins | null;
  /** Logs why pages are refused, if that is probably the application's mistake. */
  readonly warn?: (subject: string, problem: string) => void;
  /** Copies a request of Node with other headers. Without it, `authorize` gets no `incoming` if cookies are removed. */
  readonly withHeaders?: (incoming: IncomingMessage, headers: Headers) => IncomingMessage;
}

/** Shorter than the handshake timeout, so that the page receives the refusal. */
const authorizeMs = 8000;
/** The minimum interval between two warnings about one subject, because any client can cause them. */
const warningMs = 30_000;
const maxLoggedLength = 300;
const timeout = Symbol('timeout');

export class PageAccess {
  readonly #init: PageAccessInit;
  readonly #warnedAt = new Map<string, number>();
  readonly allowsOrigin: (origin: string | undefined) => boolean;

  /** @throws TypeError if an allowed origin is invalid */
  constructor(init: PageAccessInit) {
    this.#init = init;
    this.allowsOrigin = originCheck(init.allowedOrigins, (problem) => this.#warn('origin check', problem));
  }

  /** Whether there is no `authorize`, so that everybody who knows the address can connect. */
  get isPublic(): boolean {
    return this.#init.authorize === undefined;
  }

  /** Returns whether a request may carry cookies. Without `authorize` every request may, since nothing reads them. */
  allowsCookies(request: Request): boolean {
    const { authorize, allowedOrigins } = this.#init;
    if (authorize === undefined || isSameOrigin(request)) return true;
    const origin = request.headers.get('origin') ?? undefined;
    // Any site can have the origin `null`, in a sandboxed frame.
    return allowedOrigins !== null && origin !== 'null' && this.allowsOrigin(origin);
  }

  /**
   * Runs `authorize`. Never rejects.
   * @param readRequest returns the request; not called if there is no `authorize`
   */
  async identify(readRequest: () => Request, name: string, incoming?: IncomingMessage): Promise<Identified> {
    const { authorize, clock, withHeaders } = this.#init;
    if (authorize === undefined) return { owner: null };
    let stopTimer = (): void => undefined;
    const timedOut = new Promise((resolve) => (stopTimer = clock.after(authorizeMs, () => resolve(timeout))));
    let page: Identified = null;
    let secrets: readonly string[] = [];
    let foreignOrigin: string | null = null;
    try {
      const request = readRequest();
      const { url, method } = request;
      const headers = new Headers(request.headers);
      const token = bearerToken({ url, headers: Object.fromEntries(headers) });
      secrets = secretsOf(request, token);
      if (!this.allowsCookies(request) && removeAmbientCredentials(headers)) foreignOrigin = headers.get('origin');
      const shown = foreignOrigin === null ? incoming : incoming && withHeaders?.(incoming, headers);
      const answer = authorize(requestWith(token, url, method, headers), name, shown);
      page = this.#pageOf(await Promise.race([answer, timedOut]), token);
    } catch (error) {
      if (error === notNow) return this.#pageOf(notNow, null);
      const problem = `a page was refused because \`authorize\` threw ${describeThrown(error, secrets)}`;
      this.#warn('authorize', `${problem}. For a temporary failure, return \`notNow\``);
    } finally {
      stopTimer();
    }
    if (page === null && foreignOrigin !== null) {
      const origin = JSON.stringify(foreignOrigin.slice(0, maxLoggedLength));
      this.#warn(
        'cookies',
        `a page of ${origin} was refused, and \`authorize\` did not get its cookies because that is another origin: ` +
          'if the page is yours, add its origin to `allowedOrigins`',
      );
    }
    return page;
  }

  #pageOf(answer: unknown, token: string | null): Identified {
    if (answer === false || answer === null || answer === undefined) return null;
    if (answer === true) {
      return { owner: token && createHash('sha256').update(token).digest('base64url') };
    }
    if (answer === notNow) {
      this.#warn('authorize unavailable', 'a page has to retry because `authorize` returned `notNow`');
      return notNow;
    }
    if (answer === timeout) {
      this.#warn('authorize timeout', `a page has to retry because \`authorize\` took longer than ${authorizeMs} ms`);
      return notNow;
    }
    const account = readAccount(answer, this.#init.clock.wallTime());
    if (typeof account === 'string') {
      const expected = 'Return { user, role }, true or false';
      this.#warn('authorize result', `a page was refused because the result is invalid: ${account}. ${expected}`);
      return null;
    }
    // A keyed hash, so that no anonymous page's token counts toward the quota of a user.
    return { owner: createHmac('sha256', 'user').update(account.user).digest('base64url'), account };
  }

  #warn(subject: string, problem: string): void {
    const now = this.#init.clock.now();
    if (now - (this.#warnedAt.get(subject) ?? -Infinity) < warningMs) return;
    this.#warnedAt.set(subject, now);
    this.#init.warn?.(subject, problem);
  }
}

/**
 * Returns the request for `authorize`, with the token in the same place however it has arrived. A token that no header
 * can hold goes into the query of this copy, which never leaves the process.
 */
function requestWith(token: string | null, address: string, method: string, headers: Headers): Request {
  if (token === null || token === '') return new Request(address, { method, headers });
  const url = new URL(address);
  if (/^[!-~]+$/.test(token)) {
    headers.set('authorization', `Bearer ${token}`);
  } else {
    if (isBearer(headers.get('authorization'))) headers.delete('authorization');
    url.searchParams.delete('access_token');
    // `searchParams` would encode a space as `+`, which `bearerToken` reads as a plus sign.
    url.search += `${url.search && '&'}access_token=${encodeURIComponent(token)}`;
  }
  return new Request(url, { method, headers });
}

const isBearer = (authorization: string | null): boolean => /^bearer(-escaped)? /i.test(authorization ?? '');

/** Returns the token and the cookie values of a request, also as they are encoded in its URL or its headers. */
function secretsOf({ url, headers }: Request, token: string | null): readonly string[] {
  const cookies = (headers.get('cookie') ?? '').split(';').map((pair) => pair.slice(pair.indexOf('=') + 1).trim());
  const [, encoded = ''] = /[?&]access_token=([^&]*)/.exec(url) ?? [];
  const [, escaped = ''] = /bearer-escaped[ .]([^\s,]+)/i.exec([...headers.values()].join()) ?? [];
  const tokens = token === null ? [] : [token, encodeURIComponent(token), encoded, escaped];
  // Short cookies, such as `1`, are no secrets, and masking them would garble the message.
  return [...tokens, ...cookies.filter(({ length }) => length > 3)].filter((secret) => secret !== '');
}

/** Describes an error without the request's secrets, or the parts of them that a parser's message may quote. */
function describeThrown(error: unknown, secrets: readonly string[]): string {
  if (!isError(error)) return `a value of type ${typeof error}`;
  const text = secrets
    .reduce((rest, secret) => rest.replaceAll(secret, '...'), `${error.name}: ${error.message}`)
    .replace(/[\w-]{8,}/g, (word) => (secrets.some((secret) => secret.includes(word)) ? '...' : word));
  return JSON.stringify(text.slice(0, maxLoggedLength));
}

/** Returns whether a request comes from the server's own origin, or from a client that is not a browser. */
function isSameOrigin({ url, headers }: Request): boolean {
  const origin = headers.get('origin');
  const own = new URL(url);
  if (origin === null || origin === own.origin) return true;
  // A server can have several host names. A page cannot forge `Host`, and the cookies belong to that host.
  const host = headers.get('host');
  return host !== null && (origin === `https://${host}` || origin === `${own.protocol}//${host}`);
}

/**
 * Removes cookies and HTTP authentication, and returns whether there were any. A browser attaches them whichever site
 * has made the request. WebSockets are exempt from CORS, so any site could otherwise connect as the user who visits it.
 */
function removeAmbientCredentials(headers: Headers): boolean {
  const isAmbient = (name: string): boolean => headers.has(name) && (name === 'cookie' || !isBearer(headers.get(name)));
  const found = ['cookie', 'authorization'].filter(isAmbient);
  for (const name of found) headers.delete(name);
  return found.length > 0;
}
