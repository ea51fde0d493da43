/** The public object of a custom transport, which an application passes as the `transport` option. */
import { callOptions, integerInRange, validateFunction } from '../../arguments.ts';
import { RaftError } from '../../errors.ts';
import type { DirectLinks } from '../signaling/link-attempt.ts';
import type { Connector } from '../transport.ts';
import type { Channel, ChannelOptions } from './channel.ts';
import { Router, type TransportStatus } from './router.ts';
import { TransportConnector } from './transport-connector.ts';
import type { EndpointInit } from './transport-endpoint.ts';

/**
 * A set of channels over which hosts discover each other and connect. Flotilla authenticates the hosts, admits them to
 * groups and encrypts their links end to end. A transport also forwards between its channels, even without a group.
 */
export interface CustomTransport {
  /**
   * Adds a channel to one other transport, or to all that share a broadcast channel. After a reconnection, add the new
   * connection as a new channel.
   * @throws RaftError INVALID_ARGUMENT; CLOSED after `close`
   */
  addChannel(options: ChannelOptions): Channel;
  /** Returns the state of the channels. */
  status(): TransportStatus;
  /** Removes all channels and refuses new ones. Groups stay open. */
  close(): void;
  /**
   * Creates the connector of a host. The host supplies its own `Mesh`, because it may come from another copy of the
   * library, such as the single-file bundle.
   * @internal
   */
  connector<Deps extends EndpointInit>(
    deps: Deps,
    createMesh: (deps: Deps & { readonly direct: DirectLinks }) => Connector,
  ): Connector;
}

const minMessageBytes = 64;

const validateChannelOptions = callOptions<ChannelOptions>(
  { send: validateFunction, maxMessageBytes: integerInRange(minMessageBytes) },
  'send',
);

/** Creates a custom transport without any channel. Pass it as `transport` to the calls that open a group. */
export function createTransport(): CustomTransport {
  return transportOver(new Router());
}

export function transportOver(router: Router): CustomTransport {
  let isClosed = false;
  return {
    addChannel: (options) => {
      const read = validateChannelOptions(options);
      if (isClosed) throw new RaftError('CLOSED', 'this transport is closed: create a new one');
      return router.addChannel({ ...read, send: read.send.bind(options) });
    },
    status: () => router.status(),
    close: () => {
      isClosed = true;
      router.closeChannels();
    },
    connector: (deps, createMesh) => new TransportConnector(router, deps, (direct) => createMesh({ ...deps, direct })),
  };
}
