/** The URL at which pages reach a server: as configured, or else derived from the attached HTTP server. */
import type { Server } from 'node:net';
import { isLoopback } from '../../../signaling-server/ice-servers.ts';
import { listeningUrl } from '../../../signaling-server/server.ts';
import { invalid } from '../../arguments.ts';
import { prefixOf } from '../namespaces/http-options.ts';

const placeholder = 'ws://localhost';

/**
 * The origin is unknown until it is configured, or `href` is read while the first followed HTTP server listens on a
 * port. It never changes afterwards, even if that server closes or listens on another port.
 */
export class ServerUrl {
  /** The path of the URL without a trailing slash; empty at the root. */
  readonly prefix: string;
  /** The same path as requests have it when they arrive. A proxy may have changed it. */
  readonly mountPath: string;
  #origin: string | null;
  #http: Server | null = null;
  #followed: (http: Server) => void = () => undefined;

  /** @param given a value that `validateUrl` accepts */
  constructor(given: string, mountPath: string = given) {
    const { origin } = new URL(given.replace(/^http/, 'ws'), placeholder);
    this.prefix = prefixOf(given);
    this.mountPath = prefixOf(mountPath);
    this.#origin = given.startsWith('/') ? null : origin;
  }

  /** Takes the origin from an HTTP server once that listens, unless the URL has its own. */
  follow(http: Server): void {
    if (this.#http !== null) return;
    this.#http = http;
    this.#followed(http);
  }

  /** Calls `act` once it is known that other computers can reach the server. Call this before `follow`. */
  whenPublic(act: () => void): void {
    if (this.#origin !== null) {
      if (!isLoopback(new URL(this.#origin).hostname)) act();
      return;
    }
    this.#followed = (http) => {
      const check = (): void => {
        const address = http.address();
        // A Unix socket has a proxy in front of it.
        if (typeof address === 'string' || (address !== null && !isLoopback(address.address))) act();
      };
      if (http.listening) check();
      else http.once('listening', check);
    };
  }

  /** The HTTP server that `follow` was first called with. */
  get http(): Server | null {
    return this.#http;
  }

  /** @throws RaftError INVALID_ARGUMENT if the origin is not known yet */
  get href(): string {
    const address = this.#http?.address() ?? null;
    if (this.#origin === null && this.#http !== null && typeof address === 'object' && address !== null) {
      // A page cannot connect to the address that stands for all interfaces.
      this.#origin = listeningUrl(this.#http).replace(/\/\/(\[::\]|0\.0\.0\.0):/, '//localhost:');
    }
    if (this.#origin !== null) return this.#origin + this.prefix;
    throw invalid('the address is not known yet: attach an HTTP server that listens on a port, or pass a full `url`');
  }

  /** `href`, or a stand-in while that is not known. A backend can load a group before any page can connect. */
  get provisionalHref(): string {
    try {
      return this.href;
    } catch {
      return placeholder + this.prefix;
    }
  }

  /** Returns a path relative to `mountPath`, or null if it is outside. */
  relative(path: string): string | null {
    const { mountPath } = this;
    return path === mountPath || path.startsWith(`${mountPath}/`) ? path.slice(mountPath.length) : null;
  }
}
