/** What the deletion of a group removes, also during a crash, a registration and a failure of the backup folder. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { emptyState } from '../../../../src/core/initial-state.ts';
import { forceNewGeneration, replaceClonedMember } from '../../../../src/features/recovery/new-generation.ts';
import { randomBytes } from '../../../../src/identity/crypto.ts';
import { deleteExpiredGroup, deleteGroup } from '../../../../src/server/hosting/groups/group-deletion.ts';
import type { GroupRecord } from '../../../../src/storage/database.ts';
import { groupKey } from '../../../../src/storage/key-value/leveldb-records.ts';
import { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import { noSnapshot, writeMember } from '../../../../src/storage/new-member.ts';
import { textsIn } from '../../stored-texts.ts';
import { addGroup, groupId, hourMs, inviteOf, openCore, openDatabase, openIndex, temporaryFolder } from '../fixture.ts';

test('completes a deletion that was interrupted after its tombstone', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  await (await openIndex(database)).tombstones.add(group, []);
  const core = await openCore(database);
  expect(await database.group(group)).toBeNull();
  expect(core.readiness().groups).toBe(0);
});

test('neither a registration nor a load that was under way stores a deleted group again', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  const invite = await inviteOf(database, group);
  const core = await openCore(database);
  await core.delete(group);
  expect(await core.keep(invite, null)).toMatchObject({ code: 'deleted' });
  expect(await core.deps.groups.load(group, invite)).toBeNull();
  expect(await database.group(group)).toBeNull();
  expect(core.readiness()).toMatchObject({ status: 'ok', groups: 0 });
});

test('deletes a group although the backup folder fails, and reports that', async () => {
  const database = await openDatabase();
  const directory = join(temporaryFolder(), 'file');
  writeFileSync(directory, '');
  const group = await addGroup(database);
  const core = await openCore(database, { backups: { directory, everyMs: hourMs, kept: 2 } });
  expect(await core.delete(group)).toMatch(/last backup has failed.*does not record the deletion/);
  expect(await database.group(group)).toBeNull();
});

async function storedIn(database: LevelDatabase, texts: readonly string[]): Promise<readonly string[]> {
  return textsIn(await database.connection.read((level) => level.iterator({}).all()), texts);
}

/** Stores a group for each text, lets `prepare` damage the database, and then opens it again. */
async function reopened(
  texts: readonly string[],
  prepare: (database: LevelDatabase, records: readonly GroupRecord[]) => Promise<unknown>,
) {
  const folder = temporaryFolder();
  const before = await LevelDatabase.open(folder, { durability: 'relaxed' });
  const records: GroupRecord[] = [];
  for (const text of texts) records.push((await before.group(await addGroup(before, text))) ?? expect.unreachable());
  await prepare(before, records);
  await before.close();
  const database = await LevelDatabase.open(folder, { durability: 'relaxed' });
  onTestFinished(() => database.close());
  return { database, core: await openCore(database), groups: records.map(({ group }) => group) };
}

const dropRecord = ({ connection }: LevelDatabase, { group }: GroupRecord = expect.unreachable()): Promise<void> =>
  connection.write([{ type: 'del', key: groupKey(group) }]);

test('deletes a store that no record names, but none that a record names or that is being written', async () => {
  const texts = ['deleted text', 'orphaned text', 'other text', 'arriving text'];
  const { database, core, groups } = await reopened(texts.slice(0, 3), (before, records) =>
    dropRecord(before, records[1]),
  );
  const entries = [{ index: 1, term: 1, kind: 'command', data: Buffer.from('arriving text') }] as const;
  const state = { ...emptyState([]), hardState: { term: 1, vote: null, commit: 0 }, entries };
  await writeMember(database, groupId('n'), state, noSnapshot);
  expect(await storedIn(database, texts)).toEqual(texts);
  await core.delete(groups[0] ?? expect.unreachable());
  expect(await storedIn(database, texts)).toEqual(texts.slice(2));
});

test('keeps the store of a damaged record until that group is deleted', async () => {
  const texts = ['deleted text', 'text of the damaged group'];
  const { database, core, groups } = await reopened(texts, async (before, [, record = expect.unreachable()]) => {
    await openIndex(before);
    await forceNewGeneration(before, record, randomBytes);
    await before.connection.write([{ type: 'put', key: groupKey(record.group), value: Uint8Array.of(1, 2, 3) }]);
  });
  for (const [i, group] of groups.entries()) {
    await core.delete(group);
    expect(await storedIn(database, texts)).toEqual(texts.slice(i + 1));
  }
});

test.each([
  ['a deletion takes', deleteGroup, []],
  ['an expiry leaves', deleteExpiredGroup, ['own text']],
])('%s the copy that the member has set aside', async (_, remove, left) => {
  const texts = ['own text', 'other text'];
  const { database, core, groups } = await reopened(texts, async (before, records) => {
    for (const record of records)
      await replaceClonedMember(before, record, randomBytes, () => ({ stored: () => undefined }));
  });
  await remove(core.deps, groups[0] ?? expect.unreachable());
  expect(await storedIn(database, texts)).toEqual([...left, 'other text']);
  expect(core.readiness().groups).toBe(2 + left.length);
});
