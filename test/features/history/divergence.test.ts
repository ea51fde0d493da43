/** The history protects a state that has given way to the group's. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import { unsealed } from '../../released/unsealed.ts';
import { collectWarnings } from '../../warnings.ts';
import { type Disk, openTabs, today, withoutOption } from './browser-tabs.ts';
import { type Edit, type Page, rules } from './notes.ts';

/** Has the name and version of `notes`, but writes `friday` in capitals, which leaves the size as it is. */
const otherRules: typeof rules = {
  ...rules,
  apply: (state, edit: Edit) => rules.apply(state, edit === 'friday' ? 'FRIDAY' : edit),
};
const elsewhere = defineMachine(otherRules);

async function protectedStates(disk: Disk, { group }: Page): Promise<unknown[]> {
  await group.history.list();
  const records = (await disk.records()).filter(({ isBeforeReplay }) => isBeforeReplay);
  const entries = (await group.history.list()).filter(({ at }) => records.some((record) => record.at === at));
  return Promise.all(entries.map((entry) => group.history.read(entry)));
}

test('C32 a tab protects its frozen state, also if another tab has stored the group’s for that entry', async () => {
  collectWarnings();
  // Only a vote takes a state away from a tab that has written nothing.
  const machines = [rules, otherRules].map((each) => unsealed(defineMachine(each)));
  const { cluster, disk, a, b } = await openTabs([today, today], { machines });
  await a.propose('tuesday');
  await cluster.advance(3000);
  await a.propose('friday');
  await a.group.history.list();
  await cluster.advance(5000);
  expect(b.group.status().member.halted?.code).toBe('DIVERGED');
  expect(await protectedStates(disk, a)).toContainEqual(['tuesday', 'FRIDAY']);
});

test('C32 the next page with a history protects the state that a page without one has lost in a replay', async () => {
  collectWarnings();
  const { cluster, disk, a, edit } = await openTabs([today, withoutOption], { members: 1, tabs: 1 });
  await edit(a, 'tuesday', 'friday');
  await a.reload({ machine: elsewhere });
  await cluster.wait(a.group.acceptReplay());
  await cluster.advance(3000);
  await a.reload({ machine: elsewhere });
  expect(a.group.status().member.replayDifference).toBeUndefined();
  expect(await protectedStates(disk, a)).toEqual([['tuesday', 'friday']]);
});
