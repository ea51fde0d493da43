/**
 * Calls that open a group wait until its state has arrived, and report why they wait. A new member must not mistake the
 * machine's `initial` state for the group's state.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Waiting } from '../../src/group/status.ts';
import { GroupReplica } from '../../src/host/group-replica.ts';
import type { Host } from '../../src/host/host.ts';
import { type InviteOptions, joinByInvite } from '../../src/host/public-api.ts';
import { TestBrowser } from './browser.ts';
import { Browsers, type Sayings, sayings } from '../features/access-control/browsers.ts';
import { list, listCalled, type List, signalingUrl, Tabs } from './tabs.ts';

type Options = Partial<InviteOptions<string[], string, number, unknown>>;

const join = (host: Host, invite: string, more: Options = {}): Promise<List> =>
  joinByInvite({ machine: list, invite, ...more }, (action) => action(host));

/** Returns whether a promise is still pending after 20 s of virtual time. */
async function isWaiting(tabs: Tabs, promise: Promise<unknown>): Promise<boolean> {
  let isOver = false;
  const end = (): void => {
    isOver = true;
  };
  promise.then(end, end);
  const until = tabs.clock.now() + 20_000;
  await tabs.until(() => isOver || tabs.clock.now() > until, '20 s', 100);
  return !isOver;
}

/** Creates a group with two commands, and closes its only member. */
async function left(tabs: Tabs): Promise<{ readonly invite: string; readonly comeBack: () => Promise<List> }> {
  const host = tabs.open(0);
  const { invite, ...group } = await tabs.opened(host.create(list, signalingUrl)).then(async (created) => {
    for (const word of ['a', 'b']) await tabs.outcome(created.propose(word));
    return { invite: created.invite };
  });
  host.close();
  return { ...group, invite, comeBack: () => tabs.opened(join(tabs.open(0), invite)) };
}

test('joining waits for the state of the group, and reports the reason for waiting', async () => {
  const tabs = new Tabs();
  const { invite, comeBack } = await left(tabs);
  const told: Waiting[] = [];
  const joining = join(tabs.open(1), invite, { waiting: (why) => told.push(why) });
  expect(await isWaiting(tabs, joining)).toBe(true);
  expect(told.at(-1)).toEqual({
    present: 1,
    signaling: 'connected',
    reason: 'joining: waiting for someone who already has access to open this page',
  });
  await comeBack();
  expect((await tabs.outcome(joining)).state).toEqual(['a', 'b']);
  const count = told.length;
  await tabs.pass(5000);
  expect(told.length).toBe(count);
});

test('a returning browser opens the group with its stored state, even if no peer is online', async () => {
  const tabs = new Tabs();
  const { invite, comeBack } = await left(tabs);
  const first = await comeBack();
  const host = tabs.open(1);
  expect((await tabs.outcome(join(host, invite))).state).toEqual(['a', 'b']);
  await tabs.until(() => first.members.list.length === 2, 'both to be in');
  await tabs.pass(5000);
  await new Promise(setImmediate);
  host.close();
  first.close();
  const again = await tabs.outcome(join(tabs.open(1), invite, { waiting: () => expect.unreachable('it has a state') }));
  expect(again.state).toEqual(['a', 'b']);
});

test('a waiting join can be aborted, and immediate returns the group without waiting', async () => {
  const tabs = new Tabs();
  const { invite, comeBack } = await left(tabs);
  const host = tabs.open(1);
  const ending = new AbortController();
  const joining = join(host, invite, { signal: ending.signal });
  expect(await isWaiting(tabs, joining)).toBe(true);
  ending.abort();
  await expect(joining).rejects.toMatchObject({ code: 'ABORTED' });
  await tabs.until(() => host.openGroups === 0, 'the group to be closed');

  const group = await tabs.outcome(join(host, invite, { immediate: true }));
  expect([group.state, group.status().phase]).toEqual([[], 'joining']);
  const early = group.propose('c', { timeoutMs: Infinity });
  await comeBack();
  expect(await tabs.outcome(early)).toBe(3);
});

test('joining rejects with the reason if the group refuses the new member', async () => {
  const tabs = new Tabs();
  const { invite, comeBack } = await left(tabs);
  await comeBack();
  const host = tabs.open(1);
  const other = joinByInvite({ machine: listCalled('another list'), invite }, (action) => action(host));
  await expect(tabs.outcome(other)).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  expect(host.openGroups).toBe(0);
});

test('all tabs of a browser that joins wait for the state', async () => {
  const tabs = new Tabs();
  const { invite, comeBack } = await left(tabs);
  const browser = new TestBrowser(tabs, 5);
  const joining = [0, 1, 2].map((tab) => join(browser.open(tab), invite));
  for (const one of joining) expect(await isWaiting(tabs, one)).toBe(true);
  await comeBack();
  const groups = await tabs.outcome(Promise.all(joining));
  expect(groups.map(({ state }) => state)).toEqual(Array(3).fill(['a', 'b']));
});

test('joining an access-controlled group waits until the browser is admitted', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  await browsers.outcome(first.propose('hello'));
  const enter = async (number: number): Promise<Sayings> => {
    const host = await browsers.browser(number);
    return joinByInvite({ machine: sayings, invite: first.invite }, (action) => action(host));
  };
  const second = await browsers.outcome(enter(1));
  expect([second.state.map(({ text }) => text), second.me?.role]).toEqual([['hello'], 'editor']);
  for (const group of [first, second]) group.close();
  const third = enter(2);
  expect(await isWaiting(browsers, third)).toBe(true);
});

test('a secondary tab that closes while its primary tab is joining does not open with the initial state', async () => {
  const tabs = new Tabs();
  const { invite } = await left(tabs);
  const browser = new TestBrowser(tabs, 1);
  await tabs.outcome(join(browser.open(0), invite, { immediate: true }));
  const secondary = browser.open(1);
  const joining = join(secondary, invite);
  expect(await isWaiting(tabs, joining)).toBe(true);
  secondary.close();
  await expect(tabs.outcome(joining)).rejects.toMatchObject({ code: 'CLOSED' });
});

/** Opens a new browser's first tab. Until `proceed` is called, replicas receive only the first half of the log. */
async function withSlowDownload() {
  const tabs = new Tabs();
  const options = { autopilot: false, snapshots: { newcomersSkipLog: false } };
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
  await tabs.outcome(join(tabs.open(7), created.invite));
  const total = 12;
  for (let i = 0; i < total; i++) await tabs.outcome(created.propose('x'.repeat(40_000)));
  const receive = Reflect.get(GroupReplica.prototype, 'receive');
  const slow = vi.spyOn(GroupReplica.prototype, 'receive').mockImplementation(function (this: GroupReplica, message) {
    const isLate = 'entries' in message && message.entries.some(({ index }) => index > total / 2);
    if (!isLate) receive.call(this, message);
  });
  const proceed = (): void => slow.mockRestore();
  onTestFinished(proceed);
  const browser = new TestBrowser(tabs, 1);
  const open = (tab: number, more?: Options): Promise<List> => join(browser.open(tab), created.invite, more);
  const primary = await tabs.opened(open(0, { immediate: true }));
  const isPartlyStored = async (): Promise<boolean> =>
    primary.state.length > 0 && ((await browser.database.committed(created.id))?.state.hardState.commit ?? 0) > 0;
  return { tabs, open, primary, total, proceed, partlyStored: () => tabs.until(isPartlyStored, 'a part of the log') };
}

test.each(['before', 'during'])('a tab that opens %s the first catch-up of its browser waits for it', async (when) => {
  const { tabs, open, total, proceed, partlyStored } = await withSlowDownload();
  if (when === 'during') await partlyStored();
  const length = open(1).then(({ state }) => state.length);
  expect(await isWaiting(tabs, length)).toBe(true);
  proceed();
  expect(await tabs.outcome(length)).toBe(total);
});

test.each(['waiting', 'opening'])(
  'a tab that takes over an incomplete first catch-up while %s waits for the rest',
  async (phase) => {
    const { tabs, open, primary, total, proceed, partlyStored } = await withSlowDownload();
    const length = open(1).then(({ state }) => state.length);
    await partlyStored();
    if (phase === 'waiting') expect(await isWaiting(tabs, length)).toBe(true);
    primary.close();
    expect(await isWaiting(tabs, length)).toBe(true);
    proceed();
    expect(await tabs.outcome(length)).toBe(total);
  },
);

test('a reload during the first catch-up waits for the rest', async () => {
  const { tabs, open, primary, total, proceed, partlyStored } = await withSlowDownload();
  await partlyStored();
  primary.close();
  await tabs.pass(100);
  const length = open(1).then(({ state }) => state.length);
  expect(await isWaiting(tabs, length)).toBe(true);
  proceed();
  expect(await tabs.outcome(length)).toBe(total);
});

test('an observer that closes as soon as it has loaded reopens offline', async () => {
  const tabs = new Tabs();
  const options = { autopilot: false, settings: { maxLearners: 1 } };
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
  const learner = await tabs.outcome(join(tabs.open(7), created.invite));
  await tabs.outcome(created.propose('a'));
  const host = tabs.open(1);
  await tabs.outcome(join(host, created.invite).then(() => host.close()));
  await tabs.until(
    async () => (await tabs.databases[7]?.group(created.id))?.isIncomplete === false,
    'the record of the learner',
  );
  created.close();
  learner.close();
  expect((await tabs.outcome(join(tabs.open(1), created.invite))).state).toEqual(['a']);
});

test('a tab that reopens the store of an incomplete first catch-up reports a cause', async () => {
  const { tabs, open, primary, total, partlyStored } = await withSlowDownload();
  await partlyStored();
  primary.close();
  await tabs.until(() => primary.status().phase === 'stopped', 'the close');
  const group = await tabs.outcome(open(1, { immediate: true }));
  const end = tabs.clock.now() + 5000;
  await tabs.until(() => group.status().cause === undefined || tabs.clock.now() > end, '5 s', 25);
  expect(group.state.length).toBeLessThan(total);
  expect(group.status().cause).toBeDefined();
});

test('a secondary tab of an observer opens the stored state while the group is offline', async () => {
  const tabs = new Tabs();
  const created = await tabs.opened(
    tabs.open(0).create(list, signalingUrl, { autopilot: false, settings: { maxLearners: 1 } }),
  );
  await tabs.outcome(join(tabs.open(7), created.invite));
  const browser = new TestBrowser(tabs, 1);
  const observer = await tabs.outcome(join(browser.open(0), created.invite));
  await tabs.outcome(observer.propose('a'));
  created.close();
  await tabs.until(() => !observer.status().quorum.reached, 'the loss of the quorum');
  expect((await tabs.outcome(join(browser.open(1), created.invite))).state).toEqual(['a']);
});

test('a further call opens a loaded group while it is offline', async () => {
  const tabs = new Tabs();
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, { autopilot: false }));
  const host = tabs.open(1);
  const group = await tabs.outcome(join(host, created.invite));
  created.close();
  await tabs.until(() => !group.status().quorum.reached, 'the loss of the quorum');
  expect(await isWaiting(tabs, join(host, created.invite))).toBe(false);
});
