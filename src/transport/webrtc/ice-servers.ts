/**
 * The STUN and TURN servers of a host. Credentials of TURN servers expire, so an application may give a function, which
 * is called for each new connection.
 */
import { reader, type Reader } from '../../arguments.ts';
import { type Connect, deferredConnect, type IceServer } from '../network/connection.ts';

/** The STUN and TURN servers for WebRTC, or a function that returns them for each new connection. */
export type IceServers = readonly IceServer[] | (() => readonly IceServer[] | PromiseLike<readonly IceServer[]>);

export const someIceServers: Reader = reader(
  'a list or a function',
  (given) => Array.isArray(given) || typeof given === 'function',
);

/** How long a new connection waits for the function, in milliseconds. */
const defaultPatienceMs = 3000;

/** What the configuration of all connections has; a function is called later. */
export const fixedServers = (servers: IceServers): IceServer[] => (typeof servers === 'function' ? [] : [...servers]);

/**
 * Makes connections with the servers that the function gives then. If it fails, or takes too long, they get the list
 * that it gave last: members in one network need no server.
 */
export function withServers(connect: Connect, servers: IceServers, patienceMs: number = defaultPatienceMs): Connect {
  if (typeof servers !== 'function') return connect;
  let last: readonly IceServer[] = [];
  return deferredConnect(async () => {
    const asked = Promise.resolve()
      .then(servers)
      .then(
        (given) => void (last = given),
        () => undefined,
      );
    await Promise.race([asked, new Promise((resolve) => setTimeout(resolve, patienceMs))]);
    return (initiator, configuration, listener) =>
      connect(initiator, { ...configuration, iceServers: [...last] }, listener);
  });
}
