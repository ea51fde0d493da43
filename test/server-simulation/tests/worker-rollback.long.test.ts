/** A rollback in the hosting Worker's real object, in virtual time. */
import { expect, test } from 'vitest';
import { startStories } from './stories-runner.ts';

const run = await startStories();

test('a repeated request rolls back once, after a crash at any write', async () => {
  let writes = 0;
  for (let isCrashing = true; isCrashing; writes++) {
    const { hasCrashed, ...ending } = await run('crashedRollback', writes);
    const expected = { cards: 2, reported: ['newer'], recoveries: 1, late: 'rolled-back, saved' };
    expect(ending, `after ${writes} writes`).toEqual(expected);
    isCrashing = hasCrashed;
  }
  expect(writes).toBeGreaterThan(4);
});

test('a group that has changed since it was saved is paused until the next request', async () => {
  expect(await run('busyRollback', true)).toEqual({
    outcomes: ['saved', 'changed', 'rolled-back', 'rolled-back'],
    pending: 'RECOVERED',
    cards: 2,
    reported: ['newer', 'after the download'],
    recoveries: 1,
  });
});

test('a paused group continues with all its commands if no further request arrives', async () => {
  const expected = { outcomes: ['saved', 'changed'], pending: 'saved', cards: 5, reported: [], recoveries: 0 };
  expect(await run('busyRollback', false)).toEqual(expected);
});
