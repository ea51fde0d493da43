import { expect, test } from 'vitest';
import { wakeNote, wakeRecordIn } from '../../../../src/server/namespaces/due/wake-time.ts';
import { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';

test('H15 wake times are stored as notes that sort by time, with an unknown one first', async () => {
  await using database = await LevelDatabase.open(temporaryFolder());
  const record = wakeRecordIn(database);
  const notes: unknown[] = [];
  for (const time of [{ at: 'unknown' }, { at: 900, stalledAt: 5 }, { at: 1000 }, null] as const) {
    await record.write(time);
    expect(await record.read()).toEqual(time);
    notes.push(await database.note(wakeNote));
  }
  expect(notes).toEqual(['0000000000000', '0000000000900 5', '0000000001000', null]);
});
