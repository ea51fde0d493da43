/** The Durable Object of one namespace. It passes the runtime's events to its server and its sockets. */
import { invalid } from '../../arguments.ts';
import { systemClock } from '../../system-clock.ts';
import { encodeError } from '../cluster/peer-messages.ts';
import { Hibernation } from '../namespaces/hibernation/hibernation.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';
import type { CallArgument, CallKind } from '../namespaces/owner-calls.ts';
import { keyOf, signatureOf } from './bindings.ts';
import { type EdgeConfig, urlOf } from './edge-config.ts';
import type { EdgeObject } from './edge-server.ts';
import { activeNamespaceIn, scheduledNamespaceIn } from './object-alarm.ts';
import { answerWith, headOf, type ObjectHead, readBody } from './object-requests.ts';
import { ObjectServer } from './object-server.ts';
import { ObjectSockets } from './object-sockets.ts';
import { suspendedPage } from './suspended-page.ts';
import { type ObjectContext, upgraded } from './workers-runtime.ts';

/** The range of the alarm's interval, which otherwise follows `closeAfterMs`. */
const minAlarmMs = 1000;
const maxAlarmMs = 10_000;

/**
 * An instance does not know its namespace at first. It learns it from a request, from a note of the alarm, or from a
 * suspended socket, and then retains one `ObjectServer` for life, whether the namespace is open or not.
 *
 * The runtime can replace the instance while sockets and the alarm remain, so each event may be the first of an
 * instance.
 */
export class NamespaceObject implements EdgeObject {
  readonly #config: EdgeConfig;
  readonly #context: ObjectContext;
  readonly #env: unknown;
  readonly #clock = systemClock;
  readonly #sockets: ObjectSockets;
  readonly #hibernation: Hibernation<WebSocket>;
  readonly #alarmMs: number;
  /** Null until a request or the alarm has provided the namespace. */
  #server: ObjectServer | null = null;
  /** The server's URL without a namespace. A link must use the host of its page, so the latest page determines it. */
  #url: string | null;

  constructor(config: EdgeConfig, context: ObjectContext, env: unknown) {
    this.#config = config;
    this.#context = context;
    this.#env = env;
    this.#url = urlOf(config);
    this.#sockets = new ObjectSockets(context, this.#clock, config.signaling);
    this.#hibernation = new Hibernation({
      clock: this.#clock,
      afterMs: config.hibernateAfterMs,
      sockets: this.#sockets,
      open: (socket) => this.#wake(socket),
      close: (server) => this.#server?.hibernate(server),
    });
    this.#alarmMs = Math.max(minAlarmMs, Math.min(maxAlarmMs, config.settings.closeAfterMs));
  }

  async fetch(request: Request): Promise<Response> {
    const head = headOf(keyOf(this.#env), request);
    if (head === null) return new Response('pass requests to the `fetch` of `edgeServer`\n', { status: 403 });
    this.#url = head.kind === 'signaling' ? head.url : (this.#url ?? head.url);
    return this.#handle(head, request).catch((error: unknown) => answerWith(encodeError(error)));
  }

  async #handle(head: ObjectHead, request: Request): Promise<Response> {
    const server = this.#serverOf(head.name);
    switch (head.kind) {
      case 'call': {
        const value = await server.call(head.call, (await readBody(request)) as CallArgument<CallKind>);
        return answerWith({ kind: 'done', value });
      }
      case 'signaling': {
        const page = { name: head.name, url: head.url, network: head.address, authorization: head.authorization };
        return server.use((opened) => upgraded(this.#sockets.acceptPage(opened, page)));
      }
      case 'backend':
        return server.use((opened) => upgraded(this.#sockets.acceptBackend(opened)));
      case 'link': {
        const socket = this.#sockets.acceptLink(server.current, head.ticket);
        return socket === null ? answerWith({ kind: 'done', value: null }) : upgraded(socket);
      }
    }
  }

  #serverOf(name: string): ObjectServer {
    if (this.#server !== null) return this.#server;
    const config = this.#config;
    const env = this.#env;
    const clock = this.#clock;
    const alarmMs = this.#alarmMs;
    const { storage } = this.#context;
    if (!hasSqlite(this.#context)) throw invalid('GroupObject needs SQLite storage: list it in new_sqlite_classes');
    const url = (): string | null => this.#url;
    return (this.#server = new ObjectServer({
      opened: (server) => this.#opened(server),
      config,
      env,
      clock,
      alarmMs,
      storage,
      name,
      url,
      key: keyOf(env),
    }));
  }

  #opened(server: NamespaceServer): void {
    server.core.acceptor.ticketSuffix = signatureOf(keyOf(this.#env), 'ticket', server.name);
    this.#hibernation.opened(server);
  }

  async #wake(socket: WebSocket): Promise<void> {
    const page = suspendedPage(socket);
    if (page === null) return;
    this.#url ??= page.url;
    await this.#serverOf(page.name).use(() => undefined);
  }

  async alarm(): Promise<void> {
    const { storage } = this.#context;
    const active =
      scheduledNamespaceIn(storage) ?? (this.#config.onOpen === undefined ? null : activeNamespaceIn(storage));
    if (active === null) return;
    this.#url ??= active.url;
    await this.#serverOf(active.name).alarm();
  }

  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> | void {
    const handled = this.#hibernation.received(socket, message);
    if (handled !== null) return handled;
    this.#sockets.receive(socket, message);
  }

  webSocketClose(socket: WebSocket): void {
    this.#sockets.closed(socket);
  }

  webSocketError(socket: WebSocket): void {
    this.#sockets.closed(socket);
  }
}

function hasSqlite({ storage }: ObjectContext): boolean {
  try {
    return storage.sql.databaseSize >= 0;
  } catch {
    return false;
  }
}
