/** Whole days of a site on a Worker. They run in virtual time, but take too long for the gate. */
import { expect, test } from 'vitest';
import { startStories } from './stories-runner.ts';
import type { Stranding } from '../worker-site/stories.ts';

const run = await startStories();
const timeout = 30 * 60_000;

test.each([0, 15])(
  'U5 U6 ten tabs without direct links and a moving mouse still save after eight hours from %i:00 UTC',
  { timeout },
  async (fromHour) => {
    const day = await run('workingDay', { fromHour, hours: 8 });
    expect(new Set(day.cards)).toEqual(new Set(['saved']));
    expect(day.falseLeaves).toBe(0);
    expect(day.latestMs).toBeLessThan(21_000);
    expect(day.joinMs).toBeLessThan(21_000);
    expect(day.leaveMs).toBeLessThan(5000);
  },
);

test(
  'U7 relayed presence keeps no object awake on a low share, and a departure still arrives',
  { timeout },
  async () => {
    const { leaveMs, ...observed } = await run('idleDay');
    expect(observed).toEqual({ isAwake: false, shown: 10, remaining: 9, card: 'saved' });
    expect(leaveMs).toBeLessThan(10_000);
  },
);

test(
  'U7 a moving mouse keeps no object awake on a critical share, and its position arrives at midnight',
  { timeout },
  async () => {
    const { awake, card, latestMs } = await run('criticalShare');
    expect({ awake, card }).toEqual({ awake: 0, card: 'saved' });
    expect(latestMs).toBeLessThan(5000);
  },
);

test('U6 the signaling Worker slows the redials of a low share until midnight', { timeout }, async () => {
  const { usual, low, linkedMs } = await run('signalingOnly');
  // Five tabs probe their connections 15 times a minute.
  expect(usual).toBeGreaterThan(50);
  expect(low).toBeLessThan(20);
  expect(linkedMs).toBeLessThan(90_000);
});

test.each<Stranding>([
  'maxGroupBytes',
  'deletion',
  'link to a deleted group',
  'lost storage',
  'absent creator',
  'missing invite',
  'halt',
])('Z1 Z2 the object hibernates beside a tab with this problem: %s', { timeout }, async (stranding) => {
  const { before, during, awake, hostedMs = 0, card } = await run('strandedTab', stranding);
  expect(before).toHaveProperty('problem', expect.any(String));
  expect({ awake, during, card }).toEqual({ awake: 0, during: before, card: 'saved' });
  expect(hostedMs).toBeLessThan(90_000);
});
