/**
 * Decides which connections the server takes: by origin, by their number, by their number for each address, and by
 * `authorize`. Where there are too many, the next one takes the place of one that no peer has answered.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { SignalingServerOptions } from './options.ts';
import type { ConnectionErrorCode } from './protocol.ts';

export interface Refusal {
  readonly code: ConnectionErrorCode;
  readonly message: string;
}

export class ConnectionAdmission {
  readonly #options: SignalingServerOptions;
  readonly #allowsOrigin: (origin: string | undefined) => boolean;
  readonly #ofNetwork = new Map<string, number>();
  readonly #endIdlest: (why: Refusal, network: string | null) => boolean;
  #total = 0;

  /** @param endIdlest ends a connection of the network, or of any; false if none is idle */
  constructor(options: SignalingServerOptions, endIdlest: (why: Refusal, network: string | null) => boolean) {
    this.#options = options;
    this.#endIdlest = endIdlest;
    this.#allowsOrigin = originCheck(options.allowedOrigins);
  }

  /** Null: the client may connect. It counts from now until its socket is closed. */
  async admit(request: IncomingMessage, network: string): Promise<Refusal | null> {
    const { maxConnections, maxConnectionsPerAddress, authorize } = this.#options;
    if (!this.#allowsOrigin(request.headers.origin)) {
      return { code: 'origin-refused', message: 'this origin is not allowed to use this server' };
    }
    if ((this.#ofNetwork.get(network) ?? 0) >= maxConnectionsPerAddress) {
      const message = `the limit of ${maxConnectionsPerAddress} connections per IP address is reached`;
      const full: Refusal = { code: 'address-full', message };
      if (!this.#endIdlest(full, network)) return full;
    } else if (this.#total >= maxConnections) {
      const full: Refusal = {
        code: 'server-full',
        message: `the server's limit of ${maxConnections} connections is reached`,
      };
      if (!this.#endIdlest(full, null)) return full;
    }
    this.#count(network, 1);
    request.socket.once('close', () => this.#count(network, -1));
    const isAuthorized = await Promise.resolve(request)
      .then(authorize)
      .catch(() => false);
    return isAuthorized
      ? null
      : { code: 'unauthorized', message: 'the access token is missing or invalid, or could not be verified' };
  }

  #count(network: string, change: 1 | -1): void {
    const ofNetwork = (this.#ofNetwork.get(network) ?? 0) + change;
    this.#total += change;
    if (ofNetwork === 0) this.#ofNetwork.delete(network);
    else this.#ofNetwork.set(network, ofNetwork);
  }
}

/**
 * Whether pages of an origin may use a server. Programs that are no pages send none, or any.
 * @param allowed null for all
 * @throws TypeError for what no page can have as its origin
 */
export function originCheck(allowed: readonly string[] | null): (origin: string | undefined) => boolean {
  const origins = allowed && new Set(allowed.map(originOf));
  return (origin) => origin === undefined || origins === null || origins.has(origin);
}

/**
 * An origin as browsers send it, which compare it letter by letter.
 * @throws TypeError for what no page can have as its origin
 */
function originOf(text: string): string {
  if (text === 'null') return text;
  const url = URL.canParse(text) ? new URL(text) : null;
  const origin = `${url?.protocol ?? ''}//${url?.host ?? ''}`;
  if (url?.host && url.href.replace(/\/$/, '') === origin) return origin;
  throw new TypeError(`allowedOrigins must contain origins such as https://example.org, not ${text}`);
}

/** An address of `X-Forwarded-For` or `Forwarded`, such as `192.0.2.1:4711` or `"[2001:db8::1]:4711"`, on its own. */
export function withoutPort(text: string): string {
  const [, bracketed, ipv4] = /^"?(?:\[([^\]]+)\]|([\d.]+))(?::\d+)?"?$/.exec(text.trim()) ?? [];
  return bracketed ?? ipv4 ?? text.trim();
}

/** What counts as one address: of IPv6 the /64 network, because a household gets at least that. */
export function networkOf(address: string): string {
  const ip = withoutPort(address).replace(/^::ffff:(?=[\d.]+$)/i, '');
  if (isIP(ip) !== 6) return isIP(ip) === 4 ? ip : 'unknown';
  const [before = [], after = []] = ip.split('::').map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return `${[...before, ...zeros, ...after].slice(0, 4).join(':')}::/64`;
}
