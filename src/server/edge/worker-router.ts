/** The Worker's `fetch`: authorizes the requests of pages, and passes those that it accepts to the object of a name. */
import { networkOf, type Refusal, unauthorized } from '../../../signaling-server/admission.ts';
import { RaftError } from '../../errors.ts';
import { encodeResponse, requestIn, requestProtocol } from '../../features/server-client/socket-request.ts';
import { NodeClock } from '../../node/node-host.ts';
import { type Advise, messageOf } from '../hosting/server-settings.ts';
import { pathOfName, type Route, routeOf } from '../names/names.ts';
import { handlePageRequest, refusal } from '../names/page-requests.ts';
import { problemLog } from '../names/problem-log.ts';
import { VisitorAccess } from '../names/visitor-access.ts';
import { checkedKeyOf, isSigned, namespaceOf } from './bindings.ts';
import { type EdgeConfig, urlOf } from './edge-config.ts';
import { ObjectClient } from './object-client.ts';
import { refusedSocket } from './signaling-socket.ts';
import { closeSocket, socketPair, upgraded, type WorkerSocket } from './workers-runtime.ts';

/** One request, with what is needed to answer it. */
interface Exchange {
  readonly request: Request;
  readonly env: unknown;
  readonly name: string;
  readonly access: VisitorAccess;
  readonly objects: ObjectClient;
}

const originRefused: Refusal = { code: 'origin-refused', message: 'this origin is not allowed to use this server' };

const plain = (status: number, text: string): Response =>
  new Response(text, { status, headers: { 'access-control-allow-origin': '*', 'cache-control': 'no-store' } });

const notFound = (): Response => plain(404, 'a name has an address such as /g/board\n');

export class WorkerRouter {
  readonly #config: EdgeConfig;
  readonly #clock = new NodeClock();
  readonly #advise: Advise;
  /** The access check for each `env`. It outlives a request, because it limits the rate of its warnings. */
  readonly #access = new WeakMap<object, VisitorAccess>();

  constructor(config: EdgeConfig) {
    this.#config = config;
    this.#advise = problemLog(config.log, '');
  }

  async fetch(request: Request, env: unknown): Promise<Response> {
    const { prefix, binding } = this.#config;
    const { pathname } = new URL(request.url);
    const route = pathname.startsWith(`${prefix}/g/`) ? routeOf(pathname.slice(prefix.length)) : null;
    if (route === null) return notFound();
    const objects = new ObjectClient({ env, binding, clock: this.#clock, url: () => urlOf(this.#config, request) });
    const exchange = { request, env, name: route.name, access: this.#accessFor(env), objects };
    const isUpgrade = request.headers.get('upgrade')?.toLowerCase() === 'websocket';
    if (route.kind === 'keep' || route.kind === 'join') {
      const carried = isUpgrade ? requestIn(request) : null;
      if (carried === null) return this.#pageRequest(exchange, route);
      return overSocket(await this.#pageRequest({ ...exchange, request: carried }, route));
    }
    if (route.kind === 'link') return isUpgrade ? this.#link(exchange, route.ticket) : notFound();
    return isUpgrade ? this.#signaling(exchange) : this.#address(exchange);
  }

  #accessFor(env: unknown): VisitorAccess {
    const { authorize, allowedOrigins } = this.#config;
    const access =
      this.#access.get(Object(env) as object) ??
      new VisitorAccess({
        ...{ clock: this.#clock, allowedOrigins, warn: this.#advise },
        authorize: authorize && ((request, name) => authorize(request, name, env)),
      });
    this.#access.set(Object(env) as object, access);
    return access;
  }

  #pageRequest({ request, access, objects }: Exchange, { name, kind }: Route): Promise<Response> {
    return handlePageRequest(request, {
      ...{ access, name },
      deliver: async (given) => {
        // A visitor without an account opens an ordinary room, which needs no object yet.
        if (kind === 'join' && !given.visitor.account) return { status: 204 };
        return objects
          .call(name, kind === 'join' ? kind : 'keep', given)
          .catch((error: unknown) => refusal(503, 'unavailable', this.#report(name, error)));
      },
    });
  }

  async #refusalOf({ request, access, name }: Exchange): Promise<Refusal | null> {
    if (!access.allowsOrigin(request.headers.get('origin') ?? undefined)) return originRefused;
    return (await access.identify(() => request, name)) === null ? unauthorized : null;
  }

  /** Answers `GET /g/NAME` with the address for pages. */
  async #address(exchange: Exchange): Promise<Response> {
    const { request, env, name } = exchange;
    if (!['GET', 'HEAD'].includes(request.method)) return plain(405, 'use GET, or open a WebSocket\n');
    const refused = await this.#refusalOf(exchange);
    if (refused !== null) return plain(refused === unauthorized ? 401 : 403, `${refused.message}\n`);
    try {
      namespaceOf(env, this.#config.binding);
      return plain(200, `${urlOf(this.#config, request)}${pathOfName(name)}#${(await checkedKeyOf(env)).publicKey}`);
    } catch (error) {
      return plain(500, `${this.#report(name, error)}\n`);
    }
  }

  /** A refused page is also upgraded and then closed, because browsers do not expose the status of a failed upgrade. */
  async #signaling(exchange: Exchange): Promise<Response> {
    const { request, name, objects } = exchange;
    const refused = await this.#refusalOf(exchange);
    if (refused !== null) return upgradeTo(refusedSocket(refused), request);
    try {
      const address = networkOf(this.#config.addressOf(request));
      return upgradeTo(await objects.openSocket(name, { kind: 'signaling', address }), request);
    } catch (error) {
      return upgradeTo(refusedSocket({ code: 'draining', message: this.#report(name, error) }), request);
    }
  }

  /** A link has no token. Its ticket proves that an authorized connection to the name has preceded it. */
  async #link({ request, env, name, objects }: Exchange, ticket: string): Promise<Response> {
    try {
      if (!isSigned(ticket, await checkedKeyOf(env), 'ticket', name)) return notFound();
      return upgradeTo(await objects.openSocket(name, { kind: 'link', ticket }), request);
    } catch (error) {
      return plain(503, `${this.#report(name, error)}\n`);
    }
  }

  /** Logs a failure, and returns the message for the client. That includes only a mistake in the configuration. */
  #report(name: string, error: unknown): string {
    if (error instanceof RaftError && error.code === 'INVALID_ARGUMENT') {
      this.#advise('configuration', error.message);
      return error.message;
    }
    this.#advise('requests', `the name "${name}" failed a request: ${messageOf(error)}`);
    return 'this server cannot open its data at the moment';
  }
}

/** Answers a request that a page has sent as a WebSocket handshake. */
async function overSocket(response: Response): Promise<Response> {
  const { client, server } = socketPair();
  server.accept();
  server.send(await encodeResponse(response));
  closeSocket(server);
  return upgraded(client, { 'sec-websocket-protocol': requestProtocol });
}

/** A page with a token offers subprotocols, and a browser fails the connection unless the server selects one. */
function upgradeTo(socket: WorkerSocket | null, { headers }: Request): Response {
  if (socket === null) return notFound();
  const offered = headers.get('sec-websocket-protocol')?.split(/\s*,\s*/) ?? [];
  const selected = offered.includes('flotilla') ? 'flotilla' : offered[0];
  return upgraded(socket, selected === undefined ? {} : { 'sec-websocket-protocol': selected });
}
