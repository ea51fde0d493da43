/** Which stored records `listCopies` reports. `split.long.test.ts` has the commands in them. */
import { expect, test } from 'vitest';
import type { GroupId } from '../../../src/ids.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { SplitWorld } from './split-world.ts';

const id = (letter: string): GroupId => letter.repeat(22) as GroupId;

test("I4 lists only this group's copies that have been compared, and says which are incomplete", async () => {
  const world = new SplitWorld();
  const user = await world.user('ann');
  const group = await user.open();
  const record = user.disk.groups.get(group.id) ?? expect.fail();
  const add = (letter: string, origin: GroupId, rest: Partial<GroupRecord> = {}): void =>
    void user.disk.groups.set(id(letter), {
      ...record,
      group: id(letter),
      origin: { group: origin, serverKey: null },
      ...rest,
    });
  const complete = { lost: { indexes: [], isComplete: true } };
  add('a', group.id, complete);
  // A copy of an earlier release, and one that lacks a command which it has recorded as lost.
  add('b', group.id);
  add('c', group.id, { lost: { indexes: [1000], isComplete: true } });
  // A log that awaits its comparison, and a copy of another group.
  add('d', group.id);
  add('e', id('z'), complete);
  const retainedLogs = ['a', 'd'].map((letter) => ({ group: id(letter), applied: 0, commit: 0, sessions: [] }));
  user.disk.groups.set(group.id, { ...record, retainedLogs });
  expect(await world.tabs.outcome(group.listCopies())).toEqual([
    { id: id('a'), commands: [], isComplete: true },
    { id: id('b'), commands: [], isComplete: false },
    { id: id('c'), commands: [], isComplete: false },
  ]);
});
