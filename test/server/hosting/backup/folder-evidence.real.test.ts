/** A database that is rolled back while its backup folder is not. */
import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { postgres, type ServerOptions } from '../../../../src/server/index.ts';
import type { Backups } from '../../../../src/server/hosting/backup/backups.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { list } from '../../../host/tabs.ts';
import { mount, type Mounted } from '../../mounted.ts';
import { board, signIn, withAccounts } from '../../namespaces/account-fixture.ts';
import { poolFor, usePostgres } from '../../stores/postgres/fixture.ts';
import { temporaryFolder } from '../fixture.ts';

const cluster = usePostgres();
type Store = NonNullable<ServerOptions['store']>;

/** Returns a new store, and a function that copies it while no server runs. */
async function newStore(kind: string): Promise<{ store: Store; copy: () => Promise<Store> }> {
  if (kind === 'PostgreSQL') {
    const create = async (name: string, template: string): Promise<Store> => {
      await cluster().query(`CREATE DATABASE ${name} TEMPLATE ${template}`);
      return postgres(poolFor(cluster().url().replace(/\w+$/, name)));
    };
    return { store: await create('live', 'template0'), copy: () => create('dump', 'live') };
  }
  const store = { directory: temporaryFolder() };
  const copy = (): Promise<Store> => {
    const directory = temporaryFolder();
    cpSync(store.directory, directory, { recursive: true });
    return Promise.resolve({ directory });
  };
  return { store, copy };
}

function withBackups({ flotilla }: Mounted, use: (backups: Backups) => Promise<unknown>): Promise<unknown> {
  const namespaces = flotilla instanceof NodeServer ? flotilla.namespaces : expect.fail();
  return namespaces.use(board.name, ({ core }) => use(core.deps.backups ?? expect.fail()));
}

test.for(['a directory', 'PostgreSQL'])(
  'removals, demotions and revocations outlast a rollback of %s',
  { timeout: 90_000 },
  async (kind, { skip }) => {
    if (kind === 'PostgreSQL' && !hasPostgres) skip();
    const { store, copy } = await newStore(kind);
    const options = { ...withAccounts, store, backup: { directory: temporaryFolder() } };
    const first = await mount(options);
    const created = await first.flotilla.open(board);
    await created.users.setRole('ann', 'editor');
    await created.users.setRole('bob', 'editor');
    await first.flotilla.close();
    const older = await copy();

    const second = await first.restart();
    const current = await second.flotilla.open(board);
    expect(current.status().cause).toBeUndefined();
    const { id } = current.invites.list[0] ?? expect.fail();
    await current.invites.revoke(id);
    await current.users.setRole('bob', 'reader');
    await current.users.remove('ann');

    const server = await second.restart({ ...options, store: older });
    await expect(signIn(server, 'editor:ann')).rejects.toMatchObject({ code: 'REMOVED' });
    expect((await signIn(server, 'editor:bob')).me?.role).toBe('reader');
    const group = await server.flotilla.open(board);
    expect(group.invites.list.filter((invite) => invite.id === id && invite.endedBy === null)).toEqual([]);
    expect(JSON.stringify(server.log)).toContain('older than the backup folder');
  },
);

test('a rolled-back store does not displace a newer backup, and continues from it', async () => {
  const { store, copy } = await newStore('a directory');
  const backup = { directory: temporaryFolder() };
  const plain = { name: board.name, machine: list };
  const first = await mount({ store, backup });
  const { id } = await first.flotilla.open(plain);
  await first.flotilla.close();
  const older = await copy();
  const second = await first.restart();
  await (await second.flotilla.open(plain)).propose('only in the backup');
  const third = await second.restart();
  await withBackups(third, (backups) => backups.exportNow(id));

  const server = await third.restart({ store: older, backup: { ...backup, everyMs: 1000 } });
  expect(await withBackups(server, (backups) => backups.exportLast(id))).toBeNull();
  const group = await server.flotilla.open(plain);
  expect(group.state).toEqual(['only in the backup']);
  expect(group.status().cause).toEqual({ kind: 'awaits-recovery' });
});
