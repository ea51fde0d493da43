/**
 * The operations that a replica needs only when it has peers: handling messages, replicating entries and snapshots,
 * chained replication and membership changes. The owner of a replica passes them to `Raft.enablePeers`.
 */
import { leaveJoint, proposeMembership } from './membership-proposals.ts';
import { step } from './message-dispatch.ts';
import { sendFetch, fetchFrom, tickSource } from './pull-replication.ts';
import {
  endTransferTo,
  respondToSubscribers,
  hasResponsesForSubscribers,
  subscriberUnreachable,
  tickSubscribers,
  unsentToSubscriber,
} from './pull-subscribers.ts';
import type { RaftState } from './raft-state.ts';
import {
  hasAppendsToSend,
  notifyRemoved,
  reportSnapshot,
  reportUnreachable,
  reportUnsent,
  sendAppends,
  tickMembers,
  traceProgress,
} from './replication.ts';
import { partsDamaged, partStaged } from './snapshot-receiver.ts';
import { partRead, receiverOf } from './snapshot-sender.ts';
import type { BulkMessage, NodeId } from './types.ts';

export interface PeerProtocol {
  readonly step: typeof step;
  tick(replica: RaftState): void;
  hasMessagesToSend(replica: RaftState): boolean;
  /** Builds the outgoing messages to members, subscribers and the sync source. */
  sendMessages(replica: RaftState): void;
  readonly fetchFrom: typeof fetchFrom;
  /**
   * Implements `Raft.reportUnsent`. The members below likewise implement the `Raft` methods of the same name, except
   * `notifyRemoved`.
   */
  readonly reportUnsent: (replica: RaftState, message: BulkMessage) => void;
  reportUnreachable(replica: RaftState, id: NodeId): void;
  reportSnapshot(replica: RaftState, id: NodeId, outcome: 'finished' | 'failed'): void;
  readonly notifyRemoved: typeof notifyRemoved;
  readonly partRead: typeof partRead;
  readonly partStaged: typeof partStaged;
  readonly partsDamaged: typeof partsDamaged;
  readonly proposeMembership: typeof proposeMembership;
  readonly leaveJoint: typeof leaveJoint;
}

/** The part of the algorithm that communicates with other replicas. Pass it to `Raft.enablePeers`. */
export const peerProtocol: PeerProtocol = {
  step,
  tick: (replica) => {
    const { role } = replica;
    tickSubscribers(replica);
    tickSource(replica);
    if (role.name === 'leader') tickMembers(replica, role);
  },
  hasMessagesToSend: (replica) => {
    const { role, source } = replica;
    const hasAppends = role.name === 'leader' && hasAppendsToSend(replica, role);
    return hasAppends || hasResponsesForSubscribers(replica) || source?.isRequestPending === false;
  },
  sendMessages: (replica) => {
    const { role } = replica;
    if (role.name === 'leader') sendAppends(replica, role);
    respondToSubscribers(replica);
    sendFetch(replica);
    if (replica.tracingDetails && role.name === 'leader') traceProgress(replica, role);
  },
  fetchFrom,
  reportUnsent: (replica, message) => {
    const { role, term } = replica;
    if (message.kind === 'CommittedEntries' || message.kind === 'CommittedSnapshot') {
      unsentToSubscriber(replica, message);
    } else if (role.name === 'leader' && message.term === term) {
      reportUnsent(role, message);
    }
  },
  reportUnreachable: (replica, id) => {
    subscriberUnreachable(replica, id);
    if (replica.source?.id === id) replica.source = null;
    if (replica.role.name === 'leader') reportUnreachable(replica, replica.role, id);
  },
  reportSnapshot: (replica, id, outcome) => {
    // Stop resuming a snapshot that cannot be read, or a subscriber would ask for it forever (K7).
    if (outcome === 'failed' && receiverOf(replica, id)?.transfer?.snapshot === replica.previousSnapshot)
      replica.previousSnapshot = null;
    if (replica.role.name === 'leader') reportSnapshot(replica.role, id, outcome);
    endTransferTo(replica, id);
  },
  notifyRemoved,
  partRead,
  partStaged,
  partsDamaged,
  proposeMembership,
  leaveJoint,
};
