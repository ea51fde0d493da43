/** Resolves client IP addresses behind reverse proxies. Requires the `proxy-addr` package. */
import type { IncomingMessage } from 'node:http';
import proxyAddr from 'proxy-addr';
import { withoutPort } from '../admission.ts';
import { checkVersion } from '../optional-peers.ts';

/**
 * Returns an `addressOf` function that takes the client's IP address from the `X-Forwarded-For` header of trusted
 * proxies.
 * @param trusted IP addresses, CIDR ranges such as `10.0.0.0/8`, or `loopback`, `linklocal`, `uniquelocal`
 * @throws TypeError if an entry is none of these
 */
export function behindProxies(trusted: readonly string[]): (request: IncomingMessage) => string {
  checkVersion('proxy-addr');
  const trust = proxyAddr.compile([...trusted]);
  return ({ socket, headers }) => {
    // Strip the ports that some proxies append, which would make every connection look like a different address.
    const hops = [headers['x-forwarded-for'] ?? []].flat().join().split(',').map(withoutPort);
    // Before 2.0.7, `proxy-addr` reads the socket from `connection`.
    const request = { socket, connection: socket, headers: { 'x-forwarded-for': hops.join() } };
    return proxyAddr(request as unknown as IncomingMessage, trust);
  };
}
