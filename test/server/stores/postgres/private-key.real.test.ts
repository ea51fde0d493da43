/** Which roles can read the server's private key in PostgreSQL, and how often it is sent there. */
import { describe, expect, test } from 'vitest';
import { hasPostgres, postgresPassword } from '../../../../scripts/shared/postgres.ts';
import { createServer, postgres, type ServerOptions } from '../../../../src/server/index.ts';
import { serverKeyNote } from '../../../../src/server/hosting/catalog/server-keys.ts';
import { moveDirectory } from '../../../../src/server/stores/postgres/move-directory.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { counter } from '../../cluster/application.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';
import { newSchema, openStore, own, poolFor, Relay, restrictedRole, usePostgres } from './fixture.ts';

const cluster = usePostgres();

async function warningsOf(url: string, schema: string): Promise<string[]> {
  const log: string[] = [];
  await (await openStore(url, schema, { log })).close();
  return log;
}

async function useName(store: NonNullable<ServerOptions['store']>, name: string): Promise<void> {
  await using flotilla = await createServer({ store, url: 'ws://127.0.0.1:9' });
  await (await flotilla.open({ name, machine: counter })).propose('command');
}

describe.skipIf(!hasPostgres)('the private key in PostgreSQL', () => {
  test("is not covered by default grants, which stay on the application's tables", async () => {
    const url = await cluster().createDatabase();
    const grant = `CREATE ROLE "web api"; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO "web api";
      ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO PUBLIC; CREATE TABLE flotilla_mirror ()`;
    await cluster().query(grant, url);
    for (const schema of ['public', 'flotilla']) expect(await warningsOf(url, schema)).toEqual([]);
    const accessible = `SELECT relname FROM pg_class WHERE relname ~ '^flotilla_' AND relkind = 'r'
      AND has_table_privilege('web api', oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE')`;
    expect(await cluster().query(accessible, url)).toEqual([{ relname: 'flotilla_mirror' }]);
  });

  test("causes a warning about existing grants, except those of the server's roles", async () => {
    const schema = newSchema();
    await warningsOf(cluster().url(), schema);
    const restricted = await restrictedRole(cluster(), schema);
    await cluster().query(`CREATE ROLE anon; CREATE ROLE analyst LOGIN;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema} TO anon;
      GRANT SELECT (key) ON ${schema}.flotilla_server TO analyst;
      GRANT SELECT ON ${schema}.flotilla_records TO PUBLIC`);
    const warnings = await warningsOf(cluster().url(), schema);
    expect(warnings).toEqual([expect.stringContaining(': PUBLIC, analyst, anon. ')]);
    expect(await warningsOf(restricted, schema)).toEqual(warnings);

    await cluster().query(warnings[0]?.split('run: ')[1] ?? '');
    expect(await warningsOf(restricted, schema)).toEqual([]);
    await cluster().query(`CREATE ROLE servers; CREATE ROLE one LOGIN PASSWORD '${postgresPassword}' IN ROLE servers;
      GRANT USAGE ON SCHEMA ${schema} TO servers; GRANT ALL ON ALL TABLES IN SCHEMA ${schema} TO servers`);
    expect(await warningsOf(cluster().url().replace('//postgres', '//one'), schema)).toEqual([]);
  });

  test.each(['created', 'moved'])('is sent once if it is %s there, and each namespace has its copy', async (how) => {
    const relay = await Relay.open(cluster());
    const schema = newSchema();
    const option = postgres(poolFor(relay.url), { schema });
    const directory = temporaryFolder();
    await useName(how === 'moved' ? { directory } : option, 'first');
    if (how === 'moved') await moveDirectory(directory, option, { clock: systemClock, log: () => undefined });
    await useName(option, 'second');

    const store = await openStore(relay.url, schema);
    const key = await store.serverKey(() => expect.unreachable('the key is stored'));
    for (const name of ['first', 'second']) {
      expect(await (await own(store, name)).database.note(serverKeyNote)).toBe(JSON.stringify(key));
    }
    expect(Buffer.concat(relay.sent).toString('latin1').split(key.privateKey)).toHaveLength(2);
  });
});
