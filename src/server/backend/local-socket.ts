/**
 * Connects a backend to the owner of a namespace: a pair of in-memory sockets, whose other end is a signaling
 * `Connection` or is forwarded to another process. It bypasses `authorize` and the limits on connections.
 */
import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import type { WebSocket as ServerSocket } from 'ws';
import { Connection } from '../../../signaling-server/connection.ts';
import { completeOptions } from '../../../signaling-server/options.ts';
import type { Clock } from '../../clock.ts';
import type { Attempt } from '../namespaces/attempt.ts';
import type { OwnerRouter } from '../cluster/owner-router.ts';
import type { Target } from '../cluster/peer-client.ts';
import type { NamespaceRegistry } from '../namespaces/namespace-registry.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';

const open = 1;
const closed = 3;

/** See `BackendInit.connect`. */
export function connectLocally(
  namespaces: NamespaceRegistry,
  clock: Clock,
  name: string,
  isPassive: boolean,
): WebSocket {
  const pair = new SocketPair(clock);
  const accept = (server: NamespaceServer): void => acceptBackend(server, pair, clock, isPassive);
  const server = namespaces.find(name);
  if (!isPassive) namespaces.use(name, accept).catch(() => pair.terminate());
  else if (server === null) pair.terminate();
  else accept(server);
  return pair.client as unknown as WebSocket;
}

/**
 * Like `connectLocally` for a connection that is not passive, with an owner that may be another process.
 * @param forward connects the server's end of the pair to another process
 */
export function connectToOwner(
  owners: OwnerRouter,
  clock: Clock,
  name: string,
  forward: (target: Target, pair: SocketPair) => Promise<Attempt<null>>,
): WebSocket {
  const pair = new SocketPair(clock);
  const done = { kind: 'done', value: null } as const;
  const local = (server: NamespaceServer): Attempt<null> => {
    acceptBackend(server, pair, clock, false);
    return done;
  };
  const remote = async (target: Target): Promise<Attempt<null>> =>
    pair.readyState === open ? forward(target, pair) : done;
  owners.deliver(name, { local, remote, isRepeatable: true }).catch(() => pair.terminate());
  return pair.client as unknown as WebSocket;
}

/** Serves the connection of a backend, which may run in another process. */
export function acceptBackend(
  server: NamespaceServer,
  socket: SocketPair | ServerSocket,
  clock: Clock,
  isPassive: boolean,
): void {
  if (socket.readyState !== open) return;
  const cut = (): void => socket.terminate();
  (socket as EventEmitter).once('close', isPassive ? server.whenClosed(cut) : server.hold(cut));
  if (!isPassive) server.activate();
  const options = completeOptions({ clock, maxMessagesPerSecond: 1e9 });
  new Connection(socket as ServerSocket, 'the backend', server.core.topics.forBackends, options);
}

/**
 * Implements the part of `ws` that `Connection` uses. `client` is the other end, as `SignalingClient` uses it.
 *
 * The pair is open until either end closes it, which closes both. Events arrive in the order in which they were sent,
 * and never within the call that sends them. Messages that were sent before `close` still arrive, later ones are
 * dropped, and the last event of each end is its one close event.
 */
export class SocketPair extends EventEmitter {
  readonly OPEN: number = open;
  readonly bufferedAmount = 0;
  readyState: number = open;
  readonly client: ClientEnd = {
    onmessage: null,
    onclose: null,
    send: (data) => {
      const isBinary = typeof data !== 'string';
      this.#deliver(() => this.emit('message', isBinary ? data : Buffer.from(data), isBinary));
    },
    close: (): void => this.close(),
  };
  readonly #clock: Clock;
  #queue: (() => void)[] = [];

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
  }

  /** Delivers an event in a later task, so that an exchange between both ends cannot starve other I/O. */
  #deliver(event: () => void): void {
    if (this.readyState !== open || this.#queue.push(event) > 1) return;
    this.#clock.later(() => {
      const events = this.#queue;
      this.#queue = [];
      for (const each of events) each();
    });
  }

  send(data: string | Uint8Array, sent?: () => void): void {
    this.#deliver(() => {
      sent?.();
      this.client.onmessage?.({ data });
    });
  }

  close(_status?: number, reason = ''): void {
    this.#deliver(() => {
      this.emit('close');
      this.client.onclose?.({ reason });
    });
    this.readyState = closed;
  }

  terminate(): void {
    this.close();
  }
}

interface ClientEnd {
  send(data: string | Uint8Array): void;
  close(): void;
  readonly onmessage: ((event: { readonly data: unknown }) => void) | null;
  readonly onclose: ((event: { readonly reason: string }) => void) | null;
}
