import { expect, test } from 'vitest';
import { Backoff, retry, type RetryPolicy } from '../src/retry.ts';

/** Retries an action that fails `failures` times, and returns the outcome and the delays. */
async function run(failures: number, policy: Partial<RetryPolicy>): Promise<[outcome: string, delaysMs: number[]]> {
  const waited: number[] = [];
  const wait = (delayMs: number): Promise<void> => Promise.resolve(void waited.push(delayMs));
  let attempts = 0;
  const action = (): Promise<string> =>
    ++attempts > failures ? Promise.resolve('done') : Promise.reject(new Error(`attempt ${attempts}`));
  return [await retry({ delaysMs: [5, 7], wait, ...policy }, action).catch(String), waited];
}

test('makes one more attempt than there are delays, and then rejects with the last error', async () => {
  expect(await run(2, {})).toEqual(['done', [5, 7]]);
  expect(await run(3, {})).toEqual(['Error: attempt 3', [5, 7]]);
});

test('stops at an error that is not transient, and when the wait rejects', async () => {
  expect(await run(1, { isTransient: () => false })).toEqual(['Error: attempt 1', []]);
  expect(await run(1, { wait: () => Promise.reject(new Error('aborted')) })).toEqual(['Error: aborted', []]);
});

test('a backoff doubles up to its limit, and jitter shortens a delay by at most half', async () => {
  expect(await run(4, { delaysMs: new Backoff(10, 30) })).toEqual(['done', [10, 20, 30, 30]]);
  expect(await run(3, { delaysMs: new Backoff(10, 30, () => 0) })).toEqual(['done', [5, 10, 15]]);
});
