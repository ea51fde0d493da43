/** C18: which measurements of the time since the last command a member sends, and which it continues. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { MeasuredTime } from '../../../src/transport/messages.ts';
import { World } from '../world.ts';

const machine = defineMachine({
  name: 'time',
  initial: 0,
  apply: (_, __: null, { time }) => ({ state: time, result: time }),
});

const minuteMs = 60_000;

class Pages extends World<number, null, number> {
  protected override storedTimesOf() {
    return { carriedTimes: [] };
  }

  /** Commits a command, and returns its group time. */
  commit(name: string): number {
    const proposal = this.propose(name, null);
    this.clock.until(() => proposal.outcome !== null, 'an outcome');
    return proposal.outcome?.kind === 'applied' ? proposal.outcome.result : expect.unreachable();
  }

  /** Returns a measurement of one minute since the last command that `from` has applied. */
  measurement(from: string, to: string): MeasuredTime {
    const { id, appliedIndex: index, state: lastTime } = this.member(from);
    return { kind: 'MeasuredTime', from: id, to: to as NodeId, index, lastTime, elapsedMs: minuteMs };
  }

  deliverMeasurement(measurement: MeasuredTime): void {
    this.member(measurement.to).receive(measurement);
    this.clock.pass(1);
  }

  /** Returns the sender and recipient of each measurement since the last call. */
  takeMeasurements(): string[][] {
    return this.sent.splice(0).flatMap(({ kind, from, to }) => (kind === 'MeasuredTime' ? [[from, to]] : []));
  }
}

function start({ names = ['a', 'b', 'c'], stopsLeaderClock = false } = {}) {
  const world = new Pages(machine, names);
  const leader = world.elect();
  const [follower = '', other = ''] = world.followers();
  if (stopsLeaderClock) {
    const { clock } = world.process(leader);
    const now = clock.now();
    clock.now = () => now;
  }
  // This opens the follower's session, so that it can append a command as soon as it leads.
  const first = world.commit(follower);
  world.clock.pass(100);
  return { world, leader, follower, other, first };
}

test('C18 a follower passes a longer measurement to the leader, which adds it to one command', () => {
  const { world, leader, follower, other, first } = start();
  world.deliverMeasurement(world.measurement(other, follower));
  world.clock.pass(100);
  expect(world.takeMeasurements()).toEqual([[follower, leader]]);
  expect(world.commit(leader) - first).toBeCloseTo(minuteMs, -3);
  expect(world.commit(leader) - first).toBeCloseTo(minuteMs, -3);
});

test.each([1000, minuteMs + 400])('C18 a measurement of %i ms does not replace one of a minute', (elapsedMs) => {
  const { world, leader, follower, other, first } = start();
  world.deliverMeasurement(world.measurement(follower, leader));
  world.deliverMeasurement({ ...world.measurement(other, leader), elapsedMs });
  expect(world.commit(leader) - first).toBeCloseTo(minuteMs, -2);
});

test('C18 a measurement waits until its recipient has applied the command from which it counts', () => {
  const { world, leader, follower, other } = start();
  world.isolate(follower);
  const second = world.commit(other);
  world.deliverMeasurement(world.measurement(other, follower));
  const idleTime = () => world.member(follower).components.timeEstimate.idleTime;
  expect(idleTime()?.elapsedMs).toBeLessThan(1000);
  world.heal();
  world.clock.until(() => world.member(follower).state === second, 'the command');
  world.member(leader).transferLeadership(follower as NodeId);
  world.clock.until(() => world.leader === follower, 'the transfer');
  expect(world.commit(follower) - second).toBeGreaterThanOrEqual(minuteMs);
});

test('C18 only a follower sends its measurement, once over a new link to a voter, and not soon after a command', () => {
  const { world, leader, follower, other } = start();
  world.replaceLink(follower, other);
  world.clock.pass(1000);
  world.join('guest');
  world.replaceLink(leader, follower);
  world.clock.pass(100);
  expect(world.takeMeasurements()).toEqual([[follower, leader]]);
});

test('C18 ignores the measurement of a member that access control does not allow to vote', () => {
  const { world, leader, follower, first } = start();
  const { membership } = world.member(leader).components.policy;
  const mayVote = vi.spyOn(membership, 'mayVote').mockImplementation((id) => id !== follower);
  onTestFinished(() => mayVote.mockRestore());
  world.deliverMeasurement(world.measurement(follower, leader));
  expect(world.commit(leader) - first).toBeLessThan(1000);
});

describe('C18 a measurement does not count for a later command with the same group time', () => {
  test.each([
    ['appended', 1],
    ['applied', 100],
  ])('if it arrives when the leader has %s that command', (_, delayMs) => {
    const { world, leader, follower, first } = start({ stopsLeaderClock: true });
    const measurement = world.measurement(follower, leader);
    world.propose(leader, null);
    world.clock.pass(delayMs);
    world.deliverMeasurement(measurement);
    expect(world.member(leader).components.timeEstimate.idleTime?.elapsedMs).toBe(0);
    expect(world.commit(leader)).toBe(first);
  });

  test('if its holder becomes the leader before it has applied that command', () => {
    // With three voters, a follower would know that the command is committed as soon as it has stored it.
    const names = ['a', 'b', 'c', 'd', 'e'];
    const { world, leader, follower, other, first } = start({ names, stopsLeaderClock: true });
    const measurement = world.measurement(other, follower);
    world.loses = ({ kind }) => kind === 'MeasuredTime';
    world.deliverMeasurement(measurement);
    world.propose(leader, null);
    world.clock.pass(1);
    world.isolate(leader);
    world.loses = ({ kind, from }) => kind === 'MeasuredTime' || (kind.endsWith('Vote') && from !== follower);
    world.clock.until(() => world.leader === follower, 'the election');
    expect(world.member(follower).appliedIndex).toBe(measurement.index);
    expect(world.commit(follower) - first).toBeLessThan(minuteMs);
  });
});
