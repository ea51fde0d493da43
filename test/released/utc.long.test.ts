/** A group that 0.9.0 has written outside UTC gains the option `utc`. */
import { afterEach, expect, test, vi } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { Tabs } from '../host/tabs.ts';
import type { ListMachine } from '../machine/releases/lists.ts';
import { filesOf, previous as release } from './archives.ts';
import { openKeyValues } from './key-value-stores.ts';
import { builds, openHost } from './virtual-hosts.ts';

type Build = (typeof builds)['today'];

const { today, [release]: released } = builds;

const rules = {
  name: 'bookings',
  pinned: true,
  initial: [] as string[],
  apply(days: string[], at: string) {
    const day = new Date(at).toDateString();
    if (day.startsWith('S')) throw new Error('closed');
    return { state: [...days, day], result: day };
  },
};
/** In UTC, these are a Saturday and a Monday. */
const friday = '2030-06-07T20:00-07:00';
const sunday = '2030-06-09T20:00-07:00';

afterEach(() => void vi.unstubAllEnvs());

test.each([
  ['a release', { version: 1001, fingerprint: '000000000a' }, { version: 1002, fingerprint: '000000000b' }],
  ['a version by hand', { version: 1, pinned: false }, { version: 2 }],
])('%s with the option keeps earlier results, and halts a tab without it', async (folder, before, after) => {
  vi.stubEnv('TZ', 'America/Los_Angeles');
  const old = released.defineMachine({ ...rules, ...before });
  const previous = today.defineMachine({ ...rules, ...before });
  const next = today.defineMachine({ ...rules, ...after, previous, utc: true });
  const tabs = new Tabs();
  for (const number of [0, 1, 2])
    tabs.databases[number] = await openKeyValues('0f70c17e', 'utc.br', `${folder}/${number}`);
  const invite = new TextDecoder().decode(filesOf('0f70c17e', 'utc.br')[`${folder}/invite`]);
  const hosts: Host[] = [];
  const load = async (number: number, build: Build, machine: ListMachine) => {
    hosts[number]?.close();
    const host = (hosts[number] = openHost(tabs, number, build));
    const group = await tabs.opened(host.join(machine, invite));
    await tabs.pass(15_000);
    return group;
  };
  const oldTab = await load(2, released, old);
  await load(1, today, next);
  const newTab = await load(0, today, next);
  expect(newTab.state).toEqual(['Fri Jun 07 2030']);
  await tabs.outcome(newTab.upgrade());
  await expect(tabs.outcome(newTab.propose(friday))).rejects.toThrow('closed');
  await tabs.outcome(newTab.propose(sunday));
  await tabs.pass(5000);
  expect([oldTab.state, oldTab.status().member.halted?.code]).toEqual([['Fri Jun 07 2030'], 'UPGRADE_REQUIRED']);

  // A reload of each browser, and a newcomer.
  for (const number of [2, 0, 3]) {
    const group = await load(number, today, next);
    expect([group.state, group.status().member.halted]).toEqual([['Fri Jun 07 2030', 'Mon Jun 10 2030'], null]);
  }
});
