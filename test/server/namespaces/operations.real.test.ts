/** An operator's work on a server with namespaces: listing, deletion, backups, expiry, recovery and restore. */
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import type { RaftError } from '../../../src/errors.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { openRoom } from '../../../src/node/index.ts';
import { backupFolderOf } from '../../../src/server/namespaces/backup-layout.ts';
import type { ServerOptions } from '../../../src/server/index.ts';
import { copyBackups } from '../backup-copy.ts';
import { list, type List } from '../../host/tabs.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { runToEnd, until, visitor } from '../../cli/server-process.ts';
import { createInPage, metric, mount, type Mounted, polling } from '../mounted.ts';

const quick: ServerOptions = { closeAfterMs: 100, keepVote: true };

const storesOf = (root: string, name: string): readonly string[] => {
  const folder = backupFolderOf(root, name);
  const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.flotilla')) : [];
  return files.sort().map((file) => join(folder, file));
};
const readiness = ({ flotilla }: Mounted): Promise<unknown> => flotilla.readiness();
const untilReleased = (server: Mounted): Promise<void> =>
  expect.poll(() => metric(server, 'server_open_names'), polling).toBe(1);
const untilDeleted = (group: List): Promise<void> =>
  until(group, ({ server }) => server?.problem?.includes('deleted the group') === true);

async function createAndLeave({ flotilla }: Mounted, name: string): Promise<List> {
  const group = await createInPage(flotilla.address(name));
  await group.propose(name);
  group.close();
  return group;
}

test('a deleted group frees its quota, survives no folder restore, and returns from its file', async () => {
  const directory = temporaryFolder();
  const older = temporaryFolder();
  const options = { ...quick, maxGroups: 1, backup: { directory } };
  let server = await mount(options);
  const group = await createInPage(server.flotilla.address('a'));
  await group.propose('kept');
  await expect.poll(() => storesOf(directory, 'a'), polling).not.toEqual([]);
  copyBackups(directory, older);
  expect(await server.flotilla.groups()).toEqual([{ name: 'a', id: group.id, status: 'in-use', usedAt: null }]);
  const { deleted, report } = await server.flotilla.delete({ name: 'a' });
  expect(deleted).toEqual([group.id]);
  await untilDeleted(group);
  const next = await createAndLeave(server, 'a');
  await server.flotilla.delete({ name: 'a', id: next.id });

  server = await server.restart();
  expect((await server.flotilla.restore({ path: older })).report).toContain('restored: 0');
  server = await server.restart({ ...options, store: { directory: temporaryFolder() } });
  expect(await readiness(server)).toMatchObject({ status: 'ok' });
  expect((await server.flotilla.restore({ path: directory })).report).toContain('skipped as deleted: 2');
  expect(await server.flotilla.groups()).toEqual([]);

  group.close();
  await server.flotilla.restore({ path: /--restore (\S+)/.exec(report)?.[1] ?? '' });
  expect(readdirSync(backupFolderOf(directory, 'a'))).not.toContain(`${group.id}.deleted`);
  const host = await visitor();
  const read = async (): Promise<unknown> => (await (await host.join(list, group.invite)).read()).value;
  // The server recovers the restored group. A page that has already received data must then open it again.
  const reopen = (error: RaftError): Promise<unknown> => (error.code === 'RECOVERED' ? read() : Promise.reject(error));
  expect(await read().catch(reopen)).toEqual(['kept']);
}, 60_000);

test('the room of a deleted group gets a new group, even while a page has the old one open', async () => {
  const directory = temporaryFolder();
  const { flotilla } = await mount({ ...quick, backup: { directory } });
  const open = async (): Promise<List> => {
    const group = await openRoom({
      storage: 'memory',
      machine: list,
      name: 'the kitchen',
      signaling: signalingOf(flotilla.address('a')),
      create: true,
    });
    onTestFinished(() => group.close());
    await until(group, ({ server, member }) => server?.isHosted === true && member.role === 'follower');
    await group.propose('milk');
    return group;
  };
  const old = await open();
  const { report } = await flotilla.delete({ name: 'a' });
  await untilDeleted(old);
  const fresh = await open();
  expect(fresh.id).not.toBe(old.id);
  expect(fresh.status().conflicts).toEqual([]);
  await expect(flotilla.restore({ path: /--restore (\S+)/.exec(report)?.[1] ?? '' })).rejects.toThrow(
    'has taken a room',
  );
}, 60_000);

test('an idle namespace gets its backup after a restart, then expires; an empty one gets no folder', async () => {
  const directory = temporaryFolder();
  let server = await mount(quick);
  await createAndLeave(server, 'Board');
  await untilReleased(server);
  server = await server.restart({ ...quick, backup: { directory } });
  const socket = new WebSocket(server.at('/sync/g/empty'));
  await once(socket, 'open');
  socket.close();
  await expect.poll(() => storesOf(directory, 'Board'), polling).toHaveLength(1);
  await untilReleased(server);
  expect(readdirSync(join(directory, 'names'))).toEqual(['g-board+10']);
  server = await server.restart({ ...quick, forgetAfterMs: 200 });
  await expect.poll(() => server.flotilla.groups(), polling).toEqual([]);
}, 60_000);

test('a namespace that is released before its backup is due gets it without a visitor', async () => {
  const directory = temporaryFolder();
  const server = await mount({ ...quick, backup: { directory, everyMs: 4000 } });
  const group = await createInPage(server.flotilla.address('a'));
  await expect.poll(() => storesOf(directory, 'a'), polling).not.toEqual([]);
  await group.propose('after the first backup');
  group.close();
  const newest = (): string => readFileSync(storesOf(directory, 'a').at(-1) ?? '', 'latin1');
  await expect.poll(newest, polling).toContain('after the first backup');
}, 60_000);

test('an empty store awaits the restore of all namespaces, which works running and offline', async () => {
  const directory = temporaryFolder();
  let server = await mount(quick);
  const names = ['', 'A', 'b'];
  const groups = await Promise.all(names.map((name) => createAndLeave(server, name)));
  const address = server.flotilla.address('A');
  server = await server.restart({ ...quick, backup: { directory } });
  await expect.poll(() => names.flatMap((name) => storesOf(directory, name)), polling).toHaveLength(3);

  server = await server.restart({ ...quick, backup: { directory }, store: { directory: temporaryFolder() } });
  expect(server.flotilla.address('A')).toBe(address);
  const awaiting = { status: 'needs-restore', problems: { 'needs-restore': 3 } };
  await expect.poll(() => server.flotilla.groups(), polling).toHaveLength(3);
  await untilReleased(server);
  expect(await readiness(server)).toMatchObject(awaiting);
  expect(await server.flotilla.restore({ path: directory })).toMatchObject({ isComplete: true });
  await untilReleased(server);
  expect(await readiness(server)).toMatchObject({ status: 'ok', groups: 3 });
  expect(await server.flotilla.recover({ id: groups[2]?.id ?? '' })).toContain('was recovered');

  const data = join(temporaryFolder(), 'data');
  expect((await runToEnd('--data', data, '--restore', directory)).output).toContain('restored: 3');
  const listed = JSON.parse((await runToEnd('--data', data, '--list', '--json')).output) as unknown;
  expect(listed).toMatchObject(groups.map(({ id }, i) => ({ name: names[i], id, status: 'restored' })));
}, 60_000);

test('--list and --delete reach a mounted server, and work after it has stopped', async () => {
  const server = await mount(quick);
  const [one, other] = await Promise.all([createAndLeave(server, 'one'), createAndLeave(server, 'other')]);
  const run = (...args: string[]): Promise<unknown> => runToEnd('--data', server.directory, ...args);
  const printing = (pattern: string | RegExp, status = 0): unknown => ({
    status,
    output: expect.stringMatching(pattern) as string,
  });
  expect(await run('--delete', one.id)).toEqual(printing('was deleted'));
  expect(await run('--delete', '')).toEqual(printing('no group or namespace', 2));
  await server.flotilla.close();
  expect(await run('--list')).toEqual(printing(new RegExp(`^NAME +GROUP.*\\nother +${other.id} .*\\n$`)));
  expect(await run('--delete', 'other')).toEqual(printing('was deleted'));
  expect(await run('--list', '--json')).toEqual({ status: 0, output: '[]\n' });
}, 60_000);

test('a server in a directory whose path is too long for a socket validates its calls and suggests them', async () => {
  const server = await mount({ backup: { directory: temporaryFolder() } }, join(temporaryFolder(), 'd'.repeat(100)));
  const { flotilla } = server;
  await expect(flotilla.delete({ name: '' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  await expect(flotilla.delete({ name: 'none' })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  const { id } = await createAndLeave(server, '');
  expect((await flotilla.delete({ name: '', id })).report).toContain('flotilla.restore({"path":');
}, 60_000);
