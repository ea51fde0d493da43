/** Restores of a store whose persisted commit index lags behind an acknowledged command, as after a power loss. */
import { openAsBlob } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Entry } from '../../../../src/core/types.ts';
import type { Backup } from '../../../../src/features/recovery/new-generation.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { importStore } from '../../../../src/node/index.ts';
import { nameOfStore } from '../../../../src/server/hosting/backup/backup-folder.ts';
import { lastIndexOf, readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { isMoreUpToDate, withoutOverwrittenTail } from '../../../../src/server/hosting/recovery/uncommitted-tail.ts';
import { AccessTable } from '../../../../src/features/access-control/table/access-table.ts';
import { writeStore } from '../../../../src/cli/store-export.ts';
import type { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import { storeNewMember } from '../../../../src/storage/new-member.ts';
import { list } from '../../../host/tabs.ts';
import { addGroup, openCore, openDatabase, startDate, temporaryFolder, withHost } from '../fixture.ts';
import { decodeEntry } from '../../../../src/machine/log/entries.ts';

async function storeIn(database: LevelDatabase, group: GroupId): Promise<Backup> {
  const record = (await database.group(group)) ?? expect.unreachable('the group is not stored');
  return (await readStore(database, record)) ?? expect.unreachable('the store is empty');
}

const commandsOf = ({ state }: Backup): readonly Entry[] =>
  state.entries.filter((entry) => decodeEntry(entry)?.content.kind === 'command');

/** Stores a group whose only command lies beyond the commit index, and exports it to a backup folder. */
async function afterPowerLoss() {
  const original = await openDatabase();
  const database = await openDatabase();
  const group = await addGroup(original);
  const record = (await original.group(group)) ?? expect.unreachable('the group is not stored');
  const complete = await storeIn(original, group);
  const [command = expect.unreachable('the log has no command')] = commandsOf(complete);
  const hardState = { ...complete.state.hardState, commit: command.index - 1 };
  await storeNewMember(database, record, { ...complete.state, hardState }, complete.read);
  const folder = temporaryFolder();
  const file = join(folder, nameOfStore(group, startDate));
  await writeStore(database, group, file);
  return { original, database, group, command, folder, file, stored: await storeIn(database, group) };
}

test('a rollback keeps an acknowledged command beyond the commit index of the file', async () => {
  const { original, group, command, file } = await afterPowerLoss();
  const { report } = await (await openCore(original)).restore(file);
  expect(report).toContain('Dropped commands: 0');
  expect(report).toContain(`The previous state is in ${file}.replaced-`);
  const restored = await storeIn(original, group);
  expect(commandsOf(restored)).toEqual([command]);
  expect(restored.state.hardState.commit).toBeGreaterThanOrEqual(command.index);
});

test.each(['file', 'folder'] as const)('a %s restored to a new disk keeps its tail uncommitted', async (kind) => {
  const backup = await afterPowerLoss();
  const { group, command } = backup;
  const database = await openDatabase();
  await (await openCore(database)).restore(backup[kind]);
  const restored = await storeIn(database, group);
  expect(commandsOf(restored)).toEqual([command]);
  expect(restored.state.hardState).toEqual({ term: command.term, vote: null, commit: command.index - 1 });
});

test('a file imported as a new group has the acknowledged command beyond its commit index', async () => {
  const { file } = await afterPowerLoss();
  const database = await openDatabase();
  const record = await importStore(database, await openAsBlob(file), 'group');
  expect(await withHost(database, async (host) => (await host.open(list, record)).state)).toEqual(['one']);
});

test('a file imported as a member keeps its tail uncommitted', async () => {
  const { group, command, file } = await afterPowerLoss();
  const database = await openDatabase();
  await importStore(database, await openAsBlob(file), 'member');
  const imported = await storeIn(database, group);
  expect(commandsOf(imported)).toEqual([command]);
  expect(imported.state.hardState).toEqual({ term: command.term, vote: null, commit: command.index - 1 });
});

test('a log that ends in a later term is more up to date than a longer one', async () => {
  const { stored } = await afterPowerLoss();
  const entries = stored.state.entries.slice(0, -1).map((entry) => ({ ...entry, term: entry.term + 1 }));
  const later = { ...stored, state: { ...stored.state, entries } };
  expect([isMoreUpToDate(later, stored), isMoreUpToDate(stored, later)]).toEqual([true, false]);
});

test('drops a tail only if a checkpoint within it has other permissions', async () => {
  const { database, group, command, stored } = await afterPowerLoss();
  const lastWith = async (index: number, table: Uint8Array | null): Promise<number> =>
    lastIndexOf(await withoutOverwrittenTail(database, group, stored, { generation: [], index, version: 1, table }));
  const table = new AccessTable().encode();
  expect(await lastWith(command.index, table)).toBe(command.index - 1);
  expect(await lastWith(command.index, null)).toBe(lastIndexOf(stored));
  expect(await lastWith(command.index - 1, table)).toBe(lastIndexOf(stored));
});
