/**
 * What `server.ts` shares with pages and server actions. Next.js bundles their imports, so a module that created these
 * objects would create a second set. Only types are imported here.
 */
import type { FlotillaServer } from 'flotilla/server';
import type { Database } from './database.ts';
import type { Sessions } from './sessions.ts';

interface Backend {
  readonly flotilla: FlotillaServer;
  readonly database: Database;
  readonly sessions: Sessions;
}

declare global {
  var backend: Backend | undefined;
}

export function getBackend(): Backend {
  if (globalThis.backend === undefined) throw new Error('Start this application with `npm run dev` or `npm start`.');
  return globalThis.backend;
}
