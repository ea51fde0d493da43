/**
 * C18: without a server, the time for which a group was open survives reloads, takeovers and crashes.
 *
 * @module-tag full
 */
import { assert, describe, expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { type ApplyContext, defineMachine } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { cases, someOf } from '../cases.ts';
import { intruder, signalingUrl, Tabs } from './tabs.ts';

/** Each command returns the group time since the previous one. */
const rules = {
  name: 'stopwatch',
  initial: 0,
  apply: (last: number, _: null, { time }: ApplyContext) => ({ state: time, result: time - last }),
};
const due = (last: number) => (last === 0 ? null : { at: last + 600_000, command: null });
const plain = defineMachine(rules);
const scheduled = defineMachine({ ...rules, due });

async function start(machine: typeof plain, members: number, tabs = 1, seed = 1) {
  const cluster = await openCluster({ machine, members, tabs, seed });
  onTestFinished(() => cluster.close());
  const [first] = cluster.members;
  assert(first);
  await first.propose(null);
  const startedAt = cluster.now();
  await first.propose(null);
  /** Returns by how much the group time is behind the real time. */
  const lag = async (page = first): Promise<number> => {
    const measured = await page.propose(null, { timeoutMs: 60_000 });
    const lagMs = cluster.now() - startedAt - measured;
    expect(lagMs).toBeGreaterThanOrEqual(0);
    return lagMs;
  };
  return { cluster, first, lag };
}

describe.each(
  someOf([
    ['without `due`', plain],
    ['with `due`', scheduled],
    ['with `due` and `may`', defineMachine({ ...rules, due, may: 'editor' })],
  ]),
)('C18 %s', (_, machine) => {
  test.each([1, 3])('reloads of all %d browsers lose no time', async (members) => {
    const { cluster, lag } = await start(machine, members);
    for (const ms of [20_000, 700, 700, 11_000]) {
      await cluster.advance(ms);
      for (const page of cluster.members) await page.close();
      for (const page of cluster.members) await page.reopen();
    }
    expect(await lag()).toBeLessThan(200);
  });

  test.each(someOf([0, 1, 2]))('a leader continues the time of browser %d, which stayed longest', async (stays) => {
    const { cluster, lag } = await start(machine, 3);
    await cluster.advance(30_000);
    const others = cluster.members.filter((_page, i) => i !== stays);
    for (const page of others) await page.crash();
    await cluster.advance(20_000);
    await cluster.members[stays]?.reload();
    await others[0]?.reopen();
    expect(await lag(others[0])).toBeLessThan(700);
  });

  test('a browser that returns after the election corrects the leader', async () => {
    const { cluster, first, lag } = await start(machine, 3);
    await cluster.advance(30_000);
    const others = cluster.members.slice(1);
    for (const page of others) await page.crash();
    await cluster.advance(20_000);
    const outage = await first.offline();
    for (const page of others) await page.reopen();
    await cluster.advance(10_000);
    await outage.undo();
    await cluster.advance(20_000);
    expect(await lag()).toBeLessThan(700);
  });

  test.each(someOf([0, 1, 2]))('a reload of browser %d alone loses no time', async (reloads) => {
    const { cluster, lag } = await start(machine, 3);
    await cluster.advance(45_000);
    await cluster.members[reloads]?.reload();
    expect(await lag()).toBeLessThan(200);
  });

  test.each(['close', 'crash'] as const)('a tab that takes over after a %s continues the time, once', async (end) => {
    const { cluster, first, lag } = await start(machine, 2, 2);
    await cluster.advance(44_000);
    await cluster.members[1]?.reload();
    await cluster.advance(3000);
    await first[end]();
    await cluster.advance(5000);
    expect(await lag(cluster.members[1])).toBeLessThan(200);
  });

  test.each(someOf([44_900, 200_000]))('a crash after %d ms loses a few seconds', async (ms) => {
    const { cluster, first, lag } = await start(machine, 1);
    await cluster.advance(ms);
    await first.crash();
    await first.reopen();
    expect(await lag()).toBeLessThan(machine === plain ? 5100 : 3100);
  });

  test('the time counts neither while the group is closed, nor by the wall clock, nor for a later command', async () => {
    const { cluster, first } = await start(machine, 1);
    await cluster.advance(10_000);
    await first.close();
    await cluster.advance(60_000);
    await first.jumpClock(3_600_000);
    await first.reopen();
    expect(await first.propose(null)).toBeCloseTo(10_000, -3);
    await first.crash();
    await first.reopen();
    expect(await first.propose(null)).toBeLessThan(200);
  });
});

// Each seed takes seconds, so the gate runs only three.
const seeds = someOf(Array.from({ length: cases(40) }, (_, i) => i + 1));

test.each(seeds)('C18 time never runs ahead (seed %d)', async (seed) => {
  const random = seededRandom(seed);
  const { cluster, lag } = await start(scheduled, 4, 2, seed);
  for (let step = 0; step < 12; step++) {
    const page = cluster.members[random.below(4)];
    assert(page);
    await (page.isOpen ? page[random.below(2) === 0 ? 'close' : 'crash']() : page.reopen());
    await cluster.advance(random.below(5000));
  }
  for (const page of cluster.members) await page.reopen();
  expect(await lag()).toBeGreaterThanOrEqual(0);
});

test('C18 an idle page without a scheduled command stores the time every 5 s, and rarely after an hour', async () => {
  const tabs = new Tabs();
  const [group] = (await tabs.gather(1)).groups;
  const [database] = tabs.databases;
  assert(group && database);
  await tabs.outcome(group.propose('last'));
  const { mock } = vi.spyOn(database, 'updateGroup');
  await tabs.pass(3_600_000);
  expect(mock.calls.splice(0).filter(([, change]) => change.idleTime).length).toBeLessThanOrEqual(720);
  await tabs.pass(600_000);
  expect(mock.calls.filter(([, change]) => change.idleTime).length).toBeLessThan(35);
});

test('C18 a read-only member cannot advance the time', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(plain, signalingUrl));
  await tabs.outcome(group.propose(null));
  const { state, member: from } = await intruder(tabs, group.readOnlyInvite);
  const time = { index: group.status().member.applied, lastTime: group.state, elapsedMs: 3_600_000 };
  const message = { kind: 'MeasuredTime', from, to: group.memberId, ...time } as const;
  state.link?.send(state.link.encode(group.id, message), 'control');
  await tabs.pass(1000);
  expect(await tabs.outcome(group.propose(null))).toBeLessThan(2000);
});
