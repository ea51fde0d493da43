import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { SerialQueue } from '../src/queue.ts';

test('a SerialQueue does not retain the result of its last action', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const queue = new SerialQueue();
  const result = await queue.run(() => Promise.resolve({})).then((value) => new WeakRef(value));
  const afterCollection = (): object | undefined => {
    collectGarbage();
    return result.deref();
  };
  await expect.poll(afterCollection, { timeout: 5000 }).toBeUndefined();
  // This use keeps the queue itself alive.
  expect(await queue.run(() => Promise.resolve(1))).toBe(1);
});
