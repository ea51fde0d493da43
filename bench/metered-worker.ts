/** The Worker of the cost benchmarks. Its objects count what Cloudflare bills, and `GET /usage` returns their sum. */
import { type EdgeObject, type EdgeServer, edgeServer, hostingWorker } from '../src/server/edge/index.ts';
import type { SignalingObject } from '../src/server/edge/signaling/index.ts';
import { type ObjectContext, type ObjectNamespace, socketPair, upgraded } from '../src/server/edge/workers-runtime.ts';
import { list } from '../test/server/edge/machines.ts';
import { meterRows } from './meter-rows.ts';

export type Usage = Record<'requests' | 'messages' | 'rowsWritten' | 'rowsRead' | 'seconds' | 'timers', number>;

interface Env {
  readonly PLAIN: ObjectNamespace;
  readonly ON_OPEN?: 'throws';
  readonly HIBERNATE_AFTER_MS?: string;
}

const usage: Usage = { requests: 0, messages: 0, rowsWritten: 0, rowsRead: 0, seconds: 0, timers: 0 };
const timers = new Set<unknown>();
let billedUntil = 0;

/** Adds the time since the last call if a timer was pending, because that keeps an object from hibernating. */
function bill(): void {
  const now = Date.now();
  if (timers.size > 0) usage.seconds += (now - billedUntil) / 1000;
  billedUntil = now;
}

const { setTimeout: after, setInterval: every, clearTimeout: clear } = globalThis;

function track(timer: unknown): unknown {
  bill();
  timers.add(timer);
  return timer;
}

function cancel(timer: unknown): void {
  bill();
  timers.delete(timer);
  clear(timer as number);
}

Object.assign(globalThis, {
  setInterval: (callback: () => void, ms: number) => track(every(callback, ms)),
  setTimeout(callback: () => void, ms: number) {
    const timer = after(() => {
      cancel(timer);
      callback();
    }, ms);
    return track(timer);
  },
  clearInterval: cancel,
  clearTimeout: cancel,
});

function counted<Result>(key: keyof Usage, result: Result, count = 1): Result {
  usage[key] += count;
  return result;
}

const flotilla: EdgeServer<Env> = edgeServer();

function serverOf({ ON_OPEN, HIBERNATE_AFTER_MS }: Env): EdgeServer<Env> {
  return edgeServer({
    ...(ON_OPEN === 'throws' && { onOpen: () => Promise.reject(new Error('the database is down')) }),
    ...(HIBERNATE_AFTER_MS !== undefined && { hibernateAfterMs: Number(HIBERNATE_AFTER_MS) }),
  });
}

export class GroupObject implements EdgeObject {
  readonly #object: EdgeObject;

  constructor(context: ObjectContext, env: Env) {
    meterRows(context.storage, usage);
    this.#object = new (serverOf(env).GroupObject)(context, env);
  }

  fetch(request: Request): Promise<Response> {
    return counted('requests', this.#object.fetch(request));
  }

  alarm(): Promise<void> {
    return counted('requests', this.#object.alarm());
  }

  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> | void {
    usage.messages++;
    return this.#object.webSocketMessage(socket, message);
  }

  webSocketClose(socket: WebSocket, status: number): void {
    this.#object.webSocketClose(socket, status);
  }

  webSocketError(socket: WebSocket): void {
    this.#object.webSocketError(socket);
  }
}

interface CountingSql {
  exec(...query: readonly unknown[]): { readonly rowsWritten: number };
}

const hosting = hostingWorker();
const Unmetered: new (context: object, env: Env) => SignalingObject = hosting.SignalingObject;

/** Also counts the rows written with SQL, and each closed socket as a request. */
export class HostingObject extends Unmetered {
  constructor(context: ObjectContext & { readonly storage: { readonly sql: CountingSql } }, env: Env) {
    const { sql } = context.storage;
    const exec = sql.exec.bind(sql);
    sql.exec = (...query) => {
      const cursor = exec(...query);
      return counted('rowsWritten', cursor, cursor.rowsWritten);
    };
    meterRows(context.storage, usage);
    super(context, env);
  }

  override fetch(request: Request): Promise<Response> {
    return counted('requests', super.fetch(request));
  }

  override webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): void {
    usage.messages++;
    super.webSocketMessage(socket, message);
  }

  override webSocketClose(socket: WebSocket): void {
    usage.requests++;
    super.webSocketClose(socket);
  }
}

/** Stores each message in one row, and sends it to all pages. It is billed only while it does that. */
export class PlainObject {
  readonly #context: ObjectContext;

  constructor(context: ObjectContext) {
    meterRows(context.storage, usage);
    this.#context = context;
  }

  fetch(): Response {
    const { client, server } = socketPair();
    this.#context.acceptWebSocket(server, ['page']);
    return counted('requests', upgraded(client));
  }

  async webSocketMessage(_: WebSocket, message: string): Promise<void> {
    const { storage } = this.#context;
    const start = Date.now();
    storage.kv.put('state', new TextEncoder().encode(message));
    await storage.sync();
    usage.messages++;
    usage.seconds += (Date.now() - start) / 1000;
    for (const socket of this.#context.getWebSockets('page')) socket.send(message);
  }
}

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (pathname === '/plain') return env.PLAIN.get(env.PLAIN.idFromName('board')).fetch(request);
    if (pathname.startsWith('/g/')) return flotilla.fetch(request, env);
    if (pathname.startsWith('/signaling')) return hosting.fetch(request, env);
    if (pathname === '/open') {
      const group = await flotilla.backend(env, request).open({ name: 'board', machine: list });
      const { invite } = group;
      group.close();
      return Response.json(invite);
    }
    bill();
    return Response.json({ ...usage, timers: timers.size });
  },
};
