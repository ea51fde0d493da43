/** Runs the server examples of the guides in a process of their own, under faults. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { hasPostgres } from '../../scripts/shared/postgres.ts';
import { temporaryFolder } from './hosting/fixture.ts';
import { usePostgres } from './stores/postgres/fixture.ts';

const cluster = usePostgres();
const sourcePaths = new URL('../../scripts/shared/source-paths.ts', import.meta.url).href;
const polling = { interval: 200, timeout: 60_000 };
const slow = { timeout: 180_000 };

function firstBlock(guide: string, language: string): string {
  const text = readFileSync(`docs/server/${guide}.md`, 'utf8');
  return text.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? expect.unreachable();
}

function run(source: string, env: NodeJS.ProcessEnv = {}): ChildProcess {
  const cwd = temporaryFolder();
  symlinkSync(resolve('node_modules'), join(cwd, 'node_modules'));
  writeFileSync(join(cwd, 'example.mts'), source);
  const child = spawn(process.execPath, ['--import', sourcePaths, 'example.mts'], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return child;
}

const statusOf = async (port: string, path: string): Promise<number> =>
  (await fetch(`http://127.0.0.1:${port}${path}`)).status;

test.skipIf(!hasPostgres)(
  'the mirror survives a database restart and the deletion of its namespace',
  slow,
  async () => {
    const database = cluster();
    const url = new URL(database.url());
    await database.query(firstBlock('change-feed', 'sql'));
    // The first insert waits, so that the restart interrupts a transaction.
    await database.query(`CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF pg_postmaster_start_time() < '${new Date().toISOString()}' THEN PERFORM pg_sleep(100); END IF; RETURN NEW; END $$;
    CREATE TRIGGER stall BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION stall()`);
    const child = run(
      `${firstBlock('change-feed', 'ts')}
    flotilla.attach((await import('node:http')).createServer().listen(0, '127.0.0.1'));
    const order = async (item) => (await flotilla.open({ name: 'shop', machine: orders })).propose(item);
    process.on('message', (item) => flotilla.delete({ name: 'shop' }).then(() => order(item)));
    await order('tea');
    await order('milk');`,
      {
        PGHOST: url.hostname,
        PGPORT: url.port,
        PGUSER: url.username,
        PGPASSWORD: url.password,
        PGDATABASE: url.pathname.slice(1),
      },
    );
    const stalled = () => database.query("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
    await expect.poll(stalled, polling).toHaveLength(1);
    await database.restart();
    const rows = () => database.query('SELECT item FROM orders ORDER BY number');
    await expect.poll(rows, polling).toEqual([{ item: 'tea' }, { item: 'milk' }]);
    child.send('rice');
    await expect.poll(rows, polling).toEqual([{ item: 'rice' }]);
  },
);

test.skipIf(!hasPostgres)('the server on PostgreSQL survives a crash of the database', slow, async () => {
  const port = String(await freePort());
  const source = firstBlock('postgresql', 'ts').replace('8080', `${port}, '127.0.0.1'`);
  const child = run(source.replace(/postgres:\/\/[^']+/, cluster().url()));
  await expect.poll(() => statusOf(port, '/sync/readyz'), polling).toBe(200);
  await cluster().restart('immediate');
  await expect.poll(() => statusOf(port, '/sync/readyz'), polling).toBe(200);
  child.kill('SIGTERM');
  await expect.poll(() => child.exitCode, polling).toBe(0);
});

test("the backend's request handler survives a failure of open", slow, async () => {
  const port = String(await freePort());
  const source = firstBlock('backend', 'ts').replace('listen(3000', "$&, '127.0.0.1'").replaceAll('3000', port);
  const child = run(`${source}process.on('message', () => flotilla.close());`);
  await expect.poll(() => statusOf(port, '/'), polling).toBe(200);
  child.send('close');
  await expect.poll(() => statusOf(port, '/'), polling).toBe(503);
});
