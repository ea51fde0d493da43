/** Listeners and `runInOneTab` jobs that are added late, added twice or removed. */
import { expect, test, vi } from 'vitest';
import type { OneTabContext } from '../../src/group/one-tab-jobs.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';

async function start(): Promise<{ tabs: Tabs; group: List }> {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  await tabs.outcome(group.propose('first'));
  return { tabs, group };
}

test.each([0, 100])(
  'a listener added %i ms after the group stopped is called once, unless removed',
  async (delayMs) => {
    const { tabs, group } = await start();
    const kept = vi.fn<() => void>();
    const removed = vi.fn<() => void>();
    group.close();
    if (delayMs > 0) tabs.clock.pass(delayMs);
    group.on('stopped', kept);
    group.on('stopped', removed)();
    await tabs.pass(100);
    expect(kept).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'CLOSED' }));
    expect(removed).not.toHaveBeenCalled();
  },
);

test('a listener that an earlier listener removes is not called for the same event', async () => {
  const { tabs, group } = await start();
  const removed = vi.fn<() => void>();
  const first = vi.fn<() => void>(() => remove());
  group.on('stopped', first);
  const remove = group.on('stopped', removed);
  group.close();
  await tabs.pass(100);
  expect(first).toHaveBeenCalledOnce();
  expect(removed).not.toHaveBeenCalled();
});

test('a job that is registered twice runs once, until both registrations are cancelled', async () => {
  const { tabs, group } = await start();
  const signals: AbortSignal[] = [];
  const job = ({ signal }: OneTabContext): void => void signals.push(signal);
  const aborted = async (): Promise<boolean[]> => {
    await tabs.outcome(group.read());
    return signals.map((signal) => signal.aborted);
  };
  const cancelFirst = group.runInOneTab(job);
  expect(await aborted()).toEqual([false]);
  const cancelSecond = group.runInOneTab(job);
  expect(await aborted()).toEqual([false]);
  cancelFirst();
  cancelFirst();
  expect(await aborted()).toEqual([false]);
  cancelSecond();
  expect(await aborted()).toEqual([true]);

  // A used cancel function does not affect a later registration.
  group.runInOneTab(job);
  cancelSecond();
  expect(await aborted()).toEqual([true, false]);
  group.close();
  expect(signals.map((signal) => signal.aborted)).toEqual([true, true]);
});
