/**
 * Implements `Connection` with simple-peer, which sets connections up and ends them. Frames do not pass through
 * its stream, which copies them and has one lane only: each lane has a data channel of its own on the same connection.
 */
import SimplePeer from 'simple-peer';
import type { Signal } from '../signaling/signals.ts';
import { LaneChannels } from './data-channels.ts';
import type { Connect, ConnectionEnd } from '../network/connection.ts';

/** A private field of simple-peer, which has had this name in every release of the last ten years. */
interface SimplePeerInternals {
  readonly _pc: RTCPeerConnection;
}

/** Stream id of simple-peer's own channel, which carries no data and which the other end need not have. */
const ownChannelId = 102;

export const simplePeer: Connect = (initiator, configuration, listener) => {
  const peer = new SimplePeer({
    initiator,
    channelConfig: { negotiated: true, id: ownChannelId },
    config: configuration,
  });
  const channels = new LaneChannels((peer as unknown as SimplePeerInternals)._pc, listener);
  let end: ConnectionEnd = { reason: 'closed-by-peer', detail: 'the connection was closed' };
  peer.on('signal', (signal: unknown) => listener.signal(signal as Signal));
  peer.on('data', () =>
    channels.close({ reason: 'failed', detail: 'received a message on the unused default data channel' }),
  );
  peer.on('error', (error: Error & { readonly code?: string }) => {
    // simple-peer reports an error on its own channel also when the other end closes the connection.
    end = { reason: error.code === 'ERR_DATA_CHANNEL' ? 'closed-by-peer' : 'failed', detail: error.message };
  });
  peer.on('close', () => channels.close(end));
  return {
    facts: channels.facts,
    signal: (signal) => {
      if (channels.isClosed) return;
      try {
        peer.signal(signal as SimplePeer.SignalData);
      } catch (error) {
        channels.close({ reason: 'failed', detail: String(error) });
      }
    },
    destroy: () => {
      channels.silence();
      peer.destroy();
    },
  };
};
