/** What a leader knows about its members' requests for commit offers (R28). The driver supplies it. */
import type { NodeId } from './types.ts';

export interface OfferRequests {
  /** Returns whether `peer` has asked for commit offers on its current link, and the driver allows them now. */
  asksForOffers(peer: NodeId): boolean;
  /** Returns whether a server's recovery could expect `peer` to return, and would accept its stored log (W9). */
  isRecoverySource(peer: NodeId): boolean;
}

/** Without requests, only the leader commits by counting, as in the paper. */
export const noOfferRequests: OfferRequests = {
  asksForOffers: () => false,
  isRecoverySource: () => false,
};
