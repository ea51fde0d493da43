/**
 * An end-to-end encrypted `Connection` over a WebSocket between a client and a server. The client offers its public
 * key. The server answers with its own key and a URL that contains a single-use ticket, and the client opens a
 * WebSocket to that URL. Both lanes share the socket, since each message identifies its lane. `socket-connection.ts`
 * loads this module on first use.
 *
 * Only the encrypted close message counts as a graceful departure, for which a voter is demoted immediately (rule V5).
 * A closed WebSocket counts as a failure, because a proxy may have closed it.
 */
import { noBinding } from '../link.ts';
import type { ConnectionSignal, SocketSignal } from '../signaling/signals.ts';
import type { LaneChannel } from '../network/send-queue.ts';
import type { CarriedLink, ConnectionFacts, ConnectionListener, Connection } from '../network/connection.ts';
import { LinkKey, type MessageSeal } from './message-seal.ts';
import type { OpenSocket, SocketAcceptor, WebSocketLike } from './socket-acceptor.ts';

const isOpen = 1;

export class SealedConnection implements Connection {
  readonly facts: ConnectionFacts;
  readonly #open: OpenSocket;
  readonly #listener: ConnectionListener;
  /** The acceptor of incoming WebSockets on the server side; null on the client side. */
  readonly #acceptor: SocketAcceptor | null;
  readonly #signalingUrl: string | null;
  readonly #key: Promise<LinkKey>;
  #seal: MessageSeal | null = null;
  #socket: WebSocketLike | null = null;
  #address: string | null = null;
  #link: CarriedLink | null = null;
  #revokeTicket: () => void = () => undefined;
  #isOver = false;

  /**
   * @param signalingUrl the signaling URL of the server; its WebSocket URL must have the same hostname. Null skips that
   *   check.
   */
  constructor(
    open: OpenSocket,
    acceptor: SocketAcceptor | null,
    signalingUrl: string | null,
    listener: ConnectionListener,
  ) {
    this.#open = open;
    this.#signalingUrl = signalingUrl;
    this.#acceptor = acceptor;
    this.#listener = listener;
    this.#key = LinkKey.make();
    this.facts = this.#describe();
    if (acceptor === null)
      this.#try(async () => this.#emit({ type: 'socket-offer', key: (await this.#key).publicKey, url: '' }));
  }

  #describe(): ConnectionFacts {
    const binding = (): ConnectionFacts['binding'] => this.#seal?.binding ?? noBinding;
    const path = (): ReturnType<ConnectionFacts['path']> =>
      Promise.resolve({ kind: 'websocket', local: null, remote: this.#address, rttMs: null });
    return {
      // A WebSocket has no ICE stage.
      isReachable: true,
      get binding() {
        return binding();
      },
      path,
    };
  }

  #emit(signal: ConnectionSignal): void {
    if (!this.#isOver) this.#listener.signal(signal);
  }

  #try(action: () => Promise<void>): void {
    action().catch((error: unknown) => this.#ended(String(error)));
  }

  signal(signal: ConnectionSignal): void {
    if (this.#isOver || this.#seal !== null) return;
    if (signal.type === 'socket-answer' && this.#acceptor === null) this.#try(() => this.#dial(signal));
    if (signal.type === 'socket-offer') this.#try(() => this.#answerOffer(signal.key));
  }

  async #dial({ key, url }: SocketSignal): Promise<void> {
    const seal = await (await this.#key).sealWith('page', key);
    if (this.#isOver || this.#socket !== null) return;
    // Without this check, any member could pose as a server and make this browser connect to a local network address.
    const advertised = new URL(url);
    const expected = new URL(this.#signalingUrl ?? url);
    if (advertised.hostname !== expected.hostname) {
      // `diagnose()` shows this message, so it omits the rest of the URLs, which can contain a ticket or a token.
      throw new Error(
        `the server advertises ${advertised.host}, but pages reach it at ${expected.host}: the hostnames must match`,
      );
    }
    const socket = this.#open(url);
    this.#address = advertised.host;
    this.#socket = socket;
    socket.addEventListener('open', () => this.#attachSocket(socket, seal));
    this.#watch(socket, `could not open a WebSocket to ${this.#address}`);
  }

  /**
   * Handles the client's offer on the server: issues a ticket, and answers with the server's key and the WebSocket URL.
   */
  async #answerOffer(theirs: string): Promise<void> {
    const key = await this.#key;
    const seal = await key.sealWith('server', theirs);
    if (this.#isOver || this.#acceptor === null) return;
    const { url, revoke: giveUp } = this.#acceptor.expect((socket) => {
      this.#socket = socket;
      this.#watch(socket, 'the WebSocket was closed');
      this.#attachSocket(socket, seal);
    });
    this.#revokeTicket = giveUp;
    this.#emit({ type: 'socket-answer', key: key.publicKey, url });
  }

  #watch(socket: WebSocketLike, unopened: string): void {
    socket.addEventListener('close', () => this.#ended(this.#link === null ? unopened : 'the WebSocket was closed'));
    // The error event carries no details, and a close event always follows.
    socket.addEventListener('error', () => undefined);
  }

  #attachSocket(socket: WebSocketLike, seal: MessageSeal): void {
    if (this.#isOver) return;
    this.#seal = seal;
    socket.binaryType = 'arraybuffer';
    socket.addEventListener('message', ({ data }) => this.#handleMessage(seal, data));
    const channel: LaneChannel = {
      send: (message) => {
        if (socket.readyState !== isOpen) throw new Error('the WebSocket is closed');
        socket.send(seal.seal(message));
      },
    };
    this.#link = this.#listener.opened({ control: channel, bulk: channel });
  }

  #handleMessage(seal: MessageSeal, data: unknown): void {
    if (this.#isOver) return;
    let message: Uint8Array;
    try {
      message = seal.open(new Uint8Array(data as ArrayBuffer));
    } catch {
      this.#ended('a message failed decryption: it was modified in transit');
      return;
    }
    this.#link?.handleMessage(message);
  }

  #ended(detail: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#link === null) this.#listener.closed({ reason: 'failed', detail });
    else this.#link.ended({ reason: 'failed', detail });
  }

  destroy(): void {
    this.#isOver = true;
    this.#revokeTicket();
    this.#socket?.close();
  }
}
