/** Runs `flotilla/server` of any build at the public address that the stored groups have. */
import { createServer as createHttpServer } from 'node:http';
import net from 'node:net';
import { onTestFinished, vi } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import * as node from '../../src/node/index.ts';
import * as server from '../../src/server/index.ts';
import { portOf } from '../server/mounted.ts';
import { publicPort, serverOptions } from './backend-groups.ts';
import type { Package } from './released-package.ts';

export const today: Package = { defineMachine, ...node, ...server };

const realFetch = fetch;
const realConnect = net.connect;

/** Routes the requests and WebSockets for the server's public port to `port`, like a reverse proxy. */
function proxyTo(port: number): void {
  const requests = vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
    return realFetch(url instanceof Request ? url : Object.assign(new URL(url), { port: String(port) }), init);
  });
  const sockets = vi.spyOn(net, 'connect').mockImplementation((target: unknown) => {
    const options = target as net.TcpNetConnectOpts;
    return realConnect(String(options.port) === String(publicPort) ? { ...options, port } : options);
  });
  onTestFinished(() => {
    requests.mockRestore();
    sockets.mockRestore();
  });
}

/** Starts a server. The public address leads to the one that was started last. */
export async function serve(build: Package, options: server.ServerOptions): Promise<server.FlotillaServer> {
  const flotilla = await build.createServer({ ...serverOptions, ...options });
  const http = createHttpServer().listen(0, '127.0.0.1');
  flotilla.attach(http);
  proxyTo(await portOf(http));
  onTestFinished(() => flotilla.close());
  return flotilla;
}

export async function closedAfterTest<Closable extends { close(): unknown }>(
  opening: Promise<Closable>,
): Promise<Closable> {
  const opened = await opening;
  onTestFinished(async () => {
    await opened.close();
  });
  return opened;
}
