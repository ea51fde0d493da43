/**
 * Wraps a member's transport, and tracks which of its bulk messages the links are still delivering. Links are reliable,
 * so such a message is slow and not lost: the timers that would resend it or abandon its transfer must wait.
 */
import type { LinkActivity } from '../core/link-activity.ts';
import type { NodeId } from '../core/types.ts';
import type { MemberMessage } from '../transport/messages.ts';
import type { Lane, LinkProgress, Transport } from '../transport/transport.ts';

/**
 * Returns whether a link is still delivering the bytes that it had accepted when its `sentBytes` was `mark`. The mark
 * may come from a previous link to the same member, so a link without pending bytes is never delivering: it would not
 * reach that mark while the sender waits for it.
 */
export function isDeliveringUpTo(progress: LinkProgress | null | undefined, mark: number): boolean {
  return !!progress?.pendingBytes && progress.sentBytes - progress.pendingBytes < mark;
}

export class Deliveries implements Transport, LinkActivity {
  readonly #transport: Transport;
  /**
   * For each peer, its link's `sentBytes` after this member's last bulk message. Other groups share the link, so the
   * link itself may never drain.
   */
  readonly #marks = new Map<NodeId, number>();
  /** For each peer, its link's `receivedBytes` at the last call of `isTransferring`. */
  readonly #received = new Map<NodeId, number>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  send(to: NodeId, message: MemberMessage, lane: Lane): boolean {
    const isSent = this.#transport.send(to, message, lane);
    // A refused message waits for everything that fills the lane.
    if (lane === 'bulk') this.#marks.set(to, this.progress(to)?.sentBytes ?? 0);
    return isSent;
  }

  progress(peer: NodeId): LinkProgress | null {
    return this.#transport.progress?.(peer) ?? null;
  }

  isDelivering(to: NodeId): boolean {
    return isDeliveringUpTo(this.progress(to), this.#marks.get(to) ?? 0);
  }

  isReceiving(from: NodeId): boolean {
    return this.progress(from)?.isReceiving === true;
  }

  isTransferring(peer: NodeId): boolean {
    const progress = this.progress(peer);
    if (progress === null) return false;
    const before = this.#received.get(peer) ?? Infinity;
    this.#received.set(peer, progress.receivedBytes);
    return progress.receivedBytes > before && (progress.isReceiving || progress.pendingBytes > 0);
  }

  /** Forgets the messages to `peer`, whose link has closed. */
  disconnected(peer: NodeId): void {
    this.#marks.delete(peer);
    this.#received.delete(peer);
  }
}
