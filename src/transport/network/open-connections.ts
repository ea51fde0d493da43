/**
 * All connections of a page to other hosts. A page that is being closed cannot wait until the other ends have answered:
 * it ends all connections at once.
 */
import type { Connect, Connection, IceServer } from './connection.ts';
import { invalid } from '../../arguments.ts';

export class OpenConnections {
  readonly #open = new Set<Connection>();

  get size(): number {
    return this.#open.size;
  }

  /** Makes connections that are known here until they end. */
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

  /** Ends all connections at once, including those whose links wait for an answer to their goodbye. */
  destroy(): void {
    for (const connection of [...this.#open]) connection.destroy();
  }
}

/**
 * Checks that WebRTC accepts a configuration. Called when a host opens: the first attempt to connect would have no
 * caller to report the error to.
 * @param servers checked here as well, since browsers take `stun://HOST` for a host of that name
 * @param use throws if the configuration is invalid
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
