/** The one Durable Object of a hosting Worker: charges each event to its address, and passes it to the namespace. */
import { networkOf } from '../../../../signaling-server/admission.ts';
import { fromServer } from '../../../features/server-client/hibernation-messages.ts';
import { keep } from '../../namespaces/keep-call.ts';
import type { NamespaceServer } from '../../namespaces/namespace-server.ts';
import { routeOf } from '../../namespaces/namespaces.ts';
import { urlOf } from '../edge-config.ts';
import type { ObjectServer } from '../object-server.ts';
import { ResidentNamespace } from '../resident-namespace.ts';
import { costs } from '../signaling/daily-budget.ts';
import { stunResponse, TurnCredentials, turnKeyOf } from '../signaling/ice-servers.ts';
import { plain } from '../signaling/signaling-router.ts';
import { overBudget } from '../signaling/topics-object.ts';
import { isUpgrade, upgradedFor } from '../workers-runtime.ts';
import { answerBackup } from './backup-routes.ts';
import { HostingBudget } from './hosting-budget.ts';
import { type HostingConfig, serverPath } from './hosting-config.ts';
import type { HostingContext } from './hosting-runtime.ts';
import { logStorageUse } from './limit-log.ts';
import { meteredContext } from './metered-context.ts';
import { answerOperator, isBackupRequest, isOperatorRequest } from './operator-routes.ts';
import { isQuotaError, refuse } from './refusals.ts';
import { StoredKey } from './stored-key.ts';

/** All groups are in the empty namespace, whose address is that of the signaling Worker. */
const name = '';

export class HostingObject {
  readonly #config: HostingConfig;
  readonly #context: HostingContext;
  readonly #key: StoredKey;
  readonly #budget: HostingBudget;
  readonly #namespace: ResidentNamespace;
  readonly #turn: TurnCredentials | null;

  constructor(config: HostingConfig, context: HostingContext, env: unknown) {
    const failed = (error: unknown): void => this.#storageFailed(error);
    this.#config = config;
    this.#context = context;
    this.#key = new StoredKey(context.storage.sql);
    this.#budget = new HostingBudget(config, context.storage.sql, failed);
    this.#namespace = new ResidentNamespace({
      config: config.edge,
      context: meteredContext(context, this.#budget, failed),
      env,
      key: () => this.#key.read(),
      opened: (server) => this.#opened(server),
    });
    const turnKey = turnKeyOf(env, config.logProblem);
    this.#turn = turnKey && new TurnCredentials(turnKey, config.signaling.clock, config.logProblem);
    this.#closeInheritedSockets();
  }

  #opened(server: NamespaceServer): void {
    server.whenClosed(this.#budget.deferWrites());
    server.core.deps.connections.pauseOfAddress = (network) => this.#budget.lowShareOf(network)?.pauseMs ?? 0;
    this.#budget.repeatNotices();
  }

  /** Handles a request that `HostingRouter` has checked. */
  async fetch(request: Request): Promise<Response> {
    if (isOperatorRequest(request)) return this.#budget.withoutCharge(() => this.#operate(request));
    const { edge, signaling } = this.#config;
    const network = networkOf(edge.addressOf(request));
    const cost = isUpgrade(request) ? costs.connection : costs.request;
    if (!this.#budget.spend(network, cost)) return refuse(request, 429, overBudget);
    const { pathname } = new URL(request.url);
    if (!pathname.startsWith(serverPath)) return (await this.#turn?.respond()) ?? stunResponse();

    await this.#key.ensure();
    logStorageUse(this.#config.logProblem, this.#context.storage.sql.databaseSize);
    const url = urlOf(edge, request);
    const server = this.#namespace.serverOf({ name, url });
    const route = routeOf(pathname.slice(serverPath.length));
    if (route?.kind === 'keep') return register(server, this.#key, request);
    if (route?.kind === 'link') {
      const charge = (): boolean => this.#budget.spend(network, costs.message);
      const socket = this.#namespace.sockets.acceptLink(server.current, route.ticket, charge);
      return socket === null ? plain(404, 'not found') : upgradedFor(request, socket);
    }
    if (isUpgrade(request)) {
      const authorization = { account: null, askedAt: signaling.clock.now() };
      return upgradedFor(request, await this.#namespace.acceptPage({ name, url, network, authorization }));
    }
    return new Response(`${url}#${this.#key.read().publicKey}`, { headers: { 'cache-control': 'no-store' } });
  }

  /** The daily share does not apply, because exporting all groups could exceed it. */
  async #operate(request: Request): Promise<Response> {
    await this.#key.ensure();
    const server = this.#namespace.serverOf({ name, url: urlOf(this.#config.edge, request) });
    if (isBackupRequest(request))
      return answerBackup({ server, sockets: this.#namespace.sockets, key: this.#key }, request);
    return server.use(({ core }) => answerOperator(core, request));
  }

  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> | void {
    const { sockets } = this.#namespace;
    const network = sockets.networkOf(socket);
    if (network !== undefined && !this.#budget.spend(network, costs.message)) {
      sockets.end(socket, overBudget);
      return;
    }
    const notice = network === undefined ? null : this.#budget.noticeFor(socket, network);
    if (notice !== null) sockets.send(socket, notice);
    return this.#namespace.receive(socket, message);
  }

  webSocketClose(socket: WebSocket): void {
    const { sockets } = this.#namespace;
    sockets.closed(socket);
    // U7: only a page knows whether it still shows presence that this object had relayed.
    for (const other of sockets.suspended()) sockets.send(other, fromServer.departure);
  }

  webSocketError(socket: WebSocket): void {
    this.webSocketClose(socket);
  }

  /**
   * Makes the pages of the signaling Worker's object reconnect. That object runs this class after the deployment, and
   * any sockets that have survived in it would never meet a new page.
   */
  #closeInheritedSockets(): void {
    const own = new Set(this.#context.getWebSockets('page'));
    const inherited = this.#context.getWebSockets().filter((socket) => !own.has(socket));
    for (const socket of inherited) {
      this.#namespace.sockets.end(socket, { code: 'draining', message: 'the server has restarted' });
    }
  }

  /**
   * Ends this instance when a quota is used up, because its members would retry their writes for the rest of the day.
   * The pages reconnect. The next instance fails to store their count, and the Worker tells them why.
   */
  #storageFailed(error: unknown): void {
    this.#config.logProblem('storage', String(error));
    if (isQuotaError(error)) this.#context.abort(String(error));
  }
}

/** Registers a group without an owner, so that `maxGroups` limits the total however many tokens there are. */
async function register(server: ObjectServer, keys: StoredKey, request: Request): Promise<Response> {
  const body = new Uint8Array(await request.arrayBuffer());
  const key = await keys.keyFor(body);
  const call = { visitor: { owner: null }, body };
  // A refused page repeats this more often than `hibernateAfterMs`. An accepted group ends the idle period by loading.
  const { status, json } = await server.use(({ core }) => keep(core, call, key), { isVisit: false });
  return json === undefined ? new Response(null, { status }) : Response.json(json, { status });
}
