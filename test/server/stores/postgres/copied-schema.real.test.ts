/** A server on a copy of a schema leaves the original alone. */
import { randomUUID } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { Unanswered } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { dataTables, idleName } from '../../../../src/server/stores/postgres/migrations.ts';
import { postgres } from '../../../../src/server/stores/postgres/postgres-option.ts';
import { PostgresTables } from '../../../../src/server/stores/postgres/postgres-tables.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { newSchema, openStore, own, poolFor, restrictedRole, usePostgres, writeNote } from './fixture.ts';

const cluster = usePostgres();
const process = randomUUID();

const rowsOf = (schema: string) =>
  Promise.all(dataTables.map((table) => cluster().query(`TABLE ${schema}.flotilla_${table}`)));

/** Creates a schema in which a live process owns the namespace `board`, and copies it. */
async function copyTo(copy: string) {
  const original = newSchema();
  const store = await openStore(cluster().url(), original);
  await writeNote(await own(store, 'board'), 'real');
  await store.close();
  await cluster().query(`UPDATE ${original}.flotilla_names SET process = '${process}';
    INSERT INTO ${original}.flotilla_records VALUES ('${idleName}', 'entry', '');
    INSERT INTO ${original}.flotilla_processes VALUES ('${process}', NULL, now() + interval '1 hour')`);
  await cluster().copySchema(original, copy);
  return { original, rows: await rowsOf(original) };
}

describe.skipIf(!hasPostgres)('a copied schema', () => {
  test('is repaired by processes that start together, and has none of the leases', async () => {
    const { original, rows } = await copyTo('Staging-1');
    const open = () => openStore(cluster().url(), 'Staging-1');
    const [store] = await Promise.all([open(), open(), open()]);
    expect(await store.cluster.ownerOf('board')).toBeNull();
    const claim = await own(store, 'board');
    expect(await claim.database.note('note')).toBe('real');
    await writeNote(claim, 'test');
    await claim.release('discard');
    expect(await cluster().query('TABLE "Staging-1".flotilla_records')).toEqual([]);
    expect(await rowsOf(original)).toEqual(rows);

    const functionsOf = (schema: string) =>
      cluster().query(`SELECT replace(prosrc, '${schema}', '') AS body, proconfig, provolatile FROM pg_proc
        WHERE pronamespace = '"${schema}"'::regnamespace ORDER BY proname`);
    expect(await functionsOf('Staging-1')).toEqual(await functionsOf(original));
  });

  test('is refused by a restricted role, with the command that repairs it', async () => {
    const copy = newSchema();
    const { original, rows } = await copyTo(copy);
    const url = await restrictedRole(cluster(), copy);
    const error = await openStore(url, copy).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'NOT_ALLOWED' });
    await cluster().query(String(error).split('\n')[1] ?? '');
    await writeNote(await own(await openStore(url, copy), 'board'), 'test');
    expect(await rowsOf(original)).toEqual(rows);
  });

  test('gets no claim or heartbeat from a process that was already running, until that has repaired it', async () => {
    const schema = newSchema();
    const tables = new PostgresTables(postgres(poolFor(cluster().url()), { schema }), systemClock);
    onTestFinished(() => tables.close());
    const { original, rows } = await copyTo(schema);
    const claim = () => tables.claim({ name: 'board', token: randomUUID() }, process, 0);
    await expect(claim()).rejects.toThrow(Unanswered);
    await expect(tables.beat(process, null)).rejects.toThrow('replaced by a copy');
    await tables.beat(process, null);
    expect(await claim()).toHaveProperty('writes');
    expect(await rowsOf(original)).toEqual(rows);
  });
});
