/** The open servers of this process. The set is global, because frameworks bundle several copies of this module. */
import { RaftError } from '../../errors.ts';
import type { FlotillaServer } from '../flotilla-server.ts';

const key = Symbol.for('flotilla.servers');

export function openServers(): Set<FlotillaServer> {
  return ((globalThis as { [key]?: Set<FlotillaServer> })[key] ??= new Set());
}

/**
 * Returns the server that `createServer` or `flotilla/vite` has opened in this process. Call it for each request,
 * because a restart of Vite replaces the server.
 * @throws RaftError CLOSED if no server is open, INVALID_ARGUMENT if several are, or for any argument
 */
export function getServer(): FlotillaServer {
  if (arguments.length > 0) {
    throw new RaftError(
      'INVALID_ARGUMENT',
      '`getServer` takes no argument: pass options to `createServer` or the plugin, and a namespace to `open`',
    );
  }
  const [server, another] = openServers();
  if (server === undefined) {
    throw new RaftError('CLOSED', 'this process has no open server: call `createServer`, or use `flotilla/vite`');
  }
  if (another === undefined) return server;
  throw new RaftError('INVALID_ARGUMENT', 'this process has several open servers: use the result of `createServer`');
}
