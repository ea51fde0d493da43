/** Scripted runs in which a browser changes its network, reports false events, or learns of its removal. */
import type { Cause } from '../../src/group/cause.ts';
import type { Group } from '../../src/group/group.ts';
import { decodeInvite, signalingOf } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { limitEvents, type NetworkEvent } from '../../src/transport/network-events.ts';
import { plainTimers } from '../../src/transport/timers.ts';
import type { Browser } from './browser.ts';
import type { Scenario } from './scenarios.ts';
import type { Stage } from './stage.ts';
import type { SimProcess } from './world/scheduler.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (sum, add: number) => ({ state: sum + add, result: 0 }),
});

const guardedCounter = defineMachine({
  name: 'guarded counter',
  initial: 0,
  may: 'editor',
  apply: (sum, add: number) => ({ state: sum + add, result: 0 }),
});

type Route = 'a server' | 'WebRTC';

interface Tab {
  readonly browser: Browser;
  readonly process: SimProcess;
  readonly group: Pick<Group<number, never, unknown>, 'invite' | 'status' | 'on' | 'state'>;
  readonly report: (event: NetworkEvent) => void;
  /** Resolves with the time that a command has taken. */
  readonly write: () => Promise<number>;
}

const inTab = <Result>(process: SimProcess, action: () => Promise<Result>): Promise<Result> =>
  new Promise((resolve) => process.later(() => resolve(action())));

/** Opens a tab whose round trips to the server and to other tabs take 80 ms on average. */
async function openTab(stage: Stage, route: Route, invite: string | null): Promise<Tab> {
  const { server, scheduler } = stage;
  const browser = await stage.newBrowser(true);
  browser.computer.latencyMs = server.computer.latencyMs = 16;
  const process = browser.newTab();
  const address = route === 'WebRTC' ? server.address.replace(/#.*/, '') : signalingOf(server.address);
  return inTab(process, async () => {
    const host = await browser.openHost(process);
    const group = await (invite === null ? host.create(counter, address) : host.join(counter, invite));
    const { connector } = host.internals().groups;
    const report = limitEvents(plainTimers, (event) => connector.recheck?.(event));
    const write = async (): Promise<number> => {
      const since = scheduler.now;
      await group.propose(1, { timeoutMs: 60_000 });
      return scheduler.now - since;
    };
    return {
      browser,
      process,
      group,
      report: (event) => process.later(() => report(event)),
      write: () => inTab(process, write),
    };
  });
}

/** Opens a settled group. Over WebRTC it has three voters, so that a leader cannot commit alone. */
async function gather(stage: Stage, route: Route): Promise<readonly Tab[]> {
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const first = await openTab(stage, route, null);
  const tabs = [
    first,
    await openTab(stage, route, first.group.invite),
    await openTab(stage, route, first.group.invite),
  ];
  await stage.scheduler.sleep(40_000);
  for (const tab of tabs) await tab.write();
  return tabs;
}

function expectAtMost({ report }: Stage, what: string, value: number, limit: number): void {
  report.tell(`${what}: ${Math.round(value)}`);
  if (value > limit) report.fail('liveness', `${what} is ${Math.round(value)}, more than ${limit}`);
}

/** Each tab in turn, so the leader and both the offering and the answering side, gets another network. */
const changeNetwork =
  (route: Route, event: NetworkEvent, awayMs: number, limitMs: number): Scenario =>
  async (stage) => {
    for (const tab of await gather(stage, route)) {
      const { computer } = tab.browser;
      computer.network++;
      computer.offlineUntil = stage.scheduler.now + awayMs;
      if (event === 'online') tab.report('offline');
      await stage.scheduler.sleep(awayMs);
      // Dials that were started while the device was away never complete.
      computer.network++;
      // Chromium follows `online` with a change of `navigator.connection`.
      for (const each of [event, 'resumed'] as const) tab.report(each);
      expectAtMost(stage, 'the time to the next commit', await tab.write(), limitMs);
      await stage.scheduler.sleep(30_000);
    }
  };

async function storm({ scheduler }: Stage, tab: Tab): Promise<number> {
  const before = tab.browser.dials;
  for (let i = 0; i < 400; i++) {
    for (const event of ['offline', 'online', 'resumed'] as const) tab.report(event);
    await scheduler.sleep(50);
  }
  return tab.browser.dials - before;
}

/** Reports 1,200 events in 20 s on a network that works. */
const stormWhileHealthy =
  (route: Route, latencyMs: number, maxDials: number): Scenario =>
  async (stage) => {
    const tabs = await gather(stage, route);
    for (const tab of tabs) {
      tab.browser.computer.latencyMs = latencyMs;
      await stage.scheduler.sleep(20_000);
      const connected = (): number => tab.group.status().member.members.filter((member) => member.connected).length;
      const before = connected();
      let lost = 0;
      const stop = tab.group.on(
        'status',
        () => (lost += Number(connected() < before || tab.group.status().signaling !== 'connected')),
      );
      expectAtMost(stage, 'the number of dials', await storm(stage, tab), maxDials);
      await stage.scheduler.sleep(15_000);
      stop();
      expectAtMost(stage, 'the number of disconnects', lost, 0);
      await tab.write();
      tab.browser.computer.latencyMs = 16;
    }
  };

const stormWhileServerIsDown: Scenario = async (stage) => {
  const [tab] = await gather(stage, 'a server');
  stage.server.run?.process.exit();
  stage.server.trouble(60_000);
  if (tab !== undefined) expectAtMost(stage, 'the number of dials', await storm(stage, tab), 60);
};

/** A second tab opens the group with the server's new address, while the primary tab has the old one. */
const moveServerInSecondTab: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  const primary = await openTab(stage, 'a server', null);
  await scheduler.sleep(5000);
  const moved = server.address.replace(/\/\/[^/#]*/, '//moved.example');
  const second = primary.browser.newTab();
  await inTab(second, async () =>
    (await primary.browser.openHost(second)).join(counter, primary.group.invite, { server: moved }),
  );
  const hasFollowed = (): boolean => decodeInvite(primary.group.invite).signaling === signalingOf(moved);
  if (!(await scheduler.until(hasFollowed, 5000))) report.fail('liveness', 'the primary tab keeps the old address');
  await primary.write();
};

/** Returns a function that opens an access-controlled group in a new tab. Without an invite, it creates the group. */
const openerOf =
  ({ server }: Stage, route: Route) =>
  async (browser: Browser, invite: string | null) => {
    const process = browser.newTab();
    return inTab(process, async () => {
      const host = await browser.openHost(process);
      const address = route === 'WebRTC' ? server.address.replace(/#.*/, '') : signalingOf(server.address);
      const group = await (invite === null ? host.create(guardedCounter, address) : host.join(guardedCounter, invite));
      const close = (): Promise<void> => {
        group.close();
        return Promise.resolve();
      };
      return { process, group, close: () => inTab(process, close) };
    });
  };

/** The owner removes an editor at each stage of the editor's reconnect. Only the server can report the removal. */
const removeWhileConnecting: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const open = openerOf(stage, 'a server');
  for (let delayMs = 0; delayMs <= 400; delayMs += 50) {
    const [owners, editors] = [await stage.newBrowser(true), await stage.newBrowser(true)];
    owners.computer.latencyMs = server.computer.latencyMs = 2;
    editors.computer.latencyMs = 50;
    const owner = await open(owners, null);
    await scheduler.sleep(3000);
    const { invite } = owner.group;
    const before = await open(editors, invite);
    await scheduler.sleep(3000);
    await before.close();
    before.process.exit();
    await scheduler.sleep(3000);
    const { group } = await open(editors, invite);
    await scheduler.sleep(delayMs);
    const editor = owner.group.people.list.find(({ role }) => role === 'editor');
    if (editor === undefined) throw new Error('the editor has not joined');
    await inTab(owner.process, async () => {
      await owner.group.people.remove(editor.id);
      await owner.group.propose(1);
    });
    await owner.close();
    if (!(await scheduler.until(() => group.status().stopped?.code === 'REMOVED', 10_000)))
      report.fail('no-silent-failure', `a browser that was removed ${delayMs} ms after its reload is not notified`);
    if (group.state !== 0) report.fail('rights', 'a removed browser has received a later command');
  }
};

/**
 * Opens a group whose owner has removed an editor while that editor was offline.
 * @param visitMs how long the editor was online
 */
async function removeAbsentEditor(stage: Stage, route: Route, visitMs: number) {
  const { scheduler } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const open = openerOf(stage, route);
  const [owners, editors] = [await stage.newBrowser(true), await stage.newBrowser(true)];
  const owner = await open(owners, null);
  await scheduler.sleep(5000);
  const { invite } = owner.group;
  const before = await open(editors, invite);
  await scheduler.sleep(visitMs);
  await before.close();
  await scheduler.sleep(3000);
  before.process.exit();
  const editor = owner.group.people.list.find(({ role }) => role === 'editor');
  if (editor === undefined) throw new Error('the editor has not joined');
  await inTab(owner.process, () => owner.group.people.remove(editor.id));
  await scheduler.sleep(3000);
  return { open, owner, reopenOwner: () => open(owners, invite), reopenEditor: () => open(editors, invite) };
}

async function expectRemoval({ scheduler, report }: Stage, group: Pick<Tab['group'], 'status'>): Promise<void> {
  if (await scheduler.until(() => group.status().stopped?.code === 'REMOVED', 30_000)) return;
  report.fail('no-silent-failure', `a removed browser is not notified: ${group.status().noLeader}`);
}

/** The server cannot confirm a removal without a quorum, so it neither admits nor denies the removed browser. */
const returnWithoutQuorum =
  (visitMs: number): Scenario =>
  async (stage) => {
    const { server, scheduler, report } = stage;
    const { owner, reopenOwner, reopenEditor } = await removeAbsentEditor(stage, 'a server', visitMs);
    await inTab(owner.process, () => owner.group.members.transferLeadership(owner.group.memberId));
    owner.process.exit();
    await scheduler.sleep(10_000);
    const { group } = await reopenEditor();
    const expectCause = async (kind: Cause['kind']): Promise<void> => {
      await scheduler.sleep(20_000);
      const { cause } = group.status();
      if (cause?.kind !== kind) report.fail('no-silent-failure', `the cause is ${cause?.kind}, not ${kind}`);
    };
    await expectCause('not-admitted');
    server.run?.process.exit();
    server.trouble(0);
    await expectCause('server-unreachable');
    await server.untilServing();
    await expectCause('not-admitted');
    await reopenOwner();
    await expectRemoval(stage, group);
  };

/** The only member that can deny the removed browser has joined while that browser was offline. */
const meetUnknownMember =
  (first: 'removed browser' | 'member'): Scenario =>
  async (stage) => {
    const { scheduler } = stage;
    const { open, owner, reopenEditor } = await removeAbsentEditor(stage, 'WebRTC', 10_000);
    const [newcomers, { invite }] = [await stage.newBrowser(true), owner.group];
    const newcomer = await open(newcomers, invite);
    await scheduler.sleep(10_000);
    await inTab(owner.process, () => owner.group.members.transferLeadership(newcomer.group.memberId));
    await owner.close();
    await scheduler.sleep(5000);
    if (first === 'removed browser') await newcomer.close();
    await scheduler.sleep(5000);
    const { group } = await reopenEditor();
    await scheduler.sleep(5000);
    if (first === 'removed browser') await open(newcomers, invite);
    await expectRemoval(stage, group);
  };

/** By name. */
export const networkScenarios: Readonly<Record<string, Scenario>> = Object.fromEntries([
  ...(['a server', 'WebRTC'] as const).flatMap((route): [string, Scenario][] => [
    [`a command commits within 3 s of a network change, through ${route}`, changeNetwork(route, 'online', 0, 3000)],
    [`a command commits within 3 s after 2 s offline, through ${route}`, changeNetwork(route, 'online', 2000, 3000)],
    [
      `a command commits within 3 s after a minute offline, through ${route}`,
      changeNetwork(route, 'online', 60_000, 3000),
    ],
    [
      `a page that becomes visible on another network recovers, through ${route}`,
      changeNetwork(route, 'resumed', 0, 4500),
    ],
    [`an event storm dials nothing on a fast network, through ${route}`, stormWhileHealthy(route, 16, 0)],
    [`an event storm closes no link with round trips of 1 s, through ${route}`, stormWhileHealthy(route, 400, 30)],
  ]),
  ['an event storm causes few dials while the server is down', stormWhileServerIsDown],
  ['an open tab follows the server when another tab has stored its new address', moveServerInSecondTab],
  ['a browser that is removed while it connects learns of its removal', removeWhileConnecting],
  ['a removed browser accepts the denial of an unknown member that is online first', meetUnknownMember('member')],
  [
    'a removed browser accepts the denial of an unknown member that arrives later',
    meetUnknownMember('removed browser'),
  ],
  ['a removed browser does not report a server without a quorum as unreachable', returnWithoutQuorum(70_000)],
  ['a removed browser does not mistake a server without a quorum for an offline browser', returnWithoutQuorum(10_000)],
]);
