/** The signaling sockets of one namespace on a simulated server that hibernates, as a Durable Object keeps them. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { PageAuthorization } from '../../src/server/hosting/connections/page-connections.ts';
import { Hibernation, type PageSockets } from '../../src/server/namespaces/hibernation/hibernation.ts';
import type { NamespaceRegistry } from '../../src/server/namespaces/namespace-registry.ts';
import type { NamespaceServer } from '../../src/server/namespaces/namespace-server.ts';
import type { Report } from './report.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';
import type { SimSocket } from './world/web-socket.ts';

export interface HibernatingSocketsInit {
  readonly process: SimProcess;
  readonly namespaces: NamespaceRegistry;
  readonly name: string;
  readonly afterMs: number;
  readonly report: Report;
  /** Starts a signaling connection. */
  readonly connect: (server: NamespaceServer, socket: SimSocket, authorization: PageAuthorization) => void;
}

export class HibernatingSockets implements PageSockets<SimSocket> {
  readonly #init: HibernatingSocketsInit;
  /** The open sockets, each with the view of its signaling connection; null while it is suspended. */
  readonly #sockets = new Map<SimSocket, SocketView | null>();
  readonly #authorizations = new WeakMap<SimSocket, PageAuthorization>();
  hibernation: Hibernation<SimSocket>;

  constructor(init: HibernatingSocketsInit) {
    this.#init = init;
    this.hibernation = this.#newInstance();
  }

  #newInstance(): Hibernation<SimSocket> {
    const { process, namespaces, name, afterMs, report } = this.#init;
    return new Hibernation({
      ...{ clock: process, afterMs, sockets: this },
      open() {
        report.tell(`a page wakes the name ${name}`);
        report.count('name woken by a page');
        return namespaces.use(name, () => undefined);
      },
      close: (server) => {
        report.tell(`the name ${name} hibernates`);
        report.count('name hibernated');
        namespaces.hibernate(server);
        // The runtime evicts the object.
        this.hibernation = this.#newInstance();
      },
    });
  }

  accept(server: NamespaceServer, socket: SimSocket, authorization: PageAuthorization): void {
    socket.on('message', (data: Buffer, isBinary: boolean) => {
      if (this.hibernation.received(socket, isBinary ? data : data.toString()) !== null) return;
      this.#sockets.get(socket)?.emit('message', data, isBinary);
    });
    socket.on('pong', () => this.#sockets.get(socket)?.emit('pong'));
    socket.once('close', () => {
      this.#sockets.get(socket)?.detach();
      this.#sockets.delete(socket);
    });
    this.#authorizations.set(socket, { ...authorization, isResumed: true });
    this.#connect(socket, server, authorization);
  }

  connected(): readonly SimSocket[] {
    return [...this.#sockets.keys()].filter((socket) => !this.isSuspended(socket));
  }

  suspended(): readonly SimSocket[] {
    return [...this.#sockets.keys()].filter((socket) => this.isSuspended(socket));
  }

  isSuspended(socket: SimSocket): boolean {
    return this.#sockets.get(socket) === null;
  }

  send(socket: SimSocket, text: string): void {
    socket.send(text);
  }

  suspend(socket: SimSocket): void {
    this.#sockets.get(socket)?.detach();
    this.#sockets.set(socket, null);
  }

  resume(socket: SimSocket, server: NamespaceServer): void {
    this.#connect(socket, server, this.#authorizations.get(socket) ?? assert.fail('the socket was never accepted'));
  }

  #connect(socket: SimSocket, server: NamespaceServer, authorization: PageAuthorization): void {
    const view = new SocketView(socket);
    this.#sockets.set(socket, view);
    this.#init.connect(server, view as unknown as SimSocket, authorization);
  }

  refuse(socket: SimSocket): void {
    socket.close(1001, 'draining: the name is unavailable');
  }
}

/** What one signaling connection sees of a socket. */
class SocketView extends EventEmitter {
  readonly OPEN = 1;
  readonly bufferedAmount = 0;
  #socket: SimSocket | null;

  constructor(socket: SimSocket) {
    super();
    this.#socket = socket;
  }

  get readyState(): number {
    return this.#socket?.readyState ?? 3;
  }

  /** Ends the connection, and leaves the socket as it is. */
  detach(): void {
    this.#socket = null;
    queueMicrotask(() => this.emit('close'));
  }

  send(message: string | Uint8Array, sent?: () => void): void {
    this.#socket?.send(message);
    sent?.();
  }

  ping(): void {
    this.#socket?.ping();
  }

  close(code?: number, reason?: string): void {
    this.#socket?.close(code, reason);
  }

  terminate(): void {
    this.#socket?.terminate();
  }
}
