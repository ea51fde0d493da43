/** What the pages of a hosted group say when WebRTC is blocked, on the real Worker's object in virtual time. */
import { expect, test } from 'vitest';
import { fullTier } from '../../cases.ts';
import { startStories } from './stories-runner.ts';

const run = await startStories();

test('U8 an old voter learns of a newer page through the server, and is not called offline', async () => {
  const unnamed = { newer: 2, waiting: 'The update is waiting for another browser to reload.' };
  expect(await run('relayedUpgrade', false)).toEqual({
    awake: { newer: 2, waiting: 'The update is waiting for Ann to reload.' },
    hibernating: unnamed,
    woken: unnamed,
    afterClosing: 'The update is not complete yet.',
  });
});

test('U8 with roles, the update waits for the owner, and not for a voter that has left', fullTier, async () => {
  const { awake, afterClosing } = await run('relayedUpgrade', true);
  expect(awake).toEqual({
    newer: 2,
    waiting: 'The update is waiting for Ann to reload and for an owner (Ann) to open the new version.',
  });
  expect(afterClosing).toBe('The update is waiting for an owner (Ann) to open the new version.');
});

test('U8 a newer page counts only until it closes', async () => {
  expect(await run('relayedRollback')).toEqual([null, 2, null]);
});

test('U8 a second tab learns of a newer page, and still knows of it after a takeover', async () => {
  expect(await run('relayedTakeover')).toEqual([2, 2]);
});

test('U9 failing direct links are no problem, and keep no server awake', async () => {
  const cards = Array.from({ length: 6 }, () => 'saved');
  expect(await run('relayedStatus')).toEqual({ problems: [], hasHibernated: true, cards });
});

test('a page without links to the voting pages knows that the server needs one of them', async () => {
  expect(await run('relayedVoters')).toEqual([false, false, false]);
});
