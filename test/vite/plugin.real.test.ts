/** `flotilla/vite` in the real dev and preview servers. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { createServer as createVite, type InlineConfig, type Plugin, preview, resolveConfig } from 'vite';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { freePort } from '../../scripts/shared/free-port.ts';
import { createServer, getServer } from '../../src/server/index.ts';
import { flotilla } from '../../src/vite/index.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { createInPage, mount, portOf } from '../server/mounted.ts';

async function project(...others: readonly Plugin[]) {
  const root = temporaryFolder();
  const store = { directory: join(root, 'data (1)') };
  const port = await freePort();
  const plugins = [flotilla({ store }), ...others];
  const config: InlineConfig = {
    root,
    plugins,
    configFile: false,
    logLevel: 'silent',
    server: { port },
    preview: { port },
  };
  return { root, store, port, config };
}

async function develop(config: InlineConfig) {
  const vite = await createVite(config);
  onTestFinished(() => vite.close());
  return vite.listen();
}

test('a page keeps its group across a restart, and a failed restart leaves the server running', async () => {
  let starts = 0;
  const failsOnce: Plugin = {
    name: 'fails-once',
    configureServer() {
      if (++starts === 2) throw new Error('a broken configuration');
    },
  };
  const { config, port } = await project(failsOnce);
  const vite = await develop(config);
  const first = getServer();
  expect(first.address()).toContain(`ws://localhost:${port}/flotilla#`);
  const page = await createInPage(first.address('board'));
  await vite.restart();
  expect(getServer()).toBe(first);
  expect(await page.propose('one')).toBe(1);
  await vite.restart();
  expect(getServer()).not.toBe(first);
  expect(await page.propose('two', { timeoutMs: 50_000 })).toBe(2);
});

test('the preview server has the store until it is closed', async () => {
  const { config, store, port } = await project();
  const vite = await preview({ ...config, build: { outDir: temporaryFolder() } });
  onTestFinished(() => vite.close());
  expect((await fetch(`http://localhost:${port}/flotilla/healthz`)).status).toBe(200);
  await expect(createServer({ store })).rejects.toThrow('this process already has the database open');
  await expect(develop({ ...config, server: { port: await freePort() } })).rejects.toMatchObject({
    code: 'STORAGE_IN_USE',
  });
  await vite.close();
  await (await createServer({ store })).close();
});

test('follows Vite to a free port, and stays closed if Vite gives up', async () => {
  const { config } = await project();
  const server = { host: '127.0.0.1', port: await portOf(createHttpServer().listen(0, '127.0.0.1')) };
  await expect(develop({ ...config, server: { ...server, strictPort: true } })).rejects.toThrow('in use');
  expect(getServer).toThrow('no open server');
  const vite = await develop({ ...(await project()).config, server });
  expect(getServer().address()).toContain(vite.resolvedUrls?.local[0]?.replace('http', 'ws'));
});

test("serves no file of the store, and keeps Vite's own exclusions", async () => {
  const { config, root, store, port } = await project();
  const vite = await develop(config);
  const statusOf = async (path: string): Promise<number> => (await fetch(`http://localhost:${port}${path}`)).status;
  for (const folder of [root, store.directory]) writeFileSync(join(folder, 'a.log'), 'text');
  expect(await statusOf('/a.log')).toBe(200);
  expect(await statusOf('/data (1)/a.log')).toBe(403);
  expect(await statusOf(`/@fs${store.directory}/a.log`)).toBe(403);
  const { server } = await resolveConfig({ root, configFile: false }, 'serve');
  expect(vite.config.server.fs.deny).toEqual(expect.arrayContaining(server.fs.deny));
});

test.each([
  { url: '/', base: '/' },
  { url: 'wss://board.example', base: '/' },
  { url: '/app', base: '/app/' },
])('leaves the WebSockets of Vite alone with the url $url', async ({ url, base }) => {
  const { config, store, port } = await project();
  await develop({ ...config, base, plugins: [flotilla({ store, url })] });
  const address = `ws://localhost:${port}${base}`;
  const client = new WebSocket(address, 'vite-hmr');
  onTestFinished(() => client.terminate());
  expect(String(await once(client, 'message'))).toContain('"connected"');
  expect(await once(new WebSocket(address, 'vite-ping'), 'close')).toContain(1000);
  if (url.startsWith('/')) expect(await (await createInPage(getServer().address())).propose('one')).toBe(1);
});

test.each([
  { name: 'dev', start: develop },
  { name: 'preview', start: preview },
])('the $name server serves `iceServers` only if the option is given', async ({ start }) => {
  const iceServers = [{ urls: ['turn:turn.test'], username: 'ann', credential: 'secret' }];
  for (const options of [{ iceServers }, { iceServers: [] }, {}]) {
    const { config, root, store, port } = await project();
    writeFileSync(join(root, 'index.html'), 'the page');
    const vite = await start({ ...config, build: { outDir: '.' }, plugins: [flotilla({ store, ...options })] });
    onTestFinished(() => vite.close());
    const request = (path: string, method = 'GET') => fetch(`http://localhost:${port}${path}`, { method });
    const textOf = async (path: string): Promise<string> => (await request(path)).text();
    const expected = options.iceServers === undefined ? 'the page' : JSON.stringify(options.iceServers);
    for (const path of ['/ice-servers', '/ice-servers/', '/ice-servers?a=b']) {
      expect(await textOf(path)).toContain(expected);
    }
    expect(await textOf('/ice-servers/other')).toContain('the page');
    expect((await request('/ice-servers', 'POST')).status).toBe(404);
    await vite.close();
  }
});

test.each([[() => []], ['stun:stun.test'], [['stun:stun.test']], [[null]], [[{ url: 'stun:stun.test' }]]])(
  'refuses %j as `iceServers`',
  (iceServers) => {
    expect(() => flotilla({ iceServers } as never)).toThrow('iceServers must be a list');
  },
);

test('`getServer` does not choose among several servers', async () => {
  await Promise.all([mount(), mount()]);
  expect(getServer).toThrow('several open servers');
});

test('an invalid option fails while the configuration loads', () => {
  expect(() => flotilla({ url: 'sync' })).toThrow('url must be');
});
