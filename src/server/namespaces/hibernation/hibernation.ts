/**
 * The server's side of hibernation for one namespace (rules Z1 to Z5): closes the namespace while its pages stay
 * connected, and connects them again when it is opened. While the namespace is closed, it needs only a mark on each
 * socket, so a new instance can continue after the runtime has evicted this one.
 */
import { validator, type Validator } from '../../../arguments.ts';
import type { Clock } from '../../../clock.ts';
import { fromPage, fromServer } from '../../../features/server-client/hibernation-messages.ts';
import type { RecentDisconnects } from '../../hosting/connections/page-connections.ts';
import type { NamespaceServer } from '../namespace-server.ts';
import { IdleWatch } from './idle-watch.ts';

/** The signaling sockets of a namespace's pages, in a runtime that can keep them open without running any code. */
export interface PageSockets<Socket> {
  /** Returns the sockets that have a signaling connection. Each has one hold on the namespace. */
  connected(): readonly Socket[];
  /** Returns the open sockets that `suspend` has marked, in this instance or an earlier one. */
  suspended(): readonly Socket[];
  isSuspended(socket: Socket): boolean;
  send(socket: Socket, text: string): void;
  /** Marks a socket, and ends its signaling connection without sending anything more or closing the socket. */
  suspend(socket: Socket): void;
  /** Removes the mark, and starts a new signaling connection, which sends `welcome`. */
  resume(socket: Socket, server: NamespaceServer): void;
  /** Closes a suspended socket, because the namespace cannot be opened. */
  refuse(socket: Socket): void;
}

export interface HibernationInit<Socket> {
  readonly clock: Clock;
  /** How long the namespace must be quiet. `Infinity` disables hibernation. */
  readonly afterMs: number;
  readonly sockets: PageSockets<Socket>;
  /** Opens the namespace of a suspended socket. Whoever opens it must call `Hibernation.opened`. */
  readonly open: (socket: Socket) => Promise<unknown>;
  /** Calls `NamespaceRegistry.hibernate`. */
  readonly close: (server: NamespaceServer) => void;
}

/** Validates the option `hibernateAfterMs`. */
export const validateHibernateAfter: Validator = validator(
  'at least 100 milliseconds, or Infinity',
  (given) => typeof given === 'number' && given >= 100,
);

/**
 * The namespace is in one of two states:
 *
 * - Awake: from `opened` on, an `IdleWatch` waits until the namespace and its pages are idle, unless hibernation is
 *   disabled.
 * - Hibernating: the namespace is closed, and its sockets are suspended. `ping` is answered, `wake` opens the
 *   namespace, and other messages are dropped.
 *
 * Invariants:
 *
 * - Every connected socket is told and suspended before the namespace closes, in one synchronous step.
 * - Every suspended socket is resumed when the namespace opens, whatever has opened it (Z5).
 */
export class Hibernation<Socket> {
  readonly #init: HibernationInit<Socket>;
  /** G4: a call of `authorize` that began before a `disconnect` can take longer than `afterMs`. */
  readonly #disconnects: RecentDisconnects = new Map();
  #watch: IdleWatch<Socket> | null = null;

  constructor(init: HibernationInit<Socket>) {
    this.#init = init;
  }

  /**
   * Connects the suspended pages again, and starts to watch the namespace. Call it whenever the namespace has been
   * opened.
   */
  opened(server: NamespaceServer): void {
    const { clock, afterMs, sockets } = this.#init;
    server.core.deps.connections.shareDisconnects(this.#disconnects);
    // Z5: every page must rejoin, whatever has opened the namespace, or it would miss the next commit.
    for (const socket of sockets.suspended()) sockets.resume(socket, server);
    if (afterMs === Number.POSITIVE_INFINITY) return;
    const watch = new IdleWatch<Socket>({
      clock,
      server,
      afterMs,
      pages: () => sockets.connected(),
      ask: (socket) => sockets.send(socket, fromServer.idle),
      idle: () => this.#hibernate(server),
    });
    this.#watch = watch;
    server.whenClosed(() => {
      watch.stop();
      if (this.#watch === watch) this.#watch = null;
    });
  }

  #hibernate(server: NamespaceServer): void {
    const { sockets, close } = this.#init;
    for (const socket of sockets.connected()) {
      sockets.send(socket, fromServer.hibernating);
      sockets.suspend(socket);
    }
    close(server);
  }

  /**
   * Handles a page's message. Returns null if it is for the socket's signaling connection, and otherwise a promise that
   * resolves when it has been handled.
   */
  received(socket: Socket, data: unknown): Promise<void> | null {
    const { sockets } = this.#init;
    if (data === fromPage.ping) sockets.send(socket, fromServer.pong);
    else if (data === fromPage.canWake) this.#watch?.consented(socket);
    else if (data === fromPage.wake) return sockets.isSuspended(socket) ? this.#wake(socket) : Promise.resolve();
    // The page has sent any other message before it received `hibernating`, and sends `wake` if that matters (Z4).
    else if (!sockets.isSuspended(socket)) return null;
    return Promise.resolve();
  }

  async #wake(waker: Socket): Promise<void> {
    const { sockets, open } = this.#init;
    try {
      await open(waker);
    } catch {
      // The pages reconnect, and show why that fails.
      for (const socket of sockets.suspended()) sockets.refuse(socket);
    }
  }
}
