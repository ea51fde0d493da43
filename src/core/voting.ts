/**
 * The voter's side of elections (paper, sections 5.2 and 5.4.1; dissertation, section 9.6), and what a candidate learns
 * from refusals. `message-dispatch.ts` calls this on messages about votes.
 */
import { commitTo } from './commitment.ts';
import { exclusionOf, isMember } from './configuration.ts';
import { hasUnappliedChange } from './elections.ts';
import type { Replica } from './replica.ts';
import { becomeFollower } from './roles.ts';
import type { CommittedEntry, NodeId, RequestPreVote, RequestVote } from './types.ts';

/** Whether a vote request disturbs a live leader, and is to be refused (E7). */
export function isDisturbance(replica: Replica, request: RequestVote | RequestPreVote): boolean {
  if (!replica.options.checkQuorum) return false;
  return replica.rules.isDisturbance({
    leader: replica.leader,
    ticksSinceContact: replica.ticksSinceContact,
    electionTicks: replica.electionTicks,
    isTransfer: request.kind === 'RequestVote' && request.transfer,
  });
}

/** Whether the candidate was removed and does not know it (M12). Without a configuration we know of no removal. */
export function wasRemoved({ rules, configuration, log }: Replica, request: RequestVote | RequestPreVote): boolean {
  return rules.wasRemoved({
    isMember: configuration.voters.length === 0 || isMember(configuration, request.from),
    candidateLastIndex: request.lastIndex,
    applied: log.applied,
  });
}

function isUpToDate({ rules, log }: Replica, request: RequestVote | RequestPreVote): boolean {
  return rules.isUpToDate({
    lastTerm: log.lastTerm,
    lastIndex: log.lastIndex,
    candidateLastTerm: request.lastTerm,
    candidateLastIndex: request.lastIndex,
  });
}

function mayVote({ rules, vote, leader }: Replica, candidate: NodeId): boolean {
  return rules.mayVoteInTerm({ candidate, vote, leader });
}

/**
 * Answers a vote request in our own term; `message-dispatch.ts` has dealt with the others. Learners answer as well: the
 * candidate may know a newer configuration than we do (E15, M17).
 */
export function handleRequestVote(replica: Replica, request: RequestVote): void {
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

/** Changes nothing in the voter (E8). A grant names the term of the campaign, a refusal the voter's own (E9). */
export function handleRequestPreVote(replica: Replica, request: RequestPreVote): void {
  const isFree = request.term > replica.term || mayVote(replica, request.from);
  if (!isFree || !isUpToDate(replica, request)) {
    refuseVote(replica, request);
    return;
  }
  const { id: from } = replica;
  const { from: to, term, time } = request;
  const committed = committedFor(replica, request);
  replica.answer({ kind: 'RequestPreVoteResponse', from, to, term, time, granted: true, removed: false, ...committed });
}

export function refuseVote(replica: Replica, request: RequestVote | RequestPreVote): void {
  const refusal = {
    from: replica.id,
    to: request.from,
    term: replica.term,
    granted: false,
    // M23: an evicted member may still believe that it votes. It is refused as well, but may join again.
    removed: wasRemoved(replica, request) && exclusionOf(replica.configuration, request.from) !== null,
    ...committedFor(replica, request),
  };
  if (request.kind === 'RequestVote') replica.answer({ kind: 'RequestVoteResponse', ...refusal });
  else replica.answer({ kind: 'RequestPreVoteResponse', time: request.time, ...refusal });
}

/** The last committed entry that the candidate may hold as well. */
function committedFor({ log }: Replica, { lastIndex }: RequestVote | RequestPreVote): { committed?: CommittedEntry } {
  const index = Math.min(log.commit, lastIndex);
  const term = log.termAt(index);
  return term === undefined || index === 0 ? {} : { committed: { index, term } };
}

/**
 * M20: a candidate may not know that a member was removed, and campaign for ever for the votes of a majority that is
 * gone. So each answer names a committed entry, and a candidate that holds the same entry commits up to it. It gives up
 * its campaign if a change of membership is committed by that (E16).
 */
export function learnCommit(replica: Replica, { index, term }: CommittedEntry): void {
  const { log, rules, role } = replica;
  if (role.name !== 'candidate' && role.name !== 'pre-candidate') return;
  if (!rules.extendsLog({ prevTerm: term, ownTermAtPrev: log.termAt(index) })) return;
  commitTo(replica, index);
  if (hasUnappliedChange(replica)) becomeFollower(replica, replica.term, null);
}

/** M12: a voter says that this replica was removed. It stops campaigning. */
export function learnRemoval(replica: Replica): void {
  replica.isRemoved = true;
  if (replica.role.name !== 'follower') becomeFollower(replica, replica.term, null);
}
