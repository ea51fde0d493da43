/** Starts PostgreSQL and `flotilla serve --postgres` on the loopback interface. */
import { freePort } from '../scripts/shared/free-port.ts';
import { TemporaryPostgres } from '../scripts/shared/postgres.ts';
import { ServeProcess } from '../scripts/shared/serve-process.ts';
import { atEnd, step } from './watchdog.ts';

/** Starts a database that is removed when the benchmark ends. */
export async function startPostgres(): Promise<TemporaryPostgres> {
  step('PostgreSQL to start');
  const database = await TemporaryPostgres.create();
  atEnd(() => database.remove());
  return database;
}

/**
 * Starts a server. Call `compileServe` first.
 * @param url the address of a load balancer, if pages do not connect directly
 */
export async function serveOnPostgres(databaseUrl: string, port?: number, url?: string): Promise<ServeProcess> {
  step('a server to start on PostgreSQL');
  const listening = ['--host', '127.0.0.1', '--port', String(port ?? (await freePort()))];
  return ServeProcess.start('--postgres', databaseUrl, ...listening, ...(url === undefined ? [] : ['--url', url]));
}
