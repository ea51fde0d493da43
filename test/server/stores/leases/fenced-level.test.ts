/** Each way in which the fence of a namespace ends a claim. */
import { expect, test, vi } from 'vitest';
import { FencedLevel, type Loss } from '../../../../src/server/stores/leases/fenced-level.ts';
import { SharedDatabase, unanswered } from './fixture.ts';

const value = Uint8Array.of(1);
const lost = { code: 'STORAGE_LOST' };

async function claim(token = 'ours', database = new SharedDatabase()) {
  const tables = database.connect();
  const fence = { name: 'board', token };
  await tables.beat('process', null);
  const claimed = await tables.claim(fence, 'process', 0);
  if ('process' in claimed) expect.unreachable();
  const losses: Loss['kind'][] = [];
  const level = new FencedLevel(tables, database.clock, fence, claimed, {
    onWritten: () => undefined,
    onWriteDelayed: () => undefined,
    onLost: (_, { kind }) => losses.push(kind),
  });
  await level.load();
  return { database, tables, level, losses };
}

test.each([
  ['ours', 'notes!a', 'rolled-back'],
  ['theirs', 'groups!a', 'rolled-back'],
  ['theirs', 'notes!a', 'taken'],
])('a lower write count with the token %s, after a write of %s, counts as %s', async (token, key, kind) => {
  const { database, level, losses } = await claim();
  await level.put(key, value);
  database.wipe();
  await claim(token, database);
  await expect(level.check()).rejects.toMatchObject(lost);
  expect(losses).toEqual([kind]);
});

test('reports the rollback of groups that an earlier owner wrote', async () => {
  const earlier = await claim('earlier');
  await earlier.level.put('groups!a', value);
  const { database, level, losses } = await claim('ours', earlier.database);
  database.wipe();
  await expect(level.check()).rejects.toMatchObject(lost);
  expect(losses).toEqual(['rolled-back']);
});

test('a refused write reports a takeover once, and ends reads from the cache', async () => {
  const { database, level, losses } = await claim();
  await level.put('groups!a', value);
  await claim('theirs', database);
  await expect(level.put('groups!b', value)).rejects.toMatchObject(lost);
  await expect(level.get('groups!a')).rejects.toMatchObject(lost);
  expect(losses).toEqual(['taken']);
});

test('a refused write fails although the token still matches', async () => {
  const { tables, level, losses } = await claim();
  for (const number of [1, 2]) await tables.write(level.fence, number, { operations: [] });
  await expect(level.put('notes!a', value)).rejects.toMatchObject(lost);
  expect(losses).toEqual(['failed']);
});

test('an error of the database is not retried, and fails the queued writes too', async () => {
  const { tables, level } = await claim();
  const write = vi.spyOn(tables, 'write').mockRejectedValueOnce(new Error('permission denied'));
  const results = await Promise.allSettled([level.put('notes!a', value), level.put('notes!b', value)]);
  expect(results).toMatchObject([{ reason: lost }, { reason: lost }]);
  expect(write).toHaveBeenCalledOnce();
});

test('an unanswered write is a problem until its retry succeeds', async () => {
  const { database, tables, level } = await claim();
  vi.spyOn(tables, 'write').mockImplementationOnce(unanswered);
  const written = level.put('notes!a', value);
  await database.pass(0);
  expect(level.problem).toContain('unavailable');
  await database.pass(100);
  await written;
  expect([level.problem, level.writes]).toEqual([null, 1]);
});

test('a write that hangs is a problem after 3 s, and fails when the claim is lost', async () => {
  const { database, tables, level } = await claim();
  vi.spyOn(tables, 'write').mockReturnValue(new Promise(() => undefined));
  const written = level.put('notes!a', value);
  await database.pass(2999);
  expect(level.problem).toBeNull();
  await database.pass(1);
  expect(level.problem).toContain('unavailable');
  level.lose({ kind: 'cut-off' });
  await expect(written).rejects.toMatchObject(lost);
});

test('writes the active mark only when it changes, in either direction', async () => {
  const { level } = await claim();
  const counts: number[] = [];
  for (const isActive of [false, true, true, false]) {
    await level.markActive(isActive);
    counts.push(level.writes);
  }
  expect(counts).toEqual([0, 1, 1, 2]);
});

test('refuses every use after `close`', async () => {
  const { level } = await claim();
  await level.close();
  const uses = [level.put('notes!a', value), level.get('notes!a'), level.check(), level.markActive(true)];
  for (const result of await Promise.allSettled(uses)) expect(result).toMatchObject({ reason: { code: 'CLOSED' } });
});
