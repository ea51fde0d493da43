/** Tests pages of the releases against two server processes on PostgreSQL, behind one address. */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import pg from 'pg';
import { hasPostgres, TemporaryPostgres } from '../scripts/shared/postgres.ts';
import { createServer, type FlotillaServer, postgres } from '../src/server/index.ts';
import type { Enter } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

const listen = async (http: Server): Promise<Server> => once(http.listen(0, '127.0.0.1'), 'listening').then(() => http);

/** Release 0.1.0 uses a server only for signaling. `test/server/cluster` has the hosted groups of 0.2.0. */
test('pages of release 9e36701 meet through different processes, also after a failover @long', async ({
  cluster,
  lists,
}) => {
  test.skip(!hasPostgres, 'PostgreSQL is not installed');
  await using database = await TemporaryPostgres.create();
  const pool = new pg.Pool({ connectionString: database.url() });
  const front = await listen(createHttpServer());
  const base = `ws://127.0.0.1:${(front.address() as AddressInfo).port}/sync`;
  const running: FlotillaServer[] = [];
  const ports: Server[] = [front];
  let turn = 0;
  front.on('upgrade', (...upgrade) => running[turn++ % running.length]?.handleUpgrade(...upgrade));
  try {
    for (const path of ['', '/g/board']) {
      while (running.length < 2) {
        const server = await createServer({ url: base, store: postgres(pool) });
        const http = createHttpServer();
        server.attach(await listen(http));
        running.push(server);
        ports.push(http);
      }
      // The first process is asked first, and becomes the owner.
      turn = 0;
      const { url, ...listOptions } = lists();
      const enter: Enter = (page, to) => listOptions.enter(page, { ...to, signaling: base + path });
      const pageOf = (): string => url.replace('library.html', 'released-9e36701.html');
      const group = await cluster({ members: 2, ...listOptions, url: pageOf, enter });
      expect(await group.members[1].propose('before')).toBe(1);
      for (const server of running.splice(0, 1)) await server.close();
      expect(await (await group.join()).propose('after')).toBe(2);
    }
  } finally {
    for (const server of running) await server.close();
    for (const http of ports) http.close();
    await pool.end();
  }
});
