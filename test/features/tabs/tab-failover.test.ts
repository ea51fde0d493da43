/** When a tab must not take the store lock, give it up, or send another tab's outbox. */
import { expect, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/reducer.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const definition = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
};
const newer = defineMachine({ ...definition, version: 2, previous: list });
const options = { outbox: true };

async function start() {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const host = browser.open(0);
  const primary = await tabs.opened(host.create(list, signalingUrl));
  await tabs.outcome(primary.propose('first'));
  return { tabs, browser, host, primary };
}

async function store(tabs: Tabs, group: List): Promise<void> {
  group.propose('left', { timeoutMs: Infinity }).catch(() => undefined);
  await tabs.until(() => group.pending[0]?.isPersisted === true, 'the command to be stored');
}

test('a primary tab that enters the back-forward cache does not take its lock back', async () => {
  const { tabs, browser, host, primary } = await start();
  host.pause();
  await tabs.pass(100);
  expect(browser.locks.held).toBe(0);
  host.resume();
  expect(await tabs.outcome(primary.propose('back'))).toBe(2);
});

test('a secondary tab that returns from the back-forward cache leaves the store to the primary tab', async () => {
  const { tabs, browser, primary } = await start();
  const host = browser.open(1);
  const secondary = await tabs.outcome(host.join(list, primary.invite));
  const ids = [primary.memberId, secondary.memberId];
  host.pause();
  await tabs.pass(100);
  host.resume();
  expect(await tabs.outcome(secondary.propose('back'))).toBe(2);
  expect([primary.memberId, secondary.memberId]).toEqual(ids);
});

test('the primary tab keeps its store when another browser with a newer machine connects', async () => {
  const { tabs, browser, primary } = await start();
  const reopened = vi.spyOn(browser.database, 'storage');
  await tabs.outcome(tabs.open(5).join(newer, primary.invite));
  await tabs.until(() => primary.members.list.length === 2, 'the other browser to join');
  expect(reopened).not.toHaveBeenCalled();
});

test('the primary tab yields only once to a newer tab that never takes the lock', async () => {
  const { tabs, browser, primary } = await start();
  const { database } = browser;
  const locks = browser.locks.of(browser.clockOf(2));
  vi.spyOn(locks, 'waitFor').mockResolvedValue(null);
  const reopened = vi.spyOn(database, 'storage');
  await tabs.outcome(
    browser.open(1, { shared: { database, locks, durability: 'strict' } }).join(newer, primary.invite),
  );
  await tabs.pass(500);
  expect(reopened).toHaveBeenCalledOnce();
  expect(await tabs.outcome(primary.propose('second'))).toBe(2);
});

test('a tab with older code leaves the outbox of a newer machine version for a newer tab', async () => {
  const { tabs, browser, primary } = await start();
  const host = browser.open(1);
  const closing = await tabs.outcome(host.join(newer, primary.invite, options));
  await store(tabs, closing);
  host.close();
  await tabs.pass(3000);
  expect(primary.pending).toEqual([]);
  const reopened = await tabs.outcome(browser.open(2).join(newer, primary.invite, options));
  await tabs.outcome(reopened.upgrade());
  await tabs.until(() => reopened.state.includes('left'), 'the delivery');
});

test("the primary tab delivers a closed tab's outbox in a group with access control", async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const database = new MemoryDatabase(await makeIdentity());
  const machine = defineMachine({ ...definition, may: 'editor' });
  const primary = await tabs.opened(browser.openOn(database, 0).create(machine, signalingUrl));
  await tabs.outcome(primary.propose('first'));
  const host = browser.openOn(database, 1);
  const closing = await tabs.outcome(host.join(machine, primary.invite, options));
  tabs.delayMs = 5000;
  await store(tabs, closing);
  host.close();
  tabs.network.disconnect(browser.linkId(0), browser.linkId(1));
  await tabs.until(async () => (await database.outboxes(primary.id)).length === 0, 'the delivery', 50);
  expect(primary.state).toEqual(['first', 'left']);
});
