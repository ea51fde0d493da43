/** What a simulated server stores: the writes of a new group, the size limit, and groups without pages. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import { fullTier, someOf } from '../../cases.ts';
import type { StorageRun } from './server-storage-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./server-storage-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

const slow = { timeout: 300_000 };
const small = { maxGroupBytes: 200_000 };

async function resultOf(run: StorageRun): Promise<unknown> {
  worker.postMessage(run);
  const [result] = (await once(worker, 'message')) as [unknown];
  expect(typeof result, `${JSON.stringify(run)}: ${String(result)}`).not.toBe('string');
  return result;
}

async function play(run: StorageRun): Promise<void> {
  await resultOf(run);
}

test.each(
  someOf([
    ['backend', false, 7],
    ['backend', true, 7],
    ['page', false, 9],
    ['page', true, 11],
  ] as const),
)(
  'D17 a %s creates one group despite a crash after any write (may: %s)',
  slow,
  async (creator, hasAccessControl, mostWrites) => {
    const run = { script: 'creation', creator, hasAccessControl } as const;
    const writes = Number(await resultOf(run));
    expect(writes).toBeGreaterThan(4);
    expect(writes).toBeLessThanOrEqual(mostWrites);
    for (let crashAfter = 1; crashAfter <= writes; crashAfter++) await play({ ...run, crashAfter });
  },
);

test.each(someOf([{}, { processes: 2 }]))('K13 hosts a changing state of 70 percent of the limit: %o', slow, (plan) =>
  play({ script: 'churn', plan: { ...small, ...plan } }),
);

// With the larger limit, the server falls behind the leader's log.
test.each<Partial<StorageRun>>(
  someOf([
    { plan: small, hasAccessControl: true },
    { plan: { ...small, processes: 2 } },
    { plan: { maxGroupBytes: 2e6 } },
  ]),
)('K13 warns, stops storing a growing state, and resumes when it shrinks: %j', slow, (run) =>
  play({ ...run, script: 'shrink' }),
);

test('K13 hands a group over whose pages supply no snapshot', slow, () => play({ script: 'noSnapshots', plan: small }));

test.each(someOf([{}, { processes: 2 }, { hibernateAfterMs: 200 }]))(
  'K14 short requests alone keep the log short: %o',
  slow,
  (plan) => play({ script: 'workers', plan: { ...plan, compaction: { entries: 10, trailingEntries: 2 } } }),
);

test('K13 K14 short requests alone compact a group near the limit', { ...slow, ...fullTier }, () =>
  play({ script: 'workersAtLimit', plan: small, hasAccessControl: true }),
);
