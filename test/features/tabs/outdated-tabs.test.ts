/** The tabs of a browser whose store is a clone, or belongs to a generation before a recovery. */
import { expect, test } from 'vitest';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';

test('I3 a secondary tab does not serve the log of an outdated store to other replicas', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const host = browser.open(0);
  const created = await tabs.opened(host.create(list, signalingUrl));
  await tabs.outcome(created.propose('outdated'));
  host.close();
  await tabs.until(() => browser.locks.held === 0, 'the store to be closed');
  await browser.database.updateGroup(created.id, { isCopy: true });
  const invite = decodeInvite(created.invite);
  await tabs.outcome(browser.open(1).join(list, invite));
  const secondary = await tabs.outcome(browser.open(2).join(list, invite));
  const newcomer = await tabs.opened(tabs.open(1).join(list, invite));
  const end = tabs.clock.now() + 15_000;
  await tabs.until(() => tabs.clock.now() >= end, 'the newcomer to ask each tab');
  expect(secondary.state).toEqual(['outdated']);
  expect(newcomer.state).toEqual([]);
});
