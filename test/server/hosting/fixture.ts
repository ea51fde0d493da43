/** In-process server fixtures: a real database and real files, with a clock that the test advances. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Clock } from '../../../src/clock.ts';
import type { Host } from '../../../src/host/host.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { DecodedInvite } from '../../../src/identity/invite.ts';
import { type GroupId, memberId } from '../../../src/ids.ts';
import { openHostWith } from '../../../src/node/node-host.ts';
import { diskFiles } from '../../../src/server/node/disk-files.ts';
import { GroupIndex } from '../../../src/server/hosting/catalog/group-index.ts';
import { ServerCore } from '../../../src/server/hosting/server-core.ts';
import type { ServerFiles } from '../../../src/server/hosting/catalog/server-files.ts';
import type { ServerSettings } from '../../../src/server/hosting/catalog/server-settings.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { list } from '../../host/tabs.ts';

export const hourMs = 3_600_000;
export const startDate: number = Date.UTC(2030, 0, 1);
export const polling = { interval: 5, timeout: 30_000 } as const;

/** Timers fire only in `tick`. */
export class ManualClock implements Clock {
  date: number = startDate;
  elapsedMs = 0;
  readonly #timers = new Set<{ readonly milliseconds: number; readonly callback: () => void }>();

  now(): number {
    return this.elapsedMs;
  }

  wallTime(): number {
    return this.date;
  }

  random(): number {
    return 0.5;
  }

  after(milliseconds: number, callback: () => void): () => void {
    const stop = this.every(milliseconds, () => {
      stop();
      callback();
    });
    return stop;
  }

  every(milliseconds: number, callback: () => void): () => void {
    const timer = { milliseconds, callback };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  defer(callback: () => void): void {
    queueMicrotask(callback);
  }

  later(callback: () => void): void {
    setImmediate(callback);
  }

  /** Fires the timers with this interval, or all timers. */
  tick(interval?: number): void {
    for (const { milliseconds, callback } of [...this.#timers])
      if ((interval ?? milliseconds) === milliseconds) callback();
  }
}

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-serve-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  return folder;
}

export async function openDatabase(): Promise<LevelDatabase> {
  const database = await LevelDatabase.open(temporaryFolder(), { durability: 'relaxed' });
  onTestFinished(() => database.close());
  return database;
}

export const openIndex = (database: LevelDatabase, now: number = startDate): Promise<GroupIndex> =>
  GroupIndex.open(database, now, (_, error) => expect.unreachable(error.message));

/** Returns a group id made of one letter. The server visits its groups in the order of these letters. */
export const groupId = (letter: string): GroupId => letter.repeat(22) as GroupId;

/** Stores the record of a group without a store. It cannot be loaded. */
export async function addEmptyGroup(database: LevelDatabase, group: GroupId): Promise<GroupRecord> {
  const member = memberId(database.host, 'I'.repeat(11));
  const record = { group, member, signaling: null, access: fullAccess(), machine: 'list' };
  await database.addGroup(record);
  return record;
}

function offline(): never {
  throw new Error('this host has no network');
}

/** Runs a host without a network on the database, and closes it afterwards. */
export async function withHost<Result>(database: LevelDatabase, use: (host: Host) => Promise<Result>): Promise<Result> {
  let isClosed = false;
  const listener = { idle: () => undefined, closed: () => void (isClosed = true) };
  const host = await openHostWith(database, { connect: offline, openWebSocket: offline, configuration: {} }, listener);
  try {
    return await use(host);
  } finally {
    host.close();
    await expect.poll(() => isClosed, polling).toBe(true);
    await database.flush();
  }
}

/** Stores a group with one committed command. The database's host is its only voter. */
export const addGroup = (database: LevelDatabase, command = 'one'): Promise<GroupId> =>
  withHost(database, async (host) => {
    const group = await host.create(list, null);
    await group.propose(command);
    return group.id;
  });

export async function inviteOf(database: LevelDatabase, group: GroupId): Promise<DecodedInvite> {
  const { access } = (await database.group(group)) ?? expect.unreachable('the group is not stored');
  return { group, access, signaling: null };
}

export type Write = 'write' | 'sync' | 'rename' | 'remove';

/** Wraps the real file system. `before` is called ahead of each change, and fails it by throwing. */
export function observedFiles(before: (operation: Write, path: string) => void): ServerFiles {
  const observed = async (operation: Write, path: string, run: () => Promise<void>): Promise<void> => {
    before(operation, path);
    await run();
  };
  return {
    ...diskFiles,
    write: (path, content) => observed('write', path, () => diskFiles.write(path, content)),
    sync: (path) => observed('sync', path, () => diskFiles.sync(path)),
    rename: (from, to) => observed('rename', to, () => diskFiles.rename(from, to)),
    remove: (path) => observed('remove', path, () => diskFiles.remove(path)),
  };
}

export const defaultSettings: ServerSettings = {
  data: 'data',
  maxGroups: 10,
  maxGroupBytes: 1e9,
  closeAfterMs: hourMs,
  forgetAfterMs: null,
  keepsVote: true,
  backups: null,
  logProblem: () => undefined,
};

export async function openCore(
  database: LevelDatabase,
  settings: Partial<ServerSettings> = {},
  clock: Clock = new ManualClock(),
): Promise<ServerCore> {
  const core = await ServerCore.open(
    {
      clock,
      database,
      files: diskFiles,
      openHost: (links) => openHostWith(database, links),
      url: () => 'ws://127.0.0.1',
    },
    { ...defaultSettings, ...settings },
  );
  onTestFinished(() => core.close());
  return core;
}
