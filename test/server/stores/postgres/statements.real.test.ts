/** The conditions in the SQL statements. `LeasedStore` checks some of them too, so these tests bypass it. */
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { entryPrefix } from '../../../../src/server/hosting/catalog/group-index.ts';
import { type Fence, type FencedChange, Unanswered } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { postgres } from '../../../../src/server/stores/postgres/postgres-option.ts';
import { PostgresTables } from '../../../../src/server/stores/postgres/postgres-tables.ts';
import { type Queryable, type QueryClass, runStatement } from '../../../../src/server/stores/postgres/statement.ts';
import { noteKey } from '../../../../src/storage/key-value/leveldb-records.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { newSchema, openStore, poolFor, usePostgres } from './fixture.ts';

const cluster = usePostgres();
const key = noteKey(`${entryPrefix}group`);
const addGroup: FencedChange = { operations: [{ type: 'put', key, value: Buffer.from('{"owner":null}') }] };

async function openTables(options = '') {
  const schema = newSchema();
  await (await openStore(cluster().url(), schema)).close();
  const tables = new PostgresTables(postgres(poolFor(cluster().url(), { options }), { schema }), systemClock);
  onTestFinished(() => tables.close());
  const process = randomUUID();
  const claim = async (name: string): Promise<Fence> => {
    const fence = { name, token: randomUUID() };
    await tables.beat(process, null);
    await tables.claim(fence, process, 0);
    return fence;
  };
  return { schema, tables, process, claim };
}

describe.skipIf(!hasPostgres)('the statements of the PostgreSQL store', () => {
  test('a query completes once, because `pg` before 8.4.1 sends a Sync at each completion', async () => {
    const Query = pg.Query as unknown as QueryClass;
    const complete = vi.spyOn(Query.prototype as InstanceType<QueryClass>, 'handleCommandComplete');
    onTestFinished(() => complete.mockRestore());
    const client = await poolFor(cluster().url()).connect();
    onTestFinished(() => client.release());
    expect(await runStatement(client as unknown as Queryable, Query, 'SELECT $1::int', [7])).toEqual([['7']]);
    expect(complete).toHaveBeenCalledOnce();
  });

  test.each(['keep', 'discard'] as const)('a release (%s) with a replaced token changes nothing', async (how) => {
    const { tables, claim } = await openTables();
    const replaced = await claim('board');
    const current = await claim('board');
    await tables.write(current, 1, addGroup);
    await tables.release(replaced, how);
    expect(await tables.read('board', null)).toMatchObject({ token: current.token, writes: 1 });
    expect(await tables.listGroups()).toHaveLength(1);
  });

  test.each(['discard', 'delete'])('a %s leaves the same key of another namespace alone', async (step) => {
    const { tables, claim } = await openTables();
    const board = await claim('board');
    for (const fence of [board, await claim('other')]) await tables.write(fence, 1, addGroup);
    if (step === 'discard') await tables.release(board, 'discard');
    else await tables.write(board, 2, { operations: [{ type: 'del', key }] });
    expect(await tables.listGroups()).toMatchObject([{ name: 'other' }]);
  });

  test('a write needs the current token, and the last number or the next', async () => {
    const { tables, claim } = await openTables();
    const replaced = await claim('board');
    const current = await claim('board');
    expect(await tables.write(replaced, 1, addGroup)).toBe(false);
    const results: boolean[] = [];
    for (const number of [1, 1, 3, 2, 1]) results.push(await tables.write(current, number, addGroup));
    expect(results).toEqual([true, true, false, true, false]);
    await tables.release(current, 'keep');
    expect(await tables.write(current, 3, addGroup)).toBe(false);
  });

  test('a process whose heartbeat is missing or late claims nothing', async () => {
    const { schema, tables, process } = await openTables();
    const fence = { name: 'board', token: randomUUID() };
    await expect(tables.claim(fence, process, 0)).rejects.toThrow(Unanswered);
    await tables.beat(process, null);
    await cluster().query(`UPDATE ${schema}.flotilla_processes SET beat_at = now() - interval '3 s'`);
    await expect(tables.claim(fence, process, 0)).rejects.toThrow(Unanswered);
  });

  test.each([
    ['off', 'on'],
    ['local', 'on'],
    ['remote_apply', 'remote_apply'],
  ])('if synchronous_commit is %s, the key, claims and writes commit with %s', async (given, used) => {
    const { schema, tables, claim } = await openTables(`-c synchronous_commit=${given}`);
    const triggerOn = (table: string): string => `
      CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON ${schema}.flotilla_${table} INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION ${schema}.observe();`;
    await cluster().query(`
      CREATE TABLE ${schema}.commits (used text);
      CREATE FUNCTION ${schema}.observe() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO ${schema}.commits VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$;
      ${['server', 'names', 'records'].map(triggerOn).join('')}`);
    await tables.serverKey({ publicKey: 'public', privateKey: 'private' });
    await tables.write(await claim('board'), 1, addGroup);
    expect(await cluster().query(`SELECT used FROM ${schema}.commits`)).toEqual([{ used }, { used }, { used }]);
  });

  test.each([
    ['default_transaction_isolation=serializable', 'transaction_isolation', 'read committed'],
    ['client_min_messages=error', 'client_min_messages', 'warning'],
    ['lock_timeout=1', 'lock_timeout', '4s'],
    ['array_nulls=off', 'array_nulls', 'on'],
  ])('a statement overrides %s, with and without parameters', async (given, name, used) => {
    const { sql } = (await openTables(`-c ${given}`)).tables;
    await expect(sql.query('SELECT 1 / $1', [0])).rejects.toThrow('division by zero');
    expect(await sql.query('SELECT current_setting($1)', [name])).toEqual([[used]]);
    expect(await sql.query(`SELECT current_setting('${name}')`)).toEqual([[used]]);
  });

  test("a statement may take longer than the role's statement_timeout", async () => {
    const { sql } = (await openTables('-c statement_timeout=400')).tables;
    expect(await sql.query('SELECT 1 FROM pg_sleep($1)', [0.5])).toEqual([['1']]);
  });
});
