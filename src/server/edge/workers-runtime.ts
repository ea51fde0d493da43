/**
 * The parts of the Workers runtime that `flotilla/edge` uses. They are declared here and not globally, so the package
 * neither needs Cloudflare's types nor conflicts with them.
 */

/** The server's end of a WebSocket. */
export interface WorkerSocket extends WebSocket {
  accept(): void;
}

/** The storage of a Durable Object with the SQLite backend. */
export interface ObjectStorage {
  readonly kv: {
    get(key: string): Uint8Array | undefined;
    put(key: string, value: Uint8Array): void;
    delete(key: string): boolean;
    list(options: ListOptions): Iterable<[string, Uint8Array]>;
  };
  readonly sql: { readonly databaseSize: number };
  transactionSync(change: () => void): void;
  /** Resolves when all earlier writes are durable. */
  sync(): Promise<void>;
  deleteAll(): Promise<void>;
  setAlarm(unixMs: number): Promise<void>;
  deleteAlarm(): Promise<void>;
}

interface ListOptions {
  readonly start: string | undefined;
  readonly end: string | undefined;
  readonly reverse: boolean | undefined;
  readonly limit: number | undefined;
}

/** The `DurableObjectState` of an object. */
export interface ObjectContext {
  readonly storage: ObjectStorage;
  /** Accepts a WebSocket that stays open while the object hibernates. Its events go to the object's methods. */
  acceptWebSocket(socket: WebSocket, tags?: readonly string[]): void;
  getWebSockets(tag: string): WebSocket[];
  /** Makes the runtime answer one message without waking the object. */
  setWebSocketAutoResponse(pair: object): void;
}

/** The binding of a Durable Object class. */
export interface ObjectNamespace {
  idFromName(name: string): unknown;
  get(id: unknown): { fetch(request: Request): Promise<Response> };
}

interface WorkersGlobals {
  readonly WebSocketRequestResponsePair: new (request: string, response: string) => object;
  readonly WebSocketPair: new () => { readonly 0: WorkerSocket; readonly 1: WorkerSocket };
}

/** Creates both ends of a WebSocket. `client` goes into the response. */
export function socketPair(): { readonly client: WorkerSocket; readonly server: WorkerSocket } {
  const { 0: client, 1: server } = new (globalThis as unknown as WorkersGlobals).WebSocketPair();
  return { client, server };
}

/** Creates the argument of `setWebSocketAutoResponse`. */
export const autoResponse = (request: string, response: string): object =>
  new (globalThis as unknown as WorkersGlobals).WebSocketRequestResponsePair(request, response);

export const isUpgrade = ({ headers }: Request): boolean => headers.get('upgrade')?.toLowerCase() === 'websocket';

/** Returns the response that completes a WebSocket upgrade. */
export const upgraded = (webSocket: WorkerSocket, headers: Readonly<Record<string, string>> = {}): Response =>
  new Response(null, { status: 101, headers, webSocket } as ResponseInit);

/** Like `upgraded`. A page with a token offers subprotocols, and a browser fails unless the server selects one. */
export function upgradedFor({ headers }: Request, socket: WorkerSocket): Response {
  const offered = headers.get('sec-websocket-protocol')?.split(/\s*,\s*/) ?? [];
  const selected = offered.includes('flotilla') ? 'flotilla' : offered[0];
  return upgraded(socket, selected === undefined ? {} : { 'sec-websocket-protocol': selected });
}

/** Returns the WebSocket of a response, or null if the upgrade was refused. */
export const socketOf = (response: Response): WorkerSocket | null =>
  (response as { readonly webSocket?: WorkerSocket | null }).webSocket ?? null;

/** Closes a WebSocket in any state. The runtime throws if it is already closed, or if the reason is too long. */
export function closeSocket(socket: WebSocket, status = 1000, reason = ''): void {
  try {
    // Only ASCII has as many bytes as characters.
    socket.close(status, reason.replaceAll(/[^ -~]/g, '?'));
  } catch {
    // The socket is closed.
  }
}
