/** Determines the address at which the other processes of a server reach this one. */
import { isIPv6, type Server } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import type { Cluster } from '../../namespaces/namespace-store.ts';

/**
 * Returns the URL of this process, or null if the HTTP server does not listen, or only on a Unix socket.
 * @param prefix the server's mount path
 */
export function processAddressOf(
  http: Server,
  prefix: string,
  cluster: Pick<Cluster, 'configuredAddress' | 'localHost'>,
): string | null {
  const listening = http.address();
  if (listening === null) return null;
  if (cluster.configuredAddress !== null)
    return new URL(cluster.configuredAddress.replace(/^ws/, 'http')).origin + prefix;
  if (typeof listening === 'string') return null;
  let host = listening.address;
  if (host === '::' || host === '0.0.0.0') {
    const local = cluster.localHost()?.replace(/^::ffff:(?=[\d.]+$)/, '') ?? null;
    // The database is on this machine, and so presumably are the other processes.
    host = local === null || (local === '::1' && host === '0.0.0.0') ? '127.0.0.1' : local;
  }
  const scheme = http instanceof TlsServer ? 'https' : 'http';
  return `${scheme}://${isIPv6(host) ? `[${host.replace(/%.*/, '')}]` : host}:${listening.port}${prefix}`;
}
