/**
 * The entrance for pages in Node, at the edge and in the simulation. It authorizes each request and signaling
 * connection before the owner of the namespace is involved, and turns failures into refusals.
 */
import type { IncomingMessage } from 'node:http';
import { originRefused, type Refusal, unauthorized } from '../../../signaling-server/admission.ts';
import type { Clock } from '../../clock.ts';
import type { ArrivalQueue } from '../hosting/connections/arrival-queue.ts';
import type { PageAuthorization } from '../hosting/connections/page-connections.ts';
import { type ProblemLog, messageOf } from '../hosting/catalog/server-settings.ts';
import type { RequestRoute } from './namespaces.ts';
import { notNow } from './not-now.ts';
import type { OwnerCaller } from './owner-calls.ts';
import { handlePageRequest, type PageRequest, type PageResponse, refusal, undecided } from './page-requests.ts';
import type { AuthorizedPage, PageAccess } from './page-access.ts';

export interface PageRouterInit {
  readonly access: PageAccess;
  readonly clock: Pick<Clock, 'wallTime'>;
  readonly owners: OwnerCaller;
  readonly arrivals?: ArrivalQueue | undefined;
  readonly warn: ProblemLog;
  /** Returns the page's message for an error that this runtime expects, and null for any other. */
  readonly explain: (error: unknown) => string | null;
}

/** A page's request to connect to a namespace. */
export interface PageHandshake {
  readonly name: string;
  readonly origin: string | undefined;
  /** Called only if there is an `authorize`. If it throws, the page is refused. */
  readonly readRequest: () => Request;
  readonly incoming?: IncomingMessage;
}

export type Connected<Value> =
  | { readonly kind: 'connected'; readonly value: Value }
  | { readonly kind: 'refused'; readonly refusal: Refusal };

export class PageRouter {
  readonly #init: PageRouterInit;

  constructor(init: PageRouterInit) {
    this.#init = init;
  }

  /** Answers `POST /keep` or `POST /join`, or its CORS preflight. */
  answer({ name, kind }: RequestRoute, request: Request, incoming?: IncomingMessage): Promise<Response> {
    const { access, owners } = this.#init;
    const unavailable = (error: unknown): PageResponse => refusal(503, 'unavailable', this.report(name, error));
    const deliver = async (authorized: PageRequest): Promise<PageResponse> => {
      // The page must not take the name in a public address for the secret of a room.
      if (kind === 'join' && access.isPublic) return { status: 200, json: { isPublic: true } };
      // A page without an account opens an ordinary room, which needs no claim of the namespace yet.
      if (kind === 'join' && !authorized.visitor.account) return { status: 204 };
      return owners.call(name, kind, authorized).catch(unavailable);
    };
    return handlePageRequest(request, { access, name, incoming, deliver });
  }

  /** Checks a page's origin and runs `authorize`. */
  async authorize({ name, origin, readRequest, incoming }: PageHandshake): Promise<Connected<AuthorizedPage>> {
    const { access } = this.#init;
    if (!access.allowsOrigin(origin)) return { kind: 'refused', refusal: originRefused };
    const page = await access.identify(readRequest, name, incoming);
    if (page === notNow) return { kind: 'refused', refusal: undecided };
    return page === null ? { kind: 'refused', refusal: unauthorized } : { kind: 'connected', value: page };
  }

  /**
   * Authorizes a signaling connection, and then opens it.
   * @param open connects the page's socket to the owner of the namespace
   */
  async connect<Value>(
    handshake: PageHandshake,
    open: (authorization: PageAuthorization) => Promise<Value>,
  ): Promise<Connected<Value>> {
    const full = this.#init.arrivals?.refuseIfFull();
    if (full) return { kind: 'refused', refusal: full };
    const askedAt = this.#init.clock.wallTime();
    const authorized = await this.authorize(handshake);
    if (authorized.kind === 'refused') return authorized;
    try {
      return { kind: 'connected', value: await open({ account: authorized.value.account ?? null, askedAt }) };
    } catch (error) {
      return { kind: 'refused', refusal: { code: 'draining', message: this.report(handshake.name, error) } };
    }
  }

  /** Returns the page's message for a failure. An unexpected one is logged, and its details stay in the log. */
  report(name: string, error: unknown): string {
    const explanation = this.#init.explain(error);
    if (explanation !== null) return explanation;
    this.#init.warn('requests', `the namespace "${name}" failed a request: ${messageOf(error)}`);
    return 'this server cannot open its data at the moment';
  }
}
