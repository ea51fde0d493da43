/** P58: roles are added to a group that the previous release has created, or still shares. */
import { expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { previous } from './archives.ts';
import { lenient } from './lenient.ts';
import { builds, openHost } from './virtual-hosts.ts';

type BuildName = 'today' | typeof previous;
type List = Group<string[], string, null>;

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (list: string[], text: string) => ({ state: [...list, text], result: null }),
};
const ann = 0;
const vic = 1;

/** Ann has created a list with the previous release, and Vic has joined it. Both tabs are closed. */
async function storedList() {
  const tabs = new Tabs();
  for (const number of [ann, vic]) tabs.databases[number] = new MemoryDatabase(await makeIdentity());
  const old = builds[previous];
  const hosts = [openHost(tabs, ann, old), openHost(tabs, vic, old)] as const;
  const created = await tabs.opened(hosts[ann].create(old.defineMachine(rules), signalingUrl));
  await tabs.outcome(created.propose('first'));
  await tabs.opened(hosts[vic].join(old.defineMachine(rules), created.invite));
  await tabs.pass(10_000);
  for (const host of hosts) host.close();

  async function visit(number: number, name: BuildName, isStrict = true): Promise<List> {
    const { defineMachine } = builds[name];
    const machine = defineMachine({ ...rules, version: 2, may: 'editor', previous: defineMachine(rules) });
    const host = openHost(tabs, number, builds[name]);
    return tabs.outcome(host.join(isStrict ? machine : lenient(machine), created.invite));
  }
  async function lead(group: List): Promise<void> {
    await tabs.pass(30_000);
    await tabs.outcome(group.members.transferLeadership(group.memberId));
  }
  const rolesIn = ({ users }: List): unknown[] =>
    tabs.databases.map(({ host }) => users.list.find(({ devices }) => devices.includes(host))?.role);
  return { tabs, visit, lead, rolesIn };
}

test("the creator's store is recognized, and a visitor's is not", async () => {
  const { tabs, visit, rolesIn } = await storedList();
  const visitor = await visit(vic, 'today');
  const creator = await visit(ann, 'today');
  await expect(tabs.outcome(visitor.upgrade({ timeoutMs: 60_000 }))).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  await tabs.outcome(creator.upgrade({ timeoutMs: 60_000 }));
  await tabs.outcome(visitor.propose('second'));
  expect(rolesIn(visitor)).toEqual(['owner', 'editor']);
  // The log shows it only until its start is compacted.
  const records = await Promise.all(tabs.databases.map((database) => database.group(creator.id)));
  expect(records.map((record) => record?.isCreator)).toEqual([true, undefined]);
});

test('the previous release gives the first table the same roles', async () => {
  const { tabs, visit, lead, rolesIn } = await storedList();
  const [creator, visitor] = [await visit(ann, 'today', false), await visit(vic, previous)];
  await lead(creator);
  await tabs.outcome(creator.upgrade());
  await tabs.until(() => visitor.me !== null, 'the roles', 1);
  expect(rolesIn(visitor)).toEqual(['owner', 'editor']);
  await tabs.outcome(visitor.propose('second'));
  await tabs.outcome(creator.barrier());
  expect([creator.state, rolesIn(creator)]).toEqual([['first', 'second'], rolesIn(visitor)]);
});

test('a page of the previous release that leads, and lists itself as an owner first, ends as an editor', async () => {
  const { tabs, visit, lead, rolesIn } = await storedList();
  const [creator, visitor] = [await visit(ann, 'today'), await visit(vic, previous)];
  await lead(visitor);
  await tabs.outcome(creator.upgrade({ timeoutMs: 60_000 }));
  await tabs.pass(1000);
  expect(rolesIn(creator)).toEqual(['owner', 'editor']);
  expect(rolesIn(visitor)).toEqual(['owner', 'editor']);
});

test('an upgrade of the previous release keeps its owners', async () => {
  const { tabs, visit, rolesIn } = await storedList();
  const before = [await visit(ann, previous), await visit(vic, previous)];
  await tabs.outcome(before[vic]?.upgrade({ timeoutMs: 60_000 }) ?? expect.fail());
  await tabs.pass(10_000);
  for (const group of before) group.close();
  const pages = [await visit(ann, 'today'), await visit(vic, 'today')];
  await tabs.outcome(Promise.all(pages.map((group) => group.upgrade({ timeoutMs: 60_000 }))));
  await tabs.pass(10_000);
  expect(pages.map(rolesIn)).toEqual(pages.map(() => ['owner', 'owner']));
});
