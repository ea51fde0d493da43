/** An idle member sleeps until its next deadline. Most tests compare it with a member that has one on every tick. */
import { expect, test, vi } from 'vitest';
import { Raft } from '../../src/core/raft.ts';
import { counter } from '../../src/machines/counter.ts';
import { World } from './world.ts';

type Counters = World<number, { readonly add: number }, number>;

/** Offsets in milliseconds that cover the ticks of a follower's sleep. */
const phases = Array.from({ length: 8 }, (_, i) => 3 + 53 * i);

function inEveryPhase<Result>(scenario: (world: Counters, leader: string) => Result): Result[] {
  return phases.map((phase) => {
    const world = new World(counter());
    const leader = world.elect();
    world.clock.pass(8000 + phase);
    world.sent.length = 0;
    return scenario(world, leader);
  });
}

function withoutSleep<Result>(run: () => Result): Result {
  const deadline = vi.spyOn(Raft.prototype, 'ticksUntilDeadline', 'get').mockReturnValue(1);
  try {
    return run();
  } finally {
    deadline.mockRestore();
  }
}

function stall(world: Counters, names: readonly string[], milliseconds: number): void {
  for (const name of names) world.process(name).clock.freeze();
  world.clock.pass(milliseconds);
  for (const name of names) world.process(name).clock.thaw();
}

function hasCampaigned(world: Counters): boolean {
  world.clock.pass(1500);
  return world.sent.some(({ kind }) => kind === 'RequestPreVote');
}

test('sleeping changes neither the instants of heartbeats nor those of a command that interrupts it', () => {
  const timeline = (world: Counters, leader: string): string[] => {
    const messages: string[] = [];
    world.loses = ({ kind, from, to }) => {
      messages.push(`${world.clock.now()} ${kind} ${from} ${to}`);
      return false;
    };
    world.clock.pass(1000);
    world.propose(leader, { add: 1 });
    world.clock.pass(1000);
    return messages.sort();
  };
  expect(inEveryPhase(timeline)).toEqual(withoutSleep(() => inEveryPhase(timeline)));
});

test.each([
  ['a failover', (world: Counters, leader: string) => world.leader !== null && world.leader !== leader],
  [
    'the resignation of an isolated leader',
    (world: Counters, leader: string) => world.member(leader).role !== 'leader',
  ],
])('sleeping does not delay %s', (what, isOver) => {
  const end = (world: Counters, leader: string): number => {
    world.isolate(leader);
    world.clock.until(() => isOver(world, leader), what);
    return world.clock.now();
  };
  expect(inEveryPhase(end)).toEqual(withoutSleep(() => inEveryPhase(end)));
});

test('a sleeping leader survives a stall of 700 ms', () => {
  inEveryPhase((world, leader) => {
    stall(world, [leader], 700);
    expect(hasCampaigned(world)).toBe(false);
  });
});

test('E20 a pause that begins during a sleep counts for at most half an election timeout', () => {
  inEveryPhase((world) => {
    const [follower = ''] = world.followers();
    const { raft } = world.member(follower).components;
    const before = raft.ticks;
    stall(world, [follower], 5000);
    expect(raft.ticks).toBe(before);
    world.clock.pass(50);
    expect(raft.ticks).toBe(before + 10);
  });
});

test.each([300, 450, 900, 5000])('E20 a machine that repeatedly stalls for %i ms causes no election', (stallMs) => {
  inEveryPhase((world, leader) => {
    for (let i = 0; i < 8; i++) {
      stall(world, [...world.followers(), leader], stallMs);
      world.clock.pass(70 + 90 * i);
    }
    expect(hasCampaigned(world)).toBe(false);
  });
});

test('a sleeping follower campaigns on the tick of its deadline', () => {
  inEveryPhase((world, leader) => {
    const [follower = ''] = world.followers();
    const { raft, driver } = world.member(follower).components;
    world.isolate(leader);
    world.isolate(follower);
    world.clock.pass(10);
    driver.reactPassively(() => undefined);
    world.clock.pass(50 * raft.ticksUntilDeadline);
    expect(raft.role).toBe('pre-candidate');
  });
});

test.each<[string, (world: Counters, name: string) => void]>([
  ['a command', (world, name) => void world.propose(name, { add: 1 })],
  ['a pause', (world, name) => stall(world, [name], 5000)],
])('after %s, the next tick is on time without a message', (_, disturb) => {
  inEveryPhase((world) => {
    const [follower = ''] = world.followers();
    const { raft } = world.member(follower).components;
    world.isolate(follower);
    disturb(world, follower);
    const before = raft.ticks;
    world.clock.pass(50);
    expect(raft.ticks).toBeGreaterThan(before);
  });
});
