/** D12: every tab of a browser reports the durability of the tab that writes the log. */
import { expect, test } from 'vitest';
import { TestBrowser } from '../../host/browser.ts';
import { type List, list, signalingUrl, Tabs } from '../../host/tabs.ts';

const durabilityOf = (group: List): string => group.status().member.durability;

async function openTabs(...levels: readonly ('strict' | 'relaxed')[]) {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const groups: List[] = [];
  for (const [number, durability] of levels.entries()) {
    const shared = { database: browser.database, durability, locks: browser.locks.of(browser.clockOf(number)) };
    const host = tabs.hostOn(browser.database, browser.linkId(number), { shared });
    const [first] = groups;
    groups.push(await tabs.outcome(first ? host.join(list, first.invite) : host.create(list, signalingUrl)));
  }
  return { tabs, browser, groups };
}

test('D12 a relaxed secondary tab reports strict durability while the primary tab is strict', async () => {
  const { groups } = await openTabs('strict', 'relaxed');
  expect(groups.slice(1).map(durabilityOf)).toEqual(['strict']);
});

test('D12 a secondary tab reports relaxed durability once a relaxed tab has taken over', async () => {
  const { tabs, groups } = await openTabs('strict', 'relaxed', 'relaxed');
  groups[0]?.close();
  await tabs.until(() => groups.slice(2).every((group) => durabilityOf(group) === 'relaxed'), 'the new level');
  expect(groups[1]?.memberId).toBe(groups[0]?.memberId);
});

test('D12 a strict tab preempts a relaxed tab that got the lock first', async () => {
  const { tabs, groups } = await openTabs('strict', 'relaxed', 'strict');
  const member = groups[0]?.memberId;
  groups[0]?.close();
  await tabs.until(
    () => groups[2]?.memberId === member && groups[1]?.memberId !== member,
    'the strict tab to take over',
  );
  await tabs.until(() => groups.slice(1, 2).every((group) => durabilityOf(group) === 'strict'), 'the new level');
  for (const group of groups.slice(1)) await tabs.outcome(group.propose('x'));
  expect(groups[2]?.state).toEqual(['x', 'x']);
});

test('D12 a strict tab preempts a relaxed primary tab without waiting for a link to it', async () => {
  const { tabs, browser, groups } = await openTabs('relaxed');
  const { invite, memberId } = groups[0] ?? expect.fail();
  tabs.delayMs = 60_000;
  const strict = await tabs.outcome(browser.open(1).join(list, invite));
  await tabs.pass(1000);
  expect(strict.memberId).toBe(memberId);
});
