/**
 * Decides which connections the server accepts: by origin, by the total and per-address connection limits, and by
 * `authorize`. At a limit, a new connection evicts an idle one, that is, a connection that no peer has replied to.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Limits, SignalingServerOptions } from './options.ts';
import { originCheck } from './origins.ts';
import type { ConnectionErrorCode } from './protocol.ts';

export interface Refusal {
  readonly code: ConnectionErrorCode;
  readonly message: string;
}

export const unauthorized: Refusal = {
  code: 'unauthorized',
  message: 'the access token is missing or invalid, or could not be verified',
};

export const originRefused: Refusal = {
  code: 'origin-refused',
  message: 'this origin is not allowed to use this server',
};

/** Returns the refusal for one more connection, given the number of all and of its network's; null if it fits. */
export function reachedLimit(limits: Limits, total: number, ofNetwork: number): Refusal | null {
  const { maxConnections, maxConnectionsPerAddress } = limits;
  if (ofNetwork >= maxConnectionsPerAddress) {
    const message = `the limit of ${maxConnectionsPerAddress} connections per IP address is reached`;
    return { code: 'address-full', message };
  }
  if (total < maxConnections) return null;
  return { code: 'server-full', message: `the server's limit of ${maxConnections} connections is reached` };
}

export class ConnectionAdmission {
  readonly #options: SignalingServerOptions;
  readonly #allowsOrigin: (origin: string | undefined) => boolean;
  readonly #countByNetwork = new Map<string, number>();
  readonly #evictIdlest: (why: Refusal, network: string | null) => boolean;
  #total = 0;

  /**
   * @param evictIdlest closes the most idle connection of the given network (null: of any); returns false if none is
   *   idle
   */
  constructor(options: SignalingServerOptions, evictIdlest: (why: Refusal, network: string | null) => boolean) {
    this.#options = options;
    this.#evictIdlest = evictIdlest;
    this.#allowsOrigin = originCheck(options.allowedOrigins, (text) => options.report({ type: 'notice', text }));
  }

  /**
   * Resolves to null if the client may connect, otherwise to the refusal. At a limit, it first tries to evict an idle
   * connection. A connection that passes the origin and limit checks counts toward the limits until its socket closes,
   * even while `authorize` runs and if `authorize` rejects it.
   */
  async admit(request: IncomingMessage, network: string): Promise<Refusal | null> {
    const { authorize } = this.#options;
    if (!this.#allowsOrigin(request.headers.origin)) return originRefused;
    const full = reachedLimit(this.#options, this.#total, this.#countByNetwork.get(network) ?? 0);
    if (full !== null && !this.#evictIdlest(full, full.code === 'address-full' ? network : null)) return full;
    this.#count(network, 1);
    request.socket.once('close', () => this.#count(network, -1));
    const isAuthorized = await Promise.resolve(request)
      .then(authorize)
      .catch(() => false);
    return isAuthorized ? null : unauthorized;
  }

  #count(network: string, change: 1 | -1): void {
    const ofNetwork = (this.#countByNetwork.get(network) ?? 0) + change;
    this.#total += change;
    if (ofNetwork === 0) this.#countByNetwork.delete(network);
    else this.#countByNetwork.set(network, ofNetwork);
  }
}

/**
 * Extracts the IP address from an `X-Forwarded-For` or `Forwarded` entry such as `192.0.2.1:4711` or
 * `"[2001:db8::1]:4711"`.
 */
export function withoutPort(text: string): string {
  const [, bracketed, ipv4] = /^"?(?:\[([^\]]+)\]|([\d.]+))(?::\d+)?"?$/.exec(text.trim()) ?? [];
  return bracketed ?? ipv4 ?? text.trim();
}

/**
 * Returns the key for per-address limits: an IPv4 address, or the /64 network of an IPv6 address, because a single
 * household has at least a /64. Any other text shares the key `unknown`.
 */
export function networkOf(address: string): string {
  const ip = withoutPort(address).replace(/^::ffff:(?=[\d.]+$)/i, '');
  if (isIP(ip) !== 6) return isIP(ip) === 4 ? ip : 'unknown';
  const [before = [], after = []] = ip.split('::').map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return `${[...before, ...zeros, ...after].slice(0, 4).join(':')}::/64`;
}
