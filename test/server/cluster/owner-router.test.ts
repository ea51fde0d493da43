/** The outcome of a request whose attempts at another process fail. */
import { expect, onTestFinished, test } from 'vitest';
import { OwnerRouter } from '../../../src/server/cluster/owner-router.ts';
import type { FailedAttempt } from '../../../src/server/namespaces/attempt.ts';
import { NamespaceRegistry } from '../../../src/server/namespaces/namespace-registry.ts';
import { diskFiles } from '../../../src/server/node/disk-files.ts';
import { defaultSettings } from '../hosting/fixture.ts';
import { SharedDatabase } from '../stores/leases/fixture.ts';

const unused = (): never => expect.unreachable('another process owns the namespace');
const ignore = (): void => undefined;

/** Starts a router beside another process, which owns the namespace. */
async function start() {
  const database = new SharedDatabase();
  const { clock } = database;
  const owner = await database.start();
  const claim = await owner.own('board');
  owner.store.cluster.setAddress('http://127.0.0.1:1');
  const { store } = await database.start();
  const namespaces = await NamespaceRegistry.open({
    store,
    clock,
    files: diskFiles,
    settings: defaultSettings,
    log: ignore,
    url: unused,
  });
  onTestFinished(() => namespaces.close());
  const router = new OwnerRouter({ namespaces, clock, transport: { post: unused }, warn: ignore });
  return { database, router, claim };
}

/** Starts a request whose first attempt fails as `first`, and whose later attempts are refused. */
async function deliver(first: FailedAttempt['kind'], isRepeatable: boolean) {
  const { database, router } = await start();
  let attempts = 0;
  const remote = (): Promise<FailedAttempt> => Promise.resolve({ kind: ++attempts === 1 ? first : 'refused', why: '' });
  const failure = router.deliver('board', { isRepeatable, remote, local: unused }).catch((error: unknown) => error);
  await database.pass(1000);
  return { database, router, failure, attempts };
}

test.each([
  ['interrupted', 'TIMEOUT', 'unknown'],
  ['interrupted', 'CLOSED', 'unknown'],
  ['unreachable', 'TIMEOUT', 'not-done'],
  ['refused', 'CLOSED', 'not-done'],
] as const)('a request that is first %s, and ends with %s, has the outcome %s', async (first, code, outcome) => {
  const { database, router, failure, attempts } = await deliver(first, true);
  expect(attempts).toBeGreaterThan(1);
  if (code === 'CLOSED') router.close();
  await database.pass(8000);
  expect(await failure).toMatchObject({ code, outcome });
});

test('a request that is not repeatable is retried only if it cannot have run', async () => {
  const { failure, attempts } = await deliver('interrupted', false);
  expect(attempts).toBe(1);
  expect(await failure).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
  expect((await deliver('unreachable', false)).attempts).toBeGreaterThan(1);
});

test('a request that is not repeatable goes to the current owner, not to a remembered one', async () => {
  const { database, router, claim } = await start();
  const next = await database.start();
  next.store.cluster.setAddress('http://127.0.0.1:2');
  await database.pass(1000);
  const addressFor = (isRepeatable: boolean): Promise<string> =>
    router.deliver('board', {
      isRepeatable,
      local: unused,
      remote: ({ address }) => Promise.resolve({ kind: 'done', value: address }),
    });
  const first = await addressFor(true);
  await claim.release('keep');
  await next.own('board');
  expect(await addressFor(true)).toBe(first);
  expect(await addressFor(false)).toBe('http://127.0.0.1:2');
});
