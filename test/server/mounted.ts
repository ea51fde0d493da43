/** Mounts `flotilla/server` into an HTTP server of this process. */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import { onTestFinished } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { createServer, type FlotillaServer, type ServerLogEvent, type ServerOptions } from '../../src/server/index.ts';
import { list, type List } from '../host/tabs.ts';
import { temporaryFolder } from './hosting/fixture.ts';
import { until, visitor } from '../cli/server-process.ts';

export const polling = { interval: 20, timeout: 30_000 } as const;

export interface Mounted {
  readonly flotilla: FlotillaServer;
  readonly directory: string;
  readonly log: readonly ServerLogEvent[];
  /** Returns the HTTP URL of a path on the application's server. */
  readonly at: (path: string) => string;
  /** Closes the server, and starts another one on the same port and directory. */
  readonly restart: (options?: ServerOptions) => Promise<Mounted>;
}

/** Returns the port of a server once it listens, and closes the server after the test. */
export async function portOf(http: Server): Promise<number> {
  if (!http.listening) await once(http, 'listening');
  onTestFinished(() => http.close().closeAllConnections());
  return (http.address() as { readonly port: number }).port;
}

/** Mounts a server at `/sync`. The application answers every other request with "application". */
export async function mount(
  options: ServerOptions = {},
  directory: string = temporaryFolder(),
  wanted?: number,
): Promise<Mounted> {
  const port = wanted ?? (await freePort());
  const log: ServerLogEvent[] = [];
  const flotilla = await createServer({
    url: '/sync',
    store: { directory },
    log: (event) => log.push(event),
    ...options,
  });
  const http = createHttpServer((_, response) => response.end('application')).listen(port, '127.0.0.1');
  flotilla.attach(http);
  await portOf(http);
  onTestFinished(() => flotilla.close());
  const restart = async (next = options): Promise<Mounted> => {
    await flotilla.close();
    const closed = once(http.close(), 'close');
    http.closeAllConnections();
    await closed;
    return mount(next, directory, port);
  };
  return { flotilla, directory, log, at: (path) => `http://127.0.0.1:${port}${path}`, restart };
}

/** Creates a group in a page, and waits until the server leads it or has refused it. */
export async function createInPage(address: string): Promise<List> {
  const group = await (await visitor()).create(list, signalingOf(address));
  await until(
    group,
    ({ server, member }) =>
      Boolean(server?.problem) || (server?.isHosted === true && member.role === 'follower' && member.leader !== null),
  );
  return group;
}

export async function metric({ flotilla }: Mounted, name: string): Promise<number> {
  const text = await flotilla.metrics();
  return Number(new RegExp(`^flotilla_${name} (.+)$`, 'm').exec(text)?.[1]);
}
