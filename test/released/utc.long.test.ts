/** A group that 0.9.0 has written outside UTC gains the option `utc`. */
import { afterEach, expect, test, vi } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import type { ListMachine } from '../machine/releases/lists.ts';
import { builds, openHost } from './virtual-hosts.ts';

type Build = (typeof builds)['today'];

const { today, '0f70c17e': released } = builds;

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

test('0.9.0 refuses to define a machine with the option', () => {
  const define = () => released.defineMachine({ ...rules, utc: true });
  expect(define).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
  expect(define).toThrow('utc');
});

test.each([
  ['a release', { version: 1001, fingerprint: '000000000a' }, { version: 1002, fingerprint: '000000000b' }],
  ['a version by hand', { version: 1, pinned: false }, { version: 2 }],
])('%s with the option keeps earlier results, and halts a tab of 0.9.0', async (_, before, after) => {
  vi.stubEnv('TZ', 'America/Los_Angeles');
  const old = released.defineMachine({ ...rules, ...before });
  const previous = today.defineMachine({ ...rules, ...before });
  const next = today.defineMachine({ ...rules, ...after, previous, utc: true });
  const tabs = new Tabs();
  const hosts: Host[] = [];
  const load = async (number: number, build: Build, machine: ListMachine, invite?: string) => {
    hosts[number]?.close();
    const host = (hosts[number] = openHost(tabs, number, build));
    const group = await tabs.opened(invite ? host.join(machine, invite) : host.create(machine, signalingUrl));
    await tabs.pass(15_000);
    return group;
  };
  const creator = await load(0, released, old);
  const { invite } = creator;
  await tabs.outcome(creator.propose(friday));
  await expect(tabs.outcome(creator.propose(sunday))).rejects.toThrow('closed');
  await load(1, released, old, invite);
  const oldTab = await load(2, released, old, invite);

  await load(1, today, next, invite);
  const newTab = await load(0, today, next, invite);
  expect(newTab.state).toEqual(['Fri Jun 07 2030']);
  await tabs.outcome(newTab.upgrade());
  await expect(tabs.outcome(newTab.propose(friday))).rejects.toThrow('closed');
  await tabs.outcome(newTab.propose(sunday));
  await tabs.pass(5000);
  expect([oldTab.state, oldTab.status().member.halted?.code]).toEqual([['Fri Jun 07 2030'], 'UPGRADE_REQUIRED']);

  // A reload of each browser, and a newcomer.
  for (const number of [2, 0, 3]) {
    const group = await load(number, today, next, invite);
    expect([group.state, group.status().member.halted]).toEqual([['Fri Jun 07 2030', 'Mon Jun 10 2030'], null]);
  }
});
