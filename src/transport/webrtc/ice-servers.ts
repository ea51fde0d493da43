/**
 * Resolves a host's STUN and TURN servers. TURN credentials expire, so an application may supply a function that is
 * called for each new connection. Without the option, a connection has those that its signaling server has announced.
 */
import { iceServersIn } from '../../../signaling-server/ice-servers.ts';
import { validator, type Validator } from '../../arguments.ts';
import {
  type Connect,
  type ConnectionConfiguration,
  type ConnectionListener,
  deferredConnect,
  type IceServer,
} from '../network/connection.ts';
import type { WebRtcHealth } from './webrtc-health.ts';

/** A list of servers, or an object that has one, as the APIs of TURN providers return it. */
type IceServersResult = readonly IceServer[] | { readonly iceServers: readonly IceServer[] | IceServer };

/** The STUN and TURN servers for WebRTC, or a function that returns them for each new connection. */
export type IceServers = readonly IceServer[] | (() => readonly IceServer[] | PromiseLike<readonly IceServer[]>);

/** The `iceServers` option: like `IceServers`, but the function may also return `{ iceServers }`. */
export type IceServersOption = readonly IceServer[] | (() => IceServersResult | PromiseLike<IceServersResult>);

export const validateIceServers: Validator = validator(
  'a list or a function',
  (given) => Array.isArray(given) || typeof given === 'function',
);

/** How long a new connection waits for the application's `iceServers` function, in milliseconds. */
const defaultTimeoutMs = 3000;

/** Returns the option's part of a host's configuration: an empty list for a function, and none without the option. */
export const fixedServers = (servers: IceServersOption | undefined): Pick<ConnectionConfiguration, 'iceServers'> =>
  servers === undefined ? {} : { iceServers: typeof servers === 'function' ? [] : [...servers] };

/** Wraps `connect` so that `health` learns whether connections can be created. */
function reportingCreation(connect: Connect, health: WebRtcHealth): Connect {
  return (...call) => {
    try {
      const connection = connect(...call);
      health.created();
      return connection;
    } catch (error) {
      health.creationFailed(error);
      throw error;
    }
  };
}

/**
 * Wraps `connect` for the servers that a signaling server has announced. `health` learns if a connection fails without
 * any, because nobody has chosen that.
 */
function withAnnounced(connect: Connect, health: WebRtcHealth): Connect {
  return (initiator, configuration, listener) => {
    const { iceServers = [] } = configuration;
    if (iceServers.length > 0) {
      health.setLacksIceServers(false);
      try {
        return connect(initiator, configuration, listener);
      } catch {
        // One list serves all platforms. Node refuses it if none of its TURN servers uses UDP.
        const urls = iceServers.flatMap((server) => server.urls).filter((url) => /^stun:/i.test(url));
        return connect(initiator, { ...configuration, iceServers: urls.map((url) => ({ urls: url })) }, listener);
      }
    }
    let hasOpened = false;
    const opened: ConnectionListener['opened'] = (channels) => {
      hasOpened = true;
      return listener.opened(channels);
    };
    const connection = connect(initiator, configuration, { ...listener, opened });
    return {
      get facts() {
        return connection.facts;
      },
      signal: (signal) => connection.signal(signal),
      destroy: () => {
        connection.destroy();
        if (!hasOpened) health.setLacksIceServers(true);
      },
    };
  };
}

interface CreationOptions {
  readonly timeoutMs?: number;
  /** Delays the creation once the servers are known. Any earlier, one response could release them all together. */
  readonly pace?: (create: Connect) => Connect;
}

/**
 * Wraps `connect` so that each connection uses the current result of the `servers` function. If the function fails,
 * times out or returns something invalid, the last good list is used, or an empty one: direct links need no server.
 * @param connect must throw synchronously if it refuses a configuration
 */
export function withServers(
  connect: Connect,
  servers: IceServersOption | undefined,
  health: WebRtcHealth,
  { timeoutMs = defaultTimeoutMs, pace = (create) => create }: CreationOptions = {},
): Connect {
  if (servers === undefined) return pace(reportingCreation(withAnnounced(connect, health), health));
  if (typeof servers !== 'function') return pace(reportingCreation(connect, health));
  /** The most recent list, even if it came too late for the connection that asked for it. */
  let latest: IceServer[] = [];
  /** The most recent list that the platform has accepted. */
  let lastGood = latest;
  const refresh = async (): Promise<'refreshed' | 'failed'> => {
    try {
      // The platform validates the entries.
      const list = iceServersIn(await servers()) as IceServer[] | null;
      if (list !== null) {
        latest = list;
        return 'refreshed';
      }
      health.iceServersFailed('invalid');
    } catch (error) {
      health.iceServersFailed('rejected', error);
    }
    return 'failed';
  };
  return deferredConnect(async () => {
    const timeout = new Promise<'timeout'>((resolve) => setTimeout(() => resolve('timeout'), timeoutMs));
    // The application's function runs in a microtask, so that it cannot interrupt the mesh.
    const outcome = await Promise.race([Promise.resolve().then(refresh), timeout]);
    if (outcome === 'timeout') health.iceServersFailed(outcome);
    const create = reportingCreation((initiator, configuration, listener) => {
      try {
        const connection = connect(initiator, { ...configuration, iceServers: latest }, listener);
        lastGood = latest;
        if (outcome === 'refreshed') health.iceServersWorked();
        return connection;
      } catch (error) {
        // If this throws too, the list is not the reason.
        const connection = connect(initiator, { ...configuration, iceServers: lastGood }, listener);
        health.iceServersFailed('invalid', error);
        return connection;
      }
    }, health);
    return pace(create);
  });
}
