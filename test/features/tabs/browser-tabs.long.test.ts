/**
 * The tabs of a browser act as one group member. The primary tab runs the member, and a secondary tab takes over when
 * the primary tab closes.
 */
import { expect, test } from 'vitest';
import { forgetUnused } from '../../../src/host/forget-unused.ts';
import type { Host } from '../../../src/host/host.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { corruptGroupError } from '../../../src/storage/record-storage.ts';
import type { Storage } from '../../../src/storage/storage.ts';
import { TestBrowser } from '../../host/browser.ts';
import { hostId, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

interface Scene {
  readonly tabs: Tabs;
  readonly browser: TestBrowser;
  readonly hosts: readonly Host[];
  readonly groups: readonly List[];
}

/** Opens a group in `count` tabs of one browser. The first tab is the primary tab. */
async function open(count: number, options: { outbox?: boolean } = {}): Promise<Scene> {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const hosts = Array.from({ length: count }, (_, tab) => browser.open(tab));
  const [first, ...others] = hosts as [Host, ...Host[]];
  const created = await tabs.opened(first.create(list, signalingUrl, options));
  const groups = [created];
  for (const host of others) groups.push(await tabs.outcome(host.join(list, decodeInvite(created.invite), options)));
  return { tabs, browser, hosts, groups };
}

const running = (group: List): boolean => group.status().phase === 'running' && group.status().quorum.reached;

test('three tabs of a browser are one member, and each proposes, reads and sees the state', async () => {
  const { tabs, groups } = await open(3);
  await tabs.until(() => groups.every(running), 'all to run');
  for (const [i, group] of groups.entries()) expect(await tabs.outcome(group.propose(`tab ${i}`))).toBe(i + 1);
  for (const group of groups) {
    expect((await tabs.outcome(group.read())).value).toEqual(['tab 0', 'tab 1', 'tab 2']);
    expect(group.members.list).toEqual([{ id: groups[0]?.memberId, kind: 'voter' }]);
  }
  expect(new Set(groups.map(({ memberId }) => memberId)).size).toBe(3);
});

test('ten tabs that open an invite in the same instant are one member', async () => {
  const tabs = new Tabs();
  const elsewhere = await tabs.opened(tabs.open(5).create(list, signalingUrl));
  const browser = new TestBrowser(tabs, 0);
  const invite = decodeInvite(elsewhere.invite);
  const groups = await tabs.outcome(
    Promise.all(Array.from({ length: 10 }, (_, tab) => browser.open(tab).join(list, invite))),
  );
  await tabs.until(() => groups.every(running), 'all to run');
  await tabs.outcome(Promise.all(groups.map((group, tab) => group.propose(`tab ${tab}`))));
  expect(elsewhere.state).toHaveLength(10);
  expect(elsewhere.members.list).toHaveLength(2);
});

test('a newly opened tab immediately shows the state that the browser has stored', async () => {
  const { tabs, browser, groups } = await open(1);
  const [first] = groups as [List];
  await tabs.outcome(first.propose('x'));
  await tabs.outcome(first.propose('y'));
  const host = browser.open(1);
  const [record] = await host.groups();
  if (record === undefined) throw new Error('the group is not stored');
  const second = await tabs.outcome(host.open(list, record));
  expect(second.state).toEqual(['x', 'y']);
});

test('a secondary tab takes over under the same member id when the primary tab closes', async () => {
  const { tabs, hosts, groups } = await open(3);
  const [first, second, third] = groups as [List, List, List];
  const { memberId } = first;
  await tabs.until(() => groups.every(running), 'all to run');
  await tabs.outcome(first.propose('before'));
  const seen: string[][] = [];
  second.subscribe((state) => seen.push(state));
  hosts[0]?.close();
  const late = [second.propose('second'), third.propose('third')];
  await tabs.outcome(Promise.all(late));
  await tabs.until(() => [second, third].every(({ state }) => state.length === 3), 'both to agree');
  expect(second.state).toEqual(third.state);
  expect([...second.state].sort()).toEqual(['before', 'second', 'third']);
  expect([second.memberId, third.memberId]).toContain(memberId);
  expect(second.members.list).toEqual([{ id: memberId, kind: 'voter' }]);
  // The state was never rolled back.
  const lengths = seen.map(({ length }) => length);
  expect(lengths).toEqual([...lengths].sort((a, b) => a - b));
});

test('a read that is pending while its tab becomes the primary tab completes', async () => {
  const { tabs, hosts, groups } = await open(2);
  const [first, second] = groups as [List, List];
  await tabs.until(() => groups.every(running), 'all to run');
  await tabs.outcome(first.propose('x'));
  hosts[0]?.close();
  expect((await tabs.outcome(second.read())).value).toEqual(['x']);
});

test('a frozen primary tab becomes a secondary tab after a takeover, and its commands are applied exactly once', async () => {
  const { tabs, browser, groups } = await open(2);
  const [first, second] = groups as [List, List];
  const { memberId } = first;
  await tabs.until(() => groups.every(running), 'all to run');
  await tabs.outcome(first.propose('x'));
  const [silent] = browser.tabs as [(typeof browser.tabs)[number]];
  silent.freeze();
  await tabs.until(() => second.memberId === memberId, 'the other tab to take over');
  // The frozen tab does not know that it lost the lock until it tries to write.
  const late = first.propose('late');
  expect(await tabs.outcome(second.propose('y'))).toBeGreaterThan(1);
  await tabs.outcome(late);
  silent.thaw();
  await tabs.until(() => groups.every(({ state }) => state.length === 3), 'both to agree');
  expect(first.state).toEqual(second.state);
  expect([...first.state].sort()).toEqual(['late', 'x', 'y']);
  expect(first.status().stopped).toBeNull();
  expect(first.memberId).not.toBe(memberId);
});

test('a takeover between the tabs of one browser does not change the configuration of a two-browser group', async () => {
  const { tabs, hosts, groups } = await open(2);
  const [first, second] = groups as [List, List];
  const elsewhere = await tabs.outcome(tabs.open(5).join(list, decodeInvite(first.invite), { autopilot: false }));
  await tabs.until(() => [...groups, elsewhere].every(running), 'all to run');
  await tabs.until(() => elsewhere.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two voters');
  const { version } = elsewhere.members;
  hosts[0]?.close();
  expect(await tabs.outcome(second.propose('x'))).toBe(1);
  expect(await tabs.outcome(elsewhere.propose('y'))).toBe(2);
  await tabs.until(() => second.state.length === 2, 'the tab to follow');
  await tabs.pass(5000);
  expect(elsewhere.members.version).toBe(version);
});

test('F4 a secondary tab of a read-only browser pulls entries from its primary tab', async () => {
  const tabs = new Tabs();
  const writer = await tabs.opened(tabs.open(5).create(list, signalingUrl));
  const browser = new TestBrowser(tabs, 0);
  const hosts = [browser.open(0), browser.open(1)];
  const groups: List[] = [];
  for (const host of hosts) groups.push(await tabs.outcome(host.join(list, decodeInvite(writer.readOnlyInvite))));
  const [, second] = groups as [List, List];
  await tabs.until(() => groups.every(running), 'both to run');
  // The secondary tab loses its link to the writer; the primary tab stays connected.
  tabs.network.disconnect(hostId(5), browser.linkId(1));
  await tabs.outcome(writer.propose('x'));
  await tabs.until(() => second.state.length === 1, 'the tab to be fed');
  expect((await tabs.outcome(second.read())).value).toEqual(['x']);
});

test('a page restored from the back-forward cache becomes a secondary tab, and its pending command completes', async () => {
  const { tabs, hosts, groups } = await open(2);
  const [[host], [first, second]] = [hosts, groups] as [[Host], [List, List]];
  const { memberId } = first;
  await tabs.until(() => groups.every(running), 'all to run');
  await tabs.outcome(first.propose('before'));
  for (const [i, group] of groups.entries()) group.presence.set(`tab ${i}`);
  await tabs.until(() => second.presence.others.length === 1, 'the presence');
  const late = first.propose('under way');
  host.pause();
  await tabs.until(() => second.memberId === memberId && second.presence.others.length === 0, 'the other to take over');
  await tabs.outcome(second.propose('meanwhile'));
  host.resume();
  const waiting = first.propose('after');
  expect(await tabs.outcome(late)).toBeGreaterThan(1);
  expect(await tabs.outcome(waiting)).toBe(4);
  await tabs.until(() => second.state.length === 4, 'the other to follow');
  expect(second.state).toEqual(first.state);
  await tabs.until(() => second.presence.others.length === 1, 'the presence to come back');
  expect(first.memberId).not.toBe(memberId);
});

test('a page restored from the back-forward cache becomes the primary tab if no other tab holds the lock', async () => {
  const { tabs, browser, hosts, groups } = await open(1, { outbox: true });
  const [[host], [first]] = [hosts, groups] as [[Host], [List]];
  const { memberId } = first;
  await tabs.outcome(first.propose('x'));
  for (let time = 0; time < 3; time++) {
    await tabs.until(async () => (await browser.database.outboxes(first.id)).length === 0, 'the outbox to be empty');
    host.pause();
    // A page that holds locks is not cached.
    await tabs.until(() => browser.locks.held === 0, 'the locks to be released without time passing', 0);
    host.resume();
    await tabs.outcome(first.propose(`y${time}`));
    await tabs.until(() => first.memberId === memberId, 'it to take over');
  }
  expect(first.state).toEqual(['x', 'y0', 'y1', 'y2']);
  await keep(tabs, first, 'kept');
});

test('a tab does not acquire the lock while its page is in the back-forward cache', async () => {
  const { tabs, browser, hosts, groups } = await open(2);
  const [[running, waiting], [, second]] = [hosts, groups] as [[Host, Host], [List, List]];
  waiting.pause();
  running.close();
  await tabs.until(() => browser.locks.held === 0, 'the locks to be released without time passing', 0);
  waiting.resume();
  expect(await tabs.outcome(second.propose('back'))).toBe(1);
});

test('the tab with the newest machine version becomes the primary tab', async () => {
  const { tabs, browser, groups } = await open(2);
  const [first, second] = groups as [List, List];
  const { memberId } = first;
  const newer = defineMachine({
    name: 'list',
    version: 2,
    initial: [] as string[],
    migrate: (state: unknown) => state as string[],
    apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
  });
  const third = await tabs.outcome(browser.open(2).join(newer, decodeInvite(first.invite)));
  await tabs.until(() => third.memberId === memberId, 'the newest to run the member');
  await tabs.outcome(third.upgrade());
  expect(await tabs.outcome(third.propose('x'))).toBe(1);
  await tabs.until(() => [first, second].every((old) => old.status().member.halted !== null), 'the others to say so');
  expect(first.status().member.halted).toMatchObject({ code: 'UPGRADE_REQUIRED' });
});

test('a runInOneTab job runs in one tab across all browsers, and moves when that tab closes', async () => {
  const { tabs, hosts, groups } = await open(2);
  const [first] = groups as [List];
  const elsewhere = tabs.open(5);
  const all = [...groups, await tabs.outcome(elsewhere.join(list, decodeInvite(first.invite)))];
  const running = new Set<number>();
  const fences: number[] = [];
  for (const [i, group] of all.entries()) {
    group.runInOneTab(({ signal, fence }) => {
      expect(running.size).toBe(0);
      running.add(i);
      fences.push(fence);
      signal.addEventListener('abort', () => running.delete(i));
    });
  }
  await tabs.until(() => running.size === 1, 'the job');
  const [runner = 0] = running;
  const before = fences.length;
  (runner === 2 ? elsewhere : hosts[runner])?.close();
  await tabs.until(() => fences.length > before && running.size === 1, 'the job to move');
  expect(running).not.toContain(runner);
  expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b));
});

test('stored groups are listed by name, and forgetUnused deletes only closed groups that another browser also has', async () => {
  const { tabs, browser, groups } = await open(2);
  const [first, second] = groups as [List, List];
  await second.rename('Groceries');
  const host = browser.open(2);
  const [record] = await host.groups();
  if (record === undefined) throw new Error('the group is not stored');
  expect(record).toMatchObject({ name: 'Groceries', usedAt: expect.any(Number) as number });
  expect(await host.waiting(record)).toBe(0);
  const later = tabs.clock.wallTime() + 1000;
  // The group is open, and no other browser has a replica.
  expect(await forgetUnused(host, later)).toEqual([]);
  const elsewhere = await tabs.outcome(tabs.open(5).join(list, decodeInvite(first.invite)));
  await tabs.until(() => running(elsewhere), 'another browser to have it');
  await tabs.pass(61_000);
  await tabs.until(async () => {
    const [stored] = await host.groups();
    return Object.values(stored?.seen ?? {}).some(({ isSameBrowser }) => !isSameBrowser);
  }, 'the sighting to be stored');
  expect(await forgetUnused(host, later)).toEqual([]);
  for (const group of groups) group.close();
  expect(await forgetUnused(host, later)).toMatchObject([{ name: 'Groceries' }]);
  expect(await host.groups()).toEqual([]);
});

test('a secondary tab can force-recover a group that has lost its quorum', async () => {
  const { tabs, browser, groups } = await offline();
  const [first, second] = groups as [List, List];
  await tabs.outcome(second.recover({ acceptDataLoss: true }));
  await tabs.until(() => groups.every((group) => group.status().stopped !== null), 'both to stop');
  expect(groups.map((group) => group.status().stopped?.code)).toEqual(['RECOVERED', 'RECOVERED']);
  const again = await tabs.outcome(browser.open(2).join(list, decodeInvite(first.invite)));
  expect(await tabs.outcome(again.propose('on we go'))).toBe(1);
});

test('a tab keeps its presence id when the primary tab closes', async () => {
  const { tabs, hosts, groups } = await open(3);
  const [, second, third] = groups as [List, List, List];
  await tabs.until(() => groups.every(running), 'all to run');
  second.presence.set('second');
  third.presence.set('third');
  await tabs.until(() => third.presence.others.length === 1, 'the value');
  const [before] = third.presence.others;
  const left: unknown[] = [];
  third.presence.on('leave', (one) => left.push(one));
  hosts[0]?.close();
  await tabs.outcome(third.propose('x'));
  await tabs.pass(5000);
  expect(third.presence.others).toEqual([before]);
  expect(left).toEqual([]);
});

/** Creates a two-tab browser that cannot commit, because the other two voters are offline. */
async function offline(): Promise<Scene & { readonly comeBack: () => Promise<List> }> {
  const scene = await open(2, { outbox: true });
  const { tabs, groups } = scene;
  const [first] = groups as [List];
  const invite = decodeInvite(first.invite);
  const others = [tabs.open(5), tabs.open(6)];
  for (const host of others) await tabs.outcome(host.join(list, invite));
  await tabs.until(() => first.members.list.filter(({ kind }) => kind === 'voter').length === 3, 'three voters');
  // Disconnect the voters first: after a graceful shutdown they would be demoted.
  for (const number of [5, 6])
    for (const tab of [0, 1]) tabs.network.disconnect(hostId(number), scene.browser.linkId(tab));
  for (const host of others) host.close();
  await tabs.until(() => groups.every((group) => !group.status().quorum.reached), 'the loss');
  return { ...scene, comeBack: () => tabs.outcome(tabs.open(5).join(list, invite)) };
}

async function keep(tabs: Tabs, group: List, ...commands: readonly string[]): Promise<void> {
  for (const command of commands) group.propose(command, { timeoutMs: Infinity }).catch(() => undefined);
  await tabs.until(() => group.pending.every(({ isPersisted }) => isPersisted), 'them to be kept');
}

test('one reopened tab shows and delivers the outboxes of several closed tabs', async () => {
  const { tabs, browser, hosts, groups, comeBack } = await offline();
  const [first, second] = groups as [List, List];
  await keep(tabs, first, 'one');
  await keep(tabs, second, 'two', 'three');
  await keep(tabs, first, 'four');
  for (const host of hosts) host.close();

  const again = browser.open(2);
  const [record] = await again.groups();
  if (record === undefined) throw new Error('the group is not stored');
  const group = await tabs.outcome(again.open(list, record, { outbox: true }));
  const all = ['one', 'two', 'three', 'four'];
  expect(group.optimistic).toEqual(all);
  expect(group.pending.map(({ command }) => command)).toEqual(all);
  expect(group.restored.map(({ command }) => command)).toEqual(all);
  const other = await comeBack();
  await tabs.until(() => other.state.length === 4 && group.state.length === 4, 'both to have them');
  const place = (command: string): number => other.state.indexOf(command);
  expect(place('one')).toBeLessThan(place('four'));
  expect(place('two')).toBeLessThan(place('three'));
  await tabs.outcome(Promise.all(group.restored.map(({ settled }) => settled)));
  expect(group.pending).toEqual([]);
  await tabs.pass(10_000);
  expect(other.state).toHaveLength(4);
  await tabs.until(() => browser.locks.held === 2, 'the outbox of the closed tab to be free');
  expect(await browser.database.outboxes(group.id)).toEqual([]);
});

test('the outboxes of several closed tabs are delivered after another browser has recovered the group', async () => {
  const { tabs, browser, hosts, groups, comeBack } = await offline();
  const [first, second] = groups as [List, List];
  await keep(tabs, first, 'one');
  await keep(tabs, second, 'two');
  for (const host of hosts) host.close();
  await tabs.outcome((await comeBack()).recover({ acceptDataLoss: true }));
  const recovered = await comeBack();

  const host = browser.open(2);
  const reopen = (): Promise<List> => tabs.outcome(host.join(list, decodeInvite(first.invite), { outbox: true }));
  const outdated = await reopen();
  await tabs.until(() => outdated.status().stopped?.code === 'RECOVERED', 'the old member to stop');
  const group = await reopen();
  await tabs.until(() => recovered.state.length === 2 && group.pending.length === 0, 'both commands');
  expect([...recovered.state].sort()).toEqual(['one', 'two']);
  const results = await tabs.outcome(Promise.all(group.restored.map(({ settled }) => settled)));
  expect(results).toHaveLength(2);
});

test('the primary tab delivers the outbox of a closed tab', async () => {
  const { tabs, hosts, groups, comeBack } = await offline();
  const [first, second] = groups as [List, List];
  await keep(tabs, second, 'one', 'two');
  hosts[1]?.close();
  await tabs.until(() => first.optimistic.length === 2, 'the open tab to show them');
  const other = await comeBack();
  await tabs.until(() => other.state.length === 2 && first.state.length === 2, 'both to have them');
  expect(first.state).toEqual(['one', 'two']);
});

test('the primary tab delivers the outbox of a tab that has closed before they were linked', async () => {
  const { tabs, browser, groups } = await open(1, { outbox: true });
  const [first] = groups as [List];
  tabs.delayMs = 5000;
  const host = browser.open(1);
  const second = await tabs.outcome(host.join(list, decodeInvite(first.invite), { outbox: true }));
  await keep(tabs, second, 'one', 'two');
  host.close();
  expect(first.state).toEqual([]);
  await tabs.until(() => first.state.length === 2, 'the delivery', 50);
  expect(first.state).toEqual(['one', 'two']);
});

test('a tab that closes at any point during a takeover leaves no lock held and no store open', async () => {
  const { tabs, browser, hosts, groups } = await offline();
  const [[host, closed], [first, second]] = [hosts, groups] as [[Host, Host], [List, List]];
  await keep(tabs, second, 'one', 'two');
  closed.close();
  const { database, locks } = browser;
  const stores = new Set<Storage>();
  const open = database.storage.bind(database);
  database.storage = (store) => {
    const storage = open(store);
    const close = storage.close.bind(storage);
    stores.add(storage);
    storage.close = () => {
      stores.delete(storage);
      close();
    };
    return storage;
  };
  for (let moment = 0; moment < 20; moment++) {
    await tabs.until(() => first.optimistic.length === 2, 'the first tab to send what the closed one has left');
    const next = browser.open(2);
    const [record] = await next.groups();
    await tabs.outcome(next.open(list, record ?? expect.fail()));
    host.pause();
    await tabs.pass(1);
    for (let turn = 0; turn < moment; turn++) {
      await Promise.resolve();
      tabs.clock.pass(0);
    }
    next.close();
    await new Promise(setImmediate);
    expect([locks.held, stores.size], `moment ${moment}`).toEqual([0, 0]);
    host.resume();
  }
});

test.each([
  ['looked for the member', 1],
  ['loaded the member', 2],
])('a page that was suspended while it %s does not preempt the tab that took over meanwhile', async (_, frozenAt) => {
  const { tabs, browser, hosts, groups } = await open(3);
  const [[host, frozen], [first, second, third]] = [hosts, groups] as [[Host, Host], [List, List, List]];
  const { memberId } = first;
  const { database } = browser;
  await tabs.outcome(tabs.open(5).join(list, decodeInvite(first.invite)));
  await tabs.until(() => first.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two voters');
  const read = database.group.bind(database);
  let reads = 0;
  let thaw = (): void => undefined;
  host.close();
  database.group = async (id) => {
    const record = await read(id);
    if (++reads < frozenAt) return record;
    database.group = read;
    await new Promise<void>((resolve) => (thaw = resolve));
    return record;
  };
  await tabs.until(() => database.group === read, 'the second tab to look at the store');
  frozen.pause();
  await tabs.until(() => third.memberId === memberId, 'the third tab to take over');
  const openings = (await database.group(first.id))?.openings;
  thaw();
  for (let turn = 0; turn < 10; turn++) {
    await new Promise(setImmediate);
    expect(second.memberId).not.toBe(memberId);
    await tabs.pass(1);
  }
  frozen.resume();
  await tabs.outcome(second.propose('back'));
  expect((await database.group(first.id))?.openings).toEqual(openings);
});

test('C7 a secondary tab whose machine code differs reports DIVERGED, and the other tabs are unaffected', async () => {
  const { tabs, browser, groups } = await open(2);
  const [first, second] = groups as [List, List];
  const changed = defineMachine({
    name: 'list',
    initial: [] as string[],
    apply: (state: string[], command: string) => ({ state: [command, ...state], result: state.length + 1 }),
  });
  const host = browser.open(2);
  const third = await tabs.outcome(host.join(changed, decodeInvite(first.invite)));
  const told: string[] = [];
  for (const group of [first, second, third]) group.on('halted', ({ code }) => told.push(code));
  await tabs.outcome(first.propose('x'));
  await tabs.outcome(second.propose('y'));
  await tabs.until(() => told.length > 0, 'somebody to be told');
  expect(third.status().member.halted).toMatchObject({ code: 'DIVERGED' });
  expect(first.digest()).toEqual(second.digest());
  expect(first.digest()?.digest).not.toBe(third.digest()?.digest);
  host.close();
  const again = await tabs.outcome(browser.open(3).join(list, decodeInvite(first.invite)));
  await tabs.until(() => again.state.length === 2, 'the state');
  await tabs.outcome(again.propose('z'));
  await tabs.pass(5000);
  expect(told).toEqual(['DIVERGED']);
  for (const group of [first, second, again]) expect(group.state).toEqual(['x', 'y', 'z']);
});

test('a tab can delete a group after failing to open it because of a corrupt record', async () => {
  const { tabs, browser, hosts, groups } = await open(1);
  const [host] = hosts as [Host];
  const [group] = groups as [List];
  group.close();
  await tabs.until(() => browser.locks.held === 0, 'the group to be closed');
  browser.database.group = () => Promise.reject(corruptGroupError(group.id));
  const joined = host.join(list, decodeInvite(group.invite));
  await expect(tabs.outcome(joined)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  await tabs.outcome(host.forget(group.id));
  expect(await host.groups()).toEqual([]);
});
