/** The option `snapshots.stagger`. All times are virtual. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, type SnapshotPolicy } from '../../../src/index.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { list } from '../../host/tabs.ts';
import { World } from '../../member/world.ts';

const intervalMs = 4000;
const stepMs = 200;

async function start(snapshots: SnapshotPolicy) {
  const cluster = await openCluster({ machine: list, members: 3, snapshots });
  onTestFinished(() => cluster.close());
  const [writer = expect.fail()] = cluster.members;
  const taken = (): number[] => cluster.members.map(({ group }) => group.metrics().counters.snapshotsTaken);
  /** Returns the times of each member's snapshots during `milliseconds`, with a command in each of the first steps. */
  const watch = async (milliseconds: number, commands = Infinity): Promise<number[][]> => {
    const before = taken();
    const times = before.map((): number[] => []);
    for (let step = 1; step <= milliseconds / stepMs; step++) {
      const proposal = step <= commands ? writer.group.propose('command') : null;
      await cluster.advance(stepMs);
      await proposal;
      const counts = taken();
      for (const [i, own] of times.entries()) if (counts[i] !== (before[i] ?? 0) + own.length) own.push(step * stepMs);
    }
    return times;
  };
  return { cluster, watch };
}

const gapsOf = (times: readonly number[]): number[] => times.slice(1).map((time, i) => time - (times[i] ?? 0));

test('each member waits a new random time between `intervalMs` and twice that', async () => {
  const { watch } = await start({ threshold: 5000, intervalMs, stagger: true });
  const gaps = (await watch(20 * intervalMs)).map(gapsOf);
  for (const own of gaps) {
    expect(own.length).toBeGreaterThanOrEqual(9);
    expect(Math.min(...own)).toBeGreaterThanOrEqual(intervalMs - stepMs);
    expect(Math.max(...own)).toBeLessThanOrEqual(2 * intervalMs + stepMs);
    expect(Math.max(...own) - Math.min(...own)).toBeGreaterThan(intervalMs / 2);
  }
  expect(new Set(gaps.map(String)).size).toBe(3);
});

test('`stagger: false` leaves the interval regular', async () => {
  const { watch } = await start({ threshold: 5000, intervalMs, stagger: false });
  const gaps = (await watch(4 * intervalMs)).flatMap(gapsOf);
  expect(gaps.length).toBeGreaterThanOrEqual(6);
  for (const gap of gaps) expect(Math.abs(gap - intervalMs)).toBeLessThanOrEqual(stepMs);
});

test('the first command after a pause does not make all members take a snapshot together', async () => {
  const { watch } = await start({ threshold: 5000, intervalMs: 5 * intervalMs, stagger: true });
  await watch(12 * intervalMs, 1);
  expect(await watch(12 * intervalMs, 0)).toEqual([[], [], []]);
  const times = await watch(12 * intervalMs, 1);
  expect(times.map((own) => own.length)).toEqual([1, 1, 1]);
  expect(Math.min(...times.flat())).toBeGreaterThanOrEqual(5 * intervalMs);
  expect(new Set(times.flat()).size).toBeGreaterThan(1);
});

test('`threshold` is not staggered, even beside the longest interval', async () => {
  const { watch } = await start({ threshold: 10, intervalMs: Number.MAX_SAFE_INTEGER, stagger: true });
  await watch(30 * stepMs);
  const gaps = (await watch(40 * stepMs)).flatMap(gapsOf);
  // Two of every ten entries are receipts.
  expect(gaps).toEqual(Array.from({ length: 12 }, () => 8 * stepMs));
});

test('C7 members whose snapshots have different indexes detect a diverged state, and only that', () => {
  const factor = vi.fn(() => 1);
  const counting = (by: () => number) =>
    defineMachine({ name: 'sum', initial: 0, apply: (sum, add: number) => ({ state: sum + by() * add, result: 0 }) });
  const names = ['a', 'b', 'c'];
  const snapshots = { entries: 1e9, bytes: 1e9, intervalTicks: 20, isStaggered: true };
  const world = new World(
    counting(() => 1),
    names,
    { snapshots },
  );
  world.code.set('c', counting(factor));
  world.close('c');
  world.reopen('c');
  const leader = world.elect();
  const halted = (): string[] => names.filter((name) => world.member(name).status().halted?.code === 'DIVERGED');
  const indexes = (): unknown[] => names.map((name) => world.member(name).components.raft.snapshot?.index ?? 0);
  for (let i = 0; i < 100; i++) {
    world.propose(leader, 1);
    world.clock.pass(100);
  }
  expect(indexes()).not.toContain(0);
  expect(new Set(indexes()).size).toBeGreaterThan(1);
  world.clock.pass(5000);
  expect(halted()).toEqual([]);
  factor.mockReturnValue(2);
  world.propose(leader, 1);
  world.clock.until(() => halted().length > 0, 'the difference to be noticed');
  expect(halted()).toEqual(['c']);
});
