/**
 * The Worker's `fetch`: authorizes the requests of pages, and passes those that it accepts to the object of a
 * namespace.
 */
import { networkOf, type Refusal } from '../../../signaling-server/admission.ts';
import { RaftError } from '../../errors.ts';
import { encodeResponse, requestIn, requestProtocol } from '../../features/server-client/socket-request.ts';
import { systemClock } from '../../system-clock.ts';
import type { ProblemLog } from '../hosting/catalog/server-settings.ts';
import { strippedPrefixProblem } from '../namespaces/http-options.ts';
import { pathOfNamespace, routeOf } from '../namespaces/namespaces.ts';
import { type PageHandshake, PageRouter } from '../namespaces/page-router.ts';
import { problemLog } from '../namespaces/problem-log.ts';
import { PageAccess } from '../namespaces/page-access.ts';
import { checkedKeyOf, isSigned, namespaceOf } from './bindings.ts';
import { type EdgeConfig, urlOf } from './edge-config.ts';
import { ObjectClient } from './object-client.ts';
import { refusedSocket } from './signaling-socket.ts';
import { closeSocket, isUpgrade, socketPair, upgraded, upgradedFor, type WorkerSocket } from './workers-runtime.ts';

/** One request, with what is needed to answer it. */
interface Exchange {
  readonly request: Request;
  readonly env: unknown;
  readonly name: string;
  readonly pages: PageRouter;
  readonly objects: ObjectClient;
}

const handshakeOf = ({ name, request }: Exchange): PageHandshake => ({
  name,
  origin: request.headers.get('origin') ?? undefined,
  readRequest: () => request,
});

const plain = (status: number, text: string): Response =>
  new Response(text, { status, headers: { 'access-control-allow-origin': '*', 'cache-control': 'no-store' } });

const notFound = (): Response => plain(404, 'a namespace has an address such as /g/board\n');

const refusalStatus: Partial<Record<Refusal['code'], number>> = { unauthorized: 401, unavailable: 503 };
const refusedRequest = ({ code, message }: Refusal): Response => plain(refusalStatus[code] ?? 403, `${message}\n`);

export class WorkerRouter {
  readonly #config: EdgeConfig;
  readonly #clock = systemClock;
  readonly #logProblem: ProblemLog;
  /** The access check for each `env`. It outlives a request, because it limits the rate of its warnings. */
  readonly #access = new WeakMap<object, PageAccess>();
  /** Only the first is logged, because any client can cause one. */
  #mountProblem: string | null = null;

  constructor(config: EdgeConfig) {
    this.#config = config;
    this.#logProblem = problemLog(config.log, '');
  }

  async fetch(request: Request, env: unknown): Promise<Response> {
    const { mountPath, binding } = this.#config;
    const { pathname } = new URL(request.url);
    const route = pathname.startsWith(`${mountPath}/g/`) ? routeOf(pathname.slice(mountPath.length)) : null;
    if (route === null) {
      this.#mountProblem ??= strippedPrefixProblem(mountPath, pathname);
      this.#logProblem('mountPath', this.#mountProblem);
      return notFound();
    }
    const objects = new ObjectClient({ env, binding, clock: this.#clock, url: () => urlOf(this.#config, request) });
    const pages = new PageRouter({
      access: this.#accessFor(env),
      clock: this.#clock,
      owners: objects,
      warn: this.#logProblem,
      explain: (error) => this.#explain(error),
    });
    const exchange = { request, env, name: route.name, pages, objects };
    if (route.kind === 'keep' || route.kind === 'join') {
      const carried = isUpgrade(request) ? requestIn(request) : null;
      if (carried === null) return pages.answer(route, request);
      return overSocket(await pages.answer(route, carried));
    }
    if (route.kind === 'link') return isUpgrade(request) ? this.#link(exchange, route.ticket) : notFound();
    return isUpgrade(request) ? this.#signaling(exchange) : this.#address(exchange);
  }

  #accessFor(env: unknown): PageAccess {
    const { authorize, allowedOrigins } = this.#config;
    const access =
      this.#access.get(Object(env) as object) ??
      new PageAccess({
        clock: this.#clock,
        allowedOrigins,
        warn: this.#logProblem,
        authorize: authorize && ((request, name) => authorize(request, name, env)),
      });
    this.#access.set(Object(env) as object, access);
    return access;
  }

  /** Answers `GET /g/NAME` with the address for pages. */
  async #address(exchange: Exchange): Promise<Response> {
    const { request, env, name, pages } = exchange;
    if (!['GET', 'HEAD'].includes(request.method)) return plain(405, 'use GET, or open a WebSocket\n');
    const authorized = await pages.authorize(handshakeOf(exchange));
    if (authorized.kind === 'refused') return refusedRequest(authorized.refusal);
    try {
      namespaceOf(env, this.#config.binding);
      return plain(
        200,
        `${urlOf(this.#config, request)}${pathOfNamespace(name)}#${(await checkedKeyOf(env)).publicKey}`,
      );
    } catch (error) {
      return plain(500, `${pages.report(name, error)}\n`);
    }
  }

  /** A refused page is also upgraded and then closed, because browsers do not expose the status of a failed upgrade. */
  async #signaling(exchange: Exchange): Promise<Response> {
    const { request, name, pages, objects } = exchange;
    const result = await pages.connect(handshakeOf(exchange), (authorization) => {
      const address = networkOf(this.#config.addressOf(request));
      return objects.openSocket(name, { kind: 'signaling', address, authorization });
    });
    return upgradeTo(result.kind === 'refused' ? refusedSocket(result.refusal) : result.value, request);
  }

  /** A link has no token. Its ticket proves that an authorized connection to the namespace has preceded it. */
  async #link({ request, env, name, pages, objects }: Exchange, ticket: string): Promise<Response> {
    try {
      if (!isSigned(ticket, await checkedKeyOf(env), 'ticket', name)) return notFound();
      return upgradeTo(await objects.openSocket(name, { kind: 'link', ticket }), request);
    } catch (error) {
      return plain(503, `${pages.report(name, error)}\n`);
    }
  }

  /** Logs a mistake in the configuration, and returns its message for the page. */
  #explain(error: unknown): string | null {
    if (!(error instanceof RaftError) || error.code !== 'INVALID_ARGUMENT') return null;
    this.#logProblem('configuration', error.message);
    return error.message;
  }
}

/** Answers a request that a page has sent as a WebSocket handshake. */
export async function overSocket(response: Response): Promise<Response> {
  const { client, server } = socketPair();
  server.accept();
  server.send(await encodeResponse(response));
  closeSocket(server);
  return upgraded(client, { 'sec-websocket-protocol': requestProtocol });
}

const upgradeTo = (socket: WorkerSocket | null, request: Request): Response =>
  socket === null ? notFound() : upgradedFor(request, socket);
