/** The status that names offline voters, also after a reload, and the number of persistent replicas (`copies`). */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { AdmittedLink } from '../../src/host/group-links.ts';
import { LastSeen, type LastSeenInit } from '../../src/host/last-seen.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { anyVersion } from '../../src/machine/log/log-command.ts';
import type { Sightings } from '../../src/storage/database.ts';
import { list, type List, Tabs } from './tabs.ts';

/** Creates tabs whose stores count as persistent. */
function storing(): Tabs {
  const tabs = new Tabs();
  tabs.durability = 'strict';
  return tabs;
}

async function reopened(tabs: Tabs, number: number): Promise<List> {
  const host = tabs.open(number);
  const [record] = await host.groups();
  if (record === undefined) throw new Error('nothing is stored');
  return tabs.opened(host.open(list, record));
}

/** Creates a two-member group whose only voter sets the presence name Ann and then closes. */
async function abandoned() {
  const tabs = storing();
  const { hosts, groups } = await tabs.gather(2, { autopilot: { votersOfTwo: 1 } });
  const [first, second] = groups as [List, List];
  first.presence.set({ name: ' Ann ' });
  await tabs.until(() => second.presence.others.length === 1, 'the name');
  hosts[0]?.close();
  const left = tabs.clock.wallTime();
  await tabs.until(() => second.status().absent.length === 1, 'the absence');
  return { tabs, hosts, first, second, left };
}

test('the status names the offline voter and when it left, and commands wait until it returns', async () => {
  const { tabs, first, second, left } = await abandoned();
  const { absent, noLeader, copies } = second.status();
  expect(absent).toMatchObject([{ id: first.memberId, name: 'Ann' }]);
  expect((absent[0]?.since ?? 0) - left).toBeLessThan(1000);
  expect(noLeader).toMatch(/^waiting for Ann's browser, offline since \d\d:\d\d: reopen this page there to continue/);
  expect(copies).toBe(2);
  const waiting = second.propose('later', { timeoutMs: Infinity });
  expect(second.optimistic).toEqual(['later']);
  await reopened(tabs, 0);
  expect(await tabs.outcome(waiting)).toBe(1);
});

test('a reopened tab still reports the name and last-seen time of the offline voter', async () => {
  const { tabs, hosts, second } = await abandoned();
  const [before] = second.status().absent;
  hosts[1]?.close();
  await tabs.pass(1000);
  const again = await reopened(tabs, 1);
  expect(again.status().absent).toEqual([before]);
  await tabs.until(() => again.status().signaling === 'connected', 'the signaling server');
  expect(again.status().noLeader).toMatch(/^waiting for Ann's browser/);
});

test('a tab that closes first has stored the last-seen time of its peers to within a minute', async () => {
  const tabs = storing();
  const { hosts, groups } = await tabs.gather(2);
  groups[0]?.presence.set({ name: 'Ann' });
  await tabs.until(() => groups[1]?.presence.others.length === 1, 'the name');
  await tabs.pass(61_000);
  const seen = tabs.clock.wallTime();
  for (const host of hosts.toReversed()) host.close();
  const again = await reopened(tabs, 1);
  const [ann] = again.status().absent;
  expect(ann?.name).toBe('Ann');
  expect(seen - (ann?.since ?? 0)).toBeLessThanOrEqual(60_000);
});

test('a group with one browser has one copy of its data', async () => {
  const tabs = storing();
  const { groups } = await tabs.gather(1);
  expect(groups[0]?.status()).toMatchObject({ copies: 1, absent: [] });
});

test('status().copies excludes in-memory members, and offline members that lack the latest command', async () => {
  const tabs = storing();
  const { hosts, groups } = await tabs.gather(2);
  const [first, second] = groups as [List, List];
  const copies = (): number => first.status().copies;
  await tabs.outcome(first.propose('both'));
  expect(copies()).toBe(2);
  tabs.durability = 'memory';
  const passing = tabs.opened(tabs.open(2).join(list, decodeInvite(first.invite)));
  const third = await passing;
  await tabs.until(() => third.state.length === 1, 'the third to have the state');
  await tabs.pass(1000);
  expect(first.members.list).toHaveLength(3);
  expect([copies(), third.status().copies]).toEqual([2, 2]);
  hosts[1]?.close();
  await tabs.until(() => first.status().absent.length === 1, 'the absence');
  expect(copies()).toBe(2);
  await tabs.outcome(first.propose('without the second'));
  expect(copies()).toBe(1);
  expect(second.status().phase).toBe('stopped');
  const again = await reopened(tabs, 1);
  await tabs.until(() => again.state.length === 2, 'the second to have all');
  await tabs.until(() => copies() === 2, 'the copy');
});

test('a tab that has no configuration yet stores that a peer is the server, and stores no other peer', () => {
  let stored: Sightings = {};
  const open = (): LastSeen =>
    new LastSeen({
      clock: { wallTime: () => 0, every: () => () => undefined, after: () => () => undefined },
      stored,
      links: [],
      isMember: () => false,
      paceWith: () => 'every-command',
      member: { lastCommand: 0, status: () => ({ members: [], leader: null }) } as unknown as LastSeenInit['member'],
      save: (seen) => (stored = seen),
    });
  const linkTo = (member: string, machineVersion: number): AdmittedLink =>
    ({
      link: {},
      admission: { member, machineVersion, point: { mark: 'mark', commit: 0 } },
    }) as unknown as AdmittedLink;
  const joining = open();
  joining.reported(linkTo('page', 1), 0);
  expect(stored).toEqual({});
  joining.reported(linkTo('server', anyVersion), 0);
  expect(open().wasServer('server' as NodeId)).toBe(true);
});

test.each([
  [0, 3],
  [5, 5],
  [9, 7],
])('a leader without a report records the acknowledged index %i as %i', (match, kept) => {
  let stored: Sightings = { peer: { name: null, at: 0, isSameBrowser: false, kept: 3 } };
  new LastSeen({
    clock: { wallTime: () => 0, every: () => () => undefined, after: () => () => undefined },
    stored,
    links: [{ link: {}, admission: { member: 'peer' } } as unknown as AdmittedLink],
    isMember: () => true,
    paceWith: () => 'every-command',
    member: { lastCommand: 7, status: () => ({ members: [] }) } as unknown as LastSeenInit['member'],
    matchOf: () => match,
    save: (seen) => (stored = seen),
  }).save();
  expect(stored.peer?.kept).toBe(kept);
});

test("I2 a link to a server's previous process does not take its watermark back", () => {
  const server = 'server' as NodeId;
  const point = { mark: 2, commit: 11 };
  const lastSeen = new LastSeen({
    clock: new Tabs().clock,
    stored: { [server]: { name: null, at: 0, isSameBrowser: false, point } },
    links: [],
    isMember: () => true,
    paceWith: () => 'every-command',
    member: { lastCommand: 0, status: () => ({ members: [] }) } as unknown as LastSeenInit['member'],
    save: () => undefined,
  });
  const previous = { link: {}, admission: { member: server, point: { mark: 1, commit: 11 } } } as AdmittedLink;
  lastSeen.connected(previous);
  lastSeen.reported(previous, 0);
  expect(lastSeen.watermarkOf(server)).toEqual(point);
});
