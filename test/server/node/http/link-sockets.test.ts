/** The WebSockets that `flotilla serve` accepts on `/link/`. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { LinkSockets } from '../../../../src/server/node/http/link-sockets.ts';

test('a client that sends on its link but does not read is disconnected', async () => {
  const http = createServer();
  const accepted: WebSocket[] = [];
  const links = new LinkSockets();
  http.on('upgrade', (request, _, head: Buffer) => links.upgrade(request, head, (socket) => accepted.push(socket)));
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const client = new WebSocket(`ws://127.0.0.1:${(http.address() as AddressInfo).port}/link/ticket`);
  onTestFinished(() => {
    client.terminate();
    for (const socket of accepted) socket.terminate();
    http.close();
  });
  await once(client, 'open');
  client.pause();
  const socket = accepted[0] ?? expect.fail();
  const stateAfter = async (mebibytes: number): Promise<number> => {
    for (let i = 0; i < 64 * mebibytes; i++) socket.send(new Uint8Array(16_384));
    client.send(Uint8Array.of(1));
    await once(socket, 'message');
    return socket.readyState;
  };
  expect(await stateAfter(2)).toBe(WebSocket.OPEN);
  expect(await stateAfter(32)).not.toBe(WebSocket.OPEN);
});
