/** What `flotilla backup` and `flotilla rollback` may delete or skip. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { rollBackGroup } from '../../src/cli/backup/roll-back-group.ts';
import { WorkerClient } from '../../src/cli/backup/worker-client.ts';
import { readStore } from '../../src/server/hosting/recovery/store-replay.ts';
import { storeNewMember } from '../../src/storage/new-member.ts';
import { list } from '../host/tabs.ts';
import { groupId, openCore, withHost } from '../server/hosting/fixture.ts';
import { BackupSite } from './backup-site.ts';

/** Returns the files of the first group whose names end like this. */
const filesOf = ({ folder, ids }: BackupSite, ending = '.flotilla'): string[] =>
  readdirSync(folder)
    .filter((name) => name.startsWith(ids[0]) && name.endsWith(ending))
    .map((name) => join(folder, name));

const has = (paths: readonly string[], text: string): boolean =>
  paths.some((path) => readFileSync(path).includes(text));

test.each(['a recovery', 'a loss of entries'])('a backup keeps the store from before %s', async (event) => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  const { database } = site.core.deps;
  const record = (await database.group(id)) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  await site.write(id, 'only in the backup');
  await site.backUp();
  const generation = event === 'a recovery' ? [{ id: groupId('r'), index: 1, term: 1 }] : [];
  await storeNewMember(database, { ...record, generation }, state);
  await site.core.deps.index.update(id, { usedAt: null });
  await site.backUp();
  expect(filesOf(site)).toHaveLength(2);
  expect(has(filesOf(site), 'only in the backup')).toBe(true);
});

test('a backup replaces a damaged store of an idle group, and only renames that file', async () => {
  const site = await BackupSite.start();
  await site.write(site.ids[0], 'the latest');
  await site.backUp();
  for (const path of filesOf(site)) writeFileSync(path, 'half a store');
  expect(await site.backUp()).toMatchObject({ status: 0 });
  expect([has(filesOf(site), 'the latest'), has(filesOf(site, '.damaged'), 'half a store')]).toEqual([true, true]);
});

test('a backup sets aside a damaged earlier store of an idle group whose newest store is intact', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.backUp();
  const [earlier = expect.unreachable()] = filesOf(site);
  await site.core.deps.database.updateGroup(id, { generation: [{ id: groupId('r'), index: 1, term: 1 }] });
  await site.write(id, 'the latest');
  await site.backUp();
  expect(filesOf(site)).toHaveLength(2);
  writeFileSync(earlier, 'half a store');
  expect(await site.backUp()).toMatchObject({ status: 0 });
  expect(filesOf(site, '.damaged')).toEqual([`${earlier}.damaged`]);
  expect(has(filesOf(site), 'the latest')).toBe(true);
});

test('a group that is in use at each backup is saved each time', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  for (const item of ['the first', 'the second']) {
    await site.write(id, item);
    await site.core.deps.index.update(id, { usedAt: null });
    await site.backUp();
    expect(has(filesOf(site), item)).toBe(true);
  }
});

test('a rollback saves a concurrent command, and a repeated one drops newer commands only with `again`', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.backUp();
  const [file = expect.unreachable()] = filesOf(site);
  const worker = new WorkerClient('http://localhost', 'token');
  const send = worker.rollBack.bind(worker);
  vi.spyOn(worker, 'rollBack').mockImplementationOnce(async (...request) => {
    await site.write(id, 'concurrent');
    return send(...request);
  });
  const rollBack = async (again: boolean): Promise<unknown[]> => [
    await rollBackGroup(worker, file, { again }, () => undefined),
    (await site.core.deps.database.group(id))?.generation?.length,
  ];
  expect(await rollBack(false)).toEqual([true, 1]);
  expect(has(filesOf(site, '.replaced.flotilla'), 'concurrent')).toBe(true);
  await site.write(id, 'newer');
  expect(await rollBack(false)).toEqual([false, 1]);
  expect(await rollBack(true)).toEqual([true, 2]);
});

test.each(['its log', 'a snapshot'])(
  'a group that the Worker has lost has not expired if %s has commands',
  async (place) => {
    const site = await BackupSite.start();
    const [id] = site.ids;
    const { database } = site.core.deps;
    const record = (await database.group(id)) ?? expect.unreachable();
    if (place === 'a snapshot') {
      await site.core.close();
      await withHost(database, async (host) => {
        const group = await host.open(list, record, { snapshots: { trailingEntries: 0 } });
        await group.barrier();
        await group.snapshot();
      });
      site.core = await openCore(database);
    }
    await site.backUp();
    await site.core.deps.index.remove(id);
    expect((await site.backUp()).output).toContain(`${id}: the Worker lacks it`);
  },
);
