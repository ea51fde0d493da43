/** A kept change outlasts the page whose end has failed it, and must not describe that page to the next. */
import { expect, test } from 'vitest';
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import { storedError } from '../../src/sync/kept-rows.ts';
import { listed, press, TrackedTabs } from './tracked-tabs.ts';

const interrupted = 'Not saved: The page was closed or interrupted before this could be saved.';

test.each<[RaftErrorCode, string]>([
  ['CLOSED', interrupted],
  ['RECOVERED', interrupted],
  ['DIVERGED', interrupted],
  ['STORAGE_FAILED', interrupted],
  ['EXPIRED', 'Not saved: Your change could not be sent in time and was not saved.'],
])('a working page lists a change that has failed with %s, and can send it', async (code, text) => {
  const world = await TrackedTabs.start();
  const first = await world.open();
  const put = {
    id: 'earlier',
    time: 0,
    payload: first.group.control.commands.encode('Ann').slice(),
    error: storedError(new RaftError(code, 'it has failed', { outcome: 'not-done' })),
  };
  await world.time.outcome(world.database.kept.write([{ group: first.group.id, put }]));
  const tab = await world.reload(first);
  await world.untilListed(tab, 'Ann');
  expect(listed(tab)[0]?.text).toBe(text);
  await world.time.outcome(press(listed(tab)[0], 'Try again'));
  await world.time.until(() => world.organizer.state.names.includes('Ann'), 'the retry');
});
