/** What the PostgreSQL store checks when it opens, and which settings of the application it tolerates. */
import { inspect } from 'node:util';
import pg from 'pg';
import { describe, expect, test } from 'vitest';
import { freePort } from '../../../../scripts/shared/free-port.ts';
import { hasPostgres, postgresPassword } from '../../../../scripts/shared/postgres.ts';
import { createServer, postgres, type ServerOptions } from '../../../../src/server/index.ts';
import { targetOf } from '../../../../src/server/stores/postgres/open-postgres.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { newSchema, openStore, own, poolFor, usePostgres, writeNote } from './fixture.ts';

const cluster = usePostgres();

async function expectRefusal(opening: Promise<unknown>, code: string, text: string): Promise<void> {
  const error: unknown = await opening.then(
    () => expect.unreachable('it has opened'),
    (thrown: unknown) => thrown,
  );
  expect(error).toMatchObject({ code, message: expect.stringContaining(text) as string });
  expect(inspect(error, { depth: 9 })).not.toContain(postgresPassword);
}

/** Creates a role, and returns its URL. */
async function createRole(name: string): Promise<string> {
  await cluster().query(`CREATE ROLE ${name} LOGIN PASSWORD '${postgresPassword}'`);
  return cluster().url().replace('//postgres', `//${name}`);
}

test('rejects invalid options without repeating a URL', async () => {
  const url = `postgres://me:${postgresPassword}@127.0.0.1/app`;
  const pool = poolFor(url);
  const create = async (store: () => unknown) => createServer({ store: store() } as ServerOptions);
  await expectRefusal(
    create(() => url),
    'INVALID_ARGUMENT',
    'postgres(pool)',
  );
  await expectRefusal(
    create(() => pool),
    'INVALID_ARGUMENT',
    'postgres(pool)',
  );
  await expectRefusal(
    create(() => postgres(url as never)),
    'INVALID_ARGUMENT',
    'new pg.Pool',
  );
  await expectRefusal(
    create(() => postgres(new pg.Client(url) as never)),
    'INVALID_ARGUMENT',
    'new pg.Pool',
  );
  await expectRefusal(
    create(() => postgres(pool, { schema: 'a"b' })),
    'INVALID_ARGUMENT',
    'schema',
  );
  await expectRefusal(
    create(() => postgres(pool, { address: '10.0.0.7:80' })),
    'INVALID_ARGUMENT',
    'address',
  );
  await expectRefusal(openStore(url.replace('@', '/@'), 'a'), 'INVALID_ARGUMENT', 'percent-encode');
});

test.each([
  ['postgres://me:SECRET@127.0.0.1:9,127.0.0.2:9/app', 'several hosts'],
  ['postgres://me:SECRET@127.0.0.1,127.0.0.2/app', 'several hosts'],
  ['postgres://me:SECRET@/app?host=127.0.0.1,127.0.0.2', 'several hosts'],
  ['postgres://me:SECRET,#@127.0.0.1/app', 'percent-encode'],
  ['postgres://me:SECRET@127.0.0.1:99999/app', 'the port'],
  ['postgres://me:SECRET@127.0.0.1/app?sslrootcert=.', 'EISDIR'],
  ['host=127.0.0.1 password=SECRET', 'needs a URL'],
])('explains what is wrong with %s', async (url, text) => {
  const option = postgres(poolFor(url.replace('SECRET', postgresPassword)));
  const parsing = Promise.resolve().then(() => targetOf(option, systemClock));
  await expectRefusal(parsing, 'INVALID_ARGUMENT', text);
});

describe.skipIf(!hasPostgres)('opening the PostgreSQL store', () => {
  test('explains a wrong password, a missing database and a closed port', async () => {
    const url = cluster().url();
    await expectRefusal(openStore(url.replace('@', 'x@'), 'a'), 'NOT_ALLOWED', 'password');
    await expectRefusal(openStore(cluster().url('passwords'), 'a'), 'INVALID_ARGUMENT', 'Create the database');
    const closed = url.replace(`:${cluster().port}`, `:${await freePort()}`);
    await expectRefusal(openStore(closed, 'a'), 'STORAGE_FAILED', 'ECONNREFUSED');
  });

  test('needs CREATE only for a new schema, and names a missing privilege', async () => {
    const url = await createRole('limited');
    const schema = newSchema();
    await expectRefusal(openStore(url, schema), 'NOT_ALLOWED', 'CREATE on the database');
    await openStore(cluster().url(), schema);
    await expectRefusal(openStore(url, schema), 'NOT_ALLOWED', 'USAGE on the schema');
    await cluster().query(`GRANT USAGE ON SCHEMA ${schema} TO limited;
      GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA ${schema} TO limited`);
    await expectRefusal(openStore(url, schema), 'NOT_ALLOWED', 'lacks DELETE');
    await cluster().query(`GRANT DELETE ON ALL TABLES IN SCHEMA ${schema} TO limited`);
    await writeNote(await own(await openStore(url, schema), 'board'), 'one');

    await cluster().query('CREATE SCHEMA "Its-own" AUTHORIZATION limited');
    await writeNote(await own(await openStore(url, 'Its-own'), 'board'), 'one');
  });

  test('refuses a newer schema', async () => {
    const schema = newSchema();
    await openStore(cluster().url(), schema);
    await cluster().query(`INSERT INTO ${schema}.flotilla_migrations VALUES (99)`);
    await expectRefusal(openStore(cluster().url(), schema), 'NOT_SUPPORTED', 'upgrade Flotilla');
  });

  test('commits durably although synchronous_commit is off', async () => {
    const schema = newSchema();
    const pool = poolFor(cluster().url(), { options: '-c synchronous_commit=off' });
    const claim = await own(await openStore(pool, schema), 'board');
    await cluster().query(`
      CREATE FUNCTION ${schema}.require() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN ASSERT current_setting('synchronous_commit') = 'on'; RETURN NULL; END $$;
      CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON ${schema}.flotilla_records INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION ${schema}.require()`);
    await writeNote(claim, 'durable');
  });

  test("uses the pool's password and hooks, but not its type parsers", async () => {
    const schema = newSchema();
    const types = { getTypeParser: () => () => 'parsed' };
    const access = { host: '127.0.0.1', port: cluster().port, user: 'postgres', password: () => postgresPassword };
    const pool = poolFor('', { ...access, types, options: '-c bytea_output=escape' });
    pool.on('connect', (client) => void client.query(`SET application_name = '${schema}'`));
    const store = await openStore(pool, schema);
    const before = await own(store, 'board');
    await writeNote(before, 'ü\0');
    await before.release('keep');
    expect(await (await own(store, 'board')).database.note('note')).toBe('ü\0');
    expect(await cluster().query(`SELECT FROM pg_stat_activity WHERE application_name = '${schema}'`)).not.toEqual([]);
    expect([pool.totalCount, store.cluster.localHost()]).toEqual([0, '127.0.0.1']);
  });
});
