import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { SerialQueue } from '../src/queue.ts';

test('a SerialQueue does not retain the result of its last action', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const queue = new SerialQueue();
  const result = await queue.run(() => Promise.resolve({})).then((value) => new WeakRef(value));
  const isCollected = (): boolean => {
    collectGarbage();
    return result.deref() === undefined;
  };
  await expect.poll(isCollected, { timeout: 5000 }).toBe(true);
  // This use keeps the queue itself alive.
  expect(await queue.run(() => Promise.resolve(1))).toBe(1);
});
