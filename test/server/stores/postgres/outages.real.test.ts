/** The PostgreSQL store while the database restarts, fails over or cannot be reached, and behind a pooler. */
import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../scripts/shared/free-port.ts';
import { hasPostgres, postgresPassword, postgresUser, TemporaryPostgres } from '../../../../scripts/shared/postgres.ts';
import { cutOffMs } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';
import { group, record } from '../../../storage/fixtures.ts';
import {
  checkFence,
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
const hasPooler = spawnSync('pgbouncer', ['--version']).status === 0;

/**
 * Starts PgBouncer in transaction mode, and returns its URL.
 * @param resets whether it resets a session after each transaction
 */
async function startPooler(database: TemporaryPostgres, connections: number, resets = true): Promise<string> {
  const folder = temporaryFolder();
  const port = await freePort();
  chmodSync(folder, 0o755);
  writeFileSync(join(folder, 'users'), `"postgres" "${postgresPassword}"\n"app" "${postgresPassword}"\n`);
  const settings = [
    ...['[databases]', `postgres = host=127.0.0.1 port=${database.port}`, '[pgbouncer]'],
    ...['listen_addr = 127.0.0.1', `listen_port = ${port}`, 'unix_socket_dir =', 'auth_file = users'],
    ...['auth_type = scram-sha-256', 'pool_mode = transaction', `default_pool_size = ${connections}`],
    ...['server_reset_query = DISCARD ALL', `server_reset_query_always = ${Number(resets)}`],
  ];
  writeFileSync(join(folder, 'pooler.ini'), settings.join('\n'));
  const pooler = spawn('pgbouncer', ['pooler.ini'], { ...postgresUser(), cwd: folder, stdio: 'ignore' });
  onTestFinished(() => void pooler.kill('SIGKILL'));
  const url = database.url().replace(`:${database.port}`, `:${port}`);
  await expect.poll(() => database.query('SELECT 1', url)).toHaveLength(1);
  return url;
}

describe.skipIf(!hasPostgres)('the PostgreSQL store', () => {
  test('waits through a crash of the database, which renews the leases', async () => {
    const schema = newSchema();
    const pool = poolFor(cluster().url());
    const clock = suspendableClock();
    // The pool has an idle connection, and no listener for its error.
    await pool.query('SELECT 1');
    const store = await openStore(pool, schema, { clock });
    const claim = await own(store, 'board');
    clock.isBeating = false;
    await cluster().query(`UPDATE ${schema}.flotilla_processes SET beat_at = now() - interval '1 hour'`);
    await cluster().stop('immediate');
    const written = writeNote(claim, 'waited');
    await expect.poll(() => claim.database.problem).toContain('unavailable');
    await cluster().start();
    // The crash recovery, during which no heartbeat arrives, can outlast a lease.
    await expect.poll(() => cluster().query(`SELECT WHERE now() - pg_postmaster_start_time() > '3 s'`)).toHaveLength(1);
    const other = await openStore(cluster().url(), schema);
    expect(await other.claim('board', { isOwnerUnreachable: false })).toHaveProperty('process');
    await written;
    expect([claim.database.problem, claim.lost.aborted]).toEqual([null, false]);
    // The renewed lease expires like any other.
    expect(await (await own(other, 'board')).database.note('note')).toBe('waited');
  });

  test('replaces connections that have died silently', async () => {
    const relay = await Relay.open(cluster());
    const store = await openStore(relay.url, newSchema());
    const claims = await Promise.all(['a', 'b', 'c'].map((name) => own(store, name)));
    relay.silence();
    await Promise.all(claims.map((claim) => writeNote(claim, 'after')));
    await Promise.all(claims.map(checkFence));
  });

  test('loses all claims after 10 s without a heartbeat, and reports a restore that happened meanwhile', async () => {
    const relay = await Relay.open(cluster());
    const schema = newSchema();
    const clock = suspendableClock();
    const log = [] as string[];
    const store = await openStore(relay.url, schema, { clock, log });
    const claim = await own(store, 'board');
    await claim.database.addGroup(record(group));
    relay.target = await freePort();
    relay.silence();
    const written = expect(writeNote(claim, 'never')).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    await expect.poll(() => log).toContainEqual(expect.stringContaining('database: writes wait'));
    clock.skippedMs += cutOffMs;
    await written;
    expect(store.cluster.problem).toContain('10 s');
    await expect(own(store, 'other')).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    await claim.release('keep');

    await cluster().query(`UPDATE ${schema}.flotilla_names SET writes = writes - 1`);
    relay.target = cluster().port;
    await expect.poll(() => store.cluster.problem).toBeNull();
    await expect(checkFence(claim)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    await writeNote(await own(store, 'board'), 'again');
    expect(log).toContainEqual(expect.stringContaining('the database has lost 1 writes'));
  });

  test('warns of fsync off and asynchronous standbys, waits for a synchronous one, and follows its promotion', async () => {
    const primary = await TemporaryPostgres.create({ fsync: 'off' });
    onTestFinished(() => primary.remove());
    const standby = await primary.createStandby();
    onTestFinished(() => standby.remove());
    await expect.poll(() => primary.query('SELECT FROM pg_stat_replication')).toHaveLength(1);
    await expect(openStore(standby.url(), 'app')).rejects.toThrow('read-only standby');
    await primary.query(`CREATE ROLE app LOGIN PASSWORD '${postgresPassword}'; CREATE SCHEMA app AUTHORIZATION app`);
    const relay = await Relay.open(primary);
    const open = async (log: string[]) => openStore(relay.url.replace('//postgres', '//app'), 'app', { log });
    const [before, after]: [string[], string[]] = [[], []];
    await (await open(before)).close();
    expect(before).toEqual([expect.stringContaining('fsync off'), expect.stringContaining('asynchronous')]);

    await primary.query(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
    await primary.query('SELECT pg_reload_conf()');
    await expect.poll(() => primary.query(`SELECT FROM pg_stat_replication WHERE sync_state = 'sync'`)).toHaveLength(1);
    const claim = await own(await open(after), 'board');
    expect(after).toEqual([expect.stringContaining('fsync off')]);

    // Neon runs without fsync by design.
    const onNeon: string[] = [];
    const neon = poolFor(primary.url(), { options: '-c neon.timeline_id=1' });
    await (await openStore(neon, 'app', { log: onNeon })).close();
    expect(onNeon).toEqual([]);

    // A cancelled wait for the standby commits locally and reports success. The write must be repeated.
    await standby.stop();
    let isWritten = false;
    const written = writeNote(claim, 'replicated').then(() => (isWritten = true));
    const waiting = `FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%flotilla_write%'`;
    await expect.poll(() => primary.query(`SELECT pg_cancel_backend(pid) ${waiting}`)).toHaveLength(1);
    await expect.poll(() => isWritten || after.some((line) => line.includes('canceling wait'))).toBe(true);
    expect(isWritten).toBe(false);
    await standby.start();
    await written;

    // A standby does not confirm reads.
    await primary.stop('immediate');
    relay.target = standby.port;
    const checked = checkFence(claim).then(() => standby.query('SELECT pg_is_in_recovery() AS standby'));
    const waited = writeNote(claim, 'promoted');
    await expect.poll(() => after).toContainEqual(expect.stringContaining('read-only transaction'));
    await standby.query(`ALTER SYSTEM RESET synchronous_standby_names`);
    await standby.query('SELECT pg_reload_conf()');
    await standby.promote();
    await waited;
    expect(await checked).toEqual([{ standby: false }]);
  });

  test.for(['directly', 'through a pooler'])(
    'repeats a cancelled wait for the standby although warnings are off, %s',
    async (route, { skip }) => {
      if (route !== 'directly' && !hasPooler) skip();
      const primary = await TemporaryPostgres.create({ client_min_messages: 'error', synchronous_commit: 'off' });
      onTestFinished(() => primary.remove());
      await (await openStore(primary.url(), 'app')).close();
      // This role cannot migrate the schema.
      await primary.query(`CREATE ROLE app LOGIN PASSWORD '${postgresPassword}'; GRANT USAGE ON SCHEMA app TO app;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA app TO app`);
      const url = route === 'directly' ? primary.url() : await startPooler(primary, 5);
      const store = await openStore(url.replace('//postgres', '//app'), 'app');
      const claim = await own(store, 'board');
      const requireStandby = async (name: string): Promise<void> => {
        await primary.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
        await primary.query('SELECT pg_reload_conf()');
        // The checkpointer publishes this setting.
        await primary.query('CHECKPOINT');
      };
      const cancelWaits = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`;

      for (const commit of [() => writeNote(claim, 'replicated'), () => own(store, 'other')]) {
        await requireStandby('absent');
        let isAcknowledged = false;
        const committed = commit().then(() => (isAcknowledged = true));
        for (let attempt = 0; attempt < 2; attempt++) {
          await expect.poll(async () => isAcknowledged || (await primary.query(cancelWaits)).length > 0).toBe(true);
        }
        expect(isAcknowledged).toBe(false);
        await requireStandby('');
        await committed;
      }
    },
  );

  test.skipIf(!hasPooler)('works through a transaction pooler with one server connection', async () => {
    const url = await startPooler(cluster(), 1);
    const schema = newSchema();
    const [first, second] = await Promise.all([openStore(url, schema), openStore(url, schema)]);
    const namespaces = ['a', 'b', 'c', 'd'];
    await Promise.all(namespaces.map(async (name) => writeNote(await own(first, name), name)));
    await first.close();
    expect(await Promise.all(namespaces.map(async (name) => (await own(second, name)).database.note('note')))).toEqual(
      namespaces,
    );
  });

  test.skipIf(!hasPooler)("leaves the settings of a pooler's other clients alone", async () => {
    const url = await startPooler(cluster(), 1, false);
    await cluster().query(`SET default_transaction_isolation = serializable; SET statement_timeout = '9s'`, url);
    const settings = () =>
      cluster().query(`SELECT name, setting FROM pg_settings WHERE name ~ 'isolation|timeout|messages'`, url);
    const before = await settings();
    expect(before).toContainEqual({ name: 'transaction_isolation', setting: 'serializable' });
    await writeNote(await own(await openStore(url, newSchema()), 'board'), 'one');
    expect(await settings()).toEqual(before);
  });
});
