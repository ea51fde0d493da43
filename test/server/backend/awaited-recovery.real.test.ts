/** A backend's `open` while its group awaits recovery. */
import { cpSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import type { FlotillaServer, ServerOptions } from '../../../src/server/index.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { recordBytes } from '../../../src/storage/record-format.ts';
import { Deployment } from '../cluster/fixture.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { mount, type Mounted } from '../mounted.ts';
import { board, newBrowser, type Notes, signIn, withAccounts } from '../namespaces/account-fixture.ts';
import { usePostgres } from '../stores/postgres/fixture.ts';

const cluster = usePostgres();
const stale = { kind: 'awaits-recovery' };
const texts = ({ state }: Notes): string[] => state.map(({ text }) => text);

async function backUp(flotilla: FlotillaServer): Promise<void> {
  const group = await flotilla.open(board);
  await group.propose('in the backup');
  const namespaces = flotilla instanceof NodeServer ? flotilla.namespaces : expect.fail();
  await namespaces.find(board.name)?.core.deps.backups?.exportNow(group.id);
}

async function restoreOnNewDisk(server: Mounted, path: string, options: ServerOptions = {}): Promise<Mounted> {
  const next = await server.restart({
    ...options,
    backup: { directory: path },
    store: { directory: temporaryFolder() },
  });
  await next.flotilla.restore({ path });
  return next;
}

/** Restarts the server on a store that lacks the command `in the page`, and waits until it has detected that. */
async function rollBack(first: Mounted, page: Notes): Promise<FlotillaServer> {
  await first.flotilla.close();
  const older = { directory: temporaryFolder() };
  cpSync(first.directory, older.directory, { recursive: true });
  const second = await first.restart();
  await page.propose('in the page', { timeoutMs: 30_000 });
  const { flotilla } = await second.restart({ ...withAccounts, store: older });
  await expect.poll(async () => (await flotilla.open(board)).status().cause, { interval: 500 }).toEqual(stale);
  return flotilla;
}

test('open, onOpen, feeds and reads leave the recovery to the browser that has the other copy', async () => {
  const backup = { directory: temporaryFolder() };
  const first = await mount({ ...withAccounts, backup });
  await first.flotilla.open(board);
  const database = await newBrowser();
  const page = await signIn(first, 'editor:ann', { database });
  await backUp(first.flotilla);
  await page.propose('in the browser');
  page.close();

  const fed: string[] = [];
  const server: Mounted = await restoreOnNewDisk(first, backup.directory, {
    ...withAccounts,
    async onOpen() {
      await server.flotilla.open(board);
      for await (const { command } of server.flotilla.changes({ ...board, feed: 'all', after: null }))
        fed.push(command);
    },
  });
  const group = await server.flotilla.open(board);
  expect(texts(group)).toEqual(['in the backup']);
  expect(group.status().cause).toEqual(stale);
  const commands = group.commands();
  const read = group.read((state) => state.length, { timeoutMs: 60_000 });
  // This is longer than the browsers' grace period.
  await expect(group.barrier({ timeoutMs: 16_000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect((await server.flotilla.open(board)).status().cause).toEqual(stale);

  await signIn(server, 'editor:ann', { database }).catch(() => undefined);
  expect((await read).value).toBe(2);
  expect(group.status().cause).toBeUndefined();
  expect(await group.propose('afterwards')).toBe(3);
  expect((await commands.next()).value).toMatchObject({ command: 'in the browser' });
  expect((await commands.next()).value).toMatchObject({ command: 'afterwards' });
  await expect.poll(() => fed).toEqual(texts(group));
}, 90_000);

test('a removal starts the recovery, even if it has to enable accounts first', async () => {
  const backup = { directory: temporaryFolder() };
  const first = await mount({ backup });
  await backUp(first.flotilla);
  const server = await restoreOnNewDisk(first, backup.directory, withAccounts);
  const group = await server.flotilla.open(board);
  await group.users.remove('ann');
  await expect(signIn(server, 'editor:ann')).rejects.toMatchObject({ code: 'REMOVED' });
}, 60_000);

test('opens a store whose rollback a page has revealed, and continues after the operator has recovered it', async () => {
  const first = await mount({ ...withAccounts, keepVote: true });
  await first.flotilla.open(board);
  const page = await signIn(first, 'editor:ann');
  await page.propose('before');
  const flotilla = await rollBack(first, page);

  const group = await flotilla.open(board);
  expect(texts(group)).toEqual(['before']);
  const iterated = group
    .commands()
    .next()
    .catch((error: unknown) => error);
  const proposed = group.propose('afterwards');
  await flotilla.recover({ id: group.id });
  await proposed;
  expect(texts(group)).toEqual(['before', 'in the page', 'afterwards']);
  expect(await iterated).toMatchObject({ code: 'RECOVERED' });
}, 90_000);

test('opens a rolled-back store with its snapshot and the entries after it', async () => {
  const first = await mount({ ...withAccounts, keepVote: true });
  const { id } = await first.flotilla.open(board);
  const page = await signIn(first, 'editor:ann');
  // The snapshot is read in several parts.
  for (const text of ['a', 'b', 'c']) await page.propose(text.padEnd(recordBytes / 2, '.'));
  const namespaces = first.flotilla instanceof NodeServer ? first.flotilla.namespaces : expect.fail();
  const { raft, snapshots } =
    namespaces.find(board.name)?.core.deps.host.replicaOf(id)?.member.components ?? expect.fail();
  await vi.waitFor(() => {
    snapshots.take();
    expect(raft.snapshot?.bytes).toBeGreaterThan(recordBytes);
  }, 20_000);
  await page.propose('in the log');
  const flotilla = await rollBack(first, page);

  const group = await flotilla.open(board);
  const trimmed = (): string[] => texts(group).map((text) => text.replaceAll('.', ''));
  expect(trimmed()).toEqual(['a', 'b', 'c', 'in the log']);
  await flotilla.recover({ id });
  await group.propose('afterwards');
  expect(trimmed()).toEqual(['a', 'b', 'c', 'in the log', 'in the page', 'afterwards']);
}, 90_000);

test.skipIf(!hasPostgres)(
  'a proposal that is forwarded to the owner recovers the group and succeeds',
  async () => {
    const backup = { directory: temporaryFolder() };
    const lost = await (await Deployment.open(cluster())).start({ backup });
    await backUp(lost.flotilla);
    await lost.flotilla.close();
    const deployment = await Deployment.open(cluster());
    const owner = await deployment.start({ backup });
    await owner.flotilla.restore({ path: backup.directory });
    const atOwner = await owner.flotilla.open(board);
    const other = await deployment.start({ backup });
    const group = await other.flotilla.open(board);
    expect(group.status().cause).toEqual(stale);

    expect(await group.propose('afterwards')).toBe(2);
    expect(texts(group)).toEqual(['in the backup', 'afterwards']);
    expect(group.status().phase).toBe('running');
    expect(group.status().cause).toBeUndefined();
    expect((await atOwner.read((state) => state.length)).value).toBe(2);
  },
  60_000,
);
