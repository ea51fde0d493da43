/** Claims, leases and the fence of the PostgreSQL store. */
import { randomUUID } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import type { LeasedStore } from '../../../../src/server/stores/leases/leased-store.ts';
import { postgres } from '../../../../src/server/stores/postgres/postgres-option.ts';
import { PostgresTables } from '../../../../src/server/stores/postgres/postgres-tables.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { group, record } from '../../../storage/fixtures.ts';
import {
  checkFence,
  heartbeats,
  newSchema,
  openStore,
  own,
  poolFor,
  Relay,
  suspendableClock,
  usePostgres,
  writeNote,
} from './fixture.ts';

const cluster = usePostgres();
const patient = { isOwnerUnreachable: false };
const lost = { code: 'STORAGE_LOST' };

/** Opens a store that does not beat, so that only its reads and writes can notice a loss, and another store. */
async function twoProcesses() {
  const schema = newSchema();
  const clock = suspendableClock();
  const log = [] as string[];
  const [first, second] = await Promise.all([
    openStore(cluster().url(), schema, { clock, log }),
    openStore(cluster().url(), schema),
  ]);
  const sql = (text: string) => cluster().query(text.replaceAll('$', `${schema}.flotilla_`));
  const claim = await own(first, 'board');
  await claim.database.addGroup(record(group));
  clock.isBeating = false;
  const silence = ({ cluster: { process } }: LeasedStore, seconds: number) =>
    sql(`UPDATE $processes SET beat_at = now() - interval '${seconds} s' WHERE id = '${process}'`);
  const takeOver = () => silence(first, 4).then(() => own(second, 'board'));
  return { schema, clock, log, first, second, sql, claim, silence, takeOver };
}

describe.skipIf(!hasPostgres)('the PostgreSQL store', () => {
  test('gives each contested namespace to one process, and all processes one key', async () => {
    const schema = newSchema();
    const stores = await Promise.all([1, 2, 3].map(() => openStore(poolFor(cluster().url(), { max: 3 }), schema)));
    const keys = stores.map((store, i) =>
      store.serverKey(() => Promise.resolve({ publicKey: `${i}`, privateKey: '' })),
    );
    expect(new Set((await Promise.all(keys)).map(({ publicKey }) => publicKey)).size).toBe(1);
    for (const [i, store] of stores.entries()) store.cluster.setAddress(`http://127.0.0.1:${i}`);
    const contests = Array.from({ length: 12 }, async (_, name) => {
      const results = await Promise.all(stores.map((store) => store.claim(`n${name}`, patient)));
      const winner = results.findIndex((result) => 'database' in result);
      const owner = { process: stores[winner]?.cluster.process, address: `http://127.0.0.1:${winner}` };
      expect(results.filter((_result, i) => i !== winner)).toEqual([owner, owner]);
    });
    await Promise.all(contests);
    await expect.poll(() => stores.map((store) => store.cluster.peers().length)).toEqual([2, 2, 2]);
  });

  test.each([
    ['a write', (claim) => writeNote(claim, 'stale')],
    ['D13 the check before a read', checkFence],
    ['a read of the database', (claim) => claim.database.note('large')],
  ] satisfies [string, typeof checkFence][])('%s fails after a takeover, and loses the claim', async (_, use) => {
    const { claim, takeOver } = await twoProcesses();
    await claim.database.writeNotes([['large', 'x'.repeat(5000)]]);
    const next = await takeOver();
    await expect(use(claim)).rejects.toMatchObject(lost);
    expect(claim.lost.aborted).toBe(true);
    await expect(claim.database.groupIds()).rejects.toMatchObject(lost);
    await claim.release('discard');
    await checkFence(next);
    expect([await next.database.note('note'), await next.database.groupIds()]).toEqual([null, [group]]);
  });

  test('an idle owner notices a takeover by its heartbeat', async () => {
    const { claim, clock, takeOver } = await twoProcesses();
    await takeOver();
    clock.isBeating = true;
    await expect.poll(() => claim.lost.aborted).toBe(true);
  });

  test('a lease lasts 3 s, or 1 s if the owner is unreachable', async () => {
    const { schema, first, second, silence, sql } = await twoProcesses();
    await expect.poll(() => sql(`SELECT WHERE now() - pg_postmaster_start_time() > '2 s'`)).toHaveLength(1);
    // A beat in the future keeps the owner alive however slowly this test runs.
    await silence(first, -60);
    expect(await second.claim('board', { isOwnerUnreachable: true })).toHaveProperty('process');
    expect(await second.cluster.ownerOf('board')).toEqual({ process: first.cluster.process, address: null });
    const tables = new PostgresTables(postgres(poolFor(cluster().url()), { schema }), systemClock);
    onTestFinished(() => tables.close());
    await silence(first, 1.1);
    const fence = { name: 'board', token: randomUUID() };
    expect(await tables.claim(fence, second.cluster.process, 60_000)).toHaveProperty('process');
    expect(await second.claim('board', { isOwnerUnreachable: true })).toHaveProperty('database');
  });

  test('a process that has been silent itself does not count that time against others', async () => {
    const { first, second, sql, silence } = await twoProcesses();
    await expect.poll(() => sql(`SELECT WHERE now() - pg_postmaster_start_time() > '3 s'`)).toHaveLength(1);
    await silence(second, 5);
    await silence(first, 5);
    expect(await second.claim('board', patient)).toHaveProperty('process');
  });

  test.each(['write', 'heartbeat'])('a write count that went back loses the claim at the next %s', async (step) => {
    const { claim, clock, log, sql } = await twoProcesses();
    await sql('UPDATE $names SET writes = writes - 1');
    if (step === 'write') await expect(writeNote(claim, 'on top of a gap')).rejects.toMatchObject(lost);
    else clock.isBeating = true;
    await expect.poll(() => claim.lost.aborted).toBe(true);
    expect(log).toContainEqual(expect.stringContaining('namespace board: data: the database has lost 1 writes'));
  });

  test('a delayed copy of an earlier write changes nothing', async () => {
    const { schema, claim, sql } = await twoProcesses();
    const [{ token, writes } = {}] = await sql('SELECT token, writes FROM $names');
    await writeNote(claim, 'later');
    const tables = new PostgresTables(postgres(poolFor(cluster().url()), { schema }), systemClock);
    onTestFinished(() => tables.close());
    expect(await tables.write({ name: 'board', token: String(token) }, Number(writes), { operations: [] })).toBe(false);
  });

  test('repeats a claim and a write whose answers were lost', async () => {
    const relay = await Relay.open(cluster());
    const schema = newSchema();
    const store = await openStore(relay.url, schema);
    relay.loseAnswerTo = 'flotilla_claim';
    const claim = await own(store, 'board');
    expect(relay.loseAnswerTo).toBeNull();
    relay.loseAnswerTo = 'flotilla_write';
    await writeNote(claim, 'once');
    expect(relay.loseAnswerTo).toBeNull();
    expect(await cluster().query(`SELECT writes::int FROM ${schema}.flotilla_names`)).toEqual([{ writes: 2 }]);
    await checkFence(claim);
  });

  test('closing frees all namespaces at once, and the active ones are found', async () => {
    const { first, second, claim, clock } = await twoProcesses();
    clock.isBeating = true;
    await own(first, 'other');
    await claim.markActive(true);
    expect(await second.activeNames()).toEqual([]);
    await first.close();
    expect(claim.lost.aborted).toBe(true);
    expect(await second.activeNames()).toEqual(['board']);
    for (const name of ['board', 'other']) expect(await second.claim(name, patient)).toHaveProperty('database');
  });

  test('finds the active namespaces of a dead process, and prunes its row', async () => {
    const { first, second, claim, sql, silence } = await twoProcesses();
    await claim.markActive(true);
    await silence(first, 100);
    await expect.poll(() => second.activeNames()).toEqual(['board']);
    await expect.poll(() => second.cluster.isAlive(first.cluster.process)).toBe(false);
    // A lease of 1 ms stands in for a database that has run for a minute.
    await sql(`SELECT $beat('${second.cluster.process}', NULL, 2000, 1)`);
    expect(await sql(`SELECT FROM $processes WHERE id = '${first.cluster.process}'`)).toEqual([]);
    expect(await second.activeNames()).toEqual(['board']);
  });

  test('frees a namespace whose release has failed', async () => {
    const { first, second, claim, clock, sql } = await twoProcesses();
    clock.isBeating = true;
    await claim.release('keep');
    await sql(`UPDATE $names SET process = '${first.cluster.process}', token = '${randomUUID()}'`);
    await heartbeats(first, 1);
    await own(second, 'board');
  });

  test('lists and counts groups by owner, and forgets a discarded namespace', async () => {
    const { second, claim, sql } = await twoProcesses();
    const entry = (owner: string | null): string => JSON.stringify({ owner, usedAt: 1, topics: ['ü'] });
    await claim.database.writeNotes([
      ['kept a', entry('ann')],
      ['kept b', entry(null)],
      ['kept c', entry('ann')],
    ]);
    await claim.database.writeNotes([
      ['kept a', null],
      ['kept b', entry('bob')],
      ['kept d', entry(null)],
    ]);
    const counts = [undefined, 'ann', 'bob', null, 'eve'].map((owner) => second.countGroups(owner));
    expect(await Promise.all(counts)).toEqual([3, 1, 1, 1, 0]);
    expect(await second.listGroups()).toContainEqual({
      name: 'board',
      group: 'b',
      owner: 'bob',
      usedAt: 1,
      topics: ['ü'],
    });
    await claim.release('discard');
    expect(claim.lost.aborted).toBe(false);
    expect(await sql('SELECT name FROM $names UNION SELECT name FROM $records UNION SELECT name FROM $groups')).toEqual(
      [],
    );
  });

  test('reads the same from its cache as from the database, also when a namespace outgrows the cache', async () => {
    const store = await openStore(cluster().url(), newSchema());
    const key = (i: number): string => `${i % 2 === 0 ? 'entries' : 'notes'}!${String(i).padStart(4, '0')}`;
    let claim = await own(store, 'board');
    const read = () =>
      claim.database.connection.read(async (level) => [
        await level.keys({ gte: key(0), lte: key(6), reverse: true, limit: 2 }).all(),
        (await level.iterator({ gte: key(1), lt: key(7) }).all()).map(([found, value]) => [found, value.length]),
        (await level.getMany([key(2), key(4), 'absent'])).map((value) => value?.length),
        await level.approximateSize(key(0), key(8)),
      ]);
    const expected = [
      [key(6), key(2)],
      [
        [key(1), 1],
        [key(3), 5000],
        [key(5), 5],
      ],
      [2, undefined, undefined],
      8,
    ];
    for (const count of [10, 2100]) {
      const puts = Array.from({ length: count }, (_, i) => ({
        key: key(i),
        value: new Uint8Array(i === 3 ? 5000 : i % 10),
      }));
      await claim.database.connection.write([
        ...puts.map((put) => ({ type: 'put' as const, ...put })),
        { type: 'del', key: key(4) },
      ]);
      expect(await read()).toEqual(expected);
      await claim.release('keep');
      claim = await own(store, 'board');
      expect(await read()).toEqual(expected);
    }
  });
});
