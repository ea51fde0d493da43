/** Starts `flotilla serve --postgres` on the loopback interface. Call `compileServe` first. */
import { freePort } from '../scripts/shared/free-port.ts';
import { ServeProcess } from '../scripts/shared/serve-process.ts';

/** @param url the address of a load balancer, if pages do not connect directly */
export async function serveOnPostgres(databaseUrl: string, port?: number, url?: string): Promise<ServeProcess> {
  const listening = ['--host', '127.0.0.1', '--port', String(port ?? (await freePort()))];
  return ServeProcess.start('--postgres', databaseUrl, ...listening, ...(url === undefined ? [] : ['--url', url]));
}
