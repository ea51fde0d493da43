/** When a tab must not take the store lock, give it up, or send another tab's outbox. */
import { expect, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { outboxStore } from '../../../src/storage/cross-tab-database.ts';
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
  expect(reopened.mock.calls.filter(([id]) => id !== outboxStore(primary.id, 2))).toHaveLength(1);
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

/** Opens a tab that has no link yet, and stores a command in its outbox. */
async function openWithOutbox({ tabs, browser, primary }: Awaited<ReturnType<typeof start>>, number: number) {
  tabs.delayMs = 60_000;
  const host = browser.open(number);
  await store(tabs, await tabs.outcome(host.join(list, primary.invite, options), 50));
  return host;
}

test("a tab that takes over delivers a closed tab's outbox, but leaves that of an open tab", async () => {
  const scene = await start();
  const { tabs, browser, host, primary } = scene;
  const next = await tabs.outcome(browser.open(1).join(list, primary.invite));
  const closing = await openWithOutbox(scene, 2);
  await openWithOutbox(scene, 3);
  host.close();
  closing.close();
  await tabs.until(() => next.state.length > 1, 'the delivery', 50);
  expect(next.state).toEqual(['first', 'left']);
});

test('a tab that takes over keeps watching the outbox of a tab that closes without a link', async () => {
  const scene = await start();
  const { tabs, browser, host, primary } = scene;
  const next = await tabs.outcome(browser.open(1).join(list, primary.invite));
  const closing = await openWithOutbox(scene, 2);
  host.close();
  await tabs.until(() => next.memberId === primary.memberId, 'the takeover');
  await tabs.pass(100);
  closing.close();
  await tabs.pass(3000);
  expect(next.state).toEqual(['first', 'left']);
});

test("a tab that closes while it opens a closed tab's outbox releases that outbox", async () => {
  const scene = await start();
  const { tabs, browser, host, primary } = scene;
  const next = await tabs.outcome(browser.open(1).join(list, primary.invite));
  const closing = await openWithOutbox(scene, 2);
  const { database } = browser;
  const open = database.storage.bind(database);
  vi.spyOn(database, 'storage').mockImplementation((id) => {
    if (id === outboxStore(primary.id, 3)) next.close();
    return open(id);
  });
  closing.close();
  host.close();
  await tabs.until(() => next.status().stopped !== null, 'the tab to close');
  await tabs.pass(100);
  expect(browser.locks.held).toBe(0);
});

test("a closed tab's change of `minDurableCopies` is not taken for a command of a newer version", async () => {
  const { tabs, browser, host, primary } = await start();
  const next = await tabs.outcome(browser.open(1).join(list, primary.invite));
  tabs.delayMs = 60_000;
  const closing = await tabs.outcome(browser.open(2).join(list, primary.invite, options), 50);
  closing.setMinDurableCopies(0, { timeoutMs: Infinity }).catch(() => undefined);
  await store(tabs, closing);
  closing.close();
  host.close();
  await tabs.pass(3000);
  expect(next.state).toEqual(['first', 'left']);
});

test("I3 a tab stops sending a closed tab's outbox when it abandons its store", async () => {
  const scene = await start();
  const { tabs, browser, host, primary } = scene;
  const nextHost = browser.open(1);
  const next = await tabs.outcome(nextHost.join(list, primary.invite));
  const closing = await openWithOutbox(scene, 2);
  host.close();
  await tabs.until(() => next.memberId === primary.memberId, 'the takeover');
  const { replicas } = nextHost.internals().groups.get(next.id) ?? expect.fail();
  // Delay the replacement, so that the abandoned store's replica keeps the links.
  replicas.transitions.run(() => new Promise(() => undefined));
  replicas.abandonStore(replicas.networked);
  closing.close();
  await tabs.pass(3000);
  expect(next.optimistic).toEqual(['first']);
  expect(await browser.database.outboxes(next.id)).toHaveLength(1);
});

test('a primary tab that is suspended while it steps down leaves the lock to others', async () => {
  const { tabs, browser, host, primary } = await start();
  const { replicas } = host.internals().groups.get(primary.id) ?? expect.fail();
  const startSecondary = replicas.startSecondary.bind(replicas);
  vi.spyOn(replicas, 'startSecondary').mockImplementationOnce(() => startSecondary().then(() => host.pause()));
  const other = await tabs.outcome(browser.open(1).join(newer, primary.invite));
  await tabs.until(() => replicas.transitions.isSuspended, 'the suspension');
  other.close();
  await tabs.pass(100);
  expect(browser.locks.held).toBe(0);
});
