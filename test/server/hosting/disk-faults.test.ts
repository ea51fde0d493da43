/** A server whose disk is full or unreadable reports that, and continues when the fault ends. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { Host } from '../../../src/host/host.ts';
import { deriveTopic, fullAccess } from '../../../src/identity/derived-keys.ts';
import { openStoreFile } from '../../../src/server/hosting/backup/backup-folder.ts';
import { diskFiles } from '../../../src/server/node/disk-files.ts';
import type { Level } from '../../../src/storage/key-value/leveldb-connection.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import {
  addEmptyGroup,
  addGroup,
  groupId,
  inviteOf,
  ManualClock,
  openDatabase,
  hourMs,
  openCore,
  openIndex,
  polling,
  temporaryFolder,
} from './fixture.ts';

/** A real database, with switches for the errors of the operating system. */
async function faultyDatabase() {
  const folder = temporaryFolder();
  const faults = { isFull: false, unreadable: null as string | null };
  const open = async (): Promise<Level> => {
    const real = new ClassicLevel<string, Uint8Array>(folder, { keyEncoding: 'utf8', valueEncoding: 'view' });
    await real.open();
    const level: Level = real;
    const batch = level.batch.bind(level);
    const get = level.get.bind(level);
    level.batch = (...given) =>
      faults.isFull ? Promise.reject(new Error('IO error: No space left on device')) : batch(...given);
    level.get = (key) =>
      faults.unreadable !== null && key.includes(faults.unreadable) ? Promise.reject(new Error('IO error')) : get(key);
    return level;
  };
  const database = await LevelDatabase.openWith(open, folder, 'relaxed');
  onTestFinished(() => database.close());
  return { database, faults };
}

test('reports a full disk while no group is loaded', async () => {
  const { database, faults } = await faultyDatabase();
  const clock = new ManualClock();
  const logProblem = vi.fn<(subject: string, advice: string | null) => void>();
  const core = await openCore(database, { logProblem }, clock);
  const statusAfterTick = (): string => {
    clock.tick(1000);
    return core.readiness().status;
  };
  faults.isFull = true;
  const kept = core.keep({ group: groupId('A'), access: fullAccess(), signaling: null }, null);
  await expect.poll(statusAfterTick, polling).toBe('not-storing');
  expect(core.groups).toEqual([]);
  expect(logProblem).toHaveBeenCalledWith('data', expect.stringContaining('the disk is full'));
  faults.isFull = false;
  expect(await kept).toBeNull();
  expect(statusAfterTick()).toBe('ok');
});

/** Starts a server on which a page waits for a group. `before` can inject a fault first. */
async function withWaitingPage(before: (disk: Awaited<ReturnType<typeof faultyDatabase>>, group: string) => void) {
  const disk = await faultyDatabase();
  const group = await addGroup(disk.database);
  const [topic = ''] = (await (await openIndex(disk.database)).entry(group))?.topics ?? [];
  const clock = new ManualClock();
  const core = await openCore(disk.database, {}, clock);
  before(disk, group);
  core.topics.join({ name: 'page', address: 'page', deliver: vi.fn(), refuse: vi.fn() }, topic, undefined, 10);
  const pass = (milliseconds: number): void => {
    clock.elapsedMs += milliseconds;
    clock.tick(1000);
  };
  const hasFailed = () => expect.poll(() => core.readiness().status, polling).toBe('group-failed');
  const isLoaded = () => expect.poll(() => core.groups.length, polling).toBe(1);
  return { ...disk, core, pass, hasFailed, isLoaded };
}

test('loads a group for a waiting page a second after its index entry was unreadable', async () => {
  const { faults, pass, hasFailed, isLoaded } = await withWaitingPage((disk, group) => {
    disk.faults.unreadable = group;
  });
  await hasFailed();
  faults.unreadable = null;
  pass(1000);
  await isLoaded();
});

test('doubles the delay after each failed load, up to a minute', async () => {
  const { core, pass, hasFailed, isLoaded } = await withWaitingPage(({ database }) => {
    const storage = vi.spyOn(database, 'storage');
    for (let failure = 0; failure < 8; failure++) {
      storage.mockImplementationOnce(() => {
        throw new Error('IO error');
      });
    }
  });
  for (const seconds of [1, 2, 4, 8, 16, 32, 60, 60]) {
    await hasFailed();
    pass(seconds * 1000 - 1);
    expect(core.readiness().status).toBe('group-failed');
    pass(1);
    // A group has no problem while it is loading.
    expect(core.readiness().status).toBe('ok');
  }
  await isLoaded();
});

test('backs off while the member of a group keeps stopping, and starts over once it has run for a minute', async () => {
  const hosts = vi.spyOn(Host.prototype, 'join');
  onTestFinished(() => hosts.mockRestore());
  const { core, pass, isLoaded } = await withWaitingPage(() => undefined);
  for (const [runMs, delayMs] of [
    [0, 1000],
    [0, 2000],
    [60_000, 1000],
  ] as const) {
    await isLoaded();
    pass(runMs);
    const [{ id } = expect.unreachable('no group is loaded')] = core.groups;
    const host = hosts.mock.contexts.findLast((each) => each instanceof Host);
    host?.internals().groups.get(id)?.replicas.networked.stop(new RaftError('STORAGE_FAILED', 'IO error'));
    await expect.poll(() => core.readiness().status, polling).toBe('group-failed');
    pass(delayMs - 1);
    expect(core.readiness().status).toBe('group-failed');
    pass(1);
    expect(core.readiness().status).toBe('ok');
  }
  await isLoaded();
});

test('indexes a new room when its index entry is readable again', async () => {
  const { database, faults } = await faultyDatabase();
  const group = await addGroup(database);
  const index = await openIndex(database);
  const clock = new ManualClock();
  const logProblem = vi.fn<(subject: string, advice: string | null) => void>();
  await openCore(database, { logProblem }, clock);
  const room = { id: groupId('Q'), access: fullAccess(), changes: 0 };
  const topic = await deriveTopic(room.id, room.access);
  faults.unreadable = topic;
  await database.updateGroup(group, { rooms: [room] });
  await expect.poll(() => logProblem, polling).toHaveBeenCalledWith('data', expect.stringContaining('IO error'));
  faults.unreadable = null;
  expect(await index.groupIn(topic)).toBeNull();
  clock.tick(1000);
  await expect.poll(() => index.groupIn(topic), polling).toBe(group);
});

test('backs up a new generation before loading it, if the restore could not', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  await (await openIndex(database)).update(group);
  const directory = temporaryFolder();
  const core = await openCore(database, { backups: { directory, everyMs: hourMs, kept: 3 } });
  const stores = (): string[] =>
    readdirSync(directory).flatMap((name) => (name.endsWith('.flotilla') ? join(directory, name) : []));
  const generations = (): Promise<number[]> =>
    Promise.all(stores().map(async (path) => (await openStoreFile(diskFiles, path)).record.generation?.length ?? 0));
  await expect.poll(stores, polling).toHaveLength(1);
  const realExport = database.export.bind(database);
  vi.spyOn(database, 'export')
    .mockImplementationOnce(realExport)
    .mockImplementationOnce(() => {
      throw new Error('IO error');
    });
  expect((await core.restore(stores()[0] ?? '')).report).toContain('Its backup has failed');
  expect(await generations()).not.toContain(1);
  await core.keep(await inviteOf(database, group), null);
  expect(await generations()).toContain(1);
});

/** A backup folder with the keys of a server and one group, which has a room. */
async function backedUpRoom() {
  const database = await openDatabase();
  const group = await addGroup(database);
  const room = { id: groupId('Q'), access: fullAccess(), changes: 0 };
  await database.updateGroup(group, { rooms: [room] });
  const backups = { directory: temporaryFolder(), everyMs: hourMs, kept: 3 };
  const core = await openCore(database, { backups });
  await expect.poll(() => readdirSync(backups.directory), polling).toContain(`${group}.manifest`);
  await core.close();
  return { backups, group, topic: await deriveTopic(room.id, room.access) };
}

test('a new data directory does not start before it has reserved the room names of all backups', async () => {
  const { backups, group, topic } = await backedUpRoom();
  const { database, faults } = await faultyDatabase();
  faults.unreadable = group;
  await expect(openCore(database, { backups })).rejects.toThrow('IO error');
  faults.unreadable = null;
  const core = await openCore(database, { backups });
  expect(core.readiness().status).toBe('needs-restore');
  expect(await (await openIndex(database)).groupIn(topic)).toBe(group);
});

test('an unreadable group that the data directory has does not stop the first start', async () => {
  const { backups, group } = await backedUpRoom();
  const { database, faults } = await faultyDatabase();
  await addEmptyGroup(database, group);
  faults.unreadable = group;
  const core = await openCore(database, { backups });
  expect(core.readiness().problems?.['needs-restore']).toBeUndefined();
});

test('a failed restore leaves a group waiting for it, unless an earlier restore has imported the group', async () => {
  const { backups } = await backedUpRoom();
  const database = await openDatabase();
  const core = await openCore(database, { backups });
  const name = readdirSync(backups.directory).find((each) => each.endsWith('.flotilla')) ?? '';
  const file = join(backups.directory, name);
  const statusAfterFailure = async (): Promise<string> => {
    const failing = (['addGroup', 'updateGroup'] as const).map((method) =>
      vi.spyOn(database, method).mockRejectedValue(new Error('IO error')),
    );
    await expect(core.restore(file)).rejects.toThrow('IO error');
    for (const spy of failing) spy.mockRestore();
    return core.readiness().status;
  };
  expect(await statusAfterFailure()).toBe('needs-restore');
  await core.restore(file);
  expect(await statusAfterFailure()).toBe('ok');
});
