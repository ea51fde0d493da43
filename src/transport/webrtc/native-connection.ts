/** Implements `Connection` directly on RTCPeerConnection, without a library. */
import type { Signal } from '../signaling/signals.ts';
import { LaneChannels } from './data-channels.ts';
import type { Connect, ConnectionFacts, ConnectionListener, Connection } from '../network/connection.ts';

export const nativeConnection: Connect = (initiator, configuration, listener) =>
  new NativeConnection(initiator, new RTCPeerConnection(configuration), listener);

class NativeConnection implements Connection {
  readonly #connection: RTCPeerConnection;
  readonly #listener: ConnectionListener;
  readonly #channels: LaneChannels;
  /** ICE candidates buffered until the remote description is set; null afterwards. */
  #early: RTCIceCandidateInit[] | null = [];

  constructor(initiator: boolean, connection: RTCPeerConnection, listener: ConnectionListener) {
    this.#connection = connection;
    this.#listener = listener;
    const channels = new LaneChannels(connection, listener);
    this.#channels = channels;
    connection.onicecandidate = ({ candidate }) => {
      if (candidate === null || channels.isClosed) return;
      const { sdpMLineIndex, sdpMid } = candidate;
      listener.signal({ type: 'candidate', candidate: { candidate: candidate.candidate, sdpMLineIndex, sdpMid } });
    };
    connection.onconnectionstatechange = () => {
      if (connection.connectionState === 'failed')
        channels.close({ reason: 'failed', detail: 'the connection failed' });
    };
    if (initiator) void this.#describe().catch(this.#fail);
  }

  get facts(): ConnectionFacts {
    return this.#channels.facts;
  }

  signal(signal: Signal): void {
    void this.#take(signal).catch(this.#fail);
  }

  async #take(signal: Signal): Promise<void> {
    if (this.#channels.isClosed) return;
    if (signal.type === 'candidate') {
      if (this.#early === null) await this.#connection.addIceCandidate(signal.candidate);
      else this.#early.push(signal.candidate);
      return;
    }
    await this.#connection.setRemoteDescription(signal);
    const early = this.#early ?? [];
    this.#early = null;
    for (const candidate of early) await this.#connection.addIceCandidate(candidate);
    if (signal.type === 'offer') await this.#describe();
  }

  async #describe(): Promise<void> {
    const connection = this.#connection;
    const description =
      connection.remoteDescription === null ? await connection.createOffer() : await connection.createAnswer();
    await connection.setLocalDescription(description);
    const { type, sdp = '' } = description;
    if (!this.#channels.isClosed && (type === 'offer' || type === 'answer')) this.#listener.signal({ type, sdp });
  }

  readonly #fail = (error: unknown): void => this.#channels.close({ reason: 'failed', detail: String(error) });

  destroy(): void {
    this.#channels.silence();
    this.#connection.close();
  }
}
