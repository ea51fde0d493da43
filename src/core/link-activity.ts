/** What a replica may ask its links, to tell a slow transfer from a lost one. The driver supplies it. */
import type { NodeId } from './types.ts';

export interface LinkActivity {
  /** Returns whether the link to `to` is still delivering entries or snapshot chunks that this replica has sent. */
  isDelivering(to: NodeId): boolean;
  /** Returns whether part of a large message from `from` has arrived. */
  isReceiving(from: NodeId): boolean;
  /**
   * Returns whether large messages are moving to or from `peer`: one is under way, and bytes from `peer` have arrived
   * since the previous call.
   */
  isTransferring(peer: NodeId): boolean;
}

/** For a transport that cannot report its progress. Only timeouts then decide when to resend. */
export const unknownActivity: LinkActivity = {
  isDelivering: () => false,
  isReceiving: () => false,
  isTransferring: () => false,
};
