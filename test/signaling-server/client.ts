/** A test client that queues the server's messages until a test reads them, and helpers that start a server. */
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';
import { type ClientOptions, WebSocket } from 'ws';
import {
  type ClientMessage,
  createSignalingServer,
  type Founding,
  type FoundingWish,
  type ServerMessage,
  type SignalingServer,
  type SignalingServerOptions,
} from '../../signaling-server/index.ts';

type MessageOf<Type extends ServerMessage['type']> = Extract<ServerMessage, { readonly type: Type }>;

export class Client {
  readonly socket: WebSocket;
  readonly #inbox: ServerMessage[] = [];
  readonly #closed: Promise<{ code: number; reason: string }>;
  #arrived: () => void = () => undefined;
  name = '';

  constructor(url: string, options: ClientOptions = {}, protocols: string[] = []) {
    this.socket = new WebSocket(url, protocols, options);
    this.socket.on('message', (data: Buffer) => {
      this.#inbox.push(JSON.parse(data.toString()) as ServerMessage);
      this.#arrived();
    });
    this.socket.on('error', () => undefined);
    this.#closed = new Promise((resolve) => {
      this.socket.on('close', (code, reason) => resolve({ code, reason: reason.toString() }));
    });
  }

  static async open(url: string, options: ClientOptions = {}, protocols: string[] = []): Promise<Client> {
    const client = new Client(url, options, protocols);
    await once(client.socket, 'open');
    client.name = (await client.next('welcome')).peer;
    return client;
  }

  send(message: ClientMessage): void {
    this.sendRaw(JSON.stringify(message));
  }

  sendRaw(data: string | Uint8Array): void {
    this.socket.send(data);
  }

  /** Waits for the next message, and asserts that it has this type. */
  async next<Type extends ServerMessage['type']>(type: Type): Promise<MessageOf<Type>> {
    while (this.#inbox.length === 0) await new Promise<void>((resolve) => (this.#arrived = resolve));
    const message = this.#inbox.shift();
    expect(message).toMatchObject({ type });
    return message as MessageOf<Type>;
  }

  /** Waits for the next message of this type, and discards the messages before it. */
  async until<Type extends ServerMessage['type']>(type: Type): Promise<MessageOf<Type>> {
    for (;;) {
      while (this.#inbox.length === 0) await new Promise<void>((resolve) => (this.#arrived = resolve));
      const message = this.#inbox.shift();
      if (message?.type === type) return message as MessageOf<Type>;
    }
  }

  async join(topic: string): Promise<readonly string[]> {
    this.send({ type: 'join', topic });
    return (await this.next('joined')).peers;
  }

  /** Joins a topic with the given request for the bootstrap token, and returns the topic's bootstrap state. */
  async joinWith(topic: string, founding: FoundingWish): Promise<Founding> {
    this.send({ type: 'join', topic, founding });
    return (await this.until('joined')).founding;
  }

  /** Resolves once the server has processed everything that this client sent earlier. */
  async settled(): Promise<void> {
    this.send({ type: 'relay', topic: 'settled', to: 'nobody', data: '' });
    expect(await this.until('error')).toMatchObject({ code: 'not-in-topic' });
  }

  /** The received messages that the test has not read yet. */
  get unread(): readonly ServerMessage[] {
    return this.#inbox;
  }

  get closed(): Promise<{ code: number; reason: string }> {
    return this.#closed;
  }
}

/** Starts a server that is closed when the test finishes. */
export async function startServer(options: Partial<SignalingServerOptions> = {}): Promise<SignalingServer> {
  const started = await createSignalingServer({ port: 0, ...options });
  onTestFinished(() => started.close());
  return started;
}

export async function openClients(server: SignalingServer, count: number): Promise<Client[]> {
  const clients: Client[] = [];
  for (let i = 0; i < count; i++) clients.push(await Client.open(server.url));
  return clients;
}
