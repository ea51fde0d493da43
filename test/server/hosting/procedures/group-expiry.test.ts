/** Deletion of unused groups by `--forget-after`. */
import { expect, test } from 'vitest';
import type { GroupId } from '../../../../src/ids.ts';
import { BackupFolder } from '../../../../src/server/hosting/backup/backup-folder.ts';
import { CarriedRights } from '../../../../src/server/hosting/recovery/carried-rights.ts';
import { diskFiles } from '../../../../src/server/node/disk-files.ts';
import type { EntryChange } from '../../../../src/server/hosting/catalog/group-index.ts';
import type { ServerSettings } from '../../../../src/server/hosting/catalog/server-settings.ts';
import type { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import { sayings } from '../../../features/access-control/browsers.ts';
import {
  addEmptyGroup,
  addGroup,
  groupId,
  hourMs,
  inviteOf,
  ManualClock,
  openCore,
  openDatabase,
  openIndex,
  polling,
  startDate,
  temporaryFolder,
  withHost,
} from '../fixture.ts';

const forgetAfterMs = 24 * hourMs;
const expired = startDate - forgetAfterMs;

/**
 * Starts a server with `group` and an expired sentinel group that sorts last. `sweep` resolves when the sentinel has
 * been deleted.
 */
async function start(database: LevelDatabase, group: GroupId, entry: EntryChange, more: Partial<ServerSettings> = {}) {
  const index = await openIndex(database);
  const clock = new ManualClock();
  const last = groupId('z');
  await index.update(group, entry);
  await index.add(await addEmptyGroup(database, last), { usedAt: 0 });
  const core = await openCore(database, { forgetAfterMs, ...more }, clock);
  const sweep = async (): Promise<void> => {
    clock.tick();
    await expect.poll(() => index.entry(last), polling).toBeNull();
  };
  return { index, core, sweep };
}

test.each<[string, EntryChange, boolean]>([
  ['deletes a group that was not visited for that long', { usedAt: expired }, false],
  ['retains a group that was visited a millisecond later', { usedAt: expired + 1 }, true],
  ['retains a group whose last visit is dated in the future', { usedAt: startDate + 2 * forgetAfterMs }, true],
  ['retains a group that awaits its restore', { usedAt: expired, restore: 'awaited' }, true],
  ['retains a restored group that has not been visited yet', { usedAt: expired, restore: 'imported' }, true],
])('%s', async (_, entry, isRetained) => {
  const database = await openDatabase();
  const group = await addGroup(database);
  const { index, sweep } = await start(database, group, entry);
  await sweep();
  expect((await database.group(group)) !== null).toBe(isRetained);
  expect((await index.entry(group)) !== null).toBe(isRetained);
});

test('retains a loaded group even if its index entry has expired', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  const { index, core, sweep } = await start(database, group, {});
  await core.keep(await inviteOf(database, group), null);
  await index.update(group, { usedAt: expired });
  await sweep();
  expect(core.groups.map(({ id }) => id)).toEqual([group]);
});

test('retains a group that is marked as loaded', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  const { index, sweep } = await start(database, group, {});
  await index.update(group, { usedAt: null });
  await sweep();
  expect(await database.group(group)).not.toBeNull();
});

test('marks the backup of a deleted group, so that a restore skips it', async () => {
  const database = await openDatabase();
  const directory = temporaryFolder();
  const group = await addGroup(database);
  const backups = { directory, everyMs: hourMs, kept: 2 };
  const subjects: string[] = [];
  const logProblem = (subject: string): void => void subjects.push(subject);
  const { sweep } = await start(database, group, { usedAt: expired }, { backups, logProblem });
  await expect.poll(() => subjects, polling).toContain('backups');
  await sweep();
  expect(await new BackupFolder(diskFiles, directory).manifest(group)).toMatchObject({ isDeleted: true });
});

test('retains the permissions of a deleted group, without invite labels', async () => {
  const database = await openDatabase();
  const group = await withHost(database, async (host) => {
    const created = await host.create(sayings, null);
    await created.invites.create({ label: 'For the cook' });
    return created.id;
  });
  const { index, sweep } = await start(database, group, { usedAt: expired });
  await sweep();
  const table = (await index.checkpoint(group))?.table ?? expect.unreachable('no rights were retained');
  const rights = new CarriedRights(table);
  expect(rights.users).toMatchObject([{ role: 'owner' }]);
  expect(rights.invites.map(({ label }) => label)).toEqual(['', '', '']);
});
