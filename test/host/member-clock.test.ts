import { expect, test } from 'vitest';
import { MemberClock } from '../../src/host/member-clock.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

test('members with the same interval tick together, regardless of when they started', () => {
  const world = new VirtualClock();
  const clock = new MemberClock(world);
  const ticks: string[] = [];
  const tick = (name: string) => () => ticks.push(`${name} at ${world.now()}`);
  clock.every(50, tick('one'));
  world.pass(30);
  clock.every(50, tick('other'));
  const stop = clock.every(20, tick('fast'));
  world.pass(20);
  stop();
  world.pass(50);
  expect(ticks).toEqual(['one at 50', 'other at 50', 'fast at 50', 'one at 100', 'other at 100']);
});

test('the timer stops with the last member, and restarts with the next', () => {
  const world = new VirtualClock();
  const clock = new MemberClock(world);
  const ticks: number[] = [];
  const tick = () => ticks.push(world.now());
  const stops = [clock.every(50, tick), clock.every(50, tick)];
  stops[0]?.();
  stops[0]?.();
  world.pass(50);
  stops[1]?.();
  world.pass(70);
  expect(ticks).toEqual([50]);
  clock.every(50, tick);
  world.pass(50);
  expect(ticks).toEqual([50, 170]);
});

test('a member that is stopped during a tick does not receive that tick', () => {
  const world = new VirtualClock();
  const clock = new MemberClock(world);
  const ticks: string[] = [];
  let stop = (): void => undefined;
  clock.every(50, () => {
    ticks.push('one');
    stop();
  });
  stop = clock.every(50, () => ticks.push('other'));
  world.pass(50);
  expect(ticks).toEqual(['one']);
});

test('an error in one member is rethrown, and the other members still tick', () => {
  const world = new VirtualClock();
  const clock = new MemberClock(world);
  let ticks = 0;
  clock.every(50, () => {
    throw new Error('a bug');
  });
  clock.every(50, () => ticks++);
  expect(() => world.pass(50)).toThrow('a bug');
  expect(ticks).toBe(1);
});
