/** Deletion of a group by an operator, during a crash, a registration and a failure of the backup folder. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addGroup, hourMs, inviteOf, openCore, openDatabase, openIndex, temporaryFolder } from '../fixture.ts';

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
