/** What the backup routes refuse, and what a restore leaves alone. `hosting-restore.real.test.ts` runs in workerd. */
import { expect, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import { answerBackup, type BackupTarget } from '../../../src/server/edge/hosting/backup-routes.ts';
import {
  backupPath,
  encodePlan,
  type GroupFiles,
  packGroup,
  type RestorePlan,
  type Site,
  unpackGroup,
} from '../../../src/server/hosting/backup/site-transfer.ts';
import { readStore } from '../../../src/server/hosting/recovery/store-replay.ts';
import type { ServerCore } from '../../../src/server/hosting/server-core.ts';
import type { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { storeNewMember } from '../../../src/storage/new-member.ts';
import { list } from '../../host/tabs.ts';
import { addGroup, groupId, openCore, openDatabase, withHost } from '../hosting/fixture.ts';

/** The routes in front of a real server. Its Durable Object only counts how often it is reopened. */
class Worker {
  readonly core: ServerCore;
  reopenings = 0;

  constructor(core: ServerCore) {
    this.core = core;
  }

  request(id: string, init: RequestInit = {}): Promise<Response> {
    const target = {
      server: { use: (use: (opened: Worker) => unknown) => use(this), hibernate: () => this.reopenings++ },
      sockets: { connected: () => [] },
      key: { all: () => [], adopt: () => undefined },
    };
    const request = new Request(`http://localhost${backupPath}${id && `/${id}`}`, init);
    return answerBackup(target as unknown as BackupTarget, request);
  }

  /** Resolves to the outcome, or to the status and the reason of a refusal. */
  async put(id: string, body: Blob, length: number | null = body.size): Promise<unknown> {
    const headers = length === null ? {} : { 'content-length': String(length) };
    const response = await this.request(id, { method: 'PUT', body, headers });
    return response.ok ? response.json() : `${response.status} ${await response.text()}`;
  }

  plan(plan: Partial<RestorePlan>): Promise<unknown> {
    const empty = { keys: { server: [], host: [] }, tombstones: [], groups: [], absent: [] };
    return this.put('', new Blob([new Uint8Array(encodePlan({ ...empty, ...plan }))]));
  }

  send(id: GroupId, files: GroupFiles): Promise<unknown> {
    return this.put(id, packGroup(files));
  }
}

const start = async (database?: LevelDatabase): Promise<Worker> =>
  new Worker(await openCore(database ?? (await openDatabase()), { maxGroupBytes: 1e5 }));

/** Backs up a group, and returns the backup with an empty Worker. */
async function backedUp() {
  const database = await openDatabase();
  const id = await addGroup(database);
  const source = await start(database);
  const { keys } = (await (await source.request('')).json()) as Site;
  const files = await unpackGroup(await (await source.request(id)).blob());
  return { id, keys, files, groups: [[id, files.manifest]] as const, source, worker: await start() };
}

test('refuses a malformed id, and an upload that is too long or has no length', async () => {
  const worker = await start();
  expect((await worker.request('no-id')).status).toBe(400);
  expect((await worker.request(groupId('a'))).status).toBe(204);
  for (const length of [6e6, null]) expect(await worker.put('', new Blob(['x']), length)).toMatch(/^413/);
  expect(await worker.put('', new Blob(['x']))).toMatch(/^422/);
});

test('restores a group after its plan, and a repeated plan skips it only for the same files', async () => {
  const { id, files, groups, worker } = await backedUp();
  expect(await worker.send(id, files)).toMatch(/^422 the restore has not begun/);
  expect(await worker.plan({ groups })).toEqual({ imported: [], deletedAgain: [] });
  expect(await worker.core.deps.index.entry(id)).toMatchObject({ restore: 'awaited' });
  const manifest = { ...files.manifest, stores: ['first'] };
  expect(await worker.send(id, { ...files, manifest })).toEqual({ outcome: 'restored', missing: [] });
  expect(await worker.plan({ groups: [[id, manifest]] })).toMatchObject({ imported: [id] });
  expect(await worker.plan({ groups })).toMatchObject({ imported: [] });
  expect(worker.reopenings).toBe(0);
});

test('refuses a compressed file, and one whose id or secret is not that of the request', async () => {
  const { id, files, worker } = await backedUp();
  const other = groupId('o');
  const manifest = { ...files.manifest, access: fullAccess() };
  await worker.plan({
    groups: [
      [id, manifest],
      [other, files.manifest],
    ],
  });
  const store = await new Response(files.store.stream().pipeThrough(new CompressionStream('gzip'))).blob();
  expect(await worker.send(id, { ...files, store })).toMatch(/^422 the file is compressed/);
  expect(await worker.send(other, files)).toMatch(/^422 the file belongs to another group/);
  expect(await worker.send(id, { ...files, manifest })).toMatch(/^422 the file belongs to another group/);
  expect(await worker.send(id, files)).toMatch(/^422 .* a different secret/);
  expect(await worker.core.deps.database.groupIds()).toEqual([]);
});

test('a deletion in the plan removes the group, and no backup brings it back', async () => {
  const { id, files, groups, source } = await backedUp();
  const tombstones = [
    [id, []],
    [groupId('u'), []],
  ] as const;
  expect(await source.plan({ tombstones, groups })).toMatchObject({ deletedAgain: [id] });
  expect(await source.plan({ tombstones, groups })).toMatchObject({ deletedAgain: [] });
  expect(await source.send(id, files)).toEqual({ outcome: 'deleted', missing: [] });
  expect([await source.core.deps.index.entry(id), await source.core.deps.database.group(id)]).toEqual([null, null]);
});

test.each([
  ['reserves a group that a page has registered since the loss', true, 'awaited'],
  ['leaves a group with another secret alone', false, undefined],
])('P43 a plan that changes the key %s, and takes no group before the reopening', async (_, isSame, restore) => {
  const { id, keys, files, groups, worker } = await backedUp();
  const { index } = worker.core.deps;
  await index.add({ group: id, access: isSame ? files.manifest.access : fullAccess() }, {});
  await worker.plan({ groups });
  expect((await index.entry(id))?.restore).toBeUndefined();
  await worker.plan({ keys, groups });
  expect([(await index.entry(id))?.restore, worker.reopenings]).toEqual([restore, 1]);
  expect(await worker.send(id, files)).toMatch(/^422 the restore has not begun/);
});

test('a backup does not replace the copy that the Worker hosts', async () => {
  const { id, keys, files, groups, source } = await backedUp();
  const before = await source.core.deps.database.group(id);
  await source.plan({ keys, groups });
  expect(await source.send(id, files)).toEqual({ outcome: 'present', missing: [] });
  expect(await source.core.deps.database.group(id)).toEqual(before);
});

test('reports the commands of a backup that the hosted copy lacks, each time', async () => {
  const database = await openDatabase();
  const id = await addGroup(database);
  const record = (await database.group(id)) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  await withHost(database, async (host) => (await host.open(list, record)).propose('two'));
  const worker = await start(database);
  const files = await unpackGroup(await (await worker.request(id)).blob());
  await storeNewMember(database, (await database.group(id)) ?? expect.unreachable(), state);
  const outcome = { outcome: 'present', missing: [expect.any(String)] };
  expect([await worker.send(id, files), await worker.send(id, files)]).toEqual([outcome, outcome]);
});

test('M24 a backup from the other side of a split does not roll the hosted side back', async () => {
  const { id, source } = await backedUp();
  const { database, index } = source.core.deps;
  const side = (letter: string) => ({ generation: [{ id: groupId(letter), index: 1, term: 1 }] });
  await database.updateGroup(id, side('b'));
  const files = await unpackGroup(await (await source.request(id)).blob());
  await database.updateGroup(id, side('a'));
  await index.update(id, { restore: 'awaited' });
  expect(await source.send(id, files)).toMatchObject({ outcome: 'present' });
  expect([await database.group(id), await index.entry(id)]).toMatchObject([side('a'), { restore: 'imported' }]);
});

test('sends nothing for a group that awaits its restore, and answers a storage failure as temporary', async () => {
  const { id, groups, worker } = await backedUp();
  await worker.plan({ groups });
  expect((await worker.request(id)).status).toBe(204);
  vi.spyOn(worker.core.deps.database, 'group').mockRejectedValueOnce(new RaftError('STORAGE_FAILED', 'no disk'));
  expect((await worker.request(id)).status).toBe(503);
});

/** A Worker that awaits its restore, and has a copy without the last command of the backup. */
async function withOlderCopy() {
  const database = await openDatabase();
  const id = await addGroup(database);
  const record = (await database.group(id)) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  await withHost(database, async (host) => (await host.open(list, record)).propose('two'));
  const worker = await start(database);
  const { manifest, store } = await unpackGroup(await (await worker.request(id)).blob());
  await storeNewMember(database, record, state);
  await worker.core.deps.index.update(id, { restore: 'awaited' });
  const files = { manifest: { ...manifest, stores: ['first'] }, store };
  return { id, database, worker, files, groups: [[id, files.manifest]] as const };
}

test('an awaited backup replaces an older copy, and is not skipped once it is awaited again', async () => {
  const { id, worker, files, groups } = await withOlderCopy();
  expect(await worker.send(id, files)).toEqual({ outcome: 'restored', missing: [] });
  await worker.core.deps.index.update(id, { restore: 'awaited' });
  expect(await worker.plan({ groups })).toMatchObject({ imported: [] });
});

test('a backup whose commands a later recovery lacks is reported, and not skipped by the next restore', async () => {
  const { id, database, worker, files, groups } = await withOlderCopy();
  await database.updateGroup(id, { generation: [{ id: groupId('a'), index: 1, term: 1 }] });
  expect(await worker.send(id, files)).toEqual({ outcome: 'restored', missing: [expect.any(String)] });
  expect(await worker.plan({ groups })).toMatchObject({ imported: [] });
});

test('M24 a copy from the other side of a split that the Worker never hosted does not end the restore', async () => {
  const { id, files, groups, source, worker } = await backedUp();
  await worker.plan({ groups });
  await worker.send(id, files);
  const side = (letter: string) => ({ generation: [{ id: groupId(letter), index: 1, term: 1 }] });
  await worker.core.deps.database.updateGroup(id, side('a'));
  await source.core.deps.database.updateGroup(id, side('b'));
  const ofOtherSide = await unpackGroup(await (await source.request(id)).blob());
  expect(await worker.send(id, ofOtherSide)).toMatchObject({ outcome: 'restored' });
});
