/** A process of the application, for tests that kill or freeze it. Prints its port, and then what `onOpen` does. */
import { createServer as createHttpServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import pg from 'pg';
import { createServer, type FlotillaServer, postgres } from '../../../src/server/index.ts';
import { counter, mirror, name } from './application.ts';

const [database, schema, url, table] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString: database }).on('error', () => undefined);
const print = (line: unknown): void => void process.stdout.write(`${String(line)}\n`);

const flotilla: FlotillaServer = await createServer({
  url: url ?? '',
  store: postgres(pool, { schema }),
  log: () => undefined,
  async onOpen(_, signal) {
    signal.addEventListener('abort', () => print('aborted'));
    if (table !== undefined) await mirror(flotilla, pool, table);
  },
});

/** Responds with the state of the group, which `/create` creates if necessary. */
const http = createHttpServer(({ url: path }, response) => {
  const read = async (): Promise<number> => {
    await using group = await flotilla.open({ name, machine: counter, create: path === '/create', timeoutMs: 30_000 });
    return group.state;
  };
  read().then(
    (state) => response.end(String(state)),
    (error: unknown) => response.end(String(error)),
  );
});
flotilla.attach(http.listen(0, () => print((http.address() as AddressInfo).port)));
process.on('SIGTERM', () => void flotilla.close().then(() => process.exit()));
