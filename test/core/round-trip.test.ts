/** How a leader estimates the round-trip time to a follower. */
import { expect, test } from 'vitest';
import { electionTicksFor } from '../../src/core/options.ts';
import { RoundTripMeter } from '../../src/core/progress.ts';
import type { Message } from '../../src/core/types.ts';
import { Cluster, node } from './cluster.ts';

/**
 * Returns the round-trip estimate, in ticks, after the given samples.
 * @param samples the ticks from each heartbeat to its response
 */
function measured(...samples: readonly number[]): number | null {
  const meter = new RoundTripMeter();
  let now = 0;
  for (const [round, ticks] of samples.entries()) {
    meter.sent(round, now);
    meter.acknowledged(round, (now += ticks));
  }
  return meter.ticks;
}

test('E21 a single slow response does not raise the round-trip estimate', () => {
  expect(measured()).toBeNull();
  expect(measured(0, 0, 0, 40)).toBe(0);
  expect(measured(40, 0)).toBe(0);
});

test('E21 the round-trip estimate rises after four slow responses, and falls after one fast response', () => {
  expect(measured(0, 12, 12, 13)).toBe(0);
  expect(measured(0, 12, 12, 13, 12)).toBe(12);
  expect(measured(12, 12, 12, 12, 3)).toBe(3);
});

test('E21 a round-trip sample in progress ignores later heartbeats and responses to earlier ones', () => {
  const meter = new RoundTripMeter();
  meter.sent(7, 100);
  meter.sent(8, 102);
  meter.acknowledged(6, 103);
  expect(meter.ticks).toBeNull();
  meter.acknowledged(7, 110);
  expect(meter.ticks).toBe(10);
});

test('E21 a follower with a long round trip lengthens its election timeout', () => {
  const cluster = new Cluster({ options: { heartbeatTicks: 1, electionTicks: 10 } });
  cluster.campaign('a');
  const onTheirWay: Message[][] = [];
  for (let i = 0; i < 200; i++) {
    for (const name of ['a', 'b', 'c']) {
      cluster.member(name).raft.tick();
      cluster.work(name);
    }
    cluster.deliver(...cluster.take(({ from, to }) => from === 'b' || to === 'b'));
    onTheirWay.push(cluster.take());
    if (onTheirWay.length > 4) cluster.deliver(...(onTheirWay.shift() ?? []));
  }
  expect(cluster.member('c').raft.electionTicks).toBeGreaterThan(30);
});

test('E21 the time that a member was offline does not lengthen its election timeout', () => {
  const cluster = new Cluster({ options: { heartbeatTicks: 1, electionTicks: 10 } });
  const leader = cluster.member('a').raft;
  const returning = cluster.member('c').raft;
  const exchange = (isConnected: boolean): void => {
    for (let messages = cluster.take(); messages.length > 0; messages = cluster.take())
      cluster.deliver(...messages.filter(({ from, to }) => isConnected || (from !== 'c' && to !== 'c')));
  };
  const heartbeat = (isConnected: boolean): void => {
    leader.tick();
    cluster.work('a');
    exchange(isConnected);
  };
  leader.campaign();
  for (let i = 0; i < 50; i++) heartbeat(false);
  expect(leader.role).toBe('leader');
  leader.reportReachable(node('c'));
  for (let i = 0; i < 4; i++) {
    heartbeat(true);
    expect(returning.electionTicks).toBe(10);
  }
  expect(returning.leader).toBe('a');
});

test('E21 the election timeout is four round trips, clamped to between one and ten times the configured value', () => {
  const timeouts = [0, 2, 3, 12, 1000].map((roundTrip) => electionTicksFor({ electionTicks: 10 }, roundTrip));
  expect(timeouts).toEqual([10, 10, 12, 48, 100]);
});
