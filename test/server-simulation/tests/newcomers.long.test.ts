/** What a newcomer receives from a server. The script is in `newcomers-worker.ts`. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { NewcomerResult, NewcomerRun } from './newcomers-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./newcomers-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

async function play(run: NewcomerRun): Promise<NewcomerResult> {
  worker.postMessage(run);
  const [result] = (await once(worker, 'message')) as [NewcomerResult | string];
  if (typeof result === 'string') throw new Error(result);
  return result;
}

const hidden = { hasText: false, hasResult: false, serverLog: 'whole', isPageUnchanged: true };
const listing = { snapshots: { newcomersSkipLog: false } };

test.each<NewcomerRun>([
  { page: 'stays' },
  { page: 'stays', hasAccessControl: true },
  { page: 'stays', stateBytes: 400_000, compression: true },
])('K25 a newcomer gets the state of an open page, and no log is compacted: %j', async (run) => {
  expect(await play(run)).toMatchObject(hidden);
});

test('K25 a newcomer waits only an election timeout for a page that does not answer', async () => {
  const { hasText, joinMs } = await play({ page: 'freezes' });
  expect(hasText).toBe(false);
  expect(joinMs).toBeLessThan(3000);
});

test.each<NewcomerRun>([
  { page: 'leaves later' },
  { page: 'leaves later', hasAccessControl: true },
  { page: 'leaves at once' },
])('K26 K27 a newcomer gets the state from the server alone: %j', async (run) => {
  expect(await play(run)).toMatchObject({ hasText: false, hasResult: false, serverLog: 'whole' });
});

test.each([
  [200, false],
  [300, true],
])(
  'K26 after %i commands, a short pause is enough for a state too large to send on leaving: %s',
  async (commands, hasServerSnapshot) => {
    expect(await play({ page: 'leaves soon', commands, stateBytes: 122_000 })).toMatchObject({ hasServerSnapshot });
  },
);

test.each<[Omit<NewcomerRun, 'page'>, boolean]>([
  [{ commands: 100, stateBytes: 370_000 }, true],
  [{ commands: 100, stateBytes: 380_000 }, false],
  [{ commands: 50, stateBytes: 370_000 }, false],
  [{ maxGroupBytes: 400_000, stateBytes: 45_000 }, true],
  [{ maxGroupBytes: 400_000, stateBytes: 55_000 }, false],
])('K26 a checkpoint has an eighth of the size limit, or three if commands pay for it: %j', async (run, isStored) => {
  expect(await play({ page: 'leaves later', ...run })).toMatchObject({ hasServerSnapshot: isStored });
});

test('K28 a newcomer discards the log that it has had to run', async () => {
  expect(await play({ page: 'leaves later', stateBytes: 130_000 })).toMatchObject({
    hasText: false,
    serverLog: 'whole',
  });
});

test.each<NewcomerRun>([
  { page: 'leaves later', ...listing },
  { page: 'stays', ...listing },
])('K26 a newcomer gets the log: %j', async (run) => {
  expect(await play(run)).toMatchObject({ hasText: true, serverLog: 'whole' });
});

test('K26 a server still compacts a log that grows by less than its threshold between restarts', async () => {
  expect(await play({ page: 'stays', restarts: 4 })).toMatchObject({ hasText: false, serverLog: 'compacted' });
});
