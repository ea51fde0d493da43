/**
 * Resolves a host's STUN and TURN servers. TURN credentials expire, so an application may supply a function that is
 * called for each new connection.
 */
import { validator, type Validator } from '../../arguments.ts';
import { type Connect, deferredConnect, type IceServer } from '../network/connection.ts';

/** A list of servers, or an object that has one, as the APIs of TURN providers return it. */
type IceServersResult = readonly IceServer[] | { readonly iceServers: readonly IceServer[] };

/** The STUN and TURN servers for WebRTC, or a function that returns them for each new connection. */
export type IceServers = readonly IceServer[] | (() => IceServersResult | PromiseLike<IceServersResult>);

export const validateIceServers: Validator = validator(
  'a list or a function',
  (given) => Array.isArray(given) || typeof given === 'function',
);

/** How long a new connection waits for the application's `iceServers` function, in milliseconds. */
const defaultTimeoutMs = 3000;

/** Returns the static list of ICE servers, or an empty list if they are supplied by a function. */
export const fixedServers = (servers: IceServers): IceServer[] => (typeof servers === 'function' ? [] : [...servers]);

/**
 * Wraps `connect` so that each connection uses the current result of the `servers` function. If the function fails or
 * times out, its last result is used, or an empty list: peers on the same network need no ICE server.
 */
export function withServers(connect: Connect, servers: IceServers, timeoutMs: number = defaultTimeoutMs): Connect {
  if (typeof servers !== 'function') return connect;
  let last: readonly IceServer[] = [];
  return deferredConnect(async () => {
    const refreshed = Promise.resolve()
      .then(servers)
      .then((given) => void (last = 'iceServers' in given ? given.iceServers : given))
      .catch(() => undefined);
    await Promise.race([refreshed, new Promise((resolve) => setTimeout(resolve, timeoutMs))]);
    return (initiator, configuration, listener) =>
      connect(initiator, { ...configuration, iceServers: [...last] }, listener);
  });
}
