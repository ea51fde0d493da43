/** Tests when a worker gives a store's lock up. `e2e/workers.spec.ts` runs real workers with the browser's locks. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { nameOf } from '../../src/browser/web-locks.ts';
import { WorkerLocks } from '../../src/browser/worker-locks.ts';
import { type StoreLocks, unsharedLock } from '../../src/host/platform.ts';
import { group, otherGroup } from '../storage/fixtures.ts';

const grant = (): Promise<typeof unsharedLock> => Promise.resolve(unsharedLock);
const stores: StoreLocks = { take: grant, waitFor: grant, preempt: () => undefined };
const waiting = (clientId: string, store = group): LockInfo => ({ name: nameOf(store), clientId });

/** Returns a function that takes the lock at a time, pings it as a waiting client does, and tells if it was lost. */
function holder(snapshot: LockManagerSnapshot): (at: number) => Promise<boolean> {
  let now = 0;
  const query = vi.fn(() => Promise.resolve(snapshot));
  const locks = new WorkerLocks(stores, { query } as unknown as LockManager, { now: () => now });
  const pings = new BroadcastChannel(nameOf(group));
  onTestFinished(() => pings.close());
  return async (at) => {
    now = at;
    query.mockClear();
    const lock = (await locks.take(group)) ?? expect.fail();
    const lost = vi.fn();
    lock.whenLost(lost);
    pings.postMessage('ask');
    await vi.waitFor(() => expect(query).toHaveBeenCalled(), { timeout: 30_000, interval: 1 });
    await new Promise(setImmediate);
    lock.release();
    return lost.mock.calls.length > 0;
  };
}

test('yields to a waiting tab, but not to a worker or to a tab that waits for another store', async () => {
  const held = [{ name: 'flotilla.worker', clientId: 'worker' }];
  const others = [waiting('worker'), waiting('elsewhere', otherGroup)];
  expect(await holder({ held, pending: others })(0)).toBe(false);
  expect(await holder({ held, pending: [...others, waiting('tab')] })(0)).toBe(true);
});

test('yields to the same tab at doubling intervals, and starts over after a long pause', async () => {
  const isLostAt = holder({ pending: [waiting('tab')] });
  const lostAt: number[] = [];
  for (const at of [0, 3999, 4000, 11_999, 12_000, 27_999, 60_000, 63_999, 64_000]) {
    if (await isLostAt(at)) lostAt.push(at);
  }
  expect(lostAt).toEqual([0, 4000, 12_000, 60_000, 64_000]);
});
