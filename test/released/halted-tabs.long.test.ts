/** Halted and working tabs of the previous release and of today's code, in one browser and in one group. */
import { describe, expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { TestBrowser } from '../host/browser.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { type ListMachine, release } from '../machine/releases/lists.ts';
import { previous } from './archives.ts';
import { builds, openHost } from './virtual-hosts.ts';

type Build = (typeof builds)['today'];

const { today, [previous]: released } = builds;

/** Defines a release without parents, so that it halts in a group of any other. */
function listOf(build: Build, label: string, version: number): ListMachine {
  return build.defineMachine(
    release(label, version).definedBy as Parameters<typeof build.defineMachine<string[], string, string>>[0],
  );
}

function openTab(tabs: Tabs, browser: TestBrowser, number: number, build: Build): Host {
  const { database, locks } = browser;
  tabs.network.setOwner(browser.linkId(number), database);
  return new build.Host({
    database,
    shared: { database, durability: 'strict', locks: locks.of(browser.clockOf(number)) },
    clock: tabs.clock,
    features: build.features,
    connector: tabs.network.connector(browser.linkId(number), build.wireMinor),
    fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
    idle: () => undefined,
    release: () => undefined,
  });
}

describe.each([
  ['the previous release', released, today],
  ['today', today, released],
])('beside a halted tab of %s', (_, haltedBuild, workingBuild) => {
  test.each([1001, 1003])('C27 a tab of the other release keeps the store from version %i', async (version) => {
    const tabs = new Tabs();
    const browser = new TestBrowser(tabs, 0);
    const working = await tabs.opened(
      openTab(tabs, browser, 0, workingBuild).create(listOf(workingBuild, 'a', 1002), signalingUrl),
    );
    await tabs.outcome(working.propose('x'));
    await tabs.pass(2000);
    const halted = await tabs.outcome(
      openTab(tabs, browser, 1, haltedBuild).join(listOf(haltedBuild, 'b', version), working.invite),
    );
    await tabs.pass(20_000);
    expect(halted.status().member.halted?.code).toBe('UPGRADE_REQUIRED');
    expect(await tabs.outcome(working.propose('y'))).toBe('a:y');
  });
});

test.each([1001, 1003])(
  'C28 a learner of the previous release takes over from a halted leader of version %i',
  async (version) => {
    const tabs = new Tabs();
    const hosts: Host[] = [];
    const load = async (number: number, build: Build, machine: ListMachine, invite?: string) => {
      const host = (hosts[number] = openHost(tabs, number, build));
      const group: Group<string[], string, string> = await tabs.opened(
        invite ? host.join(machine, invite) : host.create(machine, signalingUrl),
      );
      await tabs.pass(15_000);
      return group;
    };
    const first = await load(0, released, listOf(released, 'a', 1002));
    await tabs.outcome(first.propose('x'));
    await load(1, released, listOf(released, 'a', 1002), first.invite);
    await load(2, released, listOf(released, 'a', 1002), first.invite);
    for (const host of hosts.toReversed()) {
      host.close();
      await tabs.pass(5000);
    }
    await load(0, today, listOf(today, 'b', version), first.invite);
    const learner = await load(2, released, listOf(released, 'a', 1002), first.invite);
    expect(await tabs.outcome(learner.propose('y'))).toBe('a:y');
  },
);
