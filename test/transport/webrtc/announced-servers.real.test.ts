/** The STUN servers that signaling servers announce, with real servers, real WebRTC and UDP sockets on loopback. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { createSignalingServer, type SignalingServerOptions } from '../../../signaling-server/index.ts';
import { readIceServersFlag } from '../../../signaling-server/operations/ice-servers-flag.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { type NodeHostOptions, openNodeHost } from '../../../src/node/index.ts';
import { configOf as edgeConfigOf } from '../../../src/server/edge/edge-config.ts';
import { hostingConfigOf } from '../../../src/server/edge/hosting/hosting-config.ts';
import { configOf } from '../../../src/server/edge/signaling/config.ts';
import { createServer } from '../../../src/server/index.ts';
import { ServerUrl } from '../../../src/server/node/server-url.ts';
import { freshDirectory, ServerProcess } from '../../cli/server-process.ts';
import { list } from '../../host/tabs.ts';
import { temporaryFolder } from '../../server/hosting/fixture.ts';
import { mount, polling, portOf } from '../../server/mounted.ts';

/** Listens where a STUN server would, and counts the requests. */
async function stunServer() {
  const socket = createSocket('udp4');
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void socket.close());
  const server = { requests: 0, list: [{ urls: `stun:127.0.0.1:${socket.address().port}` }] };
  socket.on('message', () => server.requests++);
  return server;
}

async function signalingServer(options: Partial<SignalingServerOptions> = {}): Promise<string> {
  const server = await createSignalingServer({ port: 0, ...options });
  onTestFinished(() => server.close());
  return server.url;
}

async function openHost(options: NodeHostOptions = {}) {
  const host = await openNodeHost({ storage: 'memory', ...options });
  onTestFinished(() => host.close());
  return host;
}

type Host = Awaited<ReturnType<typeof openHost>>;

/** Connects two hosts over WebRTC, in a new group. */
async function connect(signaling: string, one: Host, other: Host): Promise<void> {
  const created = await one.create(list, signaling);
  const joined = await other.join(list, created.invite);
  await joined.propose('milk', { timeoutMs: polling.timeout });
}

async function announcedAt(address: string): Promise<unknown> {
  const socket = new WebSocket(address);
  const [data] = (await once(socket, 'message')) as [Buffer];
  socket.close();
  return (JSON.parse(String(data)) as { readonly iceServers?: unknown }).iceServers;
}

const loopback = [{ urls: 'stun:127.0.0.1:9' }];

test("a connection uses the list of its group's server, and of no other server of the host", async () => {
  const ours = await stunServer();
  const theirs = await stunServer();
  const host = await openHost();
  const elsewhere = await host.create(list, await signalingServer({ iceServers: theirs.list }));
  await expect.poll(() => elsewhere.status().signaling, polling).toBe('connected');
  await connect(await signalingServer(), host, await openHost());
  await connect(await signalingServer({ iceServers: ours.list }), host, await openHost({ iceServers: [] }));
  await expect.poll(() => ours.requests, polling).toBeGreaterThan(0);
  expect(theirs.requests).toBe(0);
});

test('`iceServers` overrides the announced list, even if it is empty or a function', async () => {
  const announced = await stunServer();
  const own = await stunServer();
  const signaling = await signalingServer({ iceServers: announced.list });
  await connect(signaling, await openHost({ iceServers: [] }), await openHost({ iceServers: () => own.list }));
  await expect.poll(() => own.requests, polling).toBeGreaterThan(0);
  expect(announced.requests).toBe(0);
});

test('Node keeps the STUN servers of a list whose TURN servers it cannot use', async () => {
  const stun = await stunServer();
  const turn = { urls: 'turn:127.0.0.1:9?transport=tcp', username: 'ann', credential: 'secret' };
  await connect(await signalingServer({ iceServers: [...stun.list, turn] }), await openHost(), await openHost());
  await expect.poll(() => stun.requests, polling).toBeGreaterThan(0);
});

test('a client ignores an invalid list', async () => {
  const iceServers = [...loopback];
  const signaling = await signalingServer({ iceServers });
  iceServers.push(null as never);
  await connect(signaling, await openHost(), await openHost());
  expect(await announcedAt(signaling)).toContain(null);
});

test('a mounted server announces its option in every namespace', async () => {
  const { flotilla } = await mount({ iceServers: loopback });
  for (const name of ['', 'board']) expect(await announcedAt(signalingOf(flotilla.address(name)))).toEqual(loopback);
});

test('`flotilla serve` announces its flag, and says at its start if it has none', { timeout: 60_000 }, async () => {
  const named = await ServerProcess.start(
    freshDirectory(),
    '--ice-servers',
    'stun:127.0.0.1:9',
    '--files',
    temporaryFolder(),
  );
  expect(await announcedAt(signalingOf(named.address))).toEqual(loopback);
  expect(JSON.stringify(named.log)).not.toContain('--ice-servers');
  const bare = await ServerProcess.start(freshDirectory());
  expect(await announcedAt(signalingOf(bare.address))).toBeUndefined();
  await expect.poll(() => JSON.stringify(bare.log), polling).toContain('--ice-servers');
});

test("the Workers announce Cloudflare's STUN server", () => {
  for (const { signaling } of [configOf({}), hostingConfigOf({}).edge, edgeConfigOf({})]) {
    expect(signaling.iceServers).toEqual([{ urls: 'stun:stun.cloudflare.com:3478' }]);
  }
});

test.each([
  [{ url: 'wss://sync.example.org' }, 1],
  [{ url: 'wss://sync.example.org', iceServers: [] }, 0],
  [{ url: 'ws://localhost:3000/sync' }, 0],
])('a server with %j logs a missing list %d times', async (options, count) => {
  const { log } = await mount(options);
  expect(log.filter(({ subject }) => subject === 'iceServers')).toHaveLength(count);
});

test.each([
  ['127.0.0.1', 0],
  ['::', 1],
])('a server with only a path that listens on %s counts as public %d times', async (address, count) => {
  const url = new ServerUrl('/sync');
  const act = vi.fn();
  url.whenPublic(act);
  const http = createHttpServer();
  url.follow(http);
  vi.spyOn(http, 'address').mockReturnValue({ address, family: '', port: 1 });
  await portOf(http.listen(0, '127.0.0.1'));
  expect(act).toHaveBeenCalledTimes(count);
});

test.each([
  ['stun:127.0.0.1'],
  [[{ urls: 'stun://127.0.0.1' }]],
  [[{ urls: 'stun:127.0.0.1:70000' }]],
  [[{ urls: 'turn:127.0.0.1' }]],
  [[{ url: 'stun:127.0.0.1' }]],
  [Array.from({ length: 33 }, () => loopback[0])],
])('servers refuse the list %j', async (given) => {
  const iceServers = given as never;
  await expect(createSignalingServer({ port: 0, iceServers })).rejects.toThrow('iceServers');
  await expect(createServer({ store: { directory: temporaryFolder() }, iceServers })).rejects.toThrow('iceServers');
});

test('the flag takes STUN URLs or a file, and its errors quote no credentials', () => {
  expect(readIceServersFlag('stun:127.0.0.1:9, stun:[::1]')).toEqual([...loopback, { urls: 'stun:[::1]' }]);
  expect(() => readIceServersFlag('turn:127.0.0.1')).toThrow('JSON file');
  const file = join(temporaryFolder(), 'ice.json');
  const servers = [{ urls: ['turn:127.0.0.1'], username: 'ann', credential: 'sesame' }];
  writeFileSync(file, `\ufeff${JSON.stringify(servers)}\r\n`);
  expect(readIceServersFlag(file)).toEqual(servers);
  writeFileSync(file, '[{ "credential": sesame }]');
  expect(() => readIceServersFlag(file)).toThrow(/^(?!.*sesame).*must contain JSON/);
});
