/**
 * One server process of the PostgreSQL soak: an application that mounts `flotilla/server`, proposes and reads for HTTP
 * clients, and mirrors each change feed into the table `soak_commands`. Arguments: port, public URL, database URL.
 */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import pg from 'pg';
import { RaftError } from '../../../src/errors.ts';
import { createServer, type FlotillaServer, postgres } from '../../../src/server/index.ts';
import { chain } from './chain.ts';

const [port = '', url = '', connectionString = ''] = process.argv.slice(2);
const log = (event: object): void => console.log(JSON.stringify({ at: new Date().toISOString(), ...event }));

// The pool replaces an idle connection that the database has closed.
const pool = new pg.Pool({ connectionString }).on('error', () => undefined);

/** One statement, so that a frozen process holds no lock on the cursor. */
const insertWithCursor = `
  WITH moved AS (
    UPDATE soak_cursors SET cursor = $2 WHERE name = $1 AND cursor IS NOT DISTINCT FROM $3 RETURNING name
  )
  INSERT INTO soak_commands (name, command, count, checksum) SELECT name, $4, $5, $6 FROM moved`;

async function mirror(name: string, signal: AbortSignal): Promise<void> {
  const { rows } = await pool.query<{ cursor: string | null }>('SELECT cursor FROM soak_cursors WHERE name = $1', [
    name,
  ]);
  const changes = flotilla.changes({ name, machine: chain, feed: 'sql', after: rows[0]?.cursor ?? null, signal });
  for await (const { cursor, previous, command, result } of changes) {
    const values = [name, cursor, previous, command, result.count, result.checksum];
    const { rowCount } = await pool.query(insertWithCursor, values);
    if (rowCount !== 1) throw new Error('another consumer has advanced the cursor');
  }
}

const flotilla: FlotillaServer = await createServer({
  url,
  store: postgres(pool, { address: `http://127.0.0.1:${port}` }),
  onOpen: mirror,
  log,
});

/** Handles `/invite/NAME`, `/read/NAME` and `/propose/NAME/COMMAND`. */
async function handle(path: string): Promise<object> {
  const [, action, name = '', command = ''] = path.split('/');
  const group = await flotilla.open({ name, machine: chain, create: action === 'invite' });
  try {
    if (action === 'invite') return { value: group.invite };
    return { value: action === 'read' ? (await group.read()).value : await group.propose(command) };
  } finally {
    group.close();
  }
}

function failureOf(error: unknown): object {
  return error instanceof RaftError ? { code: error.code, outcome: error.outcome } : { code: String(error) };
}

const http = createHttpServer((request, response) => {
  if (request.url === '/metrics') {
    void flotilla.metrics().then((text) => response.end(text));
    return;
  }
  void handle(request.url ?? '')
    .catch(failureOf)
    .then((body) => response.end(JSON.stringify(body)));
});
flotilla.attach(http);
await once(http.listen(Number(port), '127.0.0.1'), 'listening');
log({ event: 'listening', address: flotilla.address() });

await new Promise((resolve) => process.once('SIGTERM', resolve));
http.close();
await flotilla.close();
await pool.end();
process.exit(0);
