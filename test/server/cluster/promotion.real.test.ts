/** Two processes write to several namespaces while PostgreSQL fails over to a real synchronous standby. */
import { createServer as createHttpServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, TemporaryPostgres } from '../../../scripts/shared/postgres.ts';
import { createServer, type FlotillaServer, postgres } from '../../../src/server/index.ts';
import { describeEvent } from '../../../src/server/namespaces/problem-log.ts';
import { upTo } from '../backend/feed/feed-fixture.ts';
import { portOf } from '../mounted.ts';
import { poolFor, Relay } from '../stores/postgres/fixture.ts';
import { counter } from './application.ts';

const patiently = { timeoutMs: 30_000 };

test.skipIf(!hasPostgres)('the promotion of a synchronous standby under load loses nothing acknowledged', async () => {
  // With `local`, only the store's own setting makes a commit wait for the standby.
  const primary = await TemporaryPostgres.create({ synchronous_commit: 'local', restart_after_crash: 'off' });
  onTestFinished(() => primary.remove());
  const standby = await primary.createStandby();
  onTestFinished(() => standby.remove());
  await primary.query(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
  await primary.query('SELECT pg_reload_conf()');
  const senders = () => primary.query<{ pid: number }>(`SELECT pid FROM pg_stat_replication WHERE sync_state = 'sync'`);
  await expect.poll(senders).toHaveLength(1);
  const sender = (await senders())[0]?.pid ?? expect.unreachable('the standby has disconnected');

  const relay = await Relay.open(primary);
  const log: string[] = [];
  const start = async (): Promise<FlotillaServer> => {
    const store = postgres(poolFor(relay.url));
    const flotilla = await createServer({ store, log: (event) => log.push(describeEvent(event)) });
    const http = createHttpServer().listen(0, '127.0.0.1');
    flotilla.attach(http);
    await portOf(http);
    onTestFinished(() => flotilla.close());
    return flotilla;
  };
  const servers = [await start(), await start()];
  const namespaces = ['a', 'b', 'c', 'd'].map((name) => ({ name, results: [] as number[] }));
  const stopped = new AbortController();
  const write = async (flotilla: FlotillaServer, name: string, results: number[]): Promise<void> => {
    await using group = await flotilla.open({ name, machine: counter, ...patiently });
    while (!stopped.signal.aborted) results.push(await group.propose('command', patiently));
  };
  const writing = Promise.all(
    namespaces.flatMap(({ name, results }) => servers.map((one) => write(one, name, results))),
  );
  const untilMore = async (): Promise<void> => {
    const goals = namespaces.map(({ results }) => ({ results, count: results.length + 10 }));
    await expect.poll(() => goals.every(({ results, count }) => results.length >= count)).toBe(true);
  };
  await untilMore();

  // Replication stalls first, so the primary crashes with a commit of each namespace that the standby lacks.
  process.kill(sender, 'SIGSTOP');
  const waiting = () => primary.query(`SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'`);
  await expect.poll(async () => (await waiting()).length).toBeGreaterThanOrEqual(namespaces.length);
  process.kill(sender, 'SIGKILL');
  await expect.poll(() => primary.query('SELECT').catch(String)).toContain('ECONNREFUSED');
  relay.target = standby.port;
  await standby.promote();
  await untilMore();
  stopped.abort();
  await writing;
  await Promise.all(servers.map((flotilla) => flotilla.close()));

  // A new process has only what the promoted database has stored.
  const fresh = await start();
  for (const { name, results } of namespaces) {
    await using group = await fresh.open({ name, machine: counter, create: false, ...patiently });
    expect(results.sort((one, other) => one - other)).toEqual(upTo(group.state));
  }
  expect(log.filter((line) => /has lost|rolled back/.test(line))).toEqual([]);
});
