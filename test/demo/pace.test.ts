import { expect, test } from 'vitest';
import { keepDoing } from '../../demo/view/pace.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

const frameMs = 16;

test.each([4, 40, 400])(
  'rendering that takes %i ms per frame is throttled to at most a quarter of the time',
  (drawMs) => {
    const clock = new VirtualClock();
    let drawings = 0;
    const stop = keepDoing(
      () => {
        drawings++;
        clock.sleep(drawMs);
      },
      (callback) => clock.after(frameMs - (clock.now() % frameMs), callback),
      { now: () => clock.now(), after: (milliseconds, callback) => clock.after(milliseconds, callback) },
    );
    clock.pass(60_000);
    // Excludes the last render, whose pause may not have ended.
    const share = ((drawings - 1) * drawMs) / clock.now();
    expect(share).toBeGreaterThan(0.1);
    expect(share).toBeLessThanOrEqual(0.25);
    stop();
    const before = drawings;
    clock.pass(60_000);
    expect(drawings).toBe(before);
  },
);
