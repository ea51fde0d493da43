/**
 * Namespaces in a directory: their separate stores, their release, and the limits and authorization that they share.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { signalingOf } from '../../../src/identity/invite.ts';
import { folderOfNamespace } from '../../../src/server/namespaces/namespaces.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { list } from '../../host/tabs.ts';
import { visitor } from '../../cli/server-process.ts';
import { createInPage, metric, mount, polling } from '../mounted.ts';

async function storedKeys(directory: string): Promise<readonly string[]> {
  await using database = await LevelDatabase.open(directory);
  return await database.connection.read((level) => level.keys().all());
}

test('each namespace keeps its own group across a release and a restart', async () => {
  const server = await mount({ closeAfterMs: 100, keepVote: true });
  const names = ['a', 'A', 'a-b'];
  const invites = await Promise.all(
    names.map(async (name) => {
      const group = await createInPage(server.flotilla.address(name));
      await group.propose(name);
      group.close();
      return group.invite;
    }),
  );
  await expect.poll(() => metric(server, 'server_open_names'), polling).toBe(1);
  const restarted = await server.restart();
  expect(await metric(restarted, 'server_groups')).toBe(3);
  const states = invites.map(async (invite) => (await (await (await visitor()).join(list, invite)).read()).value);
  expect(await Promise.all(states)).toEqual(names.map((name) => [name]));
});

test('maxGroups counts the groups of all namespaces, and without authorize ignores tokens', async () => {
  const { flotilla } = await mount({ maxGroups: 2 });
  const addresses = ['', 'a', 'b', 'c'].map((name) => flotilla.address(name).replace('#', `?access_token=t${name}#`));
  const groups = await Promise.all(addresses.map(createInPage));
  expect(groups.filter((group) => group.status().server?.isHosted)).toHaveLength(2);
});

test('authorize gets the namespace and the token, and a refused or empty one leaves nothing in the store', async () => {
  const seen: unknown[] = [];
  const server = await mount({
    authorize(request, name) {
      seen.push([name, request.headers.get('authorization')]);
      return name === 'open';
    },
  });
  const [, reason] = (await once(new WebSocket(server.at('/sync/g/private?access_token=t')), 'close')) as unknown[];
  expect(String(reason)).toContain('unauthorized');
  expect((await fetch(server.at('/sync/g/private/keep'), { method: 'POST', body: 'x' })).status).toBe(401);
  expect(await metric(server, 'server_open_names')).toBe(1);
  expect((await fetch(server.at('/sync/g/open/keep'), { method: 'POST', body: 'x' })).status).toBe(400);
  expect(seen).toEqual([
    ['private', 'Bearer t'],
    ['private', null],
    ['open', null],
  ]);
  await server.flotilla.close();
  expect((await storedKeys(server.directory)).filter((key) => key.startsWith('names!'))).toEqual([]);
});

test('namespaces that differ in case have different backup folders on a case-insensitive file system', () => {
  const folders = ['ab', 'Ab', 'aB', 'AB', 'A'.repeat(128)].map((name) => folderOfNamespace(name).toLowerCase());
  expect(new Set(folders).size).toBe(5);
  expect(Math.max(...folders.map(({ length }) => length))).toBeLessThan(255);
});

test('a page that reconnects does not register its group again with a server that leads it', async () => {
  let registrations = 0;
  const upgrades: (IncomingMessage | undefined)[] = [];
  const { flotilla } = await mount({
    authorize(request, _name, incoming) {
      if (request.method === 'POST') registrations++;
      else upgrades.push(incoming);
      return true;
    },
  });
  const group = await createInPage(flotilla.address('board'));
  expect(registrations).toBeGreaterThan(0);
  // A page that is stalled for seconds registers anyway, so one reconnect without a request suffices.
  for (let attempt = 0; attempt < 5 && registrations > 0; attempt++) {
    registrations = 0;
    for (const incoming of upgrades.splice(0)) incoming?.socket.destroy();
    await group.propose('after the reconnect', { timeoutMs: 30_000 });
  }
  expect(registrations).toBe(0);
});

test('closing a host cancels the registration of its groups, which would keep the process alive', async () => {
  const { flotilla, at } = await mount({
    authorize: ({ method }) => method !== 'POST' || new Promise(() => undefined),
  });
  const requests = vi.spyOn(globalThis, 'fetch');
  onTestFinished(() => requests.mockRestore());
  const signal = (): unknown =>
    requests.mock.calls.find(([url]) => new Request(url).url.startsWith(at('/')))?.[1]?.signal;
  const host = await visitor();
  await host.create(list, signalingOf(flotilla.address('board')));
  await expect.poll(signal, polling).toMatchObject({ aborted: false });
  host.close();
  expect(signal()).toMatchObject({ aborted: true });
});
