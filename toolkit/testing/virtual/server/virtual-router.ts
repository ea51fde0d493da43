/** Passes the sockets and requests of a virtual cluster's pages to the server, as `HttpRouter` does in Node. */
import type { WebSocket } from 'ws';
import { closeWith, Connection } from '../../../../signaling-server/connection.ts';
import { completeOptions } from '../../../../signaling-server/options.ts';
import type { Clock } from '../../../../src/clock.ts';
import type { ServerRouting, SocketAdapter } from '../../../../src/server/assembly/assemble-server.ts';
import type { PageAuthorization } from '../../../../src/server/hosting/connections/page-connections.ts';
import { SocketHold } from '../../../../src/server/namespaces/socket-hold.ts';
import type { NamespaceServer } from '../../../../src/server/namespaces/namespace-server.ts';
import { routeOf } from '../../../../src/server/namespaces/namespaces.ts';
import type { VirtualSocket } from './virtual-socket.ts';

const checkMs = 1000;

export const unavailable = (): Promise<never> =>
  Promise.reject(new Error('a server in memory has no files and no other processes'));

export class VirtualRouter implements SocketAdapter {
  readonly forwardBackend: SocketAdapter['forwardBackend'] = unavailable;
  readonly #routing: ServerRouting;
  readonly #clock: Clock;
  readonly #sockets = new Set<VirtualSocket>();

  constructor(routing: ServerRouting, clock: Clock) {
    this.#routing = routing;
    this.#clock = clock;
  }

  async request(request: Request): Promise<Response> {
    const route = routeOf(new URL(request.url).pathname);
    if (route?.kind !== 'keep' && route?.kind !== 'join') return new Response(null, { status: 404 });
    return this.#routing.pages.answer(route, request);
  }

  async accept(socket: VirtualSocket, request: Request): Promise<void> {
    const { pages, namespaces } = this.#routing;
    const name = routeOf(new URL(request.url).pathname)?.name ?? '';
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const result = await pages.connect({ name, origin: undefined, readRequest: () => request }, (authorization) =>
      namespaces.use(name, (server) => this.#connect(server, socket, authorization)),
    );
    if (result.kind === 'connected') return;
    closeWith(socket as unknown as WebSocket, result.refusal.code, result.refusal.message);
  }

  #connect(server: NamespaceServer, socket: VirtualSocket, authorization: PageAuthorization): void {
    if (socket.readyState !== socket.OPEN) return;
    const clock = this.#clock;
    const hold = new SocketHold(() => socket.terminate());
    hold.take(server);
    const awake = server.core.deps.connections.topicsFor(authorization);
    const topics = this.#routing.namespaces.hibernating?.adopt(server, awake, { authorization, hold }) ?? awake;
    const connection = new Connection(socket as unknown as WebSocket, '', topics, completeOptions({ clock }));
    const stopChecking = clock.every(checkMs, () => connection.check(clock.now()));
    socket.once('close', () => {
      stopChecking();
      hold.release();
    });
  }

  close(): void {
    for (const socket of this.#sockets) socket.close();
  }
}
