/** `flotilla serve` keeps groups available when all pages close or the server process is killed. */
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { decodeInvite, encodeInvite } from '../../src/identity/invite.ts';
import { openRoom } from '../../src/node/index.ts';
import { fullTier } from '../cases.ts';
import { list, type List } from '../host/tabs.ts';
import { freshDirectory, runToEnd, ServerProcess, until, visitor } from './server-process.ts';

/** Waits until the server is the leader. */
const untilLed = (group: List): Promise<void> =>
  until(group, ({ member }) => member.role === 'follower' && member.leader !== null);

test('a hosted group is available to the next visitor after all pages closed and the server was killed', async () => {
  const data = freshDirectory();
  let server = await ServerProcess.start(data, '--close-after', '0.5');
  const { address } = server;
  const first = await visitor();
  const created = await first.create(list, server.signaling);
  const { invite } = created;
  await created.propose('monday');
  expect((await server.requestHosting(invite)).status).toBe(204);
  await until(
    created,
    ({ member }) => member.members.length === 2 && member.role !== 'leader' && member.leader !== null,
  );
  expect(await created.propose('still monday')).toBe(2);
  first.close();
  await server.untilOpen(0);
  expect(await server.end('SIGKILL')).toBe('SIGKILL');

  server = await ServerProcess.start(data, '--port', new URL(address).port);
  expect(server.address).toBe(address);
  const joined = await (await visitor()).join(list, invite);
  expect(await joined.propose('tuesday')).toBe(3);
  expect(joined.state).toEqual(['monday', 'still monday', 'tuesday']);
});

test('a hosted group is available after the server is killed and its last visitor leaves before the restart', async () => {
  const data = freshDirectory();
  const server = await ServerProcess.start(data);
  const { port } = new URL(server.address);
  const first = await visitor();
  const created = await first.create(list, server.signaling);
  expect((await server.requestHosting(created.invite)).status).toBe(204);
  await untilLed(created);
  expect(await created.propose('monday')).toBe(1);
  await server.end('SIGKILL');
  first.close();
  await ServerProcess.start(data, '--port', port);
  const joined = await (await visitor()).join(list, created.invite);
  expect(await joined.propose('tuesday')).toBe(2);
});

test('a hosted group can commit after a server restart right after the last visitor left', fullTier, async () => {
  const data = freshDirectory();
  const server = await ServerProcess.start(data);
  const { port } = new URL(server.address);
  const created = await openRoom({
    storage: 'memory',
    machine: list,
    name: 'the school',
    create: true,
    signaling: server.signaling,
  });
  await untilLed(created);
  expect(await created.propose('monday')).toBe(1);
  created.close();
  expect(await server.end('SIGTERM')).toBe(0);
  await ServerProcess.start(data, '--port', port);
  const joined = await (await visitor()).join(list, created.invite);
  expect(await joined.propose('tuesday')).toBe(2);
});

test('the server refuses a data directory that is in use', async () => {
  const data = freshDirectory();
  await ServerProcess.start(data);
  expect(await runToEnd('--port', '0', '--data', data)).toEqual({
    status: 2,
    output: expect.stringMatching(/another process has the database open/) as string,
  });
});

test.skipIf(!existsSync('/dev/full'))(
  'on a full disk the server logs that it is waiting, and starts once it can write',
  fullTier,
  async () => {
    const data = freshDirectory();
    // LevelDB deletes the manifest that it failed to write, so the next attempt succeeds.
    symlinkSync('/dev/full', join(data, 'MANIFEST-000001'));
    const { log } = await ServerProcess.start(data);
    const events = ['starting', 'waiting', 'listening', 'no-ice-servers', 'metrics'];
    await expect.poll(() => log.map(({ event }) => event)).toEqual(events);
  },
);

test('with --no-keep-vote, the server hands over and exits with 0 despite repeated signals, also at startup', async () => {
  const data = freshDirectory();
  const starting = ServerProcess.begin(data, '--no-keep-vote');
  await starting.until(({ event }) => event === 'listening');
  const created = await (await visitor()).create(list, starting.signaling);
  await starting.requestHosting(created.invite);
  await until(created, ({ member }) => member.leader !== null && member.role === 'follower');
  // Simulate a log consumer that exits first.
  starting.process.stdout?.destroy();
  expect(await starting.end('SIGHUP', 'SIGINT', 'SIGTERM')).toBe(0);
  expect(await created.propose('alone')).toBe(1);

  const early = ServerProcess.begin(data);
  await early.until(({ event }) => event === 'starting');
  expect(await early.end('SIGTERM', 'SIGTERM')).toBe(0);
});

describe('a hosting request is refused with a code and a message', () => {
  const refusal = async (response: Response): Promise<unknown> => [response.status, await response.json()];
  const told = (code: string, message: RegExp): unknown => ({
    code,
    message: expect.stringMatching(message) as string,
  });

  test('without a token, from a disallowed origin, or beyond --max-groups', async () => {
    const data = freshDirectory();
    const tokens = join(freshDirectory(), 'tokens');
    writeFileSync(tokens, 'one\ntwo\n');
    const origin = 'https://example.org';
    const options = ['--token-file', tokens, '--allowed-origins', `${origin}/`, '--max-groups', '1'];
    const server = await ServerProcess.start(data, ...options);
    const host = await visitor();
    const first = await host.create(list, null);
    const second = await host.create(list, null);
    const one = { authorization: 'Bearer one' };
    expect(await refusal(await server.requestHosting(first.invite))).toEqual([401, told('token', /token/)]);
    const foreign = await server.requestHosting(first.invite, { ...one, origin: 'https://example.com' });
    expect(foreign.headers.get('access-control-allow-origin')).toBe('https://example.com');
    expect(await refusal(foreign)).toEqual([403, told('origin', /example\.com/)]);
    expect((await server.requestHosting(first.invite, { ...one, origin })).status).toBe(204);
    expect((await server.requestHosting(first.invite, one)).status).toBe(204);
    expect(await refusal(await server.requestHosting(second.invite, one))).toEqual([
      403,
      told('too-many-groups', /1 groups/),
    ]);
    expect((await server.requestHosting(second.invite, { authorization: 'Bearer two' })).status).toBe(204);
  });

  test('if the invite is invalid, read-only, unencrypted or has the wrong secret', async () => {
    const server = await ServerProcess.start(freshDirectory());
    const host = await visitor();
    const group = await host.create(list, null);
    const other = await host.create(list, null);
    expect(await refusal(await server.requestHosting('hello'))).toEqual([400, told('invalid', /no invite/)]);
    expect(await refusal(await server.requestHosting(group.readOnlyInvite))).toEqual([
      400,
      told('invalid', /read-only/),
    ]);
    const unencrypted = await fetch(server.at('/keep'), { method: 'POST', body: group.invite });
    expect(await refusal(unencrypted)).toEqual([400, told('invalid', /not sealed/)]);
    expect((await server.requestHosting(group.invite)).status).toBe(204);
    const { access } = decodeInvite(other.invite);
    const forged = encodeInvite({ ...decodeInvite(group.invite), access });
    expect(await refusal(await server.requestHosting(forged))).toEqual([400, told('invalid', /a different secret/)]);
  });
});

test('the server closes a group without visitors, and reopens it for the next visitor', async () => {
  const server = await ServerProcess.start(freshDirectory(), '--close-after', '0.5');
  const first = await visitor();
  const created = await first.create(list, server.signaling);
  await server.requestHosting(created.invite);
  await untilLed(created);
  expect(await created.propose('here')).toBe(1);
  await server.untilOpen(1);
  first.close();
  await server.untilOpen(0);
  const joined = await (await visitor()).join(list, created.invite);
  expect(await joined.propose('there')).toBe(2);
  await server.untilOpen(1);
});

test('a visitor who knows only the name of a room finds its group on the server', fullTier, async () => {
  const server = await ServerProcess.start(freshDirectory(), '--close-after', '0.5');
  const room = { machine: list, name: 'the kitchen', signaling: server.signaling };
  const created = await openRoom({ ...room, storage: 'memory', create: true });
  expect(await created.propose('milk')).toBe(1);
  await until(created, (status) => status.server?.isHosted === true);
  created.close();
  await server.untilOpen(0);
  const joined = await openRoom({ ...room, storage: 'memory' });
  onTestFinished(() => joined.close());
  expect(joined.id).toBe(created.id);
  expect(await joined.propose('bread')).toBe(2);
});

test('--files serves the static site with ETags, and refuses dotfiles and paths outside it', async () => {
  const folder = freshDirectory();
  expect(await runToEnd('--port', '0', '--data', folder, '--files', join(folder, 'typo'))).toEqual({
    status: 2,
    output: expect.stringMatching(/typo is not a directory/) as string,
  });
  const site = join(folder, 'site');
  mkdirSync(join(site, 'board'), { recursive: true });
  writeFileSync(join(folder, 'secret'), 'secret');
  symlinkSync(join(folder, 'secret'), join(site, 'link'));
  writeFileSync(join(site, '.env'), 'secret');
  writeFileSync(join(site, 'index.html'), '<p>one</p>');
  writeFileSync(join(site, 'board', 'index.html'), '<p>board</p>');
  writeFileSync(join(site, 'a b.js'), 'export {};');
  const server = await ServerProcess.start(freshDirectory(), '--files', site);
  const get = (path: string, headers = {}): Promise<Response> =>
    fetch(server.at(path), { headers, redirect: 'manual' });

  const page = await get('/?q');
  expect(await page.text()).toBe('<p>one</p>');
  expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8');
  expect((await get('/a%20b.js')).headers.get('content-type')).toBe('text/javascript; charset=utf-8');
  expect((await get('/board')).headers.get('location')).toBe('./board/');
  expect(await (await get('/board/')).text()).toBe('<p>board</p>');
  for (const path of ['/link', '/.env', '/..%2fsecret', '/%2e%2e/secret', '/none', '/%', '/index.html/']) {
    expect((await get(path)).status, path).toBe(404);
  }
  const known = { 'if-none-match': page.headers.get('etag') ?? '' };
  expect((await get('/', known)).status).toBe(304);
  writeFileSync(join(site, 'index.html'), '<p>two</p>');
  expect(await (await get('/', known)).text()).toBe('<p>two</p>');
});
