/**
 * The servers of a `TabCluster`: a signaling server that can be taken down, and an HTTP server for the built-in page.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createSignalingServer, type SignalingServer } from '../../signaling-server/index.ts';

/**
 * The directory of the page scripts. `scripts/shared/pages.ts` bundles them before the browser tests and when packing.
 */
const scripts = new URL('../../dist/playwright/', import.meta.url);

/** Reads the source of a bundled page script. */
export function readScript(name: 'hook' | 'group'): Promise<string> {
  return readFile(new URL(`${name}.js`, scripts), 'utf8');
}

export class SignalingUnderTest {
  readonly #server: SignalingServer;
  readonly #sockets: ReadonlySet<Socket>;
  /** Whether the server drops all connections. It keeps listening, so that another test cannot take its port. */
  isDown = false;

  private constructor(http: Server, sockets: ReadonlySet<Socket>, server: SignalingServer) {
    this.#server = server;
    this.#sockets = sockets;
    http.prependListener('connection', (socket: Socket) => {
      if (this.isDown) socket.destroy();
    });
  }

  static async start(): Promise<SignalingUnderTest> {
    const http = createServer();
    const sockets = new Set<Socket>();
    http.on('connection', (socket: Socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
    return new SignalingUnderTest(http, sockets, await createSignalingServer({ port: 0, http }));
  }

  get url(): string {
    return this.#server.url;
  }

  takeDown(): void {
    this.isDown = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.takeDown();
    await this.#server.close();
  }
}

export interface PageServer {
  /** The server's base URL, with a trailing slash. */
  readonly url: string;
  close(): void;
}

const page =
  '<!doctype html><meta charset="utf-8"><title>Flotilla</title><script type="module" src="group.js"></script>';

/** Serves the built-in page on loopback, for any host name that resolves to it. */
export async function servePage(): Promise<PageServer> {
  const script = await readScript('group');
  const server = createServer(({ url }, response) => {
    const isScript = url === '/group.js';
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html');
    response.end(isScript ? script : page);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}
