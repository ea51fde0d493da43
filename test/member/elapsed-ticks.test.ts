import { expect, test } from 'vitest';
import { Ticker } from '../../src/member/ticker.ts';

const ticksAt = (ticker: Ticker, ...times: number[]): number[] => times.map((time) => ticker.advance(time));

test('a tick is counted for each interval, and fractions are not lost', () => {
  expect(ticksAt(new Ticker(50, 10, 0), 50, 99, 149, 151, 199, 200)).toEqual([1, 0, 1, 1, 0, 1]);
});

test('E20 after a long pause, ticks are deferred by one call so that messages are processed first, and are capped', () => {
  const ticker = new Ticker(50, 10, 0);
  expect(ticksAt(ticker, 50, 3_600_000, 3_600_050, 3_600_100)).toEqual([1, 0, 10, 1]);
});

test('E20 a short pause counts in full, one call later', () => {
  expect(ticksAt(new Ticker(50, 10, 0), 50, 350, 400)).toEqual([1, 0, 7]);
});

test('ticks are still counted when every call is late', () => {
  expect(ticksAt(new Ticker(50, 10, 0), 200, 400, 600, 800)).toEqual([0, 4, 4, 4]);
});

test('a clock that stalls or moves backward produces no ticks', () => {
  expect(ticksAt(new Ticker(50, 10, 1000), 1000, 900, 1050)).toEqual([0, 0, 1]);
});

test('tickers that start at different times agree on tick numbers, also after a pause', () => {
  const one = new Ticker(50, 10, 0);
  const other = new Ticker(50, 10, 1037);
  const times = [1050, 1101, 1149, 1150, 9000, 9050];
  const counted = [one, other].map((ticker) => times.map((time) => [ticker.advance(time) > 0, ticker.number]));
  expect(counted[1]?.slice(1)).toEqual(counted[0]?.slice(1));
  expect(one.number).toBe(181);
});
