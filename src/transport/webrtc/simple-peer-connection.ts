/**
 * Implements `Connection` with simple-peer, which handles only setup and teardown. Frames bypass its stream, which
 * copies data and has a single channel: each lane has its own data channel on the underlying connection.
 */
import SimplePeer from 'simple-peer';
import type { Signal } from '../signaling/signals.ts';
import { LaneChannels } from './data-channels.ts';
import type { Connect, ConnectionEnd } from '../network/connection.ts';

/** The stream id of simple-peer's default data channel. The channel is unused, and need not exist at the remote end. */
const ownChannelId = 102;

export const simplePeer: Connect = (initiator, configuration, listener) => {
  // simple-peer would hide an error of the constructor, and add public STUN servers of its own choice.
  const connection = new RTCPeerConnection({ iceServers: [], ...configuration });
  function existingConnection(): RTCPeerConnection {
    return connection;
  }
  const peer = new SimplePeer({
    initiator,
    channelConfig: { negotiated: true, id: ownChannelId },
    wrtc: {
      RTCPeerConnection: existingConnection as unknown as typeof RTCPeerConnection,
      RTCSessionDescription: globalThis.RTCSessionDescription,
      RTCIceCandidate: globalThis.RTCIceCandidate,
    },
  });
  const channels = new LaneChannels(connection, listener);
  let end: ConnectionEnd = { reason: 'closed-by-peer', detail: 'the connection was closed' };
  peer.on('signal', (signal: unknown) => listener.signal(signal as Signal));
  peer.on('data', () =>
    channels.close({ reason: 'failed', detail: 'received a message on the unused default data channel' }),
  );
  peer.on('error', (error: Error & { readonly code?: string }) => {
    // simple-peer also reports `ERR_DATA_CHANNEL` when the remote end closes the connection normally.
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
