/** A group that a server leads stays cheap and healthy with observers and secondary tabs (E22). */
import { expect, test, vi } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { Autopilot } from '../../src/member/membership/autopilot.ts';
import { TestBrowser } from './browser.ts';
import { hostId, list, signalingUrl, Tabs } from './tabs.ts';

/** With this limit, the third page is an observer, as the 34th is by default. */
const options = { settings: { maxLearners: 1 } };

async function fullRoom() {
  const tabs = new Tabs();
  tabs.durability = 'strict';
  const browser = new TestBrowser(tabs, 1);
  browser.database.durability = 'strict';
  const voter = await tabs.opened(browser.open(0).create(list, signalingUrl, options));
  const server = await tabs.opened(tabs.open(0).join(statelessMachine, voter.invite, options));
  await tabs.until(() => server.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'the server to vote');
  await tabs.outcome(server.members.transferLeadership(server.memberId));
  const pages = [voter];
  for (const host of [tabs.open(2), tabs.open(3), browser.open(1)]) {
    const page = await tabs.outcome(host.join(list, voter.invite, options));
    await tabs.outcome(page.propose('joined'));
    pages.push(page);
  }
  expect(server.members.list).toHaveLength(3);
  const pass = (milliseconds: number, check?: () => void): Promise<void> => {
    const end = tabs.clock.now() + milliseconds;
    const isOver = (): boolean => {
      check?.();
      return tabs.clock.now() >= end;
    };
    return tabs.until(isOver, 'the time to pass', 100);
  };
  await pass(10_000);
  return { tabs, browser, server, voter, pages, pass };
}

const framesSentBy = (group: Pick<Group<unknown, never, unknown>, 'metrics'>): number => {
  const { control, bulk } = group.metrics().traffic.sent;
  return control.frames + bulk.frames;
};

test('E22 a full room becomes idle although its observers poll and ask to join', async () => {
  const { server, pages, pass } = await fullRoom();
  const componentTicks = vi.spyOn(Autopilot.prototype, 'tick');
  const before = framesSentBy(server);
  const seconds = 24;
  await pass(seconds * 1000, () => {
    for (const page of pages) expect(page.status().member.leader).toBe(server.memberId);
  });
  // Heartbeats to two members, a refusal every three seconds, and at most a response per second to two subscribers.
  expect(framesSentBy(server) - before).toBeLessThanOrEqual(seconds * (2 / 4 + 1 / 3 + 2));
  expect(componentTicks.mock.calls.length).toBeLessThanOrEqual((pages.length + 1) * (seconds + 1));
  componentTicks.mockRestore();
});

test('E22 the number of copies stays complete between two reports, and when the server is lost', async () => {
  const { tabs, browser, voter, pass } = await fullRoom();
  expect(voter.status().copies).toBe(3);
  for (let i = 0; i < 20; i++) {
    await tabs.outcome(voter.propose('command'));
    await pass(500, () => expect(voter.status().copies).toBe(3));
  }
  await pass(8000, () => expect(voter.status().copies).toBe(3));
  for (let i = 0; i < 2; i++) await tabs.outcome(voter.propose('command'));
  tabs.network.disconnect(hostId(0), browser.linkId(0));
  await pass(1000, () => expect(voter.status().copies).toBe(3));
});

test("a server updates a group's record only in minutes in which its members have reported", async () => {
  const { tabs, voter, pass } = await fullRoom();
  await pass(60_000);
  const updates = vi.spyOn(tabs.databases[0] ?? expect.fail(), 'updateGroup');
  await pass(60_000);
  expect(updates).not.toHaveBeenCalled();
  await tabs.outcome(voter.propose('command'));
  await pass(61_000);
  expect(updates).toHaveBeenCalled();
});
