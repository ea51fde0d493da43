/** The custom server: Next.js and Flotilla on one port. Node runs this file; Next.js does not bundle it. */
import { mkdirSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type FlotillaServer, notNow, postgres } from 'flotilla/server';
import next from 'next';
import { openDatabase } from './lib/database.ts';
import { roleOf } from './lib/members.ts';
import { Sessions } from './lib/sessions.ts';

const dev = process.argv.includes('--dev');
// `developmentMode` reads this variable when the machine's module is loaded, and Next.js sets it only later.
Object.assign(process.env, { NODE_ENV: dev ? 'development' : 'production' });
const { mirror } = await import('./lib/mirror.ts');

const port = Number(process.env.PORT ?? 3000);
const { origin } = new URL(process.env.URL ?? `http://localhost:${port}`);
const data = process.env.DATA_DIRECTORY ?? 'data';
const secret = process.env.JWT_SECRET ?? (dev ? 'a secret for development, and only for that' : '');
if (secret.length < 32) throw new Error('Set JWT_SECRET to 32 or more random characters: openssl rand -base64 32');

if (process.env.DATABASE_URL === undefined) mkdirSync(data, { recursive: true });
const sessions = new Sessions(secret, origin);
const database = await openDatabase(process.env.DATABASE_URL, `${data}/sql`);

const flotilla: FlotillaServer = await createServer({
  url: `${origin}/sync`,
  // With PostgreSQL, any number of processes can run behind a load balancer.
  store: database.pool ? postgres(database.pool) : { directory: `${data}/flotilla` },
  allowedOrigins: [origin],
  async authorize(request, board) {
    const user = await sessions.userOf(request.headers);
    if (user === null) return false;
    try {
      const role = await roleOf(database, board, user.id);
      return role !== null && { user: user.id, role, name: user.name };
    } catch (error) {
      console.error(error);
      return notNow; // The database is down, so the page retries.
    }
  },
  onOpen: (board, signal) => mirror(flotilla, database, board, signal),
});
globalThis.backend = { flotilla, database, sessions };

const app = next({ dev, port });
await app.prepare();
const http = createHttpServer(app.getRequestHandler());
flotilla.attach(http);
http.listen(port, process.env.HOST, () => console.log(`Planning poker runs at ${origin}`));

async function shutDown(): Promise<void> {
  http.close();
  await flotilla.close();
  await database.close();
  // The development server of Next.js keeps the process alive.
  if (dev) process.exit();
  http.closeAllConnections();
  await app.close();
}
process.once('SIGTERM', shutDown).once('SIGINT', shutDown);
