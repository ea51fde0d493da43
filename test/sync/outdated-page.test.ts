/** A form that its user completes after an upgrade has halted the page. */
import { expect, test } from 'vitest';
import { listed, secondRules as rules, TrackedTabs } from './tracked-tabs.ts';

async function haltedTab(hasTable = true) {
  const world = await TrackedTabs.start();
  world.hasTable = hasTable;
  const tab = await world.open();
  await world.reloadOrganizer(rules);
  await world.time.outcome(world.organizer.upgrade());
  await world.time.until(() => tab.sync.getSnapshot().state === 'blocked', 'the halt');
  return { world, tab };
}

test('a halted page keeps a change, and two updated tabs send it once', async () => {
  const { world, tab } = await haltedTab();
  expect(tab.sync.submit('Ann')).toEqual({});
  expect(tab.sync.submit('Ben', { expiresInMs: 60_000 }).error?.code).toBe('UPGRADE_REQUIRED');
  await world.untilListed(tab, 'Ann');
  await world.untilSaved(await world.reload(tab, { rules }), await world.open({ rules }));
  expect(world.organizer.state.names).toEqual(['Ann']);
});

test('the updated page lists that change if the state refuses it', async () => {
  const { world, tab } = await haltedTab();
  tab.sync.submit('Ann');
  await world.untilListed(tab, 'Ann');
  await world.time.outcome(world.organizer.propose('close'));
  const updated = await world.reload(tab, { rules });
  await world.time.until(() => listed(updated)[0]?.kind === 'refused', 'the refusal');
  expect(listed(updated)).toMatchObject([{ quote: 'Ann', text: 'Not saved: the list is closed' }]);
});

test('a halted page refuses a change that would not survive its reload', async () => {
  const { tab } = await haltedTab(false);
  expect(tab.sync.submit('Ann').error?.code).toBe('UPGRADE_REQUIRED');
});
