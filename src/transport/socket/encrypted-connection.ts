/**
 * An end-to-end encrypted `Connection` over a WebSocket between a client and a server. The client offers its public
 * key, and the server answers with its own. If the client has opened a `SocketChannel` on its signaling WebSocket, the
 * link uses that. Otherwise the answer has a URL with a single-use ticket, and the client opens a WebSocket to it. Both
 * lanes share the socket, since each message identifies its lane. `socket-connection.ts` loads this module lazily.
 *
 * Only the encrypted close message counts as a graceful departure, for which a voter is demoted immediately (rule V5).
 * A closed WebSocket counts as a failure, because a proxy may have closed it.
 */
import { bufferBytes } from '../../realms.ts';
import { noBinding } from '../link.ts';
import type { ConnectionSignal, SocketSignal } from '../signaling/signals.ts';
import type { LaneChannel } from '../network/send-queue.ts';
import type { CarriedLink, ConnectionFacts, ConnectionListener, Connection } from '../network/connection.ts';
import type { SharedSocket } from '../signaling/signaling-channel.ts';
import { LinkKey, type MessageCipher } from './message-cipher.ts';
import type { OpenSocket, SocketAcceptor, WebSocketLike } from './socket-acceptor.ts';
import { SocketChannel } from './socket-channel.ts';

const isOpen = 1;

export class EncryptedConnection implements Connection {
  readonly facts: ConnectionFacts;
  readonly #open: OpenSocket;
  readonly #listener: ConnectionListener;
  /** The acceptor of incoming WebSockets on the server side; null on the client side. */
  readonly #acceptor: SocketAcceptor | null;
  readonly #signalingUrl: string | null;
  readonly #key: Promise<LinkKey>;
  #cipher: MessageCipher | null = null;
  #socket: WebSocketLike | null = null;
  /** The channel that the client has opened for this link; null if it has none, and on the server. */
  #channel: SocketChannel | null = null;
  #address: string | null = null;
  #link: CarriedLink | null = null;
  #revokeTicket: () => void = () => undefined;
  #isOver = false;

  /**
   * @param signalingUrl the signaling URL of the server; its WebSocket URL must have the same hostname. Null skips that
   *   check.
   * @param shared the client's signaling WebSocket, if it can carry the link
   */
  constructor(
    open: OpenSocket,
    acceptor: SocketAcceptor | null,
    signalingUrl: string | null,
    listener: ConnectionListener,
    shared?: SharedSocket,
  ) {
    this.#open = open;
    this.#signalingUrl = signalingUrl;
    this.#acceptor = acceptor;
    this.#listener = listener;
    this.#key = LinkKey.make();
    this.facts = this.#describe();
    if (acceptor === null) this.#try(() => this.#offer(shared));
  }

  async #offer(shared: SharedSocket | undefined): Promise<void> {
    const { publicKey: key } = await this.#key;
    if (this.#isOver) return;
    if (shared?.isOpen === true) {
      this.#channel = SocketChannel.open(shared, key);
      this.#watch(this.#channel, 'the WebSocket was closed');
    }
    this.#emit({ type: 'socket-offer', key, url: '' });
  }

  #describe(): ConnectionFacts {
    const binding = (): ConnectionFacts['binding'] => this.#cipher?.binding ?? noBinding;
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
    if (this.#isOver || this.#cipher !== null) return;
    if (signal.type === 'socket-answer' && this.#acceptor === null) this.#try(() => this.#dial(signal));
    if (signal.type === 'socket-offer') this.#try(() => this.#answerOffer(signal.key));
  }

  async #dial({ key, url }: SocketSignal): Promise<void> {
    const cipher = await (await this.#key).cipherWith('page', key);
    if (this.#isOver || this.#socket !== null) return;
    if (url === '' && this.#channel !== null) {
      this.#address = this.#signalingUrl && new URL(this.#signalingUrl).host;
      this.#socket = this.#channel;
      this.#attachSocket(this.#channel, cipher);
      return;
    }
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
    socket.addEventListener('open', () => this.#attachSocket(socket, cipher));
    this.#watch(socket, `could not open a WebSocket to ${this.#address}`);
  }

  /**
   * Handles the client's offer on the server, and answers with the server's key. If the client has opened a channel,
   * the link starts at once. Otherwise the answer has the URL of a WebSocket, with a new ticket.
   */
  async #answerOffer(theirs: string): Promise<void> {
    const key = await this.#key;
    const cipher = await key.cipherWith('server', theirs, this.#acceptor?.cipher);
    if (this.#isOver || this.#acceptor === null) return;
    const take = (socket: WebSocketLike): void => {
      this.#socket = socket;
      this.#watch(socket, 'the WebSocket was closed');
      this.#attachSocket(socket, cipher);
    };
    const channel = this.#acceptor.takeChannel(theirs);
    if (channel !== null) {
      this.#emit({ type: 'socket-answer', key: key.publicKey, url: '' });
      take(channel);
      return;
    }
    const { url, revoke } = this.#acceptor.expect(take);
    this.#revokeTicket = revoke;
    this.#emit({ type: 'socket-answer', key: key.publicKey, url });
  }

  #watch(socket: WebSocketLike, unopened: string): void {
    socket.addEventListener('close', () => this.#ended(this.#link === null ? unopened : 'the WebSocket was closed'));
    // The error event carries no details, and a close event always follows.
    socket.addEventListener('error', () => undefined);
  }

  #attachSocket(socket: WebSocketLike, cipher: MessageCipher): void {
    if (this.#isOver) return;
    this.#cipher = cipher;
    socket.binaryType = 'arraybuffer';
    const channel: LaneChannel = {
      send: (message) => {
        if (socket.readyState !== isOpen) throw new Error('the WebSocket is closed');
        socket.send(cipher.encrypt(message));
      },
    };
    this.#link = this.#listener.opened({ control: channel, bulk: channel });
    socket.addEventListener('message', ({ data }) => this.#handleMessage(cipher, data));
  }

  #handleMessage(cipher: MessageCipher, data: unknown): void {
    if (this.#isOver) return;
    let message: Uint8Array;
    try {
      message = cipher.open(bufferBytes(data as ArrayBuffer));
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
    this.#channel?.close();
  }
}
