/**
 * The voter's side of elections (paper, sections 5.2 and 5.4.1; dissertation, section 9.6), and the commit and removal
 * notices that vote responses carry back to a candidate. Called by `message-dispatch.ts`.
 */
import { commitTo } from './commitment.ts';
import { exclusionOf, isMember } from './configuration.ts';
import { hasUnappliedChange } from './elections.ts';
import type { RaftState } from './raft-state.ts';
import { becomeFollower } from './roles.ts';
import type { CommittedEntry, NodeId, RequestPreVote, RequestVote } from './types.ts';

/**
 * Returns whether a vote request must be refused because this replica has recently been in contact with a leader (E7).
 * Always false for a leadership transfer, or if `checkQuorum` is off.
 */
export function isDisturbance(replica: RaftState, request: RequestVote | RequestPreVote): boolean {
  const { checkQuorum, timing } = replica.options;
  // E24: a leader that campaigns has stepped down, possibly long before this replica's own timeout would show that.
  if (!checkQuorum || (timing && request.from === replica.leader && request.term > replica.term)) return false;
  return replica.rules.isDisturbance({
    leader: replica.leader,
    ticksSinceContact: replica.ticksSinceContact,
    electionTicks: replica.electionTicks,
    isTransfer: request.kind === 'RequestVote' && request.transfer,
  });
}

/**
 * Returns whether the candidate is no longer a member and has not learned that yet (M12). False while this replica has
 * no configuration.
 */
export function wasRemoved({ rules, configuration, log }: RaftState, request: RequestVote | RequestPreVote): boolean {
  return rules.wasRemoved({
    isMember: configuration.voters.length === 0 || isMember(configuration, request.from),
    candidateLastIndex: request.lastIndex,
    applied: log.applied,
  });
}

function isUpToDate({ rules, log }: RaftState, request: RequestVote | RequestPreVote): boolean {
  return rules.isUpToDate({
    lastTerm: log.lastTerm,
    lastIndex: log.lastIndex,
    candidateLastTerm: request.lastTerm,
    candidateLastIndex: request.lastIndex,
  });
}

function mayVote({ rules, vote, leader }: RaftState, candidate: NodeId): boolean {
  return rules.mayVoteInTerm({ candidate, vote, leader });
}

/**
 * Grants or refuses a vote in the current term; `message-dispatch.ts` has already handled term differences. Learners
 * respond too, because the candidate may have a newer configuration in which they are voters (E15, M17).
 */
export function handleRequestVote(replica: RaftState, request: RequestVote): void {
  if (!mayVote(replica, request.from) || !isUpToDate(replica, request)) {
    refuseVote(replica, request);
    return;
  }
  replica.vote = request.from;
  replica.ticksSinceContact = 0;
  replica.adoptRoundTrip(request.roundTrip);
  const { id: from, term } = replica;
  const committed = committedFor(replica, request);
  replica.sendWhenDurable({
    kind: 'RequestVoteResponse',
    from,
    to: request.from,
    term,
    granted: true,
    removed: false,
    ...committed,
  });
}

/**
 * Grants or refuses a pre-vote without changing this replica's state (E8). A grant echoes the prospective term, and a
 * refusal carries the voter's own (E9).
 */
export function handleRequestPreVote(replica: RaftState, request: RequestPreVote): void {
  const isFree = request.term > replica.term || mayVote(replica, request.from);
  if (!isFree || !isUpToDate(replica, request)) {
    refuseVote(replica, request);
    return;
  }
  const { id: from } = replica;
  const { from: to, term, time } = request;
  const committed = committedFor(replica, request);
  replica.sendWhenTermDurable({
    kind: 'RequestPreVoteResponse',
    from,
    to,
    term,
    time,
    granted: true,
    removed: false,
    ...committed,
  });
}

export function refuseVote(replica: RaftState, request: RequestVote | RequestPreVote): void {
  const refusal = {
    from: replica.id,
    to: request.from,
    term: replica.term,
    granted: false,
    // M23: an evicted member may still believe that it is a voter. Refuse its request, but do not report it as removed,
    // because it may rejoin.
    removed: wasRemoved(replica, request) && exclusionOf(replica.configuration, request.from) !== null,
    ...committedFor(replica, request),
  };
  if (request.kind === 'RequestVote') replica.sendWhenTermDurable({ kind: 'RequestVoteResponse', ...refusal });
  else replica.sendWhenTermDurable({ kind: 'RequestPreVoteResponse', time: request.time, ...refusal });
}

/**
 * Returns the `committed` field of a vote response: our last committed entry at or before the candidate's last index,
 * if any.
 */
function committedFor({ log }: RaftState, { lastIndex }: RequestVote | RequestPreVote): { committed?: CommittedEntry } {
  const index = Math.min(log.commit, lastIndex);
  const term = log.termAt(index);
  return term === undefined || index === 0 ? {} : { committed: { index, term } };
}

/**
 * Commits up to the entry named in a vote response, if this candidate's log contains it. The candidate steps down if
 * that commits a membership change (E16). Otherwise a candidate that missed the commit of a removal could campaign
 * forever for the votes of members that have shut down (M20).
 */
export function learnCommit(replica: RaftState, { index, term }: CommittedEntry): void {
  const { log, rules, role } = replica;
  if (role.name !== 'candidate' && role.name !== 'pre-candidate') return;
  if (!rules.extendsLog({ prevTerm: term, ownTermAtPrev: log.termAt(index) })) return;
  commitTo(replica, index);
  if (hasUnappliedChange(replica)) becomeFollower(replica, replica.term, null);
}

/** Marks this replica as removed and stops its campaign, after a voter has reported the removal (M12). */
export function learnRemoval(replica: RaftState): void {
  replica.isRemoved = true;
  if (replica.role.name !== 'follower') becomeFollower(replica, replica.term, null);
}
