/** Serves a site behind a mobile network as a CDN does: with TLS, HTTP/2, gzip, priorities and revalidation. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse, type Http2Session } from 'node:http2';
import { connect, createServer, type Server } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';
import { lookup } from 'mime-types';
import { freePort } from '../../scripts/shared/free-port.ts';
import { MobileNetwork } from './mobile-network.ts';
import type { Deployment, Site } from './sites.ts';

interface Download {
  readonly response: Http2ServerResponse;
  /** As in RFC 9218: 0 is the most urgent. */
  readonly urgency: number;
  remaining: Buffer;
}

/** A more urgent response can overtake the current one after this many bytes. */
const frameBytes = 8000;

export class Origin {
  readonly network: MobileNetwork = new MobileNetwork();
  readonly url: string;
  deployment: Deployment;
  /** The compressed size of all files that browsers have requested and did not have in their caches. */
  fileBytes = 0;
  readonly #site: Site;
  readonly #listener: Server;
  readonly #sessions = new Set<Http2Session>();
  readonly #downloads: Download[] = [];
  #isSending = false;

  /** Each origin has a new port, so the browsers' caches and databases for it are empty. */
  static async open(site: Site, tls: SecureContextOptions): Promise<Origin> {
    const origin = new Origin(site, tls, await freePort());
    await once(origin.#listener, 'listening');
    return origin;
  }

  private constructor(site: Site, tls: SecureContextOptions, port: number) {
    this.#site = site;
    this.deployment = site.first;
    this.url = `https://127.0.0.1:${port}/`;
    const server = createSecureServer({ ...tls, allowHTTP1: true }, (request, response) => {
      if (/^\/(signaling|ice-servers)/.test(request.url)) this.#forward(request, response);
      else this.#serveFile(request, response);
    });
    server.on('session', (session) => this.#sessions.add(session));
    server.on('upgrade', (request: IncomingMessage, socket: Duplex) => this.#forwardSocket(request, socket));
    this.#listener = createServer({ noDelay: true }, (socket) => server.emit('connection', this.network.carry(socket)));
    this.#listener.listen(port, '127.0.0.1');
  }

  /** Exempts the current HTTP connections from `closeConnections`, for a page that stays open. */
  keepConnections(): void {
    this.#sessions.clear();
  }

  /** Closes the HTTP connections, so that the next visit pays for its own handshakes. */
  closeConnections(): void {
    for (const session of this.#sessions) session.destroy();
    this.#sessions.clear();
  }

  /** Ends all connections and refuses new ones, as if the browsers were offline. */
  close(): void {
    this.#listener.close();
    this.network.close();
  }

  #backendHeaders({ headers }: IncomingMessage | Http2ServerRequest): Record<string, string> {
    const { host, port } = new URL(this.url);
    const ordinary = Object.entries(headers).filter(([name]) => !name.startsWith(':'));
    // The Worker's rate limits are per client address, and must not carry over to the next round.
    return { ...Object.fromEntries(ordinary), host, 'cf-connecting-ip': `2001:db8:${Number(port).toString(16)}::1` };
  }

  #forward(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const forwarded = httpRequest({
      createConnection: () => connect(this.#site.backend),
      path: request.url,
      method: request.method,
      headers: this.#backendHeaders(request),
    });
    forwarded.on('response', (reply) => {
      const headers = Object.entries(reply.headers).filter(([name]) => /^(content|cache)-/.test(name));
      reply.pipe(response.writeHead(reply.statusCode ?? 502, Object.fromEntries(headers)));
    });
    request.pipe(forwarded).on('error', () => response.destroy());
  }

  #forwardSocket(request: IncomingMessage, browser: Duplex): void {
    const backend = connect(this.#site.backend).setNoDelay();
    const headers = Object.entries(this.#backendHeaders(request)).map((header) => header.join(': '));
    backend.write([`GET ${request.url} HTTP/1.1`, ...headers, '', ''].join('\r\n'));
    pipeline(browser, backend, browser, () => undefined);
  }

  #serveFile(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const { pathname } = new URL(request.url, this.url);
    const path = this.deployment.has(pathname) ? pathname : '/index.html';
    const body = this.deployment.get(path);
    if (body === undefined) throw new Error('the build has no index.html');
    const etag = `"${createHash('sha1').update(body).digest('base64url')}"`;
    // Cloudflare's default for static assets.
    const caching = { etag, 'cache-control': 'public, max-age=0, must-revalidate' };
    if (request.headers['if-none-match'] === etag) {
      response.writeHead(304, caching).end();
      return;
    }
    response.writeHead(200, { ...caching, 'content-type': String(lookup(path)), 'content-encoding': 'gzip' });
    const [, urgency = 3] = /u=(\d)/.exec(String(request.headers.priority)) ?? [];
    this.fileBytes += body.length;
    this.#downloads.push({ response, urgency: Number(urgency), remaining: body });
    this.#downloads.sort((a, b) => a.urgency - b.urgency);
    this.#sendFrame();
  }

  #sendFrame(): void {
    const [download] = this.#downloads;
    if (this.#isSending || download === undefined) return;
    const { response, remaining } = download;
    download.remaining = remaining.subarray(frameBytes);
    this.#isSending = true;
    response.write(remaining.subarray(0, frameBytes), () => {
      this.#isSending = false;
      this.#sendFrame();
    });
    if (download.remaining.length === 0) this.#downloads.shift()?.response.end();
  }
}
