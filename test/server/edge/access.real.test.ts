/** What a Worker with `flotilla/edge` refuses, in workerd: clients, limits and mistakes in its configuration. */
import { expect, test } from 'vitest';
import { generateKey } from '../../../src/server/edge/index.ts';
import { encryptForServer } from '../../../src/features/server-client/server-public-key.ts';
import { list } from './machines.ts';
import { browser, dial } from './pages.ts';
import { bundleOf, Workerd } from './workerd.ts';

const example = 'examples/edge/worker.ts';

test("the bundle imports only modules of Node that Workers have, and none of Node's packages", () => {
  const imported = [...bundleOf(example).matchAll(/^import .* from "(.+)";$/gm)].map(([, path = '']) => path);
  const modules = ['async_hooks', 'buffer', 'crypto', 'events', 'net', 'path'].map((name) => `node:${name}`);
  expect([...new Set(imported)].toSorted()).toEqual(modules);
  expect(bundleOf(example)).not.toMatch(/node_modules\/(ws|classic-level|node-datachannel|pg)\//);
});

test('refused and probing requests address no object', async () => {
  const workerd = await Workerd.start();
  const url = workerd.at('/sync/g/signed');
  const status = async (path: string, init?: RequestInit): Promise<number> => (await fetch(url + path, init)).status;
  const post = { method: 'POST', body: 'x' };
  const signedIn = { authorization: 'Bearer editor.ann' };

  const refused = await dial(url, {}, ['flotilla', 'bearer.nobody']);
  expect([refused.answer, refused.socket.protocol]).toEqual(['unauthorized', 'flotilla']);
  expect(await refused.closed).toEqual([1008, expect.stringMatching(/^unauthorized: /)]);
  expect((await dial(url, { origin: 'https://other.example', headers: signedIn })).answer).toBe('origin-refused');
  await expect(dial(`${url}/link/${'a'.repeat(44)}`)).rejects.toThrow('404');
  expect([await status(''), await status('/keep', post), await status('/join', post)]).toEqual([401, 401, 401]);
  expect(await status('', { headers: signedIn })).toBe(200);
  expect(await status('/keep', { headers: signedIn })).toBe(405);
  expect(await status('/keep', { method: 'OPTIONS' })).toBe(204);
  expect(await status('/keep', { ...post, headers: signedIn, body: 'x'.repeat(9000) })).toBe(400);
  expect([await status('/call', post), await status('x'.repeat(128))]).toEqual([404, 404]);
  const outage = { headers: { authorization: 'Bearer outage' } };
  expect(await (await dial(url, outage)).closed).toEqual([1013, expect.stringMatching(/^unavailable: /)]);
  expect(await status('', outage)).toBe(503);
  for (const path of ['/keep', '/join']) expect(await status(path, { ...post, ...outage })).toBe(503);
  expect(workerd.objects).toEqual([]);

  const accepted = await dial(url, {}, ['flotilla', 'bearer.editor.ann']);
  expect([accepted.answer, accepted.socket.protocol]).toEqual(['welcome', 'flotilla']);
  const withCookie = { origin: 'https://app.example', headers: { cookie: 'session=editor.ann' } };
  expect((await dial(url, withCookie)).answer).toBe('welcome');
  expect(workerd.objects).toHaveLength(1);
});

test('a client cannot reach the calls of an object, even if the application forwards its request', async () => {
  const workerd = await Workerd.start();
  const { id } = await workerd.act<{ readonly id: string }>('open', 'board');
  const head = encodeURIComponent(JSON.stringify({ kind: 'call', call: 'delete', name: 'board', url: null }));
  const headers = { 'flotilla-head': head, 'flotilla-signature': 'a'.repeat(22) };
  const forged = { method: 'POST', headers, body: Uint8Array.of(0xc0) };
  expect((await fetch(workerd.at('/sync/g/board'), forged)).status).toBe(405);
  expect((await fetch(workerd.at('/sync/g/board/keep'), forged)).status).toBe(400);
  expect(await (await fetch(workerd.at('/forward/board'), forged)).json()).toBe(403);
  expect(await workerd.act('find', 'board')).toMatchObject({ id });
});

test('enforces the limits on connections, messages and groups', async () => {
  const workerd = await Workerd.start();
  const from = (address: string): ReturnType<typeof dial> =>
    dial(workerd.at('/sync/g/board'), { headers: { 'cf-connecting-ip': address } });
  const first = await from('192.0.2.1');
  const answers: string[] = [];
  for (const host of [1, 1, 1, 1, 1, 2, 3]) answers.push((await from(`192.0.2.${host}`)).answer);
  expect(answers.join()).toBe('welcome,welcome,welcome,welcome,address-full,welcome,server-full');
  first.socket.send('x'.repeat(200_000));
  expect((await first.closed)[0]).toBe(1009);
  expect((await from('192.0.2.3')).answer).toBe('welcome');

  const [, key = ''] = (await workerd.address('/sync/g/rooms')).split('#');
  const host = await browser();
  const register = async (): Promise<number> => {
    const body = await encryptForServer(key, new TextEncoder().encode((await host.create(list, null)).invite));
    return (await fetch(workerd.at('/sync/g/rooms/keep'), { method: 'POST', body })).status;
  };
  expect([await register(), await register(), await register()]).toEqual([204, 204, 403]);
});

const mismatched = `${(await generateKey()).slice(0, 44)}${(await generateKey()).slice(44)}`;

test.each([
  ['a missing key', { vars: { FLOTILLA_KEY: undefined } }, 'FLOTILLA_KEY is missing'],
  ['a malformed key', { vars: { FLOTILLA_KEY: 'secret' } }, 'FLOTILLA_KEY is malformed'],
  ['the halves of two keys', { vars: { FLOTILLA_KEY: mismatched } }, 'FLOTILLA_KEY is malformed'],
  ['a missing binding', { config: { durable_objects: { bindings: [] } } }, 'no Durable Object binding GROUPS'],
])('explains %s in the response and in the log', async (_, init, message) => {
  const workerd = await Workerd.start({ entry: example, ...init });
  const response = await fetch(workerd.at('/g/board'));
  expect([response.status, await response.text()]).toEqual([500, expect.stringContaining(message)]);
  expect(await (await dial(workerd.at('/g/board'))).closed).toEqual([1001, expect.stringContaining(message)]);
  await expect.poll(() => workerd.log).toContain(message);
  expect(workerd.objects).toEqual([]);
});
