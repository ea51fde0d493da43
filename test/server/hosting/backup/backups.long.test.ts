/** Periodic backups of a real database into a real folder. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { randomBytes } from '../../../../src/identity/crypto.ts';
import { newGroupSecret } from '../../../../src/features/access-control/keys/group-secret.ts';
import { deriveRoomKey } from '../../../../src/features/rooms/room-key.ts';
import { makeServerKey } from '../../../../src/features/server-client/server-public-key.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { BackupFolder, nameOfStore } from '../../../../src/server/hosting/backup/backup-folder.ts';
import { Backups } from '../../../../src/server/hosting/backup/backups.ts';
import { decodeFileRecord, encodeFileRecord } from '../../../../src/storage/write-backup.ts';
import { list } from '../../../host/tabs.ts';
import {
  addEmptyGroup,
  addGroup,
  groupId,
  hourMs,
  ManualClock,
  observedFiles,
  openDatabase,
  openIndex,
  polling,
  startDate,
  temporaryFolder,
  withHost,
  type Write,
} from '../fixture.ts';

const key = await makeServerKey();

/** Starts backups for one group, and waits for the first pass. Backups run hourly and retain two files. */
async function start() {
  const database = await openDatabase();
  const group = await addGroup(database);
  const index = await openIndex(database);
  const clock = new ManualClock();
  const disk = { before: (_operation: Write, _path: string): void => undefined };
  const files = observedFiles((operation, path) => disk.before(operation, path));
  const folder = new BackupFolder(files, temporaryFolder());
  let finishPass: (problem: string | null) => void = () => undefined;
  const passEnd = (): Promise<string | null> => new Promise((resolve) => (finishPass = resolve));
  const log: string[] = [];
  const logProblem = (subject: string, advice: string | null): void => {
    if (advice !== null) log.push(advice);
    if (subject === 'backups') finishPass(advice);
  };
  const first = passEnd();
  const backups = new Backups({ key, clock, database, index, folder, everyMs: hourMs, kept: 2, logProblem });
  onTestFinished(() => backups.close());
  expect(await first).toBeNull();

  /** Runs a backup pass `hours` after the start. Resolves with its problem, or null. */
  const passAt = async (hours: number): Promise<string | null> => {
    await setImmediate();
    clock.date = startDate + hours * hourMs;
    const end = passEnd();
    clock.tick();
    return end;
  };
  const visitAndPassAt = async (hours: number): Promise<string | null> => {
    await index.update(group, { usedAt: startDate + hours * hourMs });
    return passAt(hours);
  };
  const stores = async (of: GroupId = group) => [...((await folder.groups()).get(of) ?? [])].sort();
  const namesAt = (...hours: number[]) => hours.map((hour) => nameOfStore(group, startDate + hour * hourMs));
  return { database, group, index, disk, folder, log, backups, passAt, visitAndPassAt, stores, namesAt };
}

test('the first pass copies the keys, the store and the manifest', async () => {
  const { database, group, folder, namesAt } = await start();
  const expected = [...namesAt(0), `${group}.manifest`, 'host-key.json', 'server-key.json'];
  expect(readdirSync(folder.path).sort()).toEqual(expected.sort());
  const access = (await database.group(group))?.access;
  expect(await folder.manifest(group)).toMatchObject({ access, stores: namesAt(0), isDeleted: false });
});

test('exports a changed group once per interval, and retains the newest files', async () => {
  const { passAt, visitAndPassAt, stores, namesAt } = await start();
  await passAt(2);
  expect(await stores()).toEqual(namesAt(0));
  await visitAndPassAt(3);
  await visitAndPassAt(3.5);
  expect(await stores()).toEqual(namesAt(0, 3));
  await passAt(4);
  expect(await stores()).toEqual(namesAt(3, 4));
});

test('exports a group that stays loaded at each interval', async () => {
  const { group, index, passAt, stores, namesAt } = await start();
  await index.update(group, { usedAt: null });
  await passAt(1);
  await passAt(2);
  expect(await stores()).toEqual(namesAt(1, 2));
});

test('deletes an old file only after the new one and its manifest are durable', async () => {
  const { group, disk, folder, visitAndPassAt, namesAt } = await start();
  await visitAndPassAt(1);
  const steps: string[] = [];
  disk.before = (operation, path) => void steps.push(`${operation} ${path === folder.path ? '.' : basename(path)}`);
  await visitAndPassAt(2);
  const durably = (name: string) => [`write ${name}.part`, `sync ${name}.part`, `rename ${name}`, 'sync .'];
  const written = [...namesAt(2), `${group}.manifest`].flatMap(durably);
  expect(steps).toEqual([...written, ...namesAt(0).map((name) => `remove ${name}`)]);
});

test('a failed export deletes nothing, is reported, and does not stop other groups', async () => {
  const { database, group, index, disk, visitAndPassAt, stores, namesAt } = await start();
  const [first, last] = [group, await addGroup(database)].sort() as [GroupId, GroupId];
  await index.update(first);
  await index.update(last);
  await visitAndPassAt(1);
  const before = await stores(first);
  disk.before = (operation, path) => {
    if (operation === 'sync' && basename(path).startsWith(first)) throw new Error('disk full');
  };
  expect(await visitAndPassAt(2)).toContain('disk full');
  expect(await stores(first)).toEqual(before);
  expect(await stores(last)).toContain(nameOfStore(last, startDate + 2 * hourMs));
  expect(await stores()).toEqual(expect.arrayContaining(namesAt(1)));
});

test.each([
  ['future', 100_000],
  ['past', -100_000],
])('a file dated far in the %s neither suspends backups nor changes their rotation', async (_, wrong) => {
  const { visitAndPassAt, stores, namesAt } = await start();
  await visitAndPassAt(wrong);
  expect(await stores()).toEqual(namesAt(0, wrong).sort());
  await visitAndPassAt(2);
  expect(await stores()).toEqual(namesAt(wrong, 2).sort());
  await visitAndPassAt(3);
  expect(await stores()).toEqual(namesAt(2, 3));
});

test('an empty store never rotates out good backups', async () => {
  const { database, group, visitAndPassAt, stores, namesAt } = await start();
  await database.updateGroup(group, { store: groupId('E') });
  for (const hours of [1, 2, 3]) expect(await visitAndPassAt(hours)).toBeNull();
  expect(await stores()).toEqual(namesAt(0));
});

test.each(['awaited', 'imported'] as const)('leaves the backups of an %s group as they are', async (restore) => {
  const { group, index, folder, visitAndPassAt, stores, namesAt } = await start();
  const manifest = await folder.manifest(group);
  await index.update(group, { restore, owner: 'another' });
  await visitAndPassAt(2);
  expect(await stores()).toEqual(namesAt(0));
  expect(await folder.manifest(group)).toEqual(manifest);
});

test('exports on demand overwrite and delete nothing, even within one millisecond', async () => {
  const { group, backups, stores } = await start();
  await backups.exportNow(group);
  await backups.exportNow(group);
  expect(await stores()).toHaveLength(3);
});

test('removes incomplete stores, and no files of the operator', async () => {
  const { database, index, folder, passAt } = await start();
  await index.add(await addEmptyGroup(database, groupId('A')), {});
  const partial = `${nameOfStore(groupId('B'), 0)}.part`;
  const foreign = 'download.part';
  for (const name of [partial, foreign]) writeFileSync(folder.pathOf(name), 'text');
  await passAt(0);
  expect(readdirSync(folder.path).filter((name) => name.endsWith('.part'))).toEqual([foreign]);
});

test('reports and rewrites a damaged manifest', async () => {
  const { group, folder, log, visitAndPassAt, namesAt } = await start();
  writeFileSync(folder.pathOf(`${group}.manifest`), '');
  expect(await visitAndPassAt(1)).toBeNull();
  expect(log).toEqual([expect.stringContaining(`${group}.manifest`)]);
  expect(await folder.manifest(group)).toMatchObject({ stores: namesAt(0, 1) });
});

test('reports a deleted group that a rollback has brought back once, and an undone deletion never', async () => {
  const { group, folder, log, backups, passAt } = await start();
  await folder.writeTombstone(group, []);
  await backups.saveTombstones(group);
  await passAt(0);
  expect(log).toEqual([]);
  await folder.writeTombstone(group, []);
  await passAt(0);
  await passAt(0);
  expect(log).toEqual([expect.stringContaining('delete the group again')]);
});

test('reports a damaged key file and the key of another server', async () => {
  const { folder, log, passAt } = await start();
  const path = folder.pathOf('server-key.json');
  writeFileSync(path, '');
  await passAt(0);
  expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual(key);
  writeFileSync(path, JSON.stringify(await makeServerKey()));
  await passAt(0);
  expect(log).toEqual([expect.stringContaining(path), expect.stringContaining('another server')]);
});

test('writes rooms, secrets and permissions to the manifest immediately, and never replaces permissions with older ones', async () => {
  const { database, group, folder, backups, passAt } = await start();
  const rooms = [{ ...(await deriveRoomKey('kitchen')), changes: 0 }];
  const at = (index: number) => ({ generation: [], index, version: 1, table: Uint8Array.of(index) });
  const secrets = [newGroupSecret(randomBytes)];
  await database.updateGroup(group, { rooms, keys: { cameBy: null, made: [], secrets } });
  backups.groupChanged(group, at(5));
  await expect.poll(() => folder.manifest(group), polling).toMatchObject({ rooms, secrets, checkpoint: at(5) });
  for (const index of [7, 6]) {
    backups.groupChanged(group, at(index));
    await passAt(0);
    expect(await folder.manifest(group)).toMatchObject({ checkpoint: at(7) });
  }
});

test('makes one first backup of a new group whose permissions change twice in a row', async () => {
  const { database, index, folder, backups, passAt, stores } = await start();
  const added = await addGroup(database);
  await index.update(added);
  for (const at of [1, 2]) backups.groupChanged(added, { generation: [], index: at, version: at, table: null });
  await expect.poll(async () => (await folder.manifest(added))?.stores.length, polling).toBeGreaterThan(0);
  await passAt(0);
  expect(await stores(added)).toHaveLength(1);
});

test('writes permissions in the next pass if the first attempt fails', async () => {
  const { group, disk, folder, log, backups, passAt } = await start();
  const checkpoint = { generation: [], index: 5, version: 1, table: Uint8Array.of(1) };
  disk.before = () => {
    throw new Error('disk full');
  };
  backups.groupChanged(group, checkpoint);
  await expect.poll(() => log, polling).toEqual([expect.stringContaining('disk full')]);
  disk.before = () => undefined;
  await passAt(0);
  expect(await folder.manifest(group)).toMatchObject({ checkpoint });
});

test('exports the last changes of a group that is about to be deleted, and marks its manifest', async () => {
  const { group, index, folder, backups, stores } = await start();
  await index.update(group, { usedAt: startDate + 1 });
  await backups.retire(group);
  expect(await stores()).toHaveLength(2);
  expect(await folder.manifest(group)).toMatchObject({ isDeleted: true });
});

test('a store whose snapshot is damaged is reported, and is not backed up', async () => {
  const { database, index, passAt, stores } = await start();
  const group = await withHost(database, async (host) => {
    const created = await host.create(list, null, { settings: { snapshots: { entries: 2, bytes: 1e9 } } });
    for (const command of ['one', 'two', 'three']) await created.propose(command);
    const snapshots = async () => (await database.inspect()).flatMap((store) => store.snapshots);
    await expect.poll(snapshots, polling).not.toEqual([]);
    return created.id;
  });
  await index.update(group);
  const exportIntact = database.export.bind(database);
  vi.spyOn(database, 'export').mockImplementation(async function* damaged(id) {
    let isHead = true;
    for await (const piece of exportIntact(id)) {
      const record = isHead ? null : decodeFileRecord('a record', piece.subarray(4));
      isHead = false;
      yield record?.table === 'chunks' ? encodeFileRecord({ ...record, bytes: record.bytes.map(() => 0) }) : piece;
    }
  });
  expect(await passAt(1)).toContain('snapshot');
  expect(await stores(group)).toEqual([]);
});
