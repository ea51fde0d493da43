/** The options of the signaling Worker, and the cases that a test cannot cause in workerd. */
import { expect, test, vi } from 'vitest';
import { costs, type CountStorage, DailyBudget } from '../../../src/server/edge/signaling/daily-budget.ts';
import { TurnCredentials } from '../../../src/server/edge/signaling/ice-servers.ts';
import { signalingWorker } from '../../../src/server/edge/signaling/index.ts';

const hourMs = 3_600_000;

function storageOn(rows: Map<string, number>): CountStorage {
  return {
    get: (key) => rows.get(key),
    put: (key, value) => void rows.set(key, value),
    delete: (key) => rows.delete(key),
    list: ({ end }) => [...rows].filter(([key]) => key < end),
  };
}

test.each([
  [{ allowedOrigin: [] }, 'unknown option'],
  [{ allowedOrigins: ['example.org'] }, 'allowedOrigins'],
  [{ authorize: true }, 'authorize must be'],
  [{ limits: { maxTopicsPerPeer: 33 } }, 'from 1 to 32'],
])('refuses the options %j', (options: object, message) => {
  expect(() => signalingWorker(options)).toThrow(message);
});

test('renews the budget at midnight, and deletes the addresses of earlier days', () => {
  const rows = new Map<string, number>();
  const budget = new DailyBudget(storageOn(rows), 2);
  expect(budget.spend('a', costs.connection, 0)).toBe(true);
  expect(budget.spend('b', costs.connection, 0)).toBe(true);
  expect(budget.spend('a', costs.message, 24 * hourMs - 1)).toBe(false);
  expect(budget.spend('a', costs.request, 24 * hourMs)).toBe(true);
  expect([...rows.keys()]).toEqual(['1970-01-02 a']);
});

test('limits the requests of an address for TURN credentials', async () => {
  vi.stubGlobal('fetch', () => Promise.resolve(Response.json({ iceServers: [{ urls: 'turn:relay.test' }] })));
  const { SignalingObject } = signalingWorker({ limits: { maxDailyRequestsPerAddress: 1 } });
  const context = { storage: { kv: storageOn(new Map()) }, getWebSockets: () => [] };
  const object = new SignalingObject(context, { TURN_KEY_ID: 'id', TURN_KEY_API_TOKEN: 'secret' });
  const request = new Request('https://worker.test/ice-servers');
  expect((await object.fetch(request)).status).toBe(200);
  expect((await object.fetch(request)).status).toBe(429);
});

test('shares TURN credentials, keeps them while the service fails, and never serves expired ones', async () => {
  let now = 0;
  let status = 201;
  const server = {
    urls: ['turn:relay.test:53?transport=udp', 'turns:relay.test:5349'],
    username: 'u',
    credential: 'c',
  };
  const service = vi.fn(() => Promise.resolve(Response.json({ iceServers: [server] }, { status })));
  vi.stubGlobal('fetch', service);
  const log = vi.fn();
  const turn = new TurnCredentials(
    { id: 'id', token: 'secret' },
    { now: () => now, every: () => () => undefined },
    log,
  );
  const ask = async (): Promise<unknown> => (await turn.respond()).json();
  const usable = [{ ...server, urls: ['turns:relay.test:5349'] }];
  expect(await Promise.all([ask(), ask()])).toEqual([usable, usable]);
  now = hourMs - 1;
  await ask();
  expect(service).toHaveBeenCalledTimes(1);

  status = 401;
  now = hourMs;
  expect([await ask(), await ask()]).toEqual([usable, usable]);
  expect(service).toHaveBeenCalledTimes(2);
  expect(log).toHaveBeenLastCalledWith('TURN', expect.stringContaining('401'));
  // A browser may use a stale list only while its credentials are valid.
  const caching = async (): Promise<unknown> => (await turn.respond()).headers.get('cache-control');
  expect(await caching()).toContain('stale-while-revalidate=3600');
  now = 3 * hourMs;
  expect(await caching()).toBe('private, max-age=600, stale-while-revalidate=0');
  now = 4 * hourMs - 1;
  expect(await ask()).toEqual([{ urls: 'stun:stun.cloudflare.com:3478' }]);

  status = 201;
  now += 30_000;
  expect(await ask()).toEqual(usable);
});

test('passes on the token of a socket that has closed during hibernation, if the runtime does not list it', async () => {
  const socketOf = (name: string, position: number) => ({
    send: vi.fn(),
    close: vi.fn(),
    serializeAttachment: vi.fn(),
    deserializeAttachment: () => ({
      name,
      lastReceivedAt: Date.now(),
      topics: [{ topic: 'room', joined: position, asked: position }],
    }),
  });
  const next = socketOf('next', 1);
  const context = { storage: { kv: storageOn(new Map()) }, getWebSockets: () => [next] };
  const { SignalingObject } = signalingWorker();
  new SignalingObject(context, {}).webSocketClose(socketOf('holder', 0) as unknown as WebSocket);
  await expect
    .poll(() => next.send.mock.calls.map(([text]): unknown => JSON.parse(String(text))), { timeout: 1000 })
    .toEqual([
      { type: 'peer-left', topic: 'room', peer: 'holder' },
      { type: 'founding', topic: 'room', founding: { state: 'held', by: 'next' } },
    ]);
});
