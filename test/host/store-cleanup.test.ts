/** When an open group deletes the stores that no member uses. */
import { expect, test } from 'vitest';
import { forceNewGeneration } from '../../src/features/recovery/new-generation.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { outboxStore } from '../../src/storage/cross-tab-database.ts';
import { otherGroup, record } from '../storage/fixtures.ts';
import { writeText } from '../storage/text-state.ts';
import { TestBrowser } from './browser.ts';
import { list, signalingUrl, Tabs } from './tabs.ts';

async function start() {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  // Like IndexedDB, which leaves a replaced store to the open group.
  const database = Object.assign(browser.database, { isCrossTab: true as const });
  const others = { count: 0 };
  const open = (tab: number) => browser.open(tab, { isOnlyHost: () => Promise.resolve(others.count === 0) });
  const group = await tabs.opened(open(0).create(list, signalingUrl));
  await tabs.outcome(group.propose('a'));
  const invite = decodeInvite(group.invite);
  const join = (tab: number) => tabs.outcome(open(tab).join(list, invite));
  return { tabs, database, group, others, join };
}

test.each(['this release', 'an earlier release'])('deletes the store that %s has replaced', async (release) => {
  const { tabs, database, group, join } = await start();
  group.close();
  await tabs.pass(100);
  const stored = (await database.group(group.id)) ?? expect.unreachable();
  await forceNewGeneration(database, stored, (length) => crypto.getRandomValues(new Uint8Array(length)));
  expect(await database.storeIds()).toContain(group.id);
  if (release === 'an earlier release') await database.updateGroup(group.id, { spareStores: undefined });
  const reopened = await join(1);
  await tabs.pass(100);
  // Only a tab that opens during the recovery can still be reading it.
  expect((await database.storeIds()).includes(group.id)).toBe(release === 'this release');
  await tabs.pass(5000);
  const remaining = [outboxStore(group.id, 1), (await database.group(group.id))?.store];
  expect(new Set(await database.storeIds())).toEqual(new Set(remaining));
  await tabs.outcome(reopened.propose('b'));
  expect(reopened.state).toEqual(['a', 'b']);
});

test.each([
  ['deletes a store that a crash has left without a record', 'nothing', false],
  ['keeps a store without a record while another tab may be writing it', 'tab', true],
  ['keeps a store that gets its record after it was found', 'record', true],
] as const)('D20 %s', async (_, change, stays) => {
  const { tabs, database, others } = await start();
  await writeText(database, otherGroup, 'text');
  const storeIds = database.storeIds.bind(database);
  let hasLooked = false;
  database.storeIds = () => storeIds().finally(() => (hasLooked = true));
  await tabs.until(() => hasLooked, 'the search');
  if (change === 'tab') others.count = 1;
  if (change === 'record') await database.addGroup(record(otherGroup));
  await tabs.pass(10_000);
  expect((await storeIds()).includes(otherGroup)).toBe(stays);
});
