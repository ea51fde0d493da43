/** When a share counts as low, and what a page accepts of the notice. `worker-site.long.test.ts` has the effects. */
import { expect, test } from 'vitest';
import { LowShareNotices, lowShareOf } from '../../../src/server/edge/signaling/low-share-notices.ts';
import { LatestLowShare } from '../../../src/transport/signaling/low-share.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const limit = 200_000;

test.each([0, 6, 12, 18, 23])(
  'U5 twenty cursors that start at %i:00 UTC reach the longest pause above the reserve',
  (hour) => {
    let now = hour * hourMs;
    let spent = 0;
    expect(lowShareOf(spent, limit, now)).toBeNull();
    for (let pauseMs = 0; pauseMs < 16_000; now += 1000) {
      spent += (20 * 1000) / Math.max(50, pauseMs);
      pauseMs = lowShareOf(spent, limit, now)?.pauseMs ?? 0;
      if (now >= dayMs) break;
    }
    expect(spent).toBeLessThan(0.45 * limit);
  },
);

test('U5 a page gets each notice once, again on the next day, and its end', () => {
  const notices = new LowShareNotices();
  const socket = {} as WebSocket;
  const share = { pauseMs: 250, isCritical: false };
  const told = (...[given, unixMs]: [typeof share | null, number]): unknown =>
    JSON.parse(notices.update(socket, given, unixMs) ?? 'null');
  expect(told(null, 0)).toBeNull();
  expect(told(share, hourMs)).toEqual({ type: 'low-share', ...share, forMs: 23 * hourMs });
  expect(told(share, 2 * hourMs)).toBeNull();
  expect(told(share, dayMs)).toMatchObject({ forMs: dayMs });
  expect(told(null, dayMs)).toMatchObject({ forMs: 0 });
});

test('U5 a page ignores a malformed notice, limits an excessive one, and lets it expire', () => {
  let now = 0;
  const latest = new LatestLowShare({ now: () => now });
  for (const rest of ['', '"pauseMs":"1","forMs":1}', '"pauseMs":-1,"forMs":1}', '"pauseMs":1}']) {
    latest.received(`{"type":"low-share",${rest}`);
    expect(latest.current).toBeNull();
  }
  latest.received('{"type":"low-share","pauseMs":1e999,"forMs":1e999}');
  expect(latest.current).toEqual({ pauseMs: 60_000, forMs: dayMs, isCritical: false });
  now = dayMs;
  expect(latest.current).toBeNull();
});
