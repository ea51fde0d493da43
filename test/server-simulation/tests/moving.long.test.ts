/** Every way of docs/server/moving.md, with a browser that misses the move and a newcomer who has the first link. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, describe, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import { someOf } from '../../cases.ts';
import type { Move } from './moving-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./moving-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

describe.each<Pick<Move, 'by' | 'hasAccessControl' | 'company'>>(
  someOf([
    { by: 'link', hasAccessControl: false },
    { by: 'link', hasAccessControl: true },
    { by: 'name', hasAccessControl: false, company: 2 },
    { by: 'name', hasAccessControl: true },
  ]),
)('a group with %j', (kind) => {
  test.each<Pick<Move, 'from' | 'to' | 'remedy'>>([
    { from: 'signaling', to: 'server' },
    { from: 'server', to: 'server' },
    { from: 'server', to: 'namespace' },
    { from: 'server', to: 'signaling' },
    { from: 'server', to: 'server', remedy: 'return' },
    { from: 'server', to: 'server', remedy: 'recover' },
    { from: 'server', to: 'rollback', remedy: 'return' },
    { from: 'server', to: 'rollback', remedy: 'recover' },
  ])('keeps every command in the move %j', async (way) => {
    worker.postMessage({ ...kind, ...way });
    expect(await once(worker, 'message')).toEqual([
      {
        state: ['before', 'moved', 'late'],
        isHosted: way.to === 'server' || way.to === 'namespace' ? true : undefined,
        warnings: way.remedy === undefined ? [] : [expect.stringContaining('recover')],
      },
    ]);
  });
});
