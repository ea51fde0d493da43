/**
 * Dispatches each message passed to `Raft.step`. It first compares terms, stepping down for a higher term (E1) and
 * rejecting a lower one (E2), with the exceptions listed below. It then calls the handler for the message's kind.
 */
import { isMember } from './configuration.ts';
import { campaignAbove, handleRequestPreVoteResponse, handleRequestVoteResponse } from './elections.ts';
import { handleFetch } from './pull-subscribers.ts';
import { handleCommittedEntries, handleFetchRefused, recordFetchResponse } from './pull-replication.ts';
import { handleAppendEntries, handleHeartbeat, handleTimeoutNow, onLeaderContact } from './following.ts';
import { handleReadIndex, handleReadIndexResponse } from './read-index.ts';
import type { RaftState } from './raft-state.ts';
import { handleHeartbeatResponse } from './heartbeats.ts';
import { handleAppendEntriesResponse, handleInstallSnapshotResponse } from './replication.ts';
import { becomeFollower } from './roles.ts';
import { deferAppend, handleCommittedSnapshot, handleInstallSnapshot, reportIncoming } from './snapshot-receiver.ts';
import { messageEvents } from './trace.ts';
import { campaignIfLeaderLeft } from './leadership-transfer.ts';
import type {
  Message,
  MessageKind,
  RequestPreVote,
  RequestPreVoteResponse,
  RequestVote,
  RequestVoteResponse,
} from './types.ts';
import {
  handleRequestPreVote,
  handleRequestVote,
  isDisturbance,
  learnCommit,
  learnRemoval,
  refuseVote,
  wasRemoved,
} from './voting.ts';

/**
 * Responses that are ignored if the sender is not a member. Requests from non-members are handled, because the sender
 * may have a newer configuration than ours (M17).
 */
const memberOnlyResponses: ReadonlySet<MessageKind> = new Set([
  'RequestVoteResponse',
  'RequestPreVoteResponse',
  'AppendEntriesResponse',
  'HeartbeatResponse',
  'InstallSnapshotResponse',
]);

/**
 * Messages that are accepted even from a sender with a lower term, because their content does not depend on the term.
 */
const acceptedFromLowerTerm: ReadonlySet<MessageKind> = new Set([
  'ReadIndexResponse',
  'Fetch',
  'FetchRefused',
  'CommittedEntries',
  'CommittedSnapshot',
]);

/** Messages that only the leader of a term sends, and that therefore count as leader contact. */
const leaderMessages: ReadonlySet<MessageKind> = new Set(['AppendEntries', 'Heartbeat', 'InstallSnapshot']);

/**
 * Messages whose higher term the receiver does not adopt. A pre-vote names a term that has not started (E8). The others
 * may come from a replica that raised its term while cut off from the leader, and must not disrupt the group (F3).
 */
const doesNotAdvanceTerm: ReadonlySet<MessageKind> = new Set(['RequestPreVote', 'Fetch', 'FetchRefused', 'ReadIndex']);

const fetchResponses: ReadonlySet<MessageKind> = new Set(['FetchRefused', 'CommittedEntries', 'CommittedSnapshot']);

const handlers: {
  readonly [Kind in MessageKind]: (replica: RaftState, message: Extract<Message, { readonly kind: Kind }>) => void;
} = {
  RequestVote: handleRequestVote,
  RequestVoteResponse: handleRequestVoteResponse,
  RequestPreVote: handleRequestPreVote,
  RequestPreVoteResponse: handleRequestPreVoteResponse,
  AppendEntries: (replica, message) => {
    if (deferAppend(replica, message)) return;
    reportIncoming(replica, message);
    handleAppendEntries(replica, message);
  },
  AppendEntriesResponse: handleAppendEntriesResponse,
  Heartbeat: handleHeartbeat,
  HeartbeatResponse: handleHeartbeatResponse,
  InstallSnapshot: handleInstallSnapshot,
  InstallSnapshotResponse: handleInstallSnapshotResponse,
  TimeoutNow: handleTimeoutNow,
  ReadIndex: handleReadIndex,
  ReadIndexResponse: handleReadIndexResponse,
  Fetch: handleFetch,
  FetchRefused: handleFetchRefused,
  CommittedEntries: handleCommittedEntries,
  CommittedSnapshot: handleCommittedSnapshot,
};

export function step(replica: RaftState, message: Message): void {
  if (replica.tracing) replica.emit({ name: messageEvents(message.kind).received, message });
  if (memberOnlyResponses.has(message.kind) && !isMember(replica.configuration, message.from)) return;
  if (isVoteResponse(message) && message.removed) {
    learnRemoval(replica);
    return;
  }
  if (isVoteResponse(message) && message.committed !== undefined) learnCommit(replica, message.committed);
  if (message.term < replica.term && !acceptedFromLowerTerm.has(message.kind)) {
    rejectStaleTerm(replica, message);
    return;
  }
  if (isVoteRequest(message) && (isDisturbance(replica, message) || wasRemoved(replica, message))) {
    refuseVote(replica, message);
    return;
  }
  if (message.term > replica.term && memberOnlyResponses.has(message.kind) && campaignAbove(replica, message.term))
    return;
  if (message.term > replica.term) enterLaterTerm(replica, message);
  if (leaderMessages.has(message.kind)) onLeaderContact(replica, message.from);
  else if (fetchResponses.has(message.kind)) recordFetchResponse(replica, message.from);
  // The cast is safe: the handler was selected by `message.kind`, a correlation that TypeScript cannot express.
  handlers[message.kind](replica, message as never);
  campaignIfLeaderLeft(replica);
}

function isVoteRequest(message: Message): message is RequestVote | RequestPreVote {
  return message.kind === 'RequestVote' || message.kind === 'RequestPreVote';
}

function isVoteResponse(message: Message): message is RequestVoteResponse | RequestPreVoteResponse {
  return message.kind === 'RequestVoteResponse' || message.kind === 'RequestPreVoteResponse';
}

/**
 * Rejects a request from a lower term with a response that carries our term, so that the sender can catch up (E2).
 * Ignores a response from a lower term.
 */
function rejectStaleTerm(replica: RaftState, message: Message): void {
  const reply = { from: replica.id, to: message.from, term: replica.term };
  switch (message.kind) {
    case 'RequestVote':
    case 'RequestPreVote':
      refuseVote(replica, message);
      break;
    case 'AppendEntries':
      replica.sendWhenTermDurable({
        ...reply,
        kind: 'AppendEntriesResponse',
        index: message.prevIndex,
        conflict: { index: 0, term: 0 },
      });
      break;
    case 'Heartbeat':
    case 'InstallSnapshot':
    case 'TimeoutNow':
      replica.sendWhenTermDurable({ ...reply, kind: 'HeartbeatResponse', round: 0 });
      break;
    case 'ReadIndex':
      replica.sendWhenTermDurable({ ...reply, kind: 'ReadIndexResponse', context: message.context, index: null });
      break;
    default:
  }
}

/** Becomes a follower in the message's higher term (E1), except for the messages that do not advance the term. */
function enterLaterTerm(replica: RaftState, message: Message): void {
  if (doesNotAdvanceTerm.has(message.kind)) return;
  // E9: a granted pre-vote only echoes the prospective term, so do not adopt it. A rejection carries the voter's actual
  // term.
  if (message.kind === 'RequestPreVoteResponse' && message.granted) return;
  becomeFollower(replica, message.term, leaderMessages.has(message.kind) ? message.from : null);
}
