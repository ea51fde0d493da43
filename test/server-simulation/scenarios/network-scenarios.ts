/** Scripted runs in which a browser changes its network or reports false events. */
import type { Group } from '../../../src/group/group.ts';
import { decodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { limitEvents, type NetworkEvent } from '../../../src/transport/network-events.ts';
import type { Browser } from '../browser.ts';
import type { Scenario } from './scenarios.ts';
import type { Stage } from '../stage.ts';
import type { SimProcess } from '../../../toolkit/world/scheduler.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count, _padding: string) => ({ state: count + 1, result: 0 }),
});

export type Route = 'a server' | 'WebRTC';

interface Tab {
  readonly browser: Browser;
  readonly process: SimProcess;
  readonly group: Pick<Group<number, never, unknown>, 'invite' | 'status' | 'on' | 'state'>;
  readonly report: (event: NetworkEvent) => void;
  /** Resolves with the time that a command has taken. */
  readonly write: (bytes?: number) => Promise<number>;
}

export const inTab = <Result>(process: SimProcess, action: () => Promise<Result>): Promise<Result> =>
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
    const report = limitEvents(systemClock, (event) => connector.recheck?.(event));
    const write = async (bytes: number): Promise<number> => {
      const since = scheduler.now;
      await group.propose('x'.repeat(bytes), { timeoutMs: 60_000 });
      return scheduler.now - since;
    };
    return {
      browser,
      process,
      group,
      report: (event) => process.later(() => report(event)),
      write: (bytes = 0) => inTab(process, () => write(bytes)),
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

/**
 * To a page, this is the same as a frozen server process whose namespaces another process takes over. The larger
 * commands make the link expect an acknowledgement, as every few small ones do.
 */
const loseConnectionSilently: Scenario = async (stage) => {
  for (const tab of await gather(stage, 'a server')) {
    for (const bytes of [0, 900, 4000]) {
      await tab.write();
      tab.browser.computer.network++;
      expectAtMost(stage, `the time to commit ${bytes} bytes`, await tab.write(bytes), 5000);
      await stage.scheduler.sleep(30_000);
    }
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

/** The application closes its HTTP server, and listens again later. The process keeps running. */
const stopListening: Scenario = async (stage) => {
  const { server, scheduler, report, plan } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const tab = await openTab(stage, 'a server', null);
  const leads = (): boolean => tab.group.status().member.role === 'leader';
  await scheduler.sleep(40_000);
  await server.run?.request(async () => server.run?.namespaces?.handOver());
  await scheduler.sleep(2000);
  if (leads() === plan.server.keepsVote) report.fail('liveness', 'the wrong member leads after the handover');
  server.computer.offlineUntil = scheduler.now + 30_000;
  server.trouble(30_000);
  if (leads()) expectAtMost(stage, 'the time to commit without the server', await tab.write(), 25_000);
  await scheduler.sleep(90_000);
  if (leads()) report.fail('liveness', 'the server does not lead again');
  await tab.write();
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
  ['a command commits within 5 s after the connection to a server has died silently', loseConnectionSilently],
  ['a server that stops listening hands over, and leads again when it listens', stopListening],
  ['an event storm causes few dials while the server is down', stormWhileServerIsDown],
  ['an open tab follows the server when another tab has stored its new address', moveServerInSecondTab],
]);
