/** The signaling protocol of y-webrtc for one room. The server in its package cannot be limited to loopback. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { WebSocketServer } from 'ws';
import { atEnd } from './watchdog.ts';

/** Starts a server until the benchmark ends, and returns its URL. */
export async function startYjsSignaling(): Promise<string> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  server.on('connection', (socket) => {
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      const { type } = JSON.parse(text) as { readonly type: string };
      if (type === 'ping') socket.send(JSON.stringify({ type: 'pong' }));
      if (type === 'publish') for (const client of server.clients) client.send(text);
    });
  });
  await once(server, 'listening');
  atEnd(() => server.close());
  return `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
