/** Detection of sustained CPU saturation, which the server reports in its log. */
import { expect, test } from 'vitest';
import { ProcessorLoad } from '../../../src/server/node/processor-load.ts';

test('high CPU load is reported after one minute of saturation, and cleared when the load drops', () => {
  let share = 0.5;
  const load = new ProcessorLoad(() => share);
  const told = (from: number, to: number): readonly boolean[] =>
    Array.from({ length: to - from }, (_, i) => load.sample((from + i) * 1000) !== null);
  expect(told(0, 100)).not.toContain(true);
  share = 1;
  // Saturation for less than a minute, as during a restart, is not reported.
  expect(told(100, 159)).not.toContain(true);
  share = 0.9;
  expect(told(159, 160)).toEqual([false]);
  share = 1;
  expect(told(160, 219)).not.toContain(true);
  expect(told(219, 300)).not.toContain(false);
  expect(load.share).toBe(1);
  share = 0.9;
  expect(told(300, 301)).toEqual([false]);
});

test('a busy loop is measured as more than 90 percent load', () => {
  const load = new ProcessorLoad();
  const begun = performance.now();
  while (performance.now() < begun + 50);
  load.sample(0);
  expect(load.share).toBeGreaterThan(0.9);
});
