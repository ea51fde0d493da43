/** Which stored records `listCopies` reports. `split.long.test.ts` has the commands in them. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { GroupId } from '../../../src/ids.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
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

test('I4 a copy that rolled-back code has compared is incomplete, until the next deployment lists its commands', async () => {
  const rules = {
    name: 'list',
    initial: [] as string[],
    apply: (state: string[], command: string) => ({ state: [...state, command], result: 0 }),
  };
  const first = defineMachine({ ...rules, command: z.string().refine((text): boolean => text !== 'upgraded') });
  const next = defineMachine({
    ...rules,
    version: 2,
    previous: first,
    migrate: (state) => state,
    migrateCommand: (command) => command,
  });
  const world = new SplitWorld({ machine: first });
  const { tabs } = world;
  const [creator = expect.fail(), ann = expect.fail()] = await world.meet(['ann']);
  await tabs.outcome((await creator.open(next)).upgrade());
  await creator.write('upgraded');
  await tabs.pass(1000);
  creator.leave();
  await ann.continueAlone();
  await creator.open();
  await ann.open();
  await tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
  await creator.open();
  await tabs.until(async () => (await creator.group.listCopies()).length > 0, 'the copy');
  expect(await tabs.outcome(creator.group.listCopies())).toMatchObject([{ commands: ['last'], isComplete: false }]);

  await creator.open(next);
  const copies = await tabs.outcome(creator.group.listCopies());
  expect(copies).toMatchObject([{ commands: ['last', 'upgraded'], isComplete: true }]);
});
