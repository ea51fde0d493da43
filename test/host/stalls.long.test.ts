/** `status().noLeader` names the cause when commands wait although the group has a quorum. */
import { expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { GroupId } from '../../src/ids.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import type { RecordTables } from '../../src/storage/record-tables.ts';
import { TestBrowser } from './browser.ts';
import { Browsers, type Sayings } from '../features/access-control/browsers.ts';
import { hostId, keys, list, type List, signalingUrl, Tabs } from './tabs.ts';

/** A database whose writes wait between `block` and the call of its result, as LevelDB's do on a full disk. */
class BlockingDatabase extends MemoryDatabase {
  #unblocked: Promise<void> = Promise.resolve();

  block(problem: string | null = null): () => void {
    const { promise, resolve: unblock } = Promise.withResolvers<void>();
    this.#unblocked = promise;
    this.problem = problem;
    return () => {
      this.problem = null;
      unblock();
    };
  }

  override records(store: GroupId): RecordTables {
    const records = super.records(store);
    const commit = records.commit.bind(records);
    records.commit = (...given) => this.#unblocked.then(() => commit(...given));
    return Object.defineProperty(records, 'problem', { get: () => this.problem });
  }
}

type AnyGroup = Pick<Group<unknown, never, unknown>, 'status' | 'members'>;

const causeOf = (group: AnyGroup): string | null => group.status().noLeader;
const votersIn = ({ members }: AnyGroup): number => members.list.filter(({ kind }) => kind === 'voter').length;
const patiently = { timeoutMs: Infinity };

function blockingTabs(count: number): { readonly tabs: Tabs; readonly disks: readonly BlockingDatabase[] } {
  const tabs = new Tabs();
  const disks = Array.from({ length: count }, (_, i) => new BlockingDatabase({ host: hostId(i), keys }));
  tabs.databases.push(...disks);
  return { tabs, disks };
}

/** A server leads, and a browser with two tabs has the other vote. */
async function hosted() {
  const { tabs, disks } = blockingTabs(1);
  const browser = new TestBrowser(tabs, 1);
  const primary = await tabs.opened(browser.open(0).create(list, signalingUrl));
  const server = await tabs.opened(tabs.open(0).join(statelessMachine, primary.invite));
  const secondary = await tabs.outcome(browser.open(1).join(list, primary.invite));
  await tabs.until(() => votersIn(server) === 2, 'the server to vote');
  await tabs.outcome(server.members.transferLeadership(server.memberId));
  await tabs.outcome(secondary.propose('before'));
  return { tabs, disk: disks[0] ?? expect.fail(), primary, secondary };
}

test.each([
  ['full', 'the disk is full', /the server's disk is full/],
  ['not responding', null, /the server's disk, which is slow or not responding/],
])("every tab reports that the server's disk is %s, until it works again", async (_, problem, cause) => {
  const { tabs, disk, primary, secondary } = await hosted();
  const events: (string | null)[] = [];
  secondary.on('status', ({ noLeader }) => events.push(noLeader));
  const unblock = disk.block(problem);
  const write = secondary.propose('waits', patiently);
  await tabs.until(() => causeOf(primary) !== null && causeOf(secondary) !== null, 'a cause');
  for (const text of [causeOf(primary), causeOf(secondary), events.at(-1)]) expect(text).toMatch(cause);
  expect(secondary.status().quorum.reached).toBe(true);
  expect(secondary.status().cause).toEqual({ kind: 'stalled', reason: problem ? 'server-full' : 'server-storage' });

  const latecomer = await tabs.opened(tabs.open(2).join(list, primary.invite));
  await tabs.until(() => cause.test(causeOf(latecomer) ?? ''), 'a new link to get the cause');

  unblock();
  expect(await tabs.outcome(write)).toBe(2);
  await tabs.until(() => [primary, secondary, latecomer].every((group) => causeOf(group) === null), 'no cause');
});

test('a follower whose storage hangs reports that, and the others only if they need it for a majority', async () => {
  const { tabs, disks } = blockingTabs(3);
  const { groups } = await tabs.gather(3, { autopilot: false });
  const [leader, second, third] = groups as [List, List, List];
  // A follower sends no command until it has applied the seal, which the first one brings.
  await tabs.outcome(second.propose('first'));
  const unblock = disks[1]?.block();
  const own = second.propose('one', patiently);
  await tabs.until(() => causeOf(second) !== null, 'a cause');
  expect(groups.map(causeOf)).toEqual([null, expect.stringMatching(/a device's storage/), null]);

  disks[2]?.block();
  const write = leader.propose('two', patiently);
  await tabs.until(() => causeOf(leader) !== null, 'a cause at the leader');
  expect(causeOf(leader)).toMatch(/waiting for other devices to save/);

  unblock?.();
  expect(await tabs.outcome(Promise.all([own, write]))).toEqual([2, 3]);
  expect(causeOf(leader)).toBeNull();
  await tabs.until(() => causeOf(second) === null && causeOf(third) !== null, 'the change');
});

test('a group that commits steadily over slow links reports no stall', async () => {
  const tabs = new Tabs();
  const { groups } = await tabs.gather(3, { autopilot: false });
  const [leader] = groups as [List];
  tabs.delayMs = 200;
  const causes = new Set<string | null>();
  for (const group of groups) group.on('status', ({ noLeader }) => causes.add(noLeader));
  const writes: Promise<number>[] = [];
  await tabs.until(() => writes.push(leader.propose('more')) === 100, 'many writes', 100);
  await tabs.outcome(Promise.all(writes));
  expect([...causes]).toEqual([null]);
});

test('P16 commands that are held while a removed browser still votes have a cause', async () => {
  const browsers = new Browsers();
  const disk = new BlockingDatabase(await makeIdentity());
  browsers.databases[2] = disk;
  const [owner] = (await browsers.users(3)) as [Sayings];
  await browsers.until(() => votersIn(owner) === 3, 'three voters');
  await browsers.outcome(owner.propose('before'));
  const unblock = disk.block();
  await browsers.outcome(owner.users.remove(browsers.user(1)));
  const write = owner.propose('held', patiently);
  await browsers.until(() => causeOf(owner) !== null, 'a cause');
  expect(causeOf(owner)).toMatch(/someone was removed/);

  unblock();
  expect(await browsers.outcome(write)).toBe(2);
  expect(causeOf(owner)).toBeNull();
});
