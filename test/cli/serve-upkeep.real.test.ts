/** Operating `flotilla serve`: backups, recovery after quorum loss, limits and metrics. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { freePort } from '../../scripts/shared/free-port.ts';
import { list, type List } from '../host/tabs.ts';
import { freshDirectory, runToEnd, ServerProcess, until, visitor } from './server-process.ts';

/** Creates a hosted group with one visitor, and waits until the server is the leader. */
async function keptGroup(server: ServerProcess): Promise<{ host: Host; group: List }> {
  const host = await visitor();
  const group = await host.create(list, server.signaling);
  expect((await server.requestHosting(group.invite)).status).toBe(204);
  await until(group, ({ member }) => member.leader !== null && member.role === 'follower');
  return { host, group };
}

const filesIn = (folder: string): string[] => readdirSync(folder).filter((name) => name.endsWith('.flotilla'));

/** Waits for a backup of all that is committed now, and returns its name. */
async function nextBackup(folder: string): Promise<string> {
  const before = new Set(filesIn(folder));
  const news = (): string[] => filesIn(folder).filter((name) => !before.has(name));
  // The first new backup may predate this call, but the second cannot.
  await vi.waitFor(() => expect(news()).toHaveLength(2), { timeout: 30_000 });
  return news().at(-1) ?? '';
}

const secondsInHours = (seconds: number): string => String(seconds / 3600);

test('--restore rolls a running group back to a backup, and browsers rejoin', async () => {
  const data = freshDirectory();
  const backups = freshDirectory();
  const options = ['--backup', backups, '--backup-every', secondsInHours(1)];
  const server = await ServerProcess.start(data, ...options);
  const { host, group } = await keptGroup(server);
  await group.propose('good');
  const good = await nextBackup(backups);
  await group.propose('bad');
  const stopped = new Promise((resolve) => group.on('stopped', resolve));
  const restored = await runToEnd('--data', data, '--restore', join(backups, good));
  expect(restored).toEqual({ status: 0, output: expect.stringContaining('rolled back') as string });
  expect(await stopped).toMatchObject({ code: 'RECOVERED' });
  const again = await host.join(list, group.invite);
  expect(await again.propose('better')).toBe(2);
  expect(again.state).toEqual(['good', 'better']);
  // The state that the restore replaced was backed up too.
  expect(filesIn(backups).filter((name) => name > good)).not.toHaveLength(0);
});

test('after a lost disk, --restore and --recover make a group available again', async () => {
  const data = freshDirectory();
  const backups = freshDirectory();
  const options = ['--backup', backups, '--backup-every', secondsInHours(1)];
  const lost = await ServerProcess.start(data, ...options, '--backup-keep', '2');
  const { host, group } = await keptGroup(lost);
  const { invite, id } = group;
  await group.propose('kept');
  await nextBackup(backups);
  host.close();
  await lost.end('SIGKILL');
  rmSync(data, { recursive: true });
  const files = filesIn(backups);
  // The third backup is written before the first is deleted.
  expect(files.length).toBeLessThanOrEqual(3);
  const file = join(backups, files.at(-1) ?? '');
  writeFileSync(`${file}.part`, 'the process was killed here');

  const port = new URL(lost.address).port;
  const server = await ServerProcess.start(data, '--port', port, ...options);
  expect(server.address).toBe(lost.address);
  await vi.waitFor(() => expect(existsSync(`${file}.part`)).toBe(false), { timeout: 30_000 });
  expect(await runToEnd('--data', data, '--restore', file)).toMatchObject({ status: 0 });
  expect(await runToEnd('--data', data, '--recover', id)).toMatchObject({ status: 0 });
  const joined = await (await visitor()).join(list, invite);
  expect(await joined.propose('new')).toBe(2);
  const refused = await runToEnd('--data', data, '--recover', id);
  expect(refused).toEqual({ status: 2, output: expect.stringContaining('still has a quorum') as string });
});

test('when the server has only the invite of a group, a visitor keeps waiting and --recover explains why it fails', async () => {
  const data = freshDirectory();
  const server = await ServerProcess.start(data);
  const first = await visitor();
  const created = await first.create(list, server.signaling);
  // The creator leaves before the server has connected to it.
  const invite = created.invite;
  first.close();
  expect((await server.requestHosting(invite)).status).toBe(204);
  const joined = await (await visitor()).join(list, invite);
  await until(joined, ({ noLeader }) => noLeader?.includes('waiting for someone who already has access') === true);
  expect(joined.status()).toMatchObject({ phase: 'joining', server: { isHosted: false } });
  expect(await runToEnd('--data', data, '--recover', created.id)).toEqual({
    status: 2,
    output: expect.stringContaining('only the invite') as string,
  });
});

test('a group that exceeds --max-group-mb continues without the server, which logs advice', async () => {
  const server = await ServerProcess.start(freshDirectory(), '--max-group-mb', '1');
  const { group } = await keptGroup(server);
  const random = (): string => crypto.getRandomValues(new Uint8Array(60_000)).join(' ');
  for (let i = 0; i < 30; i++) await group.propose(random());
  const { advice } = await server.until(({ subject }) => subject === `group ${group.id}`);
  expect(advice).toMatch(/up to 1 MB per group.*--max-group-mb/);
  await until(group, ({ member }) => member.role === 'leader');
  expect(await group.propose('here')).toBe(31);
  expect(await (await server.requestHosting(group.invite)).json()).toMatchObject({ code: 'full' });
});

test('--forget-after deletes a group once it is unused', async () => {
  const server = await ServerProcess.start(
    freshDirectory(),
    '--close-after',
    '0.2',
    '--forget-after',
    String(1 / 86_400),
  );
  const { host } = await keptGroup(server);
  expect(await server.readiness()).toMatchObject({ groups: 1 });
  host.close();
  await vi.waitFor(async () => expect(await server.readiness()).toMatchObject({ groups: 0 }), { timeout: 30_000 });
});

test('serves health and metrics under a path prefix, with group ids only on the metrics port', async () => {
  const port = String(await freePort());
  const address = ['--host', '127.0.0.1', '--port', port, '--url', `ws://127.0.0.1:${port}/sync`];
  const server = await ServerProcess.start(freshDirectory(), ...address);
  const { group } = await keptGroup(server);
  expect((await fetch(server.at('/healthz'))).status).toBe(200);
  expect(await server.readiness()).toEqual({ status: 'ok', groups: 1, open: 1, withoutMajority: 0 });
  expect(await (await fetch(server.at('/readyz'))).json()).toEqual({ status: 'ok' });
  expect(await (await fetch(server.at('/metrics'))).text()).not.toContain('flotilla_');
  const all = await (await fetch(await server.atMetricsPort('/metrics'))).text();
  expect(all).toContain('flotilla_server_open_groups 1');
  expect(all).toContain(`flotilla_term{group="${group.id}"`);
});
