/** When the work of `onOpen` counts as stalled. */
import { expect, test } from 'vitest';
import { OutstandingWork } from '../../../src/server/namespaces/outstanding-work.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const minuteMs = 60_000;

function start(alarm?: { readonly waitedMs: number }) {
  const clock = new VirtualClock();
  const hook = { isFailing: false, isPostponed: false, activatedAt: clock.now() };
  const feed = { isExternal: false, isLagging: false };
  return { clock, hook, feed, work: new OutstandingWork({ clock, hook, alarm, backlog: { check: () => [feed] } }) };
}

test('Z6 work never stalls without an alarm', () => {
  const { hook, feed, work } = start();
  hook.isFailing = feed.isLagging = true;
  expect(work.state()).toBe('running');
});

test('Z6 an unread feed stalls when it lags, unless its consumer is outside `onOpen`', () => {
  const { feed, work } = start({ waitedMs: 0 });
  expect(work.state()).toBe('running');
  feed.isLagging = true;
  expect(work.state()).toBe('stalled');
  feed.isExternal = true;
  expect(work.state()).toBe('none');
});

test.each([
  [8, 2],
  [360, 5],
])('Z6 after a pause of %i minutes, a consumer gets %i minutes to start', (pause, minutes) => {
  const { clock, feed, work } = start({ waitedMs: pause * minuteMs });
  feed.isLagging = true;
  clock.pass(minutes * minuteMs - 1);
  expect(work.state()).toBe('running');
  clock.pass(1);
  expect(work.state()).toBe('stalled');
});

test('Z6 a slow consumer continues for as long as it processes new changes', () => {
  const { clock, hook, work } = start({ waitedMs: 0 });
  hook.isFailing = true;
  expect(work.state()).toBe('stalled');
  clock.pass(60 * minuteMs);
  work.begin();
  for (const index of [1, 2, 2]) {
    clock.pass(14 * minuteMs);
    expect(work.state()).toBe('running');
    work.consumed('sql', index);
  }
  clock.pass(minuteMs);
  expect(work.state()).toBe('stalled');
});
