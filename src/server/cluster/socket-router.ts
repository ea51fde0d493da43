/** Decides whether this process accepts a WebSocket or forwards it. The runtime's adapter then handles the socket. */
import type { Attempt } from '../namespaces/attempt.ts';
import type { NamespaceRegistry } from '../namespaces/namespace-registry.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';
import type { OwnerRouter } from './owner-router.ts';
import type { Target } from './peer-client.ts';
import type { RequestHead, SignalingRequest, SocketRequest } from './peer-messages.ts';

/** A page's WebSocket whose handshake has not been answered. */
export interface PendingSocket<Value> {
  accept(server: NamespaceServer): Value;
  forward(target: Target, request: SocketRequest): Promise<Attempt<null>>;
}

/** Why the socket of another process is refused. */
export type PeerRefusal = 'not-authentic' | 'unknown-ticket' | 'not-owner';

export class SocketRouter {
  readonly #namespaces: NamespaceRegistry;
  readonly #owners: OwnerRouter;

  constructor(namespaces: NamespaceRegistry, owners: OwnerRouter) {
    this.#namespaces = namespaces;
    this.#owners = owners;
  }

  /**
   * Routes an authorized signaling connection. Resolves to the result of `accept`, or to null if it was forwarded.
   * @throws the errors of `OwnerRouter.deliver`
   */
  signaling<Value>(name: string, page: SignalingRequest, socket: PendingSocket<Value>): Promise<Value | null> {
    return this.#owners.deliver<Value | null>(name, {
      isRepeatable: true,
      local: (server) => ({ kind: 'done', value: socket.accept(server) }),
      remote: (target) => socket.forward(target, { kind: 'signaling', ...page }),
    });
  }

  /**
   * Routes the socket of a link, and resolves to false if it must be refused. Its ticket was issued over an authorized
   * connection, so it needs no authorization and claims no namespace.
   */
  async link(name: string, ticket: string, socket: PendingSocket<unknown>): Promise<boolean> {
    if (this.#namespaces.find(name) !== null) return this.#acceptLink(name, ticket, (server) => socket.accept(server));
    const forwarding = this.#owners.forward(name, (target) => socket.forward(target, { kind: 'link', ticket }));
    const attempt = await forwarding.catch(() => null);
    return attempt?.kind === 'done';
  }

  /**
   * Accepts a socket that another process has forwarded, or resolves to the reason why not. It is never forwarded
   * again.
   * @param head the result of `PeerServer.verify`
   */
  async fromPeer(
    head: RequestHead | null,
    accept: (server: NamespaceServer, request: SocketRequest) => unknown,
  ): Promise<PeerRefusal | null> {
    if (head === null || head.kind === 'hello' || head.kind === 'lease' || head.kind === 'call') return 'not-authentic';
    const { name, isOwnerUnreachable } = head;
    const acceptAt = (server: NamespaceServer): unknown => accept(server, head);
    if (head.kind === 'link') return this.#acceptLink(name, head.ticket, acceptAt) ? null : 'unknown-ticket';
    try {
      await this.#namespaces.use(name, acceptAt, { isOwnerUnreachable });
      return null;
    } catch {
      return 'not-owner';
    }
  }

  /** Calls `accept` and returns true, if this process owns the namespace and has issued the ticket. */
  #acceptLink(name: string, ticket: string, accept: (server: NamespaceServer) => unknown): boolean {
    const server = this.#namespaces.find(name);
    if (server?.core.acceptor.isExpected(ticket) !== true) return false;
    accept(server);
    return true;
  }
}
