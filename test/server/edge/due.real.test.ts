/** Scheduled commands in workerd. */
import { expect, test } from 'vitest';
import { signalingOf } from '../../../src/identity/invite.ts';
import { polling } from '../mounted.ts';
import { timerMachine } from '../namespaces/timer-machine.ts';
import { browser } from './pages.ts';
import { Workerd } from './workerd.ts';

test('H15 the alarm applies a command that was scheduled just before a crash', async () => {
  const workerd = await Workerd.start({ entry: 'test/server/edge/due-worker.ts' });
  await workerd.act('set');
  await workerd.kill();
  await workerd.run();
  await expect.poll(() => workerd.log, { timeout: 45_000 }).toContain('the timer has fired');
  expect(await workerd.act('read')).toBe(1);
});

test('a hibernating object applies a command while its page is idle, with and without `machines`', async () => {
  const workerd = await Workerd.start({ entry: 'test/server/edge/due-worker.ts' });
  const guest = await (await browser()).join(timerMachine(), await workerd.act<string>('invite'));
  const founder = await (await browser()).create(timerMachine(), signalingOf(await workerd.address('/g/other')));
  await expect.poll(() => founder.status().server?.isHosted, polling).toBe(true);
  await Promise.all([workerd.act('set'), founder.propose(13_000)]);
  const pages = [guest, founder];
  await expect
    .poll(() => pages.map((page) => page.state.at !== null && page.status().server?.isHibernating), polling)
    .toEqual([true, true]);
  await expect.poll(() => pages.map(({ state }) => state.fired), polling).toEqual([1, 1]);
});
