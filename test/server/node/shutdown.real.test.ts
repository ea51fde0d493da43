/** The application closes its HTTP server while pages are connected. */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { fastify } from 'fastify';
import { Server as SocketIo } from 'socket.io';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { createServer, type FlotillaServer, type ServerOptions } from '../../../src/server/index.ts';
import { visitor } from '../../cli/server-process.ts';
import { list } from '../../host/tabs.ts';
import { Client, startServer } from '../../signaling-server/client.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { createInPage, polling, portOf } from '../mounted.ts';
import { timerMachine } from '../namespaces/timer-machine.ts';

async function create(options: ServerOptions = {}): Promise<FlotillaServer> {
  const flotilla = await createServer({ store: { directory: temporaryFolder() }, ...options });
  onTestFinished(() => flotilla.close());
  return flotilla;
}

async function attach(flotilla: FlotillaServer, http: Server = createHttpServer()) {
  flotilla.attach(http.listen(0, '127.0.0.1'));
  return { http, port: await portOf(http), close: () => once(http.close(), 'close') };
}

/** Each starts an application, and returns the function that stops it. */
const stacks: Readonly<Record<string, (flotilla: FlotillaServer) => Promise<() => Promise<unknown>>>> = {
  'node:http': async (flotilla) => (await attach(flotilla)).close,
  async 'node:http and Flotilla at once'(flotilla) {
    const { close } = await attach(flotilla);
    return () => Promise.all([close(), flotilla.close()]);
  },
  async 'a server that routes by itself'(flotilla) {
    const http = createHttpServer((request, response) => flotilla.handleRequest(request, response));
    http.on('upgrade', (request, socket, head) => flotilla.handleUpgrade(request, socket, head));
    await fetch(`http://127.0.0.1:${await portOf(http.listen(0, '127.0.0.1'))}/flotilla/healthz`);
    return () => once(http.close(), 'close');
  },
  async Fastify(flotilla) {
    const app = fastify();
    app.addHook('onClose', () => flotilla.close());
    flotilla.attach(app.server);
    await app.listen({ host: '127.0.0.1', port: 0 });
    return () => app.close();
  },
  async 'socket.io'(flotilla) {
    const { http, port } = await attach(flotilla);
    const io = new SocketIo(http);
    const greeting: unknown = await once(
      new WebSocket(`ws://127.0.0.1:${port}/socket.io/?EIO=4&transport=websocket`),
      'message',
    );
    expect(String(greeting)).toContain('"sid"');
    return () => io.close();
  },
};

test.for(Object.entries(stacks))('with `keepVote: false`, closing %s hands the group over', async ([, start]) => {
  const flotilla = await create({ keepVote: false });
  const stop = await start(flotilla);
  const page = await createInPage(flotilla.address('board'));
  await stop();
  expect(await page.propose('alone')).toBe(1);
});

test('a request in progress can still write before the handover', async () => {
  const flotilla = await create({ keepVote: false });
  const { http, port, close } = await attach(flotilla, createHttpServer({ keepAliveTimeout: 1 }));
  const page = await createInPage(flotilla.address('board'));
  const answer = fetch(`http://127.0.0.1:${port}/orders`);
  const [, response] = (await once(http, 'request')) as [unknown, ServerResponse];
  const closed = close();
  const group = await flotilla.open({ name: 'board', machine: list });
  for (let i = 0; i < 10; i++) await group.propose('order');
  expect(page.status().member.role).toBe('follower');
  group.close();
  response.end();
  await Promise.all([answer, closed]);
  expect(await page.propose('alone')).toBe(11);
});

test.for(['open', 'being opened'])('the backend writes after `http.close` to a group that is %s', async (phase) => {
  const flotilla = await create();
  const { close } = await attach(flotilla);
  const page = await createInPage(flotilla.address('board'));
  const opening = flotilla.open({ name: 'board', id: page.id, machine: list });
  if (phase === 'open') await opening;
  await close();
  expect(await (await opening).propose('last job')).toBe(1);
});

test('`keepVote: false` hands over a group that the backend has open', async () => {
  const flotilla = await create({ keepVote: false });
  const { close } = await attach(flotilla);
  const page = await createInPage(flotilla.address('board'));
  await flotilla.open({ name: 'board', machine: list });
  await close();
  expect(await page.propose('alone')).toBe(1);
});

test("`http.close` keeps a group that follows the server's clock", async () => {
  const flotilla = await create();
  const { close } = await attach(flotilla);
  const options = { name: 'timer', machine: timerMachine() };
  const created = await flotilla.open(options);
  const page = await (await visitor()).join(options.machine, decodeInvite(created.invite));
  created.close();
  await expect.poll(() => page.members.list.filter(({ kind }) => kind === 'voter').length, polling).toBe(2);
  await close();
  await using group = await flotilla.open(options);
  expect(await group.propose(0)).toBeNull();
});

test('abandoned pipelined requests do not hold up the shutdown', async () => {
  const { http, port, close } = await attach(await create());
  const page = await Client.open(`ws://127.0.0.1:${port}/flotilla`);
  const client = connect(port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(2));
  await once(http, 'request');
  client.destroy();
  await close();
  expect(await page.next('error')).toMatchObject({ code: 'draining' });
});

test("the connection of Flotilla's own request in progress ends after the response", async () => {
  const http = createHttpServer({ keepAliveTimeout: 0 });
  const { port } = await attach(await create({ authorize: () => Boolean(http.close()) }), http);
  const client = connect(port, '127.0.0.1');
  client.write('POST /flotilla/join HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n');
  expect(await text(client)).toContain('204 No Content');
});

test('the server stays the leader, and serves again after another `listen`', async () => {
  const flotilla = await create();
  const { http, port, close } = await attach(flotilla);
  const page = await createInPage(flotilla.address('board'));
  await close();
  expect(page.status().member.role).not.toBe('leader');
  http.listen(port, '127.0.0.1');
  expect(await page.propose('again')).toBe(1);
});

test('closing one of two HTTP servers ends only its sockets, and hands nothing over', async () => {
  const flotilla = await create({ keepVote: false });
  await attach(flotilla);
  const second = await attach(flotilla);
  const page = await createInPage(flotilla.address('board'));
  await Client.open(`ws://127.0.0.1:${second.port}/flotilla/g/board`);
  await second.close();
  expect(page.status()).toMatchObject({ signaling: 'connected', member: { role: 'follower' } });
});

test('closing the HTTP server of a signaling server ends its connections', async () => {
  const http = createHttpServer();
  const client = await Client.open((await startServer({ http })).url);
  await once(http.close(), 'close');
  expect(await client.next('error')).toMatchObject({ code: 'draining' });
});
