/** The results of `authorize`, what is logged about them, and which cookies it gets. */
import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { type Authorize, notNow, type ServerOptions } from '../../../src/server/index.ts';
import { PageAccess } from '../../../src/server/namespaces/page-access.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import { mount } from '../mounted.ts';

function accessWith(authorize: (request: Request) => unknown) {
  const clock = new VirtualClock();
  const log = [] as string[];
  const warn = (_: string, problem: string): void => void log.push(problem);
  const access = new PageAccess({ clock, authorize: authorize as Authorize, allowedOrigins: null, warn });
  const identify = (token = 'secret', cookie = '') =>
    access.identify(() => new Request(`http://sync.test/?access_token=${token}`, { headers: { cookie } }), '');
  return { clock, log, identify };
}

test('an account has one quota for all its tokens, which no anonymous token shares', async () => {
  const { identify } = accessWith(({ url }) => url.endsWith('=ann') || { user: 'ann', role: 'editor', email: 'a@b' });
  const one = await identify('one');
  const two = await identify('two');
  const anonymous = await identify('ann');
  if (one === notNow || two === notNow) throw new Error('`authorize` has not decided');
  expect(one?.account).toEqual({ user: 'ann', role: 'editor' });
  expect(one?.owner).toBe(two?.owner);
  expect(anonymous).toEqual({ owner: expect.not.stringContaining(one?.owner ?? '') as unknown });
});

test.each([false, null, undefined])('the result %s refuses without a log entry', async (result) => {
  const { identify, log } = accessWith(() => result);
  expect([await identify(), log]).toEqual([null, []]);
});

test.each([
  ['secret', 'of type string'],
  [Symbol('flotilla.notNow'), 'of type symbol'],
  [{ user: 7, role: 'editor' }, '`user` must be'],
  [{ user: '', role: 'editor' }, '`user` must be'],
  [{ user: 'ann' }, '`role` must be'],
  [{ user: 'ann', role: 'server' }, '`server` is reserved'],
  [{ user: 'ann', role: 'editor', name: 7 }, '`name` must be'],
])('the result %j refuses, and the log explains it', async (result, explanation) => {
  const { identify, log } = accessWith(() => result);
  expect([await identify(), log]).toEqual([null, [expect.stringContaining(explanation)]]);
});

test('errors of authorize are logged twice a minute at most, without tokens or cookies', async () => {
  const { identify, log, clock } = accessWith(({ url, headers }) => {
    throw new Error(`no user for ${url}, ${headers.get('cookie')}, "${url.slice(-10)}"`);
  });
  for (let i = 0; i < 20; i++) expect(await identify(`secret-secret-${i}`, 'sid=secret-cookie')).toBeNull();
  expect(log).toEqual([expect.stringContaining('threw "Error: no user for')]);
  expect(log[0]).toContain('return `notNow`');
  clock.pass(30_000);
  await identify();
  expect(log).toHaveLength(2);
  expect(log.join()).not.toMatch(/ecret/);
});

test('a hanging authorize means `notNow`, and is logged', async () => {
  const { identify, log, clock } = accessWith(() => new Promise(() => undefined));
  const visitor = identify();
  clock.pass(8000);
  expect([await visitor, log]).toEqual([notNow, [expect.stringContaining('took longer')]]);
});

test.each<[string, Authorize]>([
  ['returned', () => notNow],
  ['thrown', vi.fn<Authorize>().mockRejectedValue(notNow)],
])('`notNow`, if %s, makes every route unavailable', async (_, authorize) => {
  const server = await mount({ authorize });
  const closed = await once(new WebSocket(server.at('/sync/g/board')), 'close');
  expect(closed.join()).toMatch(/^1013,unavailable: /);
  for (const route of ['keep', 'join']) {
    const response = await fetch(server.at(`/sync/g/board/${route}`), { method: 'POST', body: 'x' });
    expect([response.status, await response.json()]).toMatchObject([503, { code: 'unavailable' }]);
  }
  expect(server.log.map(({ problem }) => problem)).toEqual([expect.stringContaining('returned `notNow`')]);
});

const other = 'http://localhost:5173';

test.each<[string, ServerOptions, string | undefined, boolean]>([
  ['no browser', {}, undefined, true],
  ['the own origin', {}, 'own', true],
  ['the own origin under a host name that `url` does not have', { url: 'ws://app.test/sync' }, 'own', true],
  ['the insecure variant of the own origin', { url: 'wss://app.test/sync' }, 'own', false],
  ['an allowed origin', { allowedOrigins: [other] }, other, true],
  ['an allowed subdomain', { allowedOrigins: ['https://*.app.test'] }, 'https://a.app.test', true],
  ['an origin that a function allows', { allowedOrigins: (origin) => origin === other }, other, true],
  ['the origin null, even if a function allows it', { allowedOrigins: () => true }, 'null', false],
  ['another origin', {}, other, false],
  ['the origin null, even if it is allowed', { allowedOrigins: ['null'] }, 'null', false],
])('cookies from %s', async (_, options, from, isSeen) => {
  const seen: boolean[] = [];
  const server = await mount({
    ...options,
    iceServers: [],
    authorize(request, _name, incoming) {
      const views = [[...request.headers], incoming?.headers, incoming?.rawHeaders, incoming?.headersDistinct];
      seen.push(...views.flatMap((view) => ['sid=ann', 'Basic'].map((text) => JSON.stringify(view).includes(text))));
      return false;
    },
  });
  const origin = from === 'own' ? server.at('') : from;
  const headers = { cookie: 'sid=ann', authorization: 'Basic YTpi', ...(origin && { origin }) };
  await once(new WebSocket(server.at('/sync'), { headers }), 'close');
  const response = await fetch(server.at('/sync/keep'), { method: 'POST', headers, body: 'x' });
  expect(seen).toEqual(Array.from({ length: 16 }, () => isSeen));
  expect(response.headers.has('access-control-allow-credentials')).toBe(isSeen);
  expect(server.log.map(({ problem }) => problem)).toEqual(isSeen ? [] : [expect.stringContaining('allowedOrigins')]);
});
