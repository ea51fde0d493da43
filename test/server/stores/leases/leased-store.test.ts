/** Leases and heartbeats, in virtual time. */
import { expect, test, vi } from 'vitest';
import { pause } from '../../../../src/clock.ts';
import { beatMs, cutOffMs, leaseMs, unreachableLeaseMs } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { group, record } from '../../../storage/fixtures.ts';
import { SharedDatabase, unanswered } from './fixture.ts';

async function withOwner() {
  const database = new SharedDatabase();
  const owner = await database.start();
  const claim = await owner.own('board');
  const beat = vi.spyOn(owner.tables, 'beat');
  const delayNextBeat = (milliseconds: number) =>
    beat.mockImplementationOnce(async (...given) => {
      await pause(database.clock, milliseconds);
      return database.rows.beat(...given);
    });
  return { ...owner, database, claim, beat, delayNextBeat };
}

test.each([
  [leaseMs, false],
  [unreachableLeaseMs, true],
])('a namespace is free after %i ms of silence if `isOwnerUnreachable` is %s', async (silentMs, isOwnerUnreachable) => {
  const { database, beat } = await withOwner();
  const { store } = await database.start();
  beat.mockImplementation(unanswered);
  await database.pass(silentMs - 1);
  expect(await store.claim('board', { isOwnerUnreachable })).toHaveProperty('process');
  await database.pass(1);
  expect(await store.claim('board', { isOwnerUnreachable })).toHaveProperty('database');
});

test('a process without heartbeats gives up its namespaces, and claims none until the next heartbeat', async () => {
  const { database, claim, beat, own, log } = await withOwner();
  beat.mockImplementation(unanswered);
  await database.pass(cutOffMs - 1);
  expect(claim.lost.aborted).toBe(false);
  await database.pass(1);
  expect(claim.lost.aborted).toBe(true);
  await expect(own('other')).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
  expect(log).toEqual([expect.stringContaining('writes wait'), expect.stringContaining('given up its namespaces')]);
  beat.mockRestore();
  await database.pass(beatMs);
  expect(database.rows.claimantOf('board')).toBeNull();
  await own('other');
});

test.each([
  { hasGroup: true, isWiped: true, isReported: true },
  { hasGroup: true, isWiped: false, isReported: false },
  { hasGroup: false, isWiped: true, isReported: false },
])('reports a rollback during a cut-off only if it has lost a group: %o', async ({ hasGroup, isWiped, isReported }) => {
  const { database, claim, beat, own, log } = await withOwner();
  if (hasGroup) await claim.database.addGroup(record(group));
  beat.mockImplementation(unanswered);
  await database.pass(cutOffMs);
  if (isWiped) database.wipe();
  beat.mockRestore();
  await database.pass(beatMs);
  await own('board');
  expect(log.some((line) => line.includes('the database has lost'))).toBe(isReported);
});

test('a heartbeat detects lost writes although the number of namespaces is unchanged', async () => {
  const { database, store, claim, log } = await withOwner();
  const { process } = store.cluster;
  const fences = database.rows.claimsOf(process);
  database.wipe();
  database.rows.beat(process, null);
  for (const fence of fences) database.rows.claim(fence, process, leaseMs);
  await database.pass(beatMs);
  expect(claim.lost.aborted).toBe(true);
  expect(log).toEqual([expect.stringContaining('the database has lost')]);
});

test('an audit frees neither a held namespace nor one whose claim is in flight', async () => {
  const { database, tables, store, own } = await withOwner();
  vi.spyOn(tables, 'claim').mockImplementationOnce(async (...given) => {
    const claimed = await database.connect().claim(...given);
    await pause(database.clock, 2 * beatMs);
    return claimed;
  });
  await Promise.all([own('other'), database.pass(2 * beatMs)]);
  expect(database.rows.claimsOf(store.cluster.process)).toHaveLength(2);
});

test('each attempt to claim a namespace has its own token', async () => {
  const { database, tables, own } = await withOwner();
  const attempts = vi.spyOn(tables, 'claim').mockImplementationOnce(unanswered);
  await Promise.all([own('other'), database.pass(100)]);
  expect(new Set(attempts.mock.calls.map(([{ token }]) => token)).size).toBe(2);
});

test('a claim waits for the latest address to be stored, which takes no extra heartbeat interval', async () => {
  const { database, store, delayNextBeat, own } = await withOwner();
  delayNextBeat(100);
  store.cluster.setAddress('http://127.0.0.1:1');
  store.cluster.setAddress('http://127.0.0.1:2');
  const claimed = own('other');
  await database.pass(0);
  expect(database.rows.claimantOf('other')).toBeNull();
  await database.pass(beatMs - 100);
  expect(database.rows.ownerOf('other', 'observer')?.address).toBe('http://127.0.0.1:2');
  await claimed;
});

test.each(['ownerOf', 'claim'])('a new process is alive from `%s` until its lease expires', async (step) => {
  const { database, store } = await withOwner();
  const other = await database.start();
  await other.own('other');
  const alive = (): boolean[] => [store, other.store].map(({ cluster }) => store.cluster.isAlive(cluster.process));
  expect(alive()).toEqual([true, false]);
  await (step === 'claim' ? store.claim('other', { isOwnerUnreachable: false }) : store.cluster.ownerOf('other'));
  expect(alive()).toEqual([true, true]);
  vi.spyOn(other.tables, 'beat').mockImplementation(unanswered);
  await database.pass(leaseMs);
  expect(alive()).toEqual([true, false]);
});

test('a lost claim is logged, and discards nothing although its token is still stored', async () => {
  const { database, tables, claim, log } = await withOwner();
  vi.spyOn(tables, 'write').mockRejectedValueOnce(new Error('permission denied'));
  await expect(claim.markActive(true)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  await claim.release('discard');
  expect(database.rows.read('board', null).writes).toBeGreaterThan(0);
  expect(log).toEqual([expect.stringContaining('a write failed: permission denied')]);
});

test('after `close`, neither a slow heartbeat nor a new address renews the lease', async () => {
  const { database, store, delayNextBeat, own } = await withOwner();
  delayNextBeat(2 * beatMs);
  await database.pass(2 * beatMs);
  await Promise.all([store.close(), database.pass(beatMs)]);
  store.cluster.setAddress('http://127.0.0.1:1');
  expect(database.rows.ownerOf('board', 'observer')).toBeNull();
  await expect(own('other')).rejects.toMatchObject({ code: 'CLOSED' });
});
