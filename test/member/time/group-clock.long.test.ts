/** Group time, which machines see: the sum of the durations that leaders measured, independent of wall clocks. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { maxElapsedMs } from '../../../src/machine/log/log-command.ts';
import { lock, lockOf } from '../../../src/machines/lock.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { GroupClock } from '../../../src/member/time/group-clock.ts';
import { World } from '../world.ts';

const year = 365 * 86_400_000;

/** Records the group time of each command. */
const times = defineMachine({
  name: 'times',
  initial: [] as readonly number[],
  apply: (state, _: null, { time, wallTime }) => ({ state: [...state, time], result: { time, wallTime } }),
});

type Times = World<readonly number[], null, { readonly time: number; readonly wallTime: number }>;

const newTimes = (names?: readonly string[]): Times => new World(times, names);

/** Proposes, and waits for the outcome. */
function commit(world: Times, name: string): { readonly time: number; readonly wallTime: number } {
  const proposal = world.propose(name, null);
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  if (proposal.outcome?.kind !== 'applied') throw new Error(JSON.stringify(proposal.outcome));
  return proposal.outcome.result;
}

describe('C6 a wall clock that is a year ahead for one command', () => {
  const locks = (): { readonly world: ReturnType<typeof newLocks>; readonly leader: string } => {
    const world = newLocks();
    return { world, leader: world.elect() };
  };
  const newLocks = () => new World(lock());

  test('does not expire a lock early', () => {
    const { world, leader } = locks();
    const holder = (): string | undefined => lockOf(world.member(leader).state, 'door')?.owner;
    world.propose(leader, { op: 'acquire', name: 'door', owner: 'x', ttlMs: 60_000 });
    world.clock.pass(500);
    world.wallOffsets.set(leader, year);
    world.propose(leader, { op: 'tick' });
    world.clock.pass(500);
    expect(holder()).toBe('x');
    world.wallOffsets.set(leader, 0);
    world.clock.pass(58_000);
    world.propose(leader, { op: 'tick' });
    world.clock.pass(1100);
    expect(holder()).toBe('x');
    world.propose(leader, { op: 'tick' });
    world.clock.pass(100);
    expect(holder()).toBeUndefined();
  });

  test('does not make a later lock outlast its TTL', () => {
    const { world, leader } = locks();
    world.wallOffsets.set(leader, year);
    world.propose(leader, { op: 'tick' });
    world.clock.pass(500);
    world.wallOffsets.set(leader, 0);
    world.propose(leader, { op: 'acquire', name: 'door', owner: 'x', ttlMs: 1000 });
    world.clock.pass(900);
    const early = world.propose(leader, { op: 'acquire', name: 'door', owner: 'y', ttlMs: 1000 });
    world.clock.pass(200);
    expect(early.outcome).toMatchObject({ result: { kind: 'not-held' } });
    const late = world.propose(leader, { op: 'acquire', name: 'door', owner: 'y', ttlMs: 1000 });
    world.clock.pass(200);
    expect(late.outcome).toMatchObject({ result: { kind: 'held', token: 2 } });
  });
});

describe('C6 the time of a group', () => {
  test('starts at the wall time of the first command, and advances while a member is running', () => {
    const world = newTimes(['a']);
    world.elect();
    const before = world.clock.wallTime();
    const first = commit(world, 'a');
    expect(first.time).toBe(first.wallTime);
    expect(first.time).toBeGreaterThanOrEqual(before);
    world.clock.pass(3_600_000);
    const { time, wallTime } = commit(world, 'a');
    expect(wallTime).toBe(time);
    expect(time - first.time).toBeGreaterThanOrEqual(3_600_000);
    expect(world.member('a').time).toBe(time);
    world.clock.pass(250);
    expect(world.member('a').time).toBe(time + 250);
  });

  test('pauses while all members are closed, while wallTime advances', () => {
    for (const snapshots of [{ entries: 1, bytes: 1e9 }, undefined]) {
      const world: Times = new World(times, ['a', 'b', 'c'], snapshots && { snapshots });
      const before = commit(world, world.elect());
      world.clock.pass(1000);
      for (const name of ['a', 'b', 'c']) world.close(name);
      world.clock.sleep(10 * 3_600_000);
      for (const name of ['a', 'b', 'c']) world.reopen(name);
      const after = commit(world, world.elect());
      expect(after.time).toBeGreaterThanOrEqual(before.time);
      expect(after.time - before.time).toBeLessThan(20_000);
      expect(after.wallTime - before.wallTime).toBeGreaterThan(10 * 3_600_000);
    }
  });

  test('continues across a leader change, and does not move backward when the old leader returns', () => {
    const world = newTimes();
    const first = world.elect();
    const before = commit(world, first);
    world.isolate(first);
    world.clock.pass(60_000);
    const second = world.leader ?? first;
    expect(second).not.toBe(first);
    const passed = commit(world, second).time - before.time;
    expect(passed).toBeGreaterThan(59_000);
    expect(passed).toBeLessThan(70_000);
    world.heal();
    expect(commit(world, first).time - before.time).toBeGreaterThanOrEqual(passed);
  });

  test('is correct on a member that caught up from a snapshot', () => {
    const world: Times = new World(times, ['a', 'b', 'c'], {
      snapshots: { entries: 5, bytes: 1e9 },
      raft: { electionTicks: 20, trailingEntries: 0 },
    });
    const leader = world.elect();
    const timeOf = (name: string): number => world.member(name).time ?? 0;
    const [away = ''] = world.followers();
    world.isolate(away);
    for (let i = 0; i < 20; i++) commit(world, leader);
    world.clock.pass(60_000);
    commit(world, leader);
    world.heal();
    const { appliedIndex } = world.member(leader);
    world.clock.until(() => world.member(away).appliedIndex >= appliedIndex, 'the snapshot');
    expect(Math.abs(timeOf(away) - timeOf(leader))).toBeLessThan(100);
    world.clock.pass(1000);
    const before = world.member(leader).state.at(-1) ?? 0;
    world.member(leader).transferLeadership(world.member(away).id);
    world.clock.until(() => world.leader === away, 'the hand-over');
    const { time } = commit(world, away);
    expect(time - before).toBeGreaterThanOrEqual(1000);
    expect(time - before).toBeLessThan(3000);
  });

  /** What happens between two commands. */
  const step = fc.record({
    by: fc.constantFrom('a', 'b', 'c'),
    passes: fc.constantFrom(0, 1, 70, 900, 8000),
    jumps: fc.integer({ min: -50 * year, max: 50 * year }),
    isLeaderCutOff: fc.boolean(),
  });

  test('is monotonic and never advances faster than real time, whatever the wall clocks show', async () => {
    const property = fc.property(fc.array(step, { minLength: 2, maxLength: 8 }), (steps) => {
      const world = newTimes();
      world.elect();
      let before: { readonly proposed: number; readonly done: number; readonly time: number } | null = null;
      for (const { by, passes, jumps, isLeaderCutOff } of steps) {
        world.wallOffsets.set(by, jumps);
        if (isLeaderCutOff) world.isolate(world.leader ?? by);
        world.clock.pass(passes);
        const proposed = world.clock.now();
        world.heal();
        const { time } = commit(world, by);
        const done = world.clock.now();
        if (before !== null) {
          expect(time).toBeGreaterThanOrEqual(before.time);
          expect(time - before.time).toBeLessThanOrEqual(done - before.proposed);
          // A new leader does not count the time that the previous command took to reach it.
          expect(time - before.time).toBeGreaterThanOrEqual(proposed - before.done - 20);
        }
        before = { proposed, done, time };
      }
    });
    await fc.assert(property, { numRuns: 40 });
  });
});

describe('C6 the clock of a leader', () => {
  const newClock = () => {
    const hands = { now: 0, wallTime: 5000, time: null as number | null };
    const clock = new GroupClock({ now: () => hands.now, wallTime: () => hands.wallTime }, hands);
    return { hands, clock };
  };

  test('loses no time to rounding between sub-millisecond commands, or to refused commands', () => {
    const { hands, clock } = newClock();
    let sum = 0;
    for (let i = 1; i <= 10_000; i++) {
      hands.now = i * 0.3;
      const stamp = clock.stamp();
      if (i % 3 === 0) continue;
      clock.stamped(stamp);
      sum += stamp.elapsedMs;
    }
    expect(sum).toBe(3000);
  });

  test('splits a duration above maxElapsedMs over several stamps, and counts zero if the clock moves backward', () => {
    const { hands, clock } = newClock();
    hands.now = maxElapsedMs + 1000;
    for (const elapsedMs of [maxElapsedMs, 1000, 0]) {
      expect(clock.stamp()).toEqual({ elapsedMs, wallTime: 5000 });
      clock.stamped(clock.stamp());
    }
    hands.now = 0;
    expect(clock.stamp().elapsedMs).toBe(0);
    expect(clock.time).toBeNull();
  });
});
