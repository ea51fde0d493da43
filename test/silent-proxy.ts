/** A loopback TCP proxy that can stop forwarding data without closing its connections, like a router that restarts. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface SilentProxy {
  readonly port: number;
  /** The number of data chunks forwarded so far, in both directions. */
  readonly passed: number;
  /** Stops forwarding on all existing connections. New connections still work. */
  silence(): void;
}

/** Starts a proxy to the local port `target`. The proxy is closed when the test finishes. */
export async function startSilentProxy(target: number): Promise<SilentProxy> {
  const sockets = new Set<Socket>();
  let passed = 0;
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from);
      from.on('data', (data) => {
        passed++;
        to.write(data);
      });
      from.on('error', () => undefined);
      from.on('close', () => {
        if (sockets.delete(from)) to.destroy();
      });
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const silenced: Socket[] = [];
  onTestFinished(() => {
    for (const socket of [...sockets, ...silenced]) socket.destroy();
    server.close();
  });
  return {
    port: (server.address() as AddressInfo).port,
    get passed() {
      return passed;
    },
    silence() {
      for (const socket of sockets) {
        socket.removeAllListeners('data').pause();
        silenced.push(socket);
      }
      sockets.clear();
    },
  };
}
