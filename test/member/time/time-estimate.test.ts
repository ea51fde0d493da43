import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { World } from '../world.ts';

const machine = defineMachine({
  name: 'time',
  initial: 0,
  apply: (_, __: null, { time }) => ({ state: time, result: time }),
});
type Times = World<number, null, number>;

function commit(world: Times, name: string): number {
  const proposal = world.propose(name, null);
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  return proposal.outcome?.kind === 'applied' ? proposal.outcome.result : expect.unreachable();
}

/** Commits a command, and restarts a follower 15 seconds later. */
function afterReload(loses: Times['loses'] = () => false) {
  const world: Times = new World(machine);
  const leader = world.elect();
  const [follower = '', other = ''] = world.followers();
  const first = commit(world, leader);
  world.clock.pass(15_000);
  world.close(follower);
  world.loses = loses;
  world.reopen(follower);
  world.clock.pass(1000);
  return { world, leader, follower, other, first };
}

function expectEstimate(world: Times, name: string): void {
  const estimate = world.member(name).nextTime ?? 0;
  expect(Math.abs(commit(world, name) - estimate)).toBeLessThan(50);
}

function transfer(world: Times, from: string, to: string): void {
  world.member(from).transferLeadership(to as NodeId);
  world.clock.until(() => world.leader === to, 'the transfer');
  world.clock.pass(500);
}

test('C15 a restarted member estimates the time of its next command, and an idle group sends no readings', () => {
  const { world, follower } = afterReload();
  world.sent.length = 0;
  world.clock.pass(10_000);
  expectEstimate(world, follower);
  expect(world.sent.filter(({ kind }) => kind === 'GroupTime')).toEqual([]);
});

test('C15 a member requests a reading that was lost', () => {
  const { world, follower } = afterReload(({ kind }) => kind === 'GroupTime');
  world.loses = () => false;
  world.clock.pass(4000);
  expectEstimate(world, follower);
});

test('C15 a restarted member continues the count of the previous leader, once', () => {
  const { world, leader, follower, first } = afterReload();
  transfer(world, leader, follower);
  const second = commit(world, follower);
  expect(second - first).toBeGreaterThan(16_000);
  expect(commit(world, follower) - second).toBeLessThan(100);
});

test('C15 the estimate follows a new leader that has counted less', () => {
  const { world, leader, follower, other, first } = afterReload();
  world.loses = ({ kind, to }) => kind === 'GroupTime' && to === follower;
  world.close(follower);
  world.reopen(follower);
  world.clock.pass(1000);
  transfer(world, leader, follower);
  expect(world.member(other).nextTime).toBeLessThan(first + 5000);
  expectEstimate(world, other);
});

test('C15 without a reading of a new leader that has counted less, the estimate follows its commands', () => {
  const { world, leader, follower, other } = afterReload(({ kind }) => kind === 'GroupTime');
  transfer(world, leader, follower);
  commit(world, other);
  expectEstimate(world, other);
});

test('C15 neither a wall clock nor the reading of another follower changes the estimate', () => {
  const { world, follower, other, first } = afterReload();
  const route = { from: other as NodeId, to: follower as NodeId };
  world.member(follower).receive({ kind: 'GroupTime', ...route, term: 99, lastTime: first, elapsedMs: 1e9 });
  world.wallOffsets.set(follower, 1e9);
  world.clock.pass(3000);
  expectEstimate(world, follower);
});

test('C15 a member whose clock stopped while it slept requests a new reading', () => {
  const { world, follower } = afterReload();
  const { clock } = world.process(follower);
  const now = clock.now.bind(clock);
  clock.now = () => now() - 500;
  world.clock.pass(3000);
  expectEstimate(world, follower);
});

test('C15 a member repeats its request for a reading only every two seconds', () => {
  const { world, follower } = afterReload(({ kind }) => kind === 'GroupTime');
  world.sent.length = 0;
  world.clock.pass(4000);
  expect(world.sent.filter(({ kind, from }) => kind === 'GroupTime' && from === follower)).toHaveLength(2);
});

describe("C16 on a server's clock", () => {
  const hourMs = 3_600_000;

  function startServer() {
    const world: Times = new World(machine, ['a', 'b', 'c'], { serverTime: true });
    const server = world.elect();
    world.owner = server;
    const [page = ''] = world.followers();
    commit(world, page);
    const first = commit(world, page);
    const setClock = (offsetMs: number): void => {
      world.wallOffsets.set(server, offsetMs);
      world.clock.pass(500);
    };
    return { world, server, page, first, setClock, estimate: world.member(page).components.timeEstimate };
  }

  test.each([1, 3000])('the time and its estimate follow a jump of %i hours', (hours) => {
    const { world, page, first, setClock } = startServer();
    setClock(hours * hourMs);
    expectEstimate(world, page);
    expect(world.member(page).state - first).toBeCloseTo(hours * hourMs + 500, -3);
  });

  test('the time stands still after the clock was set back, and only a long pause is reported', () => {
    const { world, page, first, setClock, estimate } = startServer();
    setClock(-5000);
    expect([estimate.time, estimate.pausedAt, commit(world, page)]).toEqual([first, first, first]);
    world.clock.pass(2500);
    expect([estimate.time, estimate.pausedAt]).toEqual([first, null]);
    // The wire format has no negative intervals.
    expect(world.sent.filter((message) => message.kind === 'GroupTime' && message.elapsedMs < 0)).toEqual([]);
    expect(estimate.pauseMs).toBeCloseTo(2000, -3);
  });

  test('a pause is reported although the clock was ahead for only one command', () => {
    const { world, server, setClock, estimate } = startServer();
    world.wallOffsets.set(server, hourMs);
    world.propose(server, null);
    world.clock.pass(0);
    setClock(0);
    expect(estimate.pausedAt).toBe(world.member(server).state);
  });
});

describe('C18 after two commands with the same group time, the time counts from the second', () => {
  function stopClock(world: Times, name: string): void {
    const { clock } = world.process(name);
    const now = clock.now();
    clock.now = () => now;
  }

  function expectCountSince(world: Times, leader: string, next: string, time: number): void {
    world.clock.pass(100);
    expect(world.member(next).components.timeEstimate.idleTime?.elapsedMs).toBeLessThan(200);
    transfer(world, leader, next);
    expect(commit(world, next) - time).toBeLessThan(1000);
  }

  test('if the clock of the leader stood still', () => {
    const world: Times = new World(machine);
    const leader = world.elect();
    const [follower = ''] = world.followers();
    stopClock(world, leader);
    const first = commit(world, leader);
    // Less than an election timeout, because such a leader sends no heartbeats.
    world.clock.pass(700);
    expect(commit(world, leader)).toBe(first);
    expectCountSince(world, leader, follower, first);
  });

  test('if a later leader has counted nothing', () => {
    const { world, leader, follower, other, first } = afterReload();
    world.loses = ({ kind }) => kind === 'GroupTime';
    world.close(other);
    world.reopen(other);
    stopClock(world, other);
    world.clock.pass(1000);
    transfer(world, leader, other);
    expect(commit(world, other)).toBe(first);
    expectCountSince(world, other, follower, first);
  });
});
