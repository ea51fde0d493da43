/** Which groups and permissions of a backup reach the Worker in the plan of `flotilla restore`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { SiteFolder } from '../../src/cli/backup/site-folder.ts';
import { WorkerClient } from '../../src/cli/backup/worker-client.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import type { GroupId } from '../../src/ids.ts';
import type { RestorePlan, Site } from '../../src/server/hosting/backup/site-transfer.ts';
import { storeNewMember } from '../../src/storage/new-member.ts';
import { plain } from '../machine/releases/lists.ts';
import { openCore, withHost } from '../server/hosting/fixture.ts';
import { BackupSite } from './backup-site.ts';

async function planOf(site: BackupSite, folder = site.folder): Promise<RestorePlan> {
  const send = vi.spyOn(WorkerClient.prototype, 'sendPlan').mockClear();
  await site.restore(folder, { partial: true });
  return send.mock.lastCall?.[0] ?? expect.unreachable();
}

const restoredIds = async (site: BackupSite): Promise<GroupId[]> => (await planOf(site)).groups.map(([id]) => id);

/** Replaces the Worker's store of a group with one that has no entries. */
async function emptyStore({ core }: BackupSite, id: GroupId, { hasVoter = true } = {}): Promise<void> {
  const { database, index } = core.deps;
  const record = (await database.group(id)) ?? expect.unreachable();
  await storeNewMember(database, record, emptyState(hasVoter ? [record.member] : []));
  await index.update(id, { usedAt: null });
}

test('of the groups that the Worker lacks, only an empty one has expired', async () => {
  const site = await BackupSite.start();
  const [empty, used] = site.ids;
  await emptyStore(site, empty);
  await site.backUp();
  for (const id of site.ids) await site.core.deps.index.remove(id);
  expect((await site.backUp()).output).not.toContain(empty);
  expect(await restoredIds(site)).toEqual([used]);
  expect(await site.restore()).toMatchObject({ status: 0 });
});

test.each(['unchanged', 'with a command'])('an expired group that returns %s is restored again', async (kind) => {
  const site = await BackupSite.start();
  const [id, other] = site.ids;
  await emptyStore(site, id);
  await site.core.deps.index.update(id, { usedAt: 100 });
  await site.backUp();
  site.intercept = async (_, answer) => {
    site.heal();
    const listed = (await answer.json()) as Site;
    return Response.json({ ...listed, groups: listed.groups.filter((group) => group.id !== id) });
  };
  await site.backUp();
  expect(await restoredIds(site)).toEqual([other]);
  if (kind === 'with a command') await site.write(id, 'two');
  await site.backUp();
  expect((await restoredIds(site)).sort()).toEqual(site.ids);
});

test('a group has not expired if a partial copy has only its earlier, empty store', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await emptyStore(site, id);
  await site.backUp();
  const partial = site.copy();
  await site.write(id, 'two');
  await site.backUp();
  writeFileSync(join(partial, 'inventory.json'), readFileSync(join(site.folder, 'inventory.json')));
  await site.core.deps.index.remove(id);
  site.folder = partial;
  expect(await site.backUp()).toMatchObject({ status: 1, named: [id] });
});

test('a store that still waits for its first browser is no backup of the group', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.backUp();
  await emptyStore(site, id, { hasVoter: false });
  expect((await site.backUp()).output).toContain(`${id}: outdated: the Worker has lost its data`);
});

test('a group that was in use at two backups is outdated if the second has failed', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.core.deps.index.update(id, { usedAt: null });
  await site.backUp();
  site.refuse(id, 429);
  expect(await site.backUp()).toMatchObject({ named: [id] });
});

test('the permissions in a log are restored even without its store, unless the Worker has had later ones', async () => {
  const site = await BackupSite.start();
  const { database } = site.core.deps;
  await site.core.close();
  const id = await withHost(database, async (host) => {
    const group = await host.create(plain('0', { may: 'editor' }), null);
    await group.barrier();
    return group.id;
  });
  site.core = await openCore(database);
  const { index } = site.core.deps;
  await index.update(id, { usedAt: null });
  const savedCheckpoint = async () => {
    await site.backUp();
    const { absent } = await planOf(site, site.copy(`${id}.2`));
    return new Map(absent).get(id)?.checkpoint ?? expect.unreachable();
  };
  const inWorker = vi.spyOn(index, 'checkpoint').mockResolvedValue(null);
  const replayed = await savedCheckpoint();
  expect(replayed.table?.length).toBeGreaterThan(0);

  const later = { ...replayed, index: replayed.index + 1 };
  for (const checkpoint of [later, null]) {
    inWorker.mockResolvedValue(checkpoint);
    expect(await savedCheckpoint()).toEqual(later);
  }
});

test('a deleted group stays deleted without the inventory', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.core.delete(id);
  await site.backUp();
  const { tombstones } = await planOf(site, site.copy('site.json', 'inventory.json'));
  expect(tombstones.map(([deleted]) => deleted)).toEqual([id]);
});

test('a backup without its keys is restored at its own address', async () => {
  const site = await BackupSite.start();
  await site.backUp();
  const { status, output } = await site.restore(site.copy('host-key.json', 'server-key.json'));
  expect(output).toContain('an owner must recover');
  expect(status).toBe(0);
});

test('a Worker with a lower size limit gets no group that exceeds it', async () => {
  const site = await BackupSite.start();
  await site.backUp();
  await site.core.close();
  site.core = await openCore(site.core.deps.database, { maxGroupBytes: 10 });
  expect(await restoredIds(site)).toEqual([]);
});

test('a damaged copy of the inventory never takes the place of the intact one', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  await site.backUp();
  const folder = new SiteFolder(site.folder);
  const intact = await folder.readInventory();
  for (const damage of [
    { sequence: '9' },
    { writtenAt: null },
    { groups: {} },
    { groups: [[id, null]] },
    { tombstones: [['no id', []]] },
    { tombstones: [[id, [1]]] },
  ]) {
    writeFileSync(folder.pathOf('inventory.json'), JSON.stringify({ ...intact, sequence: 9, ...damage }));
    expect(await folder.readInventory()).toEqual(intact);
  }
});
