/**
 * Tests that the test tools work while an application's test has replaced the timers. It counts the timers of the whole
 * process, so it needs one of its own.
 */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { checkMachine, counter } from '../../src/machines/index.ts';
import { realTime } from '../../toolkit/testing/cluster-clients.ts';
import { linkAcceptance, openCluster, registers } from '../../toolkit/testing/index.ts';
import { linkHarness, memoryPair } from '../transport/link-pairs.ts';
import type * as RealTimers from '../../toolkit/testing/real-timers.ts';

type FakeTimers = Parameters<typeof vi.useFakeTimers>[0];

/** Jest also replaces `queueMicrotask`, and `process.nextTick`, which a forked Vitest cannot do without. */
const likeJest: FakeTimers = {
  toFake: ['setTimeout', 'setInterval', 'setImmediate', 'Date', 'performance', 'hrtime', 'queueMicrotask'],
};

describe.each<[string, FakeTimers]>([
  ['Vitest', undefined],
  ['Jest', likeJest],
])('with the default fake timers of %s', (runner, config) => {
  beforeEach(() => void vi.useFakeTimers(config));
  afterEach(() => void vi.useRealTimers());

  test('a cluster commits, fails over and converges, and uses no fake timer', async () => {
    const group = await openCluster({ machine: registers });
    const leader = await group.untilLeader();
    await leader.crash();
    await group.advance(3000);
    await (await group.untilLeader()).read();
    await leader.reopen();
    await group.untilConverged();
    expect(vi.getTimerCount()).toBe(0);
  });

  test('`realTime` advances', async () => {
    const before = realTime.now();
    await realTime.pause(1);
    expect(realTime.now()).toBeGreaterThan(before);
  });

  test('the real timers are found if the fake ones were installed before the import', async () => {
    const fresh = `../../toolkit/testing/real-timers.ts?${runner}`;
    const { nextTask, realNow, realPause } = (await import(/* @vite-ignore */ fresh)) as typeof RealTimers;
    const before = realNow();
    await Promise.all([nextTask(), realPause(1)]);
    expect(realNow()).toBeGreaterThan(before);
  });

  test('the acceptance suite of links runs', async () => {
    const harness = linkHarness(memoryPair((run) => void realTime.pause(0).then(run)));
    const [first] = linkAcceptance(() => Promise.resolve(harness));
    await expect(first?.run()).resolves.toBeUndefined();
  });

  test('`checkMachine` returns although the clock stands still', () => {
    expect(checkMachine(counter(), [{ add: 1 }]).divergences).toEqual([]);
  });
});
