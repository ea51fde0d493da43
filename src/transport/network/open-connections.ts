/**
 * Tracks all of a page's connections to other hosts, so that they can be destroyed at once. A page that is closing
 * cannot wait for the remote ends to acknowledge a graceful close.
 */
import type { Connect, Connection, IceServer } from './connection.ts';
import { invalid } from '../../arguments.ts';

export class OpenConnections {
  readonly #open = new Set<Connection>();

  get size(): number {
    return this.#open.size;
  }

  /** Wraps `make` so that every connection it creates is tracked until it is destroyed. */
  watched(make: Connect): Connect {
    const watched = (...call: Parameters<Connect>): Connection => {
      const connection = make(...call);
      const made: Connection = {
        get facts() {
          return connection.facts;
        },
        signal: (signal) => connection.signal(signal),
        destroy: () => {
          this.#open.delete(made);
          connection.destroy();
        },
      };
      this.#open.add(made);
      return made;
    };
    return Object.assign(watched, { way: make.way ?? 'webrtc' });
  }

  /** Destroys all connections immediately, including those that are waiting for a graceful close to complete. */
  destroy(): void {
    for (const connection of [...this.#open]) connection.destroy();
  }
}

/**
 * Validates a WebRTC configuration. Called when a host opens, because a later connection attempt would have no caller
 * to report the error to.
 * @param servers checked for URLs such as `stun://HOST`, which browsers accept but misread as a hostname
 * @param use tries out the configuration, and throws if it is invalid
 * @throws RaftError INVALID_ARGUMENT
 */
export function checkConfiguration(servers: readonly IceServer[], use: () => void): void {
  try {
    for (const url of servers.flatMap(({ urls }) => urls)) if (/^\w+:\//.test(url)) throw new SyntaxError(url);
    use();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `invalid iceServers or iceTransportPolicy (${reason}): use URLs such as`;
    throw invalid(`${message} stun:HOST:PORT or turn:HOST:PORT, the latter with username and credential`, cause);
  }
}
