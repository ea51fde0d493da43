/** Secondary tabs whose replica is stale: they resynchronize, and take over without harming the browser's store. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { GroupReplica } from '../../../src/host/group-replica.ts';
import type { HostDeps } from '../../../src/host/host.ts';
import type { ReplicaSwitch } from '../../../src/host/replica-switch.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { cloneDisk, Laptops } from '../recovery/copies.ts';
import { hostId, keys, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';
import { TestNetwork } from '../../host/network.ts';

const groupState = ['old', 'a1', 'a2', 'a3'];
const isCurrent = (group: List): boolean =>
  group.status().phase === 'running' && group.state.join() === groupState.join();

/** Opens a cloned browser that has diverged from the original. The original is ahead, and is closed. */
async function divergedClone() {
  const world = new Laptops();
  const { tabs } = world;
  const [original = expect.fail()] = await world.gather(1);
  const { invite, id } = original.group ?? expect.fail();
  await world.propose(original, 'old');
  original.close();
  const database = new MemoryDatabase({ host: hostId(0), keys }, cloneDisk(original.disk));
  await original.open();
  for (const command of groupState.slice(1)) await world.propose(original, command);
  original.close();
  const browser = new TestBrowser(tabs, 9);
  const open = (number: number, more?: Partial<HostDeps>): Promise<List> =>
    tabs.outcome(browser.openOn(database, number, more).join(list, invite));
  const primary = await open(0);
  await tabs.outcome(primary.propose('b1'));
  await world.pass(2000);
  return { world, tabs, original, primary, open, stored: () => database.group(id) };
}

test('I4 a secondary tab of a cloned browser resynchronizes while the primary stays open, then takes over', async () => {
  const { tabs, original, primary, open, stored } = await divergedClone();
  const secondary = await open(1);
  expect(secondary.state).toEqual(['old', 'b1']);
  await original.open();
  await tabs.until(() => isCurrent(primary) && isCurrent(secondary), 'both tabs to resynchronize', 25);
  const { member } = (await stored()) ?? expect.fail();
  primary.close();
  expect(await tabs.outcome(secondary.propose('new'))).toBe(5);
  await tabs.until(() => secondary.memberId === member, 'the takeover');
  expect(await stored()).toMatchObject({ member, isCopy: false });
});

test('I3 a tab that missed the replacement of a cloned store does not pass its log to the new member', async () => {
  const { world, tabs, original, primary, open, stored } = await divergedClone();
  const connector = new TestNetwork(tabs.clock, () => 1).connector(hostId(20));
  const isolated = await open(1, { connector });
  expect(isolated.state).toEqual(['old', 'b1']);
  await original.open();
  await tabs.until(() => isCurrent(primary), 'the primary to resynchronize', 25);
  await world.pass(2000);
  const { member } = (await stored()) ?? expect.fail();
  primary.close();
  await world.pass(2000);
  expect(await stored()).toMatchObject({ member, isCopy: false });
  expect(isolated.status().phase).toBe('joining');
});

/** Opens two tabs in a browser. The only voter is that browser, or else another one. */
async function twoTabs(isVoter: boolean) {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const created = await tabs.opened((isVoter ? browser.open(0) : tabs.open(5)).create(list, signalingUrl));
  const primary = isVoter ? created : await tabs.outcome(browser.open(0).join(list, created.invite));
  await tabs.outcome(primary.propose('x'));
  const host = browser.open(1);
  const secondary = await tabs.outcome(host.join(list, created.invite));
  const replicas = host.internals().groups.get(created.id)?.replicas ?? expect.fail();
  return { tabs, primary, secondary, replicas };
}

/** Does what a member does when it finds a conflict with a committed entry (I6). */
function reportStale(replicas: ReplicaSwitch, replica: GroupReplica): void {
  replicas.abandonStore(replica);
  replica.member.retire();
}

test.each(['before', 'during'])('the only voter survives a tab that is found stale %s its takeover', async (when) => {
  const { tabs, primary, secondary, replicas } = await twoTabs(true);
  const { memberId } = primary;
  const stale = replicas.visible;
  if (when === 'before') {
    reportStale(replicas, stale);
  } else {
    const connect = vi.spyOn(GroupReplica.prototype, 'replicateFrom');
    connect.mockImplementationOnce(() => reportStale(replicas, stale));
    onTestFinished(() => connect.mockRestore());
  }
  primary.close();
  await tabs.until(() => secondary.memberId === memberId && secondary.status().phase === 'running', 'the takeover');
  expect(await tabs.outcome(secondary.propose('y'))).toBe(2);
});

test('a store that is found stale while its member starts in a takeover is replaced', async () => {
  const { tabs, primary, secondary, replicas } = await twoTabs(false);
  const { memberId } = primary;
  const connect = vi.spyOn(GroupReplica.prototype, 'replicateFrom');
  connect.mockImplementationOnce(function (this: GroupReplica) {
    queueMicrotask(() => reportStale(replicas, this));
  });
  onTestFinished(() => connect.mockRestore());
  primary.close();
  await tabs.until(() => !replicas.visible.isSecondary && secondary.status().phase === 'running', 'the new member');
  expect(secondary.memberId).not.toBe(memberId);
  expect(await tabs.outcome(secondary.propose('y'))).toBe(2);
});
