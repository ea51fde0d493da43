/**
 * Serves the `builds` of a `TabCluster`. Storage belongs to an origin, so a member must get every build from the same
 * one. This is a real server, because Playwright's routes miss WebSockets and the updates of a service worker.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request as httpRequest, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { invalid } from '../../src/arguments.ts';
import { isLocalhost } from './options.ts';

/** The servers of the builds, by name. */
export type Builds = ReadonlyMap<string, URL>;

/** @throws RaftError INVALID_ARGUMENT unless `given` names at least one local HTTP server, and nothing else */
export function readBuilds(given: unknown): Builds {
  const entries = typeof given === 'object' && given !== null ? Object.entries(given) : [];
  if (entries.length === 0) throw invalid("`builds` must name your builds, as in { old: 'http://localhost:4281' }");
  return new Map(entries.map(([name, address]) => [name, readServer(name, String(address))]));
}

function readServer(name: string, address: string): URL {
  const url = URL.canParse(address) ? new URL(address) : null;
  if (url?.protocol === 'http:' && isLocalhost(url) && url.href === `${url.origin}/`) return url;
  throw invalid(`the build "${name}" must be a local origin such as http://localhost:4281, but is "${address}"`);
}

/** Forwards each HTTP request to the build of its host name, and all WebSockets to the first build. */
export class BuildProxy {
  readonly #builds: Builds;
  /** The build of each host name that a member has loaded. */
  readonly #deployed = new Map<string, URL>();
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((request, response) => this.#forward(request, response));

  private constructor(builds: Builds) {
    this.#builds = builds;
    this.#server.on('upgrade', (request, socket, head) => this.#tunnel(request, socket, head));
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  static async start(builds: Builds): Promise<BuildProxy> {
    const proxy = new BuildProxy(builds);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get origin(): string {
    return `http://localhost:${(this.#server.address() as AddressInfo).port}`;
  }

  /**
   * Returns the server of a build. Default: the first build.
   * @throws RaftError INVALID_ARGUMENT if there is no such build
   */
  serverOf(build?: string): URL {
    const names = [...this.#builds.keys()];
    const server = this.#builds.get(build ?? names[0] ?? '');
    if (server === undefined) throw invalid(`there is no build "${build}": \`builds\` has ${names.join(', ')}`);
    return server;
  }

  /** Serves a build at a member's origin. Returns whether that origin has served another one until now. */
  deploy(origin: string, build: string | undefined): boolean {
    const { host } = new URL(origin);
    const previous = this.#deployed.get(host);
    const next = this.serverOf(build);
    this.#deployed.set(host, next);
    return previous !== undefined && previous !== next;
  }

  #forward(request: IncomingMessage, response: ServerResponse): void {
    const { method, url: path, headers } = request;
    const server = this.#deployed.get(headers.host ?? '') ?? this.serverOf();
    const forwarded = httpRequest({ ...endpointOf(server), method, path, headers, agent: false }, (answer) => {
      // The browser's cache would otherwise answer with a file of the previous build.
      response.writeHead(answer.statusCode ?? 502, { ...answer.headers, 'cache-control': 'no-store' });
      pipeline(answer, response, () => undefined);
    });
    // Fail as a server that is down does, so that the page load reports it.
    forwarded.on('error', () => response.destroy());
    response.on('close', () => forwarded.destroy());
    request.pipe(forwarded);
  }

  /** Members of all builds must meet at one signaling server, also if its address is relative to their page. */
  #tunnel({ method, url, rawHeaders }: IncomingMessage, socket: Duplex, head: Buffer): void {
    const upstream = connect(endpointOf(this.serverOf()));
    const headers = rawHeaders.map((part, i) => (i % 2 === 0 ? `${part}: ` : `${part}\r\n`)).join('');
    upstream.write(`${method} ${url} HTTP/1.1\r\n${headers}\r\n`, 'latin1');
    upstream.write(head);
    pipeline(socket, upstream, socket, () => undefined);
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Unlike a browser, Node may not resolve the subdomains of `localhost`, and takes an IPv6 address without brackets. */
function endpointOf({ hostname, port }: URL): { readonly host: string; readonly port: number } {
  const host = hostname.endsWith('.localhost') ? 'localhost' : hostname.replaceAll(/[[\]]/g, '');
  return { host, port: Number(port || 80) };
}
