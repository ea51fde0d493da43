/** `createServer` inside node:http, Express and Hono. */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import { serve } from '@hono/node-server';
import express from 'express';
import { Hono } from 'hono';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { createServer, type FlotillaServer, type ServerOptions } from '../../../src/server/index.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { createInPage, mount, portOf } from '../mounted.ts';

async function create(options: ServerOptions = {}): Promise<FlotillaServer> {
  const flotilla = await createServer({ url: '/sync', store: { directory: temporaryFolder() }, ...options });
  onTestFinished(() => flotilla.close());
  return flotilla;
}

const frameworks: Readonly<Record<string, (flotilla: FlotillaServer) => Server>> = {
  'Express, attached': (flotilla) => {
    const http = express()
      .use((_, response) => void response.send('application'))
      .listen(0, '127.0.0.1');
    flotilla.attach(http);
    return http;
  },
  'Express, as middleware': (flotilla) =>
    express()
      .use(express.json())
      .use('/sync', (request, response, next) => (flotilla.handleRequest(request, response) ? undefined : next()))
      .use((_, response) => void response.send('application'))
      .listen(0, '127.0.0.1')
      .on('upgrade', (request, socket, head) => flotilla.handleUpgrade(request, socket, head) || socket.destroy()),
  Hono: (flotilla) => {
    const { fetch } = new Hono().all('*', (context) => context.text('application'));
    const http = serve({ fetch, port: 0, hostname: '127.0.0.1' }) as Server;
    flotilla.attach(http);
    return http;
  },
};

test.for(Object.entries(frameworks))('hosts a group in %s, and leaves other paths alone', async ([, start]) => {
  const flotilla = await create();
  const origin = `http://127.0.0.1:${await portOf(start(flotilla))}`;
  const ready = await fetch(`${origin}/sync/readyz`);
  expect([ready.status, await ready.json()]).toEqual([200, { status: 'ok' }]);
  const group = await createInPage(flotilla.address('board'));
  expect(await group.propose('one')).toBe(1);
  expect(group.status().server).toEqual({ isHosted: true, problem: null });
  for (const path of ['/', '/keep', '/sync/metrics', '/synchronous/keep', '/sync/other']) {
    expect(await (await fetch(origin + path)).text()).toBe('application');
  }
});

test("the application's WebSockets keep working, and its listeners do not see Flotilla's", async () => {
  const flotilla = await create();
  const http = createHttpServer((_, response) => response.writeHead(418).end()).listen(0, '127.0.0.1');
  flotilla.attach(http);
  const url = `ws://127.0.0.1:${await portOf(http)}/chat`;
  expect(String((await once(new WebSocket(url), 'error'))[0])).toContain('418');
  // This server refuses every upgrade on another path.
  new WebSocketServer({ server: http, path: '/chat' }).on('connection', (socket) => socket.close(4000));
  expect((await once(new WebSocket(url), 'close'))[0]).toBe(4000);
  expect(await (await createInPage(flotilla.address())).propose('one')).toBe(1);
});

test('the address has the public URL, the namespace and one key for all namespaces', async () => {
  const flotilla = await create({ url: 'https://example.org/sync/' });
  const [url, key] = flotilla.address().split('#');
  expect(url).toBe('wss://example.org/sync');
  expect(flotilla.address('Board-1')).toBe(`wss://example.org/sync/g/Board-1#${key}`);
  for (const name of ['a/b', '..', 'a b', 'x'.repeat(129)])
    expect(() => flotilla.address(name)).toThrow('name must be');
  const unattached = await create();
  expect(() => unattached.address()).toThrow('not known yet');
  expect(() => unattached.attach(express() as never)).toThrow('must be an HTTP server');
});

test.for([
  { url: 'example.org' },
  { url: 'wss://example.org/?a' },
  { mountPath: 'sync' },
  { store: 'data' },
  { maxGroups: 0 },
  { allowedOrigins: ['example.org/path'] },
  { limits: { maxConnection: 1 } },
  { authorise: () => true },
])('refuses the options %j', async (options) => {
  await expect(create(options as ServerOptions)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

test('a second server cannot use the directory, and a closed server refuses pages', async () => {
  const { flotilla, directory, at } = await mount();
  await expect(createServer({ store: { directory } })).rejects.toMatchObject({ code: 'STORAGE_IN_USE' });
  await flotilla.close();
  expect((await fetch(at('/sync/healthz'))).status).toBe(503);
  const [, reason] = (await once(new WebSocket(at('/sync/g/board')), 'close')) as [number, Buffer];
  expect(String(reason)).toContain('draining');
});

test('warns at the start of an allowed origin that can never match', async () => {
  const { log } = await mount({ allowedOrigins: ['wss://example.org'] });
  expect(log).toMatchObject([{ subject: 'allowedOrigins' }]);
});
