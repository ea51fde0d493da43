/**
 * The messages that two hosts exchange before they have a link: a hello, followed by the signals that set up a
 * connection. They are relayed as encrypted text, whose envelope identifies the sending host and its instance.
 */
import { type RefusalReason, refusalReasons } from '../../identity/refusals.ts';

/**
 * A host's transport capability.
 * - `webrtc`: connects over WebRTC. Assumed for version 0.1, which does not announce a capability.
 * - `dial`: has no WebRTC, and can only open a WebSocket to a server.
 * - `door`: a server that accepts WebSockets.
 */
export type TransportCapability = 'webrtc' | 'dial' | 'door';

/** A WebRTC session description or ICE candidate, in the format that simple-peer uses. */
export type Signal =
  | { readonly type: 'offer' | 'answer'; readonly sdp: string }
  | {
      readonly type: 'candidate';
      readonly candidate: {
        readonly candidate: string;
        readonly sdpMLineIndex: number | null;
        readonly sdpMid: string | null;
      };
    };

/** A signal that sets up a WebSocket link. The client sends the offer, and the server answers with the URL to open. */
export interface SocketSignal {
  readonly type: 'socket-offer' | 'socket-answer';
  /** The sender's ephemeral public key for this link. */
  readonly key: string;
  /** The WebSocket URL that the client must open. Empty in an offer. */
  readonly url: string;
}

/** A signal that sets up a WebRTC or WebSocket connection. */
export type ConnectionSignal = Signal | SocketSignal;

/** An offer from another tab of the same browser: the name of the BroadcastChannel on which that tab listens. */
export interface TabOffer {
  readonly type: 'tab-offer';
  readonly channel: string;
}

export type SignalingMessage =
  /**
   * Announces a host. `answerMe` requests a hello in reply, and `pass` is the sender's admission token. `unlinked`
   * means that the sender has no responsive link to the recipient, even if the recipient's end still looks open.
   */
  | {
      readonly kind: 'hello';
      readonly answerMe: boolean;
      readonly way?: TransportCapability;
      readonly pass?: string;
      readonly unlinked?: true;
      /** See `GroupEntry.limitsLinks`. */
      readonly limitsLinks?: true;
      /** See `GroupEntry.votes`. */
      readonly votes?: true;
    }
  /** Denies admission in reply to a hello. `detail` is a sentence for the denied host's user. */
  | { readonly kind: 'turned-away'; readonly reason: RefusalReason; readonly detail: string; readonly pass?: string }
  /** Carries a signal of a connection attempt. The offering side assigns the `attempt` number. */
  | { readonly kind: 'signal'; readonly attempt: number; readonly signal: ConnectionSignal | TabOffer };

/**
 * The maximum length of an encrypted signaling message, in characters. An offer with many candidates has a few
 * thousand.
 */
export const maxEncryptedLength: number = 16 * 1024;

const maxChannelLength = 128;
const maxTokenLength = 2048;
const maxDetailLength = 500;

export function encodeSignalingMessage(message: SignalingMessage): string {
  return JSON.stringify(message);
}

/** Parses and validates a decrypted signaling message. Returns null if it is invalid. */
export function decodeSignalingMessage(text: string): SignalingMessage | null {
  const message = parseRecord(text);
  if (message === null) return null;
  const { pass } = message;
  const shown = typeof pass === 'string' && pass.length <= maxTokenLength ? { pass } : {};
  if (message.kind === 'hello') {
    const { way } = message;
    return {
      kind: 'hello',
      answerMe: message.answerMe === true,
      way: way === 'dial' || way === 'door' ? way : 'webrtc',
      ...(message.unlinked === true && { unlinked: true }),
      ...(message.limitsLinks === true && { limitsLinks: true }),
      ...(message.votes === true && { votes: true }),
      ...shown,
    };
  }
  if (message.kind === 'turned-away') {
    const { detail } = message;
    const reason = refusalReasons.find((known) => known === message.reason);
    if (reason === undefined || typeof detail !== 'string') return null;
    return { kind: 'turned-away', reason, detail: detail.slice(0, maxDetailLength), ...shown };
  }
  if (message.kind === 'signal') {
    const { attempt } = message;
    const signal = decodeSignal(message.signal);
    if (typeof attempt !== 'number' || !Number.isSafeInteger(attempt) || signal === null) return null;
    return { kind: 'signal', attempt, signal };
  }
  return null;
}

function parseRecord(text: string): Readonly<Record<string, unknown>> | null {
  try {
    return asRecord(JSON.parse(text));
  } catch {
    return null;
  }
}

function asRecord(value: unknown): Readonly<Record<string, unknown>> | null {
  return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : null;
}

function decodeSignal(value: unknown): ConnectionSignal | TabOffer | null {
  const signal = asRecord(value);
  if (signal === null) return null;
  if (signal.type === 'offer' || signal.type === 'answer') {
    return typeof signal.sdp === 'string' ? { type: signal.type, sdp: signal.sdp } : null;
  }
  if (signal.type === 'tab-offer') {
    const { type, channel } = signal;
    return typeof channel === 'string' && channel.length <= maxChannelLength ? { type, channel } : null;
  }
  if (signal.type === 'socket-offer' || signal.type === 'socket-answer') {
    const { type, key, url } = signal;
    return typeof key === 'string' && typeof url === 'string' ? { type, key, url } : null;
  }
  const candidate = asRecord(signal.candidate);
  if (signal.type !== 'candidate' || typeof candidate?.candidate !== 'string') return null;
  const { sdpMLineIndex, sdpMid } = candidate;
  return {
    type: 'candidate',
    candidate: {
      candidate: candidate.candidate,
      sdpMLineIndex: typeof sdpMLineIndex === 'number' ? sdpMLineIndex : null,
      sdpMid: typeof sdpMid === 'string' ? sdpMid : null,
    },
  };
}
