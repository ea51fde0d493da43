/**
 * The runtime of one Durable Object in virtual time. It runs the real object of `hostingWorker` or `signalingWorker`,
 * keeps its sockets and storage, and evicts an instance that has no timer. The Worker's router is not involved.
 */
import type { SignalingObject } from '../../../src/server/edge/signaling/index.ts';
import { SimProcess } from '../../../toolkit/world/scheduler.ts';
import type { ReachableServer } from '../browser.ts';
import { InstantBlob } from '../world/instant-blob.ts';
import type { Network } from '../world/pipes.ts';
import { SimSocket } from '../world/web-socket.ts';
import { simulatedStorage } from './object-storage.ts';

export type ObjectClass = new (context: object, env: object) => SignalingObject;

export const origin = 'https://site.example.org';
export const operatorToken = 'the-token-of-the-operator';
const evictAfterMs = 10_000;

/** The object's end of a WebSocket. It buffers what is sent before the upgrade. */
class ObjectSocket {
  readyState = 1;
  tags: readonly string[] = [];
  #attachment: unknown = null;
  #wire: SimSocket | null = null;
  readonly #early: ((wire: SimSocket) => void)[] = [];

  connect(wire: SimSocket): void {
    this.#wire = wire;
    for (const action of this.#early.splice(0)) action(wire);
  }

  #onWire(action: (wire: SimSocket) => void): void {
    if (this.#wire === null) this.#early.push(action);
    else action(this.#wire);
  }

  accept(): void {
    // Only a refusal uses such a socket, and reads nothing from it.
  }

  send(message: string | Uint8Array): void {
    this.#onWire((wire) => wire.send(message));
  }

  close(status?: number, reason?: string): void {
    this.readyState = 3;
    this.#onWire((wire) => wire.close(status, reason));
  }

  serializeAttachment(value: unknown): void {
    this.#attachment = value;
  }

  deserializeAttachment(): unknown {
    return this.#attachment;
  }
}

/** Node's `Response` refuses the status 101, and may return to the real event loop while its body is read. */
class ObjectResponse {
  readonly body: string | null;
  readonly status: number;
  readonly webSocket: ObjectSocket | undefined;

  constructor(body: string | null, { status = 200, webSocket }: { status?: number; webSocket?: ObjectSocket } = {}) {
    this.body = body;
    this.status = status;
    this.webSocket = webSocket;
  }

  static json(value: unknown, init?: { status?: number }): ObjectResponse {
    return new ObjectResponse(JSON.stringify(value), init);
  }

  get ok(): boolean {
    return this.status < 300;
  }

  json(): Promise<unknown> {
    return Promise.resolve(JSON.parse(this.body ?? 'null'));
  }
}

function installRuntime(): void {
  const globals = {
    Blob: InstantBlob,
    Response: ObjectResponse,
    WebSocketPair: function socketPair() {
      const socket = new ObjectSocket();
      return [socket, socket];
    },
    WebSocketRequestResponsePair: function pair(request: string, response: string) {
      return { request, response };
    },
  };
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { configurable: true, value });
}

/** The process of one instance. */
class InstanceProcess extends SimProcess {
  readonly timers = new Set<object>();

  override after(milliseconds: number, action: () => void): () => void {
    const timer = {};
    this.timers.add(timer);
    const cancel = super.after(milliseconds, () => {
      this.timers.delete(timer);
      action();
    });
    return () => {
      this.timers.delete(timer);
      cancel();
    };
  }
}

interface ObjectRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export class SimulatedObject {
  /** The incoming messages that the object has handled, by address. */
  readonly messages: Map<string, number> = new Map();
  /** For how long an instance has had timers, which is the duration that Cloudflare bills. */
  awakeMs = 0;
  readonly #network: Network;
  readonly #runtime: SimProcess;
  readonly #sockets = new Set<ObjectSocket>();
  readonly #class: ObjectClass;
  #storage = simulatedStorage();
  #instance: { readonly process: InstanceProcess; object?: SignalingObject } | null = null;
  #autoResponse: { readonly request: string; readonly response: string } | null = null;
  #lastEventAt = 0;
  #beforeWrite: (() => void) | null = null;

  constructor(network: Network, objectClass: ObjectClass) {
    installRuntime();
    this.#network = network;
    this.#class = objectClass;
    this.#runtime = new SimProcess(network.scheduler);
    this.#runtime.every(1000, () => {
      if (this.isAwake) this.awakeMs += 1000;
      else if (this.#runtime.now() - this.#lastEventAt > evictAfterMs) this.#evict();
    });
  }

  get isAwake(): boolean {
    return (this.#instance?.process.timers.size ?? 0) > 0;
  }

  #evict(): void {
    this.#instance?.process.exit();
    this.#instance = null;
  }

  /** Ends the instance and its sockets, as a deployment does. */
  restart(): void {
    this.#evict();
    for (const socket of this.#sockets) socket.close(1006);
    this.#sockets.clear();
  }

  /** Runs an action, and crashes in place of the write that follows `writes` others. Resolves to whether it did. */
  crashDuring(action: () => Promise<unknown>, writes: number): Promise<boolean> {
    let left = writes;
    return new Promise<boolean>((resolve, reject) => {
      this.#beforeWrite = () => {
        if (left-- !== 0) return;
        this.restart();
        this.#runtime.later(() => resolve(true));
      };
      action().then(() => resolve(false), reject);
    }).finally(() => (this.#beforeWrite = null));
  }

  loseStorage(): void {
    this.restart();
    this.#storage = simulatedStorage();
  }

  #deliver(event: (object: SignalingObject) => unknown): void {
    const instance = (this.#instance ??= { process: new InstanceProcess(this.#network.scheduler) });
    this.#lastEventAt = this.#runtime.now();
    instance.process.later(() => {
      instance.object ??= new this.#class(this.#context(instance.process), { FLOTILLA_OPERATOR_TOKEN: operatorToken });
      event(instance.object);
    });
  }

  #context(process: SimProcess): object {
    return {
      storage: {
        ...this.#storage,
        // The promise callbacks of a crashed instance still run, so its writes must neither happen nor end.
        transactionSync: (change: () => void) => {
          this.#beforeWrite?.();
          if (process.isAlive) change();
        },
        sync: () => (process.isAlive ? Promise.resolve() : new Promise(() => undefined)),
      },
      acceptWebSocket: (socket: ObjectSocket, tags: readonly string[] = []) => {
        socket.tags = tags;
        this.#sockets.add(socket);
      },
      getWebSockets: (tag?: string) => [...this.#sockets].filter(({ tags }) => tag === undefined || tags.includes(tag)),
      setWebSocketAutoResponse: (pair: { request: string; response: string }) => (this.#autoResponse = pair),
    };
  }

  request(path: string, { method = 'GET', headers = {}, body }: ObjectRequest = {}): Promise<ObjectResponse> {
    const arrayBuffer = (): Promise<unknown> => Promise.resolve(body?.slice().buffer);
    const blob = (): Promise<unknown> => Promise.resolve(new InstantBlob(body === undefined ? [] : [body]));
    const request = { url: origin + path, method, headers: new Headers(headers), arrayBuffer, blob } as Request;
    return new Promise((resolve, reject) => {
      this.#deliver((object) =>
        (object.fetch(request) as Promise<unknown> as Promise<ObjectResponse>).then(resolve, reject),
      );
    });
  }

  /** Returns the server as the browsers at one IP address reach it. */
  from(address: string): ReachableServer {
    const headers = { 'cf-connecting-ip': address };
    return {
      dial: (tab) => {
        const socket = new SimSocket(tab);
        socket.dial(this.#network, this.#runtime, (upgrade) => {
          void this.request('/signaling', { headers: { ...headers, upgrade: 'websocket' } }).then(({ webSocket }) =>
            upgrade(webSocket === undefined ? null : (wire) => this.#connect(webSocket, wire, address)),
          );
        });
        return socket;
      },
      fetch: async (tab, { url, body }) => {
        const response = await this.request(url.pathname, { method: 'POST', headers, body });
        await tab.pause(1);
        return response as unknown as Response;
      },
    };
  }

  #connect(socket: ObjectSocket, wire: SimSocket, address: string): void {
    const asWebSocket = socket as unknown as WebSocket;
    wire.onmessage = ({ data }) => {
      if (!this.#sockets.has(socket)) return;
      if (data === this.#autoResponse?.request) {
        wire.send(this.#autoResponse?.response ?? '');
        return;
      }
      this.messages.set(address, (this.messages.get(address) ?? 0) + 1);
      const message = typeof data === 'string' ? data : (data as Uint8Array).slice().buffer;
      this.#deliver((object) => object.webSocketMessage(asWebSocket, message));
    };
    wire.onclose = () => {
      socket.readyState = 3;
      if (this.#sockets.delete(socket)) this.#deliver((object) => object.webSocketClose(asWebSocket));
    };
    socket.connect(wire);
  }
}
