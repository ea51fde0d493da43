/** The `timing` option, in groups of real hosts in virtual time. */
import { expect, test } from 'vitest';
import type { Group } from '../../../src/group/group.ts';
import type { TimingOptions } from '../../../src/index.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const fast = { heartbeatIntervalMs: 50, electionTimeoutMs: 300 };
const slow = { heartbeatIntervalMs: 5000, electionTimeoutMs: 20_000 };

function pass(tabs: Tabs, milliseconds: number): Promise<void> {
  const end = tabs.clock.now() + milliseconds;
  return tabs.until(() => tabs.clock.now() >= end, 'the time to pass', 200);
}

/** Opens three voters, of which the first leads. */
async function gather(...timings: readonly (TimingOptions | undefined)[]) {
  const tabs = new Tabs();
  const leader: List = await tabs.opened(tabs.open(0).create(list, signalingUrl, { timing: timings[0] }));
  const followers: List[] = [];
  for (const i of [1, 2])
    followers.push(await tabs.outcome(tabs.open(i).join(list, leader.invite, { timing: timings[i] })));
  await tabs.until(() => leader.members.list.filter(({ kind }) => kind === 'voter').length === 3, 'three voters', 50);
  await tabs.outcome(leader.propose('first'));
  return { tabs, leader, followers };
}

/** Records each time that one of the groups loses its leader. */
function losses(groups: readonly Pick<Group<unknown, never, unknown>, 'on'>[]): string[] {
  const events: string[] = [];
  for (const group of groups) {
    group.on('trace', ({ name }) => {
      if (name.startsWith('Become')) events.push(name);
    });
    group.on('status', ({ quorum }) => {
      if (!quorum.reached) events.push('no quorum');
    });
  }
  return events;
}

test.each([
  [{ heartbeatIntervalMs: 49 }, 'timing.heartbeatIntervalMs must be a whole number from 50 to 5000'],
  [{ electionTimeoutMs: 299 }, 'timing.electionTimeoutMs must be a whole number from 300 to 60000'],
  [{ heartbeatIntervalMs: 600 }, 'electionTimeoutMs (1000) must be at least twice heartbeatIntervalMs (600)'],
  [{ electionTimeoutMs: 300 }, 'electionTimeoutMs (300) must be at least twice heartbeatIntervalMs (200)'],
  [{ heartbeatMs: 100 }, 'unknown option "timing.heartbeatMs"'],
])('the timing %j is rejected', async (timing, message) => {
  await expect(openCluster({ machine: list, timing: timing as TimingOptions })).rejects.toThrow(message);
});

test.each([
  [fast, 200],
  [undefined, 50],
  [slow, 2],
])('a leader with the timing %j sends %d heartbeats in ten seconds', async (timing, count) => {
  const { tabs, leader } = await gather(timing, timing, timing);
  await pass(tabs, 2000);
  let sent = 0;
  leader.on('trace', ({ name }) => {
    if (name === 'SendHeartbeat') sent++;
  });
  await pass(tabs, 10_000);
  expect(sent / 2).toBe(count);
});

test.each([
  [fast, 250, 900],
  [{ electionTimeoutMs: 2500 }, 2250, 5500],
])('with the timing %j, a frozen leader is replaced after %d to %d virtual ms', async (timing, least, most) => {
  const cluster = await openCluster({ machine: list, timing });
  const leader = cluster.members.find(({ group }) => group.status().member.role === 'leader') ?? expect.fail();
  const others = cluster.members.filter((member) => member !== leader);
  await leader.freeze();
  await cluster.advance(least);
  const hasLeader = (): boolean => others.some(({ group }) => group.status().member.role === 'leader');
  expect(hasLeader()).toBe(false);
  await cluster.advance(most - least);
  expect(hasLeader()).toBe(true);
});

test('E24 followers and secondary tabs with short timeouts keep a leader with a long heartbeat interval', async () => {
  const { tabs, leader, followers } = await gather(slow, fast, undefined);
  const browser = new TestBrowser(tabs, 3);
  const pages = [...followers];
  for (const tab of [0, 1])
    pages.push(await tabs.outcome(browser.open(tab).join(list, leader.invite, { timing: fast })));
  const events = losses(pages);
  await pass(tabs, 30_000);
  for (const page of pages) await tabs.outcome(page.propose('command'));
  expect([events, leader.status().member.role]).toEqual([[], 'leader']);
});

test('E24 a new leader announces its long heartbeat interval before its followers time out', async () => {
  const { tabs, leader, followers } = await gather(fast, slow, fast);
  const [successor = expect.fail()] = followers;
  await tabs.outcome(leader.members.transferLeadership(successor.memberId));
  await pass(tabs, 200);
  const events = losses([leader, ...followers]);
  await pass(tabs, 12_000);
  expect([events, successor.status().member.role]).toEqual([[], 'leader']);
});

test('E24 followers with long timeouts vote for their own leader after it has stepped down', async () => {
  const patient = { electionTimeoutMs: 60_000 };
  const { tabs, leader } = await gather(fast, patient, patient);
  tabs.delayMs = 700;
  await tabs.until(() => leader.status().member.role !== 'leader', 'the leader to step down');
  tabs.delayMs = 1;
  await expect(tabs.outcome(leader.propose('second', { timeoutMs: 5000 }), 50)).resolves.toBe(2);
});

test.each([undefined, fast, slow])(
  'E24 a short timeout tolerates the slow heartbeats of a server with %j',
  async (timing) => {
    const tabs = new Tabs();
    const page = await tabs.opened(tabs.open(0).create(list, signalingUrl, { timing: fast }));
    const server = await tabs.opened(tabs.open(1).join(statelessMachine, page.invite, { timing }));
    await tabs.until(() => server.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two voters');
    await tabs.outcome(server.members.transferLeadership(server.memberId));
    await pass(tabs, 5000);
    const events = losses([page, server]);
    // The command takes longer than the page's own timeout, and the server sends no heartbeat meanwhile.
    tabs.delayMs = 400;
    await tabs.outcome(page.propose('command'), 50);
    tabs.delayMs = 1;
    await pass(tabs, 20_000);
    expect(events).toEqual([]);
  },
);
