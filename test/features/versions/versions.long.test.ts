/** `group.versions`, in groups whose pages are reloaded with other code, in virtual time. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { effectScope, nextTick } from 'vue';
import type { Versions } from '../../../src/index.ts';
import { useVersions } from '../../../src/vue/index.ts';
import { openCluster, type VirtualCluster, type VirtualMember } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';
import { fork, type ListMachine, type ListOptions, plain } from '../../machine/releases/lists.ts';

type Cluster = VirtualCluster<string[], string, string>;
type Page = VirtualMember<string[], string, string>;

const nothing: Versions = { newer: null, pendingUpgrade: null, strandedCommands: 0 };

/** Opens a group with one command. Each page publishes its name in upper case. */
async function open(options: Parameters<typeof openCluster<string[], string, string>>[0]) {
  const cluster = await openCluster(options);
  onTestFinished(() => cluster.close());
  const [a = expect.fail(), b = a, c = b] = cluster.members;
  for (const { group, name } of cluster.members) group.presence.set({ name: name.toUpperCase() });
  await a.propose('x');
  await cluster.advance(10_000);
  return { cluster, a, b, c };
}

/** Reloads a page with other code, and asks for an upgrade as an application does. */
async function deploy(cluster: Cluster, page: Page, machine: ListMachine): Promise<void> {
  await page.reload({ machine });
  page.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
  await cluster.advance(10_000);
}

/** Returns what a binding would show: the value at the last `status` event. */
function follow({ group }: Page): () => Versions {
  let { versions } = group;
  group.on('status', () => ({ versions } = group));
  return () => versions;
}

const messageOf = ({ group }: Page): string | undefined => group.versions.pendingUpgrade?.userMessage;

function handwritten(options: ListOptions = {}): readonly [ListMachine, ListMachine] {
  const previous = plain('1', options);
  return [previous, plain('1', { ...options, version: 2, previous })];
}

function released(options: ListOptions = {}): readonly [ListMachine, ListMachine] {
  const { root, a } = fork(options);
  return [root, a];
}

describe.each(someOf([released, handwritten]).map((make) => [make.name, make] as const))(
  'with %s versions',
  (_, make) => {
    const [old, next] = make();

    test('each side of a pair learns whom the upgrade waits for, until it has happened', async () => {
      const { cluster, a, b } = await open({ machine: old, members: 2 });
      const ofOld = follow(a);
      expect(ofOld()).toEqual(nothing);
      await deploy(cluster, b, next);
      const ofNew = follow(b);
      expect(ofOld()).toEqual({ ...nothing, newer: next.version });
      expect(ofNew()).toEqual({
        ...nothing,
        pendingUpgrade: {
          from: old.version,
          voters: [{ id: a.group.memberId, name: 'A', isConnected: true, isSameBrowser: false }],
          owners: null,
          userMessage: 'The update is waiting for A to reload.',
        },
      });
      await deploy(cluster, a, next);
      expect([a.group.versions, ofNew()]).toEqual([nothing, nothing]);
    });

    test('the old page is no longer told of newer code once that has left', async () => {
      const { cluster, a, b } = await open({ machine: old, members: 2 });
      const ofOld = follow(a);
      await deploy(cluster, b, next);
      await b.close();
      await cluster.advance(1000);
      expect(ofOld()).toEqual(nothing);
    });

    test('names an offline voter, and nobody once a majority has the version', async () => {
      const { cluster, a, b, c } = await open({ machine: old, members: 3 });
      await cluster.advance(60_000); // a browser saves the names of its peers once a minute
      await c.crash();
      await b.reload({ machine: next });
      await cluster.untilLeader();
      await cluster.advance(1000);
      expect(messageOf(b)).toBe('The update is waiting for A to reload and for C to come online.');
      await a.reload({ machine: next });
      await cluster.advance(5000);
      expect(b.group.versions.pendingUpgrade).toMatchObject({
        voters: [],
        userMessage: 'The update is not complete yet.',
      });
    });

    test('secondary tabs learn of newer code in any tab, and of the voter that blocks', async () => {
      const { cluster } = await open({ machine: old, members: 6, tabs: 3 });
      const [, second = expect.fail(), third = expect.fail(), ...others] = cluster.members;
      const shown = cluster.members.filter((page) => page !== second).map(follow);
      await deploy(cluster, second, next);
      expect(shown.map((get) => get().newer)).toEqual(Array(5).fill(next.version));
      await deploy(cluster, third, next);
      expect([second, third].map(messageOf)).toEqual(Array(2).fill('The update is waiting for D to reload.'));
      await deploy(cluster, others.at(-1) ?? expect.fail(), next);
      expect([second, third].map(({ group }) => group.versions)).toEqual([nothing, nothing]);
    });

    test('a server is neither newer code nor awaited', async () => {
      const { cluster, a, b } = await open({ machine: old, members: 2, server: true });
      expect([a.group.versions, b.group.versions]).toEqual([nothing, nothing]);
      const isVoter = ({ group }: Page) => group.status().member.members.some((it) => it.isSelf && it.kind === 'voter');
      const [voter, learner] = isVoter(a) ? [a, b] : [b, a];
      await deploy(cluster, learner, next);
      expect(voter.group.versions.newer).toBe(next.version);
      const awaited = [{ name: voter.name.toUpperCase() }];
      expect(learner.group.versions.pendingUpgrade?.voters).toMatchObject(awaited);
      await cluster.server.kill();
      await cluster.advance(10_000);
      expect(learner.group.versions.pendingUpgrade?.voters).toMatchObject(awaited);
    });

    test('with access control, an editor waits for an owner, until that role is its own', async () => {
      const [before, after] = make({ may: 'editor' });
      const { cluster, a, b, c } = await open({ machine: before, members: 3 });
      for (const page of [b, c]) await cluster.wait(a.group.users.setRole(page.group.me?.id ?? '', 'editor'));
      await deploy(cluster, b, after);
      await a.close();
      await deploy(cluster, c, after);
      const shown = follow(b);
      expect(shown().pendingUpgrade).toMatchObject({
        voters: [],
        owners: [{ name: 'A' }],
        userMessage: 'The update is waiting for an owner (A) to open the new version.',
      });
      await a.reopen();
      await cluster.advance(5000);
      expect(a.group.versions.newer).toBe(after.version);
      await cluster.wait(a.group.users.setRole(b.group.me?.id ?? '', 'owner'));
      await cluster.advance(1000);
      expect(shown().pendingUpgrade?.owners).toBeNull();
    });

    test("an editor of a backend's group waits for the server", async () => {
      const [before, after] = make({ may: 'editor' });
      const { cluster, a } = await open({ machine: before, members: 1, server: true });
      await deploy(cluster, a, after);
      expect(a.group.versions.pendingUpgrade).toMatchObject({
        owners: [],
        userMessage: 'The update is waiting for the server.',
      });
    });
  },
);

test('the value is stable across commands, and follows a new name in an idle group', async () => {
  const [old, next] = released();
  const { cluster, a, b } = await open({ machine: old, members: 2 });
  await deploy(cluster, b, next);
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const shown = scope.run(() => useVersions(b.group));
  await nextTick();
  const before = shown?.value;
  await b.propose('y');
  await cluster.advance(60_000);
  expect(shown?.value).toBe(before);
  a.group.presence.set({ name: 'Ann' });
  await cluster.advance(100);
  expect(shown?.value.pendingUpgrade?.voters).toMatchObject([{ name: 'Ann' }]);
});

test('of two branches with one number, neither is newer, and the one that halts waits for no upgrade', async () => {
  const branches = fork();
  const { cluster, a, b } = await open({ machine: branches.root, members: 2 });
  await a.reload({ machine: branches.a });
  expect(a.group.versions.pendingUpgrade?.from).toBe(1001);
  await deploy(cluster, b, branches.b);
  expect(a.group.status().member.halted?.code).toBe('UPGRADE_REQUIRED');
  expect([a.group.versions, b.group.versions]).toEqual([nothing, nothing]);
  await b.reload({ machine: branches.merged });
  a.group.presence.set({ name: 'A' });
  await cluster.advance(5000);
  expect(a.group.versions.newer).toBe(1003);
  expect(messageOf(b)).toBe('The update is waiting for A to reload.');
});

test.each(someOf(['root', 'a'] as const))(
  'every tab of `%s` tells stranded commands from those of open tabs',
  async (code) => {
    const machines = fork();
    const { cluster } = await open({ machine: machines.root, members: 6, tabs: 3, outbox: true });
    const [page = expect.fail(), second = page, third = page] = cluster.members;
    for (const other of cluster.members.slice(3)) await other.crash();
    for (const tab of [second, third]) await tab.reload({ machine: machines[code] });
    await page.reload({ machine: machines.b });
    await cluster.advance(1000);
    await cluster.isolate(page);
    await cluster.isolate(third);
    for (const tab of [page, page, third]) tab.group.propose('typed', { timeoutMs: Infinity }).catch(() => undefined);
    const shown = follow(second);
    second.group.pendingInOtherTabs.subscribe(() => undefined);
    await cluster.advance(5000);
    expect([second.group.pendingInOtherTabs.getSnapshot(), shown().strandedCommands]).toEqual([3, 0]);

    await page.reload({ machine: machines[code] });
    const ofReloaded = follow(page);
    page.group.pendingInOtherTabs.subscribe(() => undefined);
    await cluster.advance(5000);
    expect(page.group.pendingInOtherTabs.getSnapshot()).toBe(3);
    expect([shown().strandedCommands, ofReloaded().strandedCommands]).toEqual([2, 2]);

    await page.reload({ machine: machines.merged });
    await cluster.heal();
    for (const other of cluster.members.slice(3)) await other.reopen();
    await cluster.advance(30_000);
    expect(page.group.state.filter((item) => item.endsWith(':typed'))).toHaveLength(3);
    expect(shown().strandedCommands).toBe(0);
  },
);
