/** `flotilla backup` and `restore` name each missing or outdated group, and no other. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { type GroupId, memberId } from '../../src/ids.ts';
import { decodeManifest } from '../../src/server/hosting/backup/backup-folder.ts';
import { readStore } from '../../src/server/hosting/recovery/store-replay.ts';
import { diskFiles } from '../../src/server/node/disk-files.ts';
import { storeNewMember } from '../../src/storage/new-member.ts';
import { hostId } from '../host/tabs.ts';
import { BackupSite } from './backup-site.ts';

vi.setConfig({ testTimeout: 120_000 });

const complete = { status: 0, named: [] };
const lacking = (...named: GroupId[]): object => ({ status: 1, named });

async function backedUp(): Promise<BackupSite> {
  const site = await BackupSite.start();
  expect(await site.backUp()).toMatchObject(complete);
  return site;
}

/** Rewrites `site.json` as release 0.8.0 does. */
function dropInventory(folder: string): void {
  const path = join(folder, 'site.json');
  writeFileSync(path, JSON.stringify({ ...(JSON.parse(readFileSync(path, 'utf8')) as object), inventory: undefined }));
}

test.each([
  ['first', false],
  ['later', true],
])('after a %s backup was killed at any step, a restore names exactly the unsaved groups', async (_, isLater) => {
  const site = await (isLater ? backedUp() : BackupSite.start());
  for (const id of site.ids) await site.write(id, 'the latest');
  const moments: string[] = [];
  const rename = diskFiles.rename.bind(diskFiles);
  const renames = vi.spyOn(diskFiles, 'rename').mockImplementation(async (from, to) => {
    await rename(from, to);
    if (!to.endsWith('.gitignore')) moments.push(site.copy());
  });
  await site.backUp({ keepDays: 1 });
  renames.mockRestore();
  expect(moments.length).toBeGreaterThan(10);

  for (const folder of moments) {
    const read = (name: string): Buffer => readFileSync(join(folder, name));
    const isSaved = (id: GroupId): boolean =>
      readdirSync(folder).includes(`${id}.manifest`) &&
      decodeManifest(read(`${id}.manifest`)).stores.some((name) => read(name).includes('the latest'));
    const unsaved = site.ids.filter((id) => !isSaved(id));
    expect(await site.restore(folder)).toMatchObject(unsaved.length === 0 ? complete : lacking(...unsaved));
    site.folder = folder;
    expect(await site.backUp({ keepDays: 1 })).toMatchObject(complete);
    expect(await site.restore()).toMatchObject(complete);
    for (const id of site.ids) expect(readdirSync(join(folder, 'generations', id))).toHaveLength(isLater ? 2 : 1);
  }
});

test('names the groups that a failing Worker has kept from a backup or a restore', async () => {
  const site = await backedUp();
  const [one, other] = site.ids;
  await site.write(one, 'two');
  site.refuse(one, 429);
  expect(await site.backUp()).toMatchObject({ status: 2, named: [one] });
  site.refuse(other, 429);
  expect((await site.restore()).output.match(/\S+(?=: not known to be restored)/g)).toContain(other);
  site.heal();
  expect(await site.restore()).toMatchObject(lacking(one));
});

test('names a group whose files a copy has left out, with either copy of the inventory', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  for (const file of ['site.json', 'inventory.json']) {
    expect(await site.restore(site.copy(file))).toMatchObject(complete);
    expect(await site.restore(site.copy(file, id))).toMatchObject(lacking(id));
    expect(await site.restore(site.copy(file, `${id}.manifest`))).toMatchObject(lacking(id));
    expect(await site.restore(site.copy(file, `${id}.2`), { partial: true })).toMatchObject(lacking(id));
  }
  writeFileSync(join(site.folder, 'inventory.json'), '{"sequence":');
  expect(await site.restore()).toMatchObject(complete);
  expect(await site.restore(site.copy('site.json'))).toMatchObject({ status: 2 });
});

test('recognizes a partial copy without any inventory', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  expect(await site.restore(site.copy('site.json', 'inventory.json', id))).toMatchObject({ status: 1 });
  await site.backUp({ keepDays: 1 });
  expect(await site.restore(site.copy('site.json', 'inventory.json', '.gitignore', id))).toMatchObject(lacking(id));
});

test('names the outdated group after an interrupted sync, whether or not that has reached the inventory', async () => {
  const site = await backedUp();
  const [synced, stale] = site.ids;
  const mirror = site.copy();
  for (const id of site.ids) await site.write(id, 'two');
  await site.backUp();
  for (const omitted of [['site.json', 'inventory.json'], ['site.json'], []]) {
    cpSync(site.copy(stale, ...omitted), mirror, { recursive: true });
    expect(await site.restore(mirror)).toMatchObject(lacking(stale));
  }
  cpSync(site.copy(synced), mirror, { recursive: true });
  expect(await site.restore(mirror)).toMatchObject(complete);
});

test('a deleted group needs no files, and stays deleted without its tombstone', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  await site.core.delete(id);
  expect(await site.restore(site.copy(id))).toMatchObject(complete);
  await site.backUp();
  const { tombstones } = site.core.deps.index;
  await tombstones.remove(id);
  expect(await site.restore(site.copy(`${id}.deleted`))).toMatchObject(complete);
  expect(tombstones.has(id)).toBe(true);
});

test('a group that both the Worker and the folder have lost stays missing until it is given up', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  await site.core.deps.index.remove(id);
  expect(await site.backUp()).toMatchObject(complete);
  site.folder = site.copy(id);
  for (let i = 0; i < 2; i++) expect(await site.backUp()).toMatchObject(lacking(id));
  writeFileSync(join(site.folder, `${id}.deleted`), '');
  expect(await site.backUp()).toMatchObject(complete);
});

test('a group that has outgrown its Worker is outdated until it is hosted', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  const { index } = site.core.deps;
  await index.update(id, { handedOverBytes: 2e9 });
  expect([await site.backUp(), await site.restore()]).toMatchObject([lacking(id), lacking(id)]);
  await index.update(id, { handedOverBytes: undefined, restore: 'imported' });
  expect(await site.backUp()).toMatchObject(lacking(id));
  await index.update(id, { restore: undefined });
  expect([await site.backUp(), await site.restore()]).toMatchObject([complete, complete]);
});

async function outgrowWorker({ core }: BackupSite, id: GroupId): Promise<void> {
  await core.deps.index.update(id, { handedOverBytes: 2e9 });
}

async function removeWorker({ core }: BackupSite, id: GroupId): Promise<void> {
  const { database } = core.deps;
  const record = (await database.group(id)) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  const configuration = { ...state.start.configuration, voters: [memberId(hostId(1), 'I'.repeat(11))] };
  await storeNewMember(database, record, { ...state, start: { ...state.start, configuration } });
}

test.each([
  ['outgrown', outgrowWorker],
  ['removed', removeWorker],
])('a group that has %s the Worker is outdated, also if the backup was killed after saving it', async (_, leave) => {
  const site = await backedUp();
  const [id] = site.ids;
  await site.write(id, 'two');
  await leave(site, id);
  let killed = '';
  const rename = diskFiles.rename.bind(diskFiles);
  vi.spyOn(diskFiles, 'rename').mockImplementation(async (from, to) => {
    await rename(from, to);
    if (to.endsWith(`${id}.manifest`)) killed = site.copy();
  });
  expect(await site.backUp()).toMatchObject(lacking(id));
  expect(await site.restore(killed)).toMatchObject(lacking(id));
});

test('names a group that no browser has sent yet, and still succeeds', async () => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  site.refuse(id, 204);
  for (const run of [await site.backUp(), await site.restore()]) {
    expect(run).toMatchObject(complete);
    expect(run.output).toContain(id);
  }
});

test('accepts a folder that release 0.8.0 has updated or written, and says what it cannot check', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  const earlier = site.copy();
  await site.write(id, 'two');
  await site.backUp();
  cpSync(join(earlier, 'inventory.json'), join(site.folder, 'inventory.json'));
  dropInventory(site.folder);
  expect(await site.restore()).toMatchObject(complete);
  expect(await site.restore(site.copy(id))).toMatchObject(lacking(id));

  site.folder = site.copy('inventory.json');
  expect(await site.restore()).toMatchObject({ status: 0, output: expect.stringContaining('no inventory') as unknown });
  expect(await site.restore(site.copy(`${id}.manifest`))).toMatchObject(lacking(id));
  await site.core.deps.index.update(id, { restore: 'awaited' });
  expect(await site.restore(site.copy(id))).toMatchObject(lacking(id));
});
