/** What `flotilla backup`, `restore` and `rollback` refuse, and which files a restore sends. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { rollBackGroup } from '../../src/cli/backup/roll-back-group.ts';
import { SiteFolder } from '../../src/cli/backup/site-folder.ts';
import { WorkerClient } from '../../src/cli/backup/worker-client.ts';
import type { GroupId } from '../../src/ids.ts';
import { readStore } from '../../src/server/hosting/recovery/store-replay.ts';
import { diskFiles } from '../../src/server/node/disk-files.ts';
import { storeNewMember } from '../../src/storage/new-member.ts';
import { groupId, openCore, temporaryFolder } from '../server/hosting/fixture.ts';
import { ProjectFolder } from '../vite/releases/project-folder.ts';
import { BackupSite } from './backup-site.ts';

const ending = (status: number, text: string): object => ({ status, output: expect.stringContaining(text) as unknown });

async function backedUp(): Promise<BackupSite> {
  const site = await BackupSite.start();
  expect(await site.backUp()).toMatchObject({ status: 0 });
  return site;
}

function storeOf({ folder }: BackupSite, id: GroupId): string {
  const name = readdirSync(folder).find((it) => it.startsWith(id) && it.endsWith('.flotilla'));
  return join(folder, name ?? expect.unreachable());
}

const rollBack = (file: string): Promise<boolean> =>
  rollBackGroup(new WorkerClient('http://localhost', 'token'), file, {}, () => undefined);

test('a backup of a Worker at maxGroups is whole, and fails until the Worker has room', async () => {
  const site = await BackupSite.start();
  const reopen = async (maxGroups: number): Promise<void> => {
    await site.core.close();
    site.core = await openCore(site.core.deps.database, { maxGroups });
  };
  await reopen(2);
  expect(await site.backUp()).toMatchObject({ ...ending(1, 'refuses new groups'), named: [] });
  for (const id of site.ids) expect(readFileSync(storeOf(site, id)).length).toBeGreaterThan(0);
  expect(await site.restore()).toMatchObject({ status: 0 });
  await reopen(3);
  expect(await site.backUp()).toMatchObject(ending(0, 'failed: 0'));
  for (const id of site.ids) expect(readFileSync(storeOf(site, id)).length).toBeGreaterThan(0);
});

test('a backup leaves a folder with other files alone, and a restore refuses it', async () => {
  const site = await BackupSite.start();
  site.folder = temporaryFolder();
  writeFileSync(join(site.folder, 'notes.txt'), '');
  expect(await site.backUp()).toMatchObject(ending(2, 'neither empty nor a backup'));
  expect(readdirSync(site.folder)).toEqual(['notes.txt']);
  expect(await site.restore(site.folder, { moved: true })).toMatchObject(ending(2, 'has no backup'));
});

test.each(['public', 'dist'])('a backup writes no keys into %s/, which a deployment publishes', async (folder) => {
  const site = await BackupSite.start();
  const project = new ProjectFolder();
  project.enter();
  site.folder = `${folder}/backup`;
  expect(await site.backUp()).toMatchObject(ending(2, 'would publish'));
  expect(project.has(folder)).toBe(false);
  site.folder = `${folder}-backup`;
  expect(await site.backUp()).toMatchObject({ status: 0 });
});

test.each([
  ['another format', { format: 'future' }, 'has no backup routes'],
  ['an invalid group', { groups: [{ id: 'no id' }] }, 'invalid group id'],
  ['an invalid deletion', { tombstones: [['no id', []]] }, 'invalid group id'],
])('a backup writes nothing if the list of the Worker has %s', async (_, fields, reason) => {
  const site = await BackupSite.start();
  site.folder = temporaryFolder();
  site.intercept = async (_request, answer) => {
    site.heal();
    return Response.json({ ...((await answer.json()) as object), ...fields });
  };
  expect(await site.backUp()).toMatchObject(ending(2, reason));
  expect(readdirSync(site.folder)).toEqual([]);
});

test('a Worker with other keys cannot replace a backup, and gets it only at its address or with `moved`', async () => {
  const { folder } = await backedUp();
  const other = await BackupSite.start();
  other.folder = folder;
  const path = join(folder, 'site.json');
  const saved = readFileSync(path, 'utf8');
  expect(await other.backUp()).toMatchObject(ending(2, 'the keys of another Worker'));
  expect(readFileSync(path, 'utf8')).toBe(saved);

  vi.spyOn(WorkerClient.prototype, 'sendPlan').mockRejectedValue(new Error('the plan was sent'));
  expect(await other.restore()).toMatchObject(ending(2, 'the plan was sent'));
  writeFileSync(path, saved.replace('http://localhost', 'http://staging.localhost'));
  expect(await other.restore()).toMatchObject(ending(2, 'add --moved'));
  expect(await other.restore(folder, { moved: true })).toMatchObject(ending(2, 'the plan was sent'));
});

test('a restore changes nothing if a store is damaged, and sends the other groups with `partial`', async () => {
  const site = await backedUp();
  const [damaged, intact] = site.ids;
  writeFileSync(storeOf(site, damaged), 'half a store');
  const plan = vi.spyOn(WorkerClient.prototype, 'sendPlan');
  const upload = vi.spyOn(WorkerClient.prototype, 'upload');
  expect(await site.restore()).toMatchObject(ending(2, 'add --partial'));
  expect(plan).not.toHaveBeenCalled();
  expect(await site.restore(site.folder, { partial: true })).toMatchObject({ status: 1, named: [damaged] });
  expect(upload).toHaveBeenCalledExactlyOnceWith(intact, expect.anything());
});

test('a restore refuses a store of another group, secret or site', async () => {
  const foreign = await backedUp();
  const site = await backedUp();
  const [one, other] = site.ids;
  const mixed = site.copy();
  const stray = storeOf(foreign, foreign.ids[0]);
  cpSync(stray, stray.replace(foreign.folder, mixed));
  expect(await site.restore(mixed)).toMatchObject(ending(2, 'another site'));

  const swapped = site.copy(`${one}.manifest`);
  cpSync(storeOf(site, other), storeOf(site, one).replace(site.folder, swapped));
  expect(await site.restore(swapped)).toMatchObject(ending(2, 'another group'));

  const folder = new SiteFolder(site.folder);
  const { access } = (await folder.manifest(other)) ?? expect.unreachable();
  await folder.writeManifest(one, { ...((await folder.manifest(one)) ?? expect.unreachable()), access });
  expect(await site.restore()).toMatchObject(ending(2, 'another group'));
});

test.each([
  ['the later store after a recovery', [{ id: groupId('r'), index: 1, term: 1 }], false],
  ['the earlier store after a loss of entries', [], true],
])('a restore sends %s', async (_, generation, hasCommand) => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  const { database } = site.core.deps;
  const record = (await database.group(id)) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  await site.write(id, 'only in the earlier store');
  await site.backUp();
  await storeNewMember(database, { ...record, generation }, state);
  await site.core.deps.index.update(id, { usedAt: null });
  await site.backUp();
  const upload = vi.spyOn(WorkerClient.prototype, 'upload');
  await site.restore();
  const [, { store }] = upload.mock.calls.find(([group]) => group === id) ?? expect.unreachable();
  expect((await store.text()).includes('only in the earlier store')).toBe(hasCommand);
});

test('a restore fails if the Worker refuses a group, or continues it without some commands', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  site.refuse(id, 422);
  expect(await site.restore()).toMatchObject(ending(1, `${id}: failed`));
  site.intercept = ({ url }, answer) =>
    url.endsWith(id) ? Response.json({ outcome: 'present', missing: ['lost:1'] }) : answer;
  expect(await site.restore()).toMatchObject(ending(1, 'lost:1'));
});

test('a group whose restore is unfinished is neither saved nor rolled back', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  await site.core.deps.index.update(id, { restore: 'awaited', usedAt: null });
  expect(await site.backUp()).toMatchObject({ ...ending(1, 'its restore is unfinished'), named: [] });
  await expect(rollBack(storeOf(site, id))).rejects.toThrow('run `flotilla restore` first');
});

test('a rollback is not sent for a deleted group, or if the current state cannot be saved', async () => {
  const site = await backedUp();
  const [deleted, hosted] = site.ids;
  const send = vi.spyOn(WorkerClient.prototype, 'rollBack');
  await site.core.delete(deleted);
  await expect(rollBack(storeOf(site, deleted))).rejects.toThrow('was deleted');
  vi.spyOn(diskFiles, 'rename').mockRejectedValue(new Error('the disk is full'));
  await expect(rollBack(storeOf(site, hosted))).rejects.toThrow('cannot be saved');
  expect(send).not.toHaveBeenCalled();
});

test('a rollback is not sent for a group with another secret', async () => {
  const site = await backedUp();
  const [one, other] = site.ids;
  const { database } = site.core.deps;
  await database.updateGroup(one, { access: (await database.group(other))?.access ?? expect.unreachable() });
  await expect(rollBack(storeOf(site, one))).rejects.toThrow("no group with the file's secret");
});

test('a rollback whose response is lost does not claim that nothing was changed', async () => {
  const site = await backedUp();
  site.intercept = ({ method }, answer) => (method === 'PUT' ? new Response('') : answer);
  await expect(rollBack(storeOf(site, site.ids[0]))).rejects.toThrow('may have been rolled back');
});

test('a rollback to another file is not taken for a repetition', async () => {
  const site = await backedUp();
  const [id] = site.ids;
  const earlier = storeOf(site, id).replace(site.folder, site.copy());
  await site.write(id, 'two');
  await site.backUp();
  for (const file of [storeOf(site, id), earlier]) expect(await rollBack(file)).toBe(true);
  expect((await site.core.deps.database.group(id))?.generation).toHaveLength(2);
});

test.each([
  ['at another index', { index: -1, term: 0 }, []],
  ['in another term', { index: 0, term: 1 }, []],
  ['on another side of a split', { index: 0, term: 0 }, [{ id: groupId('s'), index: 1, term: 1 }]],
])('a rollback is no repetition of a recovery %s', async (_, offset, generation) => {
  const site = await BackupSite.start();
  const [id] = site.ids;
  const { database } = site.core.deps;
  await database.updateGroup(id, { generation });
  await site.backUp();
  const stored = await readStore(database, (await database.group(id)) ?? expect.unreachable());
  const { index, term } = stored?.state.entries.at(-1) ?? expect.unreachable();
  const recovery = { id: groupId('r'), index: index + offset.index, term: term + offset.term };
  await database.updateGroup(id, { generation: [recovery] });
  expect(await rollBack(storeOf(site, id))).toBe(true);
  expect((await database.group(id))?.generation?.length).toBeGreaterThan(1);
});
