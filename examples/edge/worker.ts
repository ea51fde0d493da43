/**
 * `flotilla serve` at the edge: each Durable Object is the signaling server and an always-on member of one group, at
 * the address `/g/NAME`.
 */
import { Connection } from '../../signaling-server/connection.ts';
import { completeOptions } from '../../signaling-server/options.ts';
import { NodeClock, openHostWith } from '../../src/node/node-host.ts';
import { keep } from '../../src/server/keep-call.ts';
import { handlePageRequest } from '../../src/server/page-requests.ts';
import { VisitorAccess } from '../../src/server/visitor-access.ts';
import { ServerCore } from '../../src/node/serve/server-core.ts';
import type { ServerFiles } from '../../src/node/serve/server-files.ts';
import { serverKeyNote } from '../../src/node/serve/server-keys.ts';
import type { ServerTopics } from '../../src/node/serve/server-topics.ts';
import { LevelDatabase } from '../../src/storage/leveldb.ts';
import type { SocketAcceptor } from '../../src/transport/socket/socket-acceptor.ts';
import { type ObjectStorage, ObjectStore } from './object-store.ts';
import { signalingSocket } from './signaling-socket.ts';

/** How long the member stays open after the last client disconnects, in milliseconds. */
const closeAfterMs = 10_000;
const idleCheckMs = 1000;
/** Hidden pages may be silent for a minute. */
const signalingOptions = completeOptions({ pingMs: 60_000 });
/** The size limit of the group. Durable Objects share 128 MB of memory, and a member keeps its log in memory. */
const maxGroupBytes = 16e6;

/** An object has no file system, and therefore no backups. */
const refuse = (): Promise<never> => Promise.reject(new Error('a Durable Object has no files'));
const noFiles: ServerFiles = {
  makeFolder: refuse,
  list: refuse,
  open: refuse,
  write: refuse,
  sync: refuse,
  rename: refuse,
  remove: refuse,
};

interface Member {
  readonly address: string;
  readonly acceptor: SocketAcceptor;
  readonly topics: ServerTopics;
  /** Handles `POST /keep`, with which a page asks the server to host its group. */
  keep(request: Request): Promise<Response>;
  close(): Promise<void>;
}

/**
 * Opens the server member on the object's storage.
 * @param url the object's URL, such as `wss://edge.example.org/g/board`
 */
async function openMember(storage: ObjectStorage, url: string): Promise<Member> {
  const database = await LevelDatabase.openWith(() => Promise.resolve(new ObjectStore(storage)), 'of the object');
  // Objects of release 3c4d2b2 have their key under another name.
  const earlierKey = await database.note('key');
  if (earlierKey !== null) await database.writeNotes([[serverKeyNote, earlierKey]]);
  const advised = new Map<string, string | null>();
  const advise = (subject: string, advice: string | null): void => {
    if (advice !== null && advised.get(subject) !== advice) console.warn(`${subject}: ${advice}`);
    advised.set(subject, advice);
  };
  const core = await ServerCore.open(
    {
      clock: new NodeClock(),
      database,
      files: noFiles,
      openHost: (links) => openHostWith(database, links),
      url: () => url,
    },
    {
      advise,
      maxGroupBytes,
      data: 'DIRECTORY',
      maxGroups: 1,
      // Never close just the group: `GroupObject` closes the whole member when it is idle.
      closeAfterMs: Number.POSITIVE_INFINITY,
      forgetAfterMs: null,
      keepsVote: true,
      backups: null,
    },
  );
  const { acceptor, topics } = core;
  const access = new VisitorAccess({ clock: core.deps.clock, authorize: undefined, allowedOrigins: null });
  return {
    address: `${url}#${core.key.publicKey}`,
    acceptor,
    topics,
    keep: (request) => handlePageRequest(request, { access, name: '', deliver: (given) => keep(core, given) }),
    close: async () => {
      await core.close();
      await database.close();
      console.info(`closed ${url}: nobody is there`);
    },
  };
}

/** A page's WebSocket. `connection` is set for a signaling socket, and null for a data link. */
interface Visit {
  readonly socket: WebSocket;
  readonly connection: Connection | null;
}

interface ObjectContext {
  readonly storage: ObjectStorage;
  /** Terminates this instance of the object. The next request creates a new one. */
  abort(reason: string): void;
}

export class GroupObject {
  readonly #context: ObjectContext;
  #member: Promise<Member> | null = null;
  /** Resolves when the previous member has released the storage, so that the next one can open. */
  #closed: Promise<void> = Promise.resolve();
  #visits: readonly Visit[] = [];
  #visitedAt = 0;
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor(context: ObjectContext) {
    this.#context = context;
  }

  async fetch(request: Request): Promise<Response> {
    const { origin, pathname } = new URL(request.url);
    const [, path = '', rest = ''] = /^(\/g\/[\w-]+)(.*)$/.exec(pathname) ?? [];
    const member = await this.#open(origin.replace(/^http/, 'ws') + path);
    if (rest === '/keep') return member.keep(request);
    if (request.headers.get('upgrade') !== 'websocket') {
      return new Response(member.address, { headers: { 'access-control-allow-origin': '*' } });
    }
    const [, ticket] = /^\/link\/([\w-]+)$/.exec(rest) ?? [];
    if (ticket !== undefined && !member.acceptor.isExpected(ticket)) return new Response(null, { status: 404 });
    const { 0: page, 1: socket } = new WebSocketPair();
    socket.binaryType = 'arraybuffer';
    socket.accept();
    const connection =
      ticket === undefined ? new Connection(signalingSocket(socket), 'a page', member.topics, signalingOptions) : null;
    if (ticket !== undefined) member.acceptor.accept(ticket, socket);
    this.#visits = [...this.#visits, { socket, connection }];
    // A page with a token offers subprotocols, and a browser fails the connection unless the server selects one.
    const headers = request.headers.has('sec-websocket-protocol') ? { 'sec-websocket-protocol': 'flotilla' } : {};
    return new Response(null, { status: 101, webSocket: page, headers });
  }

  #open(url: string): Promise<Member> {
    this.#visitedAt = performance.now();
    if (this.#member === null) {
      this.#member = this.#closed.then(() => openMember(this.#context.storage, url));
      this.#member.catch((error: unknown) => this.#context.abort(String(error)));
      this.#timer = setInterval(() => this.#closeIfIdle(), idleCheckMs);
    }
    return this.#member;
  }

  /**
   * Checks the connections, and closes the member once no client has been connected for `closeAfterMs`. A running timer
   * keeps the object awake, which is billed.
   */
  #closeIfIdle(): void {
    const now = performance.now();
    for (const { connection } of this.#visits) connection?.check(now);
    this.#visits = this.#visits.filter(({ socket }) => socket.readyState === WebSocket.OPEN);
    if (this.#visits.length > 0) this.#visitedAt = now;
    if (now - this.#visitedAt < closeAfterMs) return;
    clearInterval(this.#timer);
    const member = this.#member;
    this.#member = null;
    this.#closed = Promise.resolve(member).then((opened) => opened?.close());
  }
}

interface Bindings {
  readonly GROUPS: { getByName(name: string): { fetch(request: Request): Promise<Response> } };
}

export default {
  fetch(request: Request, { GROUPS }: Bindings): Promise<Response> | Response {
    const [, name] = /^\/g\/([\w-]+)/.exec(new URL(request.url).pathname) ?? [];
    return name === undefined
      ? new Response('a group has an address such as /g/board\n', { status: 404 })
      : GROUPS.getByName(name).fetch(request);
  },
};
