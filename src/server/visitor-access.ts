/** Decides who may use a name: by the request's origin, and by the application's `authorize` function. */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { originCheck } from '../../signaling-server/admission.ts';
import { bearerToken } from '../../signaling-server/operations/tokens.ts';
import { after, type Clock } from '../clock.ts';

/**
 * Decides whether a page may connect to a name. The page is refused if this returns false, throws, or takes longer
 * than 8 s. It runs for every connection, before anything is loaded or stored.
 * @param request the page's request, without its body. The page's token is in the `Authorization: Bearer` header.
 * @param incoming the same request as Node received it, for session middleware; undefined at the edge
 */
export type Authorize = (
  request: Request,
  name: string,
  incoming: IncomingMessage | undefined,
) => boolean | Promise<boolean>;

/** A client that `authorize` has accepted. */
export interface Visitor {
  /** The hash under which the visitor's groups count toward `maxGroups`; null if all visitors count together. */
  readonly owner: string | null;
}

export interface VisitorAccessInit {
  readonly clock: Pick<Clock, 'every'>;
  readonly authorize: Authorize | undefined;
  /** The origins whose pages may connect; null allows all. */
  readonly allowedOrigins: readonly string[] | null;
}

/** Shorter than the handshake timeout, so that the page receives the refusal. */
const authorizeMs = 8000;

export class VisitorAccess {
  readonly #init: VisitorAccessInit;
  readonly allowsOrigin: (origin: string | undefined) => boolean;

  /** @throws TypeError if an allowed origin is invalid */
  constructor(init: VisitorAccessInit) {
    this.#init = init;
    this.allowsOrigin = originCheck(init.allowedOrigins);
  }

  /**
   * Runs `authorize`, and resolves to the visitor, or to null if it is refused.
   * @param readRequest returns the request; not called if there is no `authorize`
   */
  async identify(readRequest: () => Request, name: string, incoming?: IncomingMessage): Promise<Visitor | null> {
    const { authorize, clock } = this.#init;
    if (authorize === undefined) return { owner: null };
    let stopTimer = (): void => undefined;
    const timedOut = new Promise<false>((resolve) => (stopTimer = after(clock, authorizeMs, () => resolve(false))));
    try {
      const { url, method, headers: given } = readRequest();
      const token = bearerToken({ url, headers: Object.fromEntries(given) });
      const headers = new Headers(given);
      if (token !== null && /^[!-~]+$/.test(token)) headers.set('authorization', `Bearer ${token}`);
      const answer: unknown = await Promise.race([
        authorize(new Request(url, { method, headers }), name, incoming),
        timedOut,
      ]);
      return answer === true ? { owner: token && createHash('sha256').update(token).digest('base64url') } : null;
    } catch {
      return null;
    } finally {
      stopTimer();
    }
  }
}
