/** The daily shares and the hibernation of the real Workers' objects, in virtual time. The full tier has whole days. */
import { expect, test } from 'vitest';
import { fullTier } from '../../cases.ts';
import { startStories } from './stories-runner.ts';

const run = await startStories();

test(
  'U5 a low share slows cursors from the first message, after a restart and a hibernation, until midnight',
  fullTier,
  async () => {
    const { connected, restarted, hibernatesMs, woken, nextDay } = await run('lateEvening');
    expect(hibernatesMs).toBeLessThan(Infinity);
    for (const { messages, delayMs } of [connected, restarted, woken]) {
      // Two tabs send 32 messages a minute without a mouse.
      expect(messages).toBeLessThan(100);
      expect(delayMs).toBeLessThan(17_000);
    }
    expect(nextDay.messages).toBeGreaterThan(1200);
  },
);

test('U5 U6 cursors and redials from other addresses cost a low share little', async () => {
  const { messages, delayMs } = await run('watchingOffice');
  expect(messages).toBeLessThan(60);
  expect(delayMs).toBeLessThan(13_000);
});

test('Z1 Z2 the object hibernates beside a tab that maxGroups refuses, and hosts it once a place is free', async () => {
  const { before, during, awake, hostedMs, card } = await run('strandedTab', 'maxGroups');
  expect({ awake, during, card }).toEqual({ awake: 0, during: before, card: 'saved' });
  expect(hostedMs).toBeLessThan(5000);
});
