/**
 * Explains a replica's decision in one sentence: the rule that it evaluated, the operands, and the rule's source.
 * A sentence is true at the moment of the decision, in every place that evaluates the rule. Show it with that moment.
 */
import { type RuleName, type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { TraceContext } from '../../src/core/trace.ts';
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import type { EventRecord, TraceRecord } from './records.ts';

/** A human-readable explanation of a replica's decision. */
interface Explanation {
  /** The explanation, written from the replica's point of view. */
  readonly sentence: string;
  /** Where the rule is specified, for example a section of the Raft paper. */
  readonly source: string;
}

type Operands<Name extends RuleName> = Parameters<Rules[Name]>[0];

interface Explainer<Name extends RuleName> {
  readonly source: string;
  readonly tell: (of: Operands<Name>, verdict: ReturnType<Rules[Name]>, context: TraceContext) => string;
}

const paper = (place: string): string => `Raft paper, ${place}`;
const dissertation = (section: string): string => `Ongaro’s dissertation, section ${section}`;

const ending = (index: Index, term: Term): string =>
  index === 0 ? 'is empty' : `ends with entry ${index} of term ${term}`;
const ticks = (count: number): string => (count === 1 ? '1 tick' : `${count} ticks`);
/** The leader of two voters can act without a majority (W1). */
const isPair = ({ conf: [voters, outgoing] }: TraceContext): boolean => voters.length === 2 && outgoing.length === 0;

const explainers: { readonly [Name in RuleName]: Explainer<Name> } = {
  isUpToDate: {
    source: paper('section 5.4.1'),
    tell: ({ lastTerm, lastIndex, candidateLastTerm, candidateLastIndex }, isSo) =>
      `The candidate’s log ${ending(candidateLastIndex, candidateLastTerm)}, and mine ${ending(lastIndex, lastTerm)}: ` +
      (isSo ? 'it is at least as up to date as mine.' : 'mine is more up to date, so I deny the vote.'),
  },
  mayVoteInTerm: {
    source: paper('figure 2'),
    tell({ candidate, vote, leader }, isSo) {
      if (isSo)
        return vote === null
          ? 'I have not voted in this term.'
          : `I already voted for ${candidate} in this term, so I may vote for it again.`;
      return vote === null
        ? `${leader} is already the leader of this term.`
        : `I already voted for ${vote}, and I can vote only once per term.`;
    },
  },
  isDisturbance: {
    source: dissertation('4.2.3'),
    tell({ leader, ticksSinceContact, electionTicks, isTransfer }, isSo, { node }) {
      if (isTransfer) return 'The leader requested this election to transfer leadership.';
      if (leader === null) return 'I know of no leader, so an election is not disruptive.';
      if (leader === node) return `I am the leader, so ${isSo ? 'no election is needed' : 'I consider the request'}.`;
      return isSo
        ? `I heard from the leader ${leader} within the minimum election timeout, so no election is needed.`
        : `I have waited ${ticks(ticksSinceContact)} for ${leader}, and the minimum election timeout is ${electionTicks}.`;
    },
  },
  mayCampaign: {
    source: dissertation('4.2.2'),
    tell({ isRemoved, isRestoring, hasUnappliedChange }, isSo) {
      if (isSo) return 'I am a voter, and I have applied every committed membership change, so I may campaign.';
      if (isRemoved) return 'I was removed from the group.';
      if (isRestoring) return 'I am still installing a snapshot.';
      if (hasUnappliedChange) return 'I have not applied a committed membership change yet.';
      return 'I am not a voter that may lead, so I do not campaign.';
    },
  },
  wasRemoved: {
    source: dissertation('4.2.3'),
    tell: ({ isMember }, isSo) => {
      if (isSo)
        return 'The candidate is not in my configuration, and its log is too short for it to have joined since.';
      return isMember
        ? 'I know of no removal of the candidate.'
        : 'The candidate may have joined in a configuration that I have not seen yet.';
    },
  },
  isLeaderOfTerm: {
    source: paper('section 5.2'),
    tell: ({ known, sender }, isSo) =>
      isSo
        ? `${sender} is the leader of this term.`
        : `${known} is the leader of this term, and a term has at most one leader.`,
  },
  mayGoOnLeading: {
    source: dissertation('6.2'),
    tell(_, isSo, context) {
      if (!isSo) return 'No majority has responded since my last check. There may be a newer leader, so I step down.';
      return isPair(context)
        ? 'The other voter has responded recently, or I may act without it, so I remain leader.'
        : 'A majority has responded recently, so I remain leader.';
    },
  },
  isKnownToAgree: {
    source: paper('section 5.4.3'),
    tell({ index, commit }, isSo) {
      if (index === 0) return 'The message starts at the beginning of the log, where all logs agree.';
      return isSo
        ? `Entry ${index} is committed here, so it is the same in every later leader’s log.`
        : `Entry ${index} is not below my commit index ${commit}, so I check its term.`;
    },
  },
  extendsLog: {
    source: paper('section 5.3'),
    tell({ prevTerm, ownTermAtPrev }, isSo, { role }) {
      // A candidate applies the rule to the committed entry that a vote response names.
      if (role !== 'follower')
        return `A voter has committed an entry of term ${prevTerm}, which ${isSo ? 'is' : 'is not'} in my log.`;
      if (isSo)
        return prevTerm === 0
          ? 'The consistency check passes: no entry precedes the new ones.'
          : 'The consistency check passes: I have the preceding entry with the same term, so our logs match up to it.';
      return ownTermAtPrev === undefined
        ? 'The consistency check fails: I do not have the preceding entry. The leader must retry from an earlier ' +
            'index.'
        : `The consistency check fails: the preceding entry has term ${prevTerm} on the leader and term ` +
            `${ownTermAtPrev} here. The leader must retry from an earlier index.`;
    },
  },
  isConflict: {
    source: paper('section 5.3'),
    tell: ({ ownTerm, sentTerm }, isSo) =>
      isSo
        ? `My entry from term ${ownTerm} conflicts with the leader’s from term ${sentTerm}, so I truncate my log ` +
          'from there.'
        : 'No entry in this message conflicts with my log.',
  },
  mayOverwrite: {
    source: paper('section 5.4.3'),
    tell: ({ conflict, commit }, isSo) =>
      isSo
        ? `Index ${conflict} is above my commit index ${commit}, so I may write an entry there.`
        : `Entry ${conflict} is committed (my commit index is ${commit}), so it must never be overwritten.`,
  },
  followerCommit: {
    source: paper('figure 2'),
    tell: ({ leaderCommit, verified }, index) =>
      `The leader sent the commit index ${leaderCommit}, and my log matches up to ${verified}, so I may commit up to ` +
      `${index}.`,
  },
  heartbeatCommit: {
    source: 'etcd-io/raft',
    tell: ({ commit, match }, index) =>
      `My commit index is ${commit}, and I can rely on the follower’s log up to ${match}, so it can commit up to ` +
      `${index}.`,
  },
  holdsWhatWasCommitted: {
    source: 'etcd-io/raft',
    tell: ({ commit, lastIndex }, isSo) =>
      isSo
        ? `My log reaches the commit index ${commit} that the leader sent.`
        : `I acknowledged entry ${commit}, but my log ends at ${lastIndex}: my disk has lost data.`,
  },
  mayCommitByCounting: {
    source: paper('section 5.4.2 and figure 8'),
    tell({ entryTerm, term }, isSo, context) {
      const stored = isPair(context) ? 'The entry has the copies that two voters need' : 'A majority stores the entry';
      return isSo
        ? `${stored}, and it is from my current term ${term}, so it and all earlier entries are committed.`
        : `${stored}, but it is from term ${entryTerm}. Another leader could still overwrite it, so it commits ` +
            `only together with an entry from my term ${term}.`;
    },
  },
  isPossibleAcknowledgement: {
    source: 'etcd-io/raft',
    tell: ({ index, lastIndex }, isSo) =>
      `The response is about index ${index}, and my log ends at ${lastIndex}, so I ${isSo ? 'read' : 'ignore'} it.`,
  },
  isChangeFree: {
    source: paper('section 6'),
    tell: ({ pendingChangeIndex, applied }, isSo) =>
      isSo
        ? 'I have applied every membership change in my log.'
        : `Entries up to ${pendingChangeIndex} may hold a membership change, and I have applied only up to ${applied}.`,
  },
  mayChangeMembership: {
    source: 'raft-dev, “bug in single-server membership changes”',
    tell: ({ term }, isSo) =>
      isSo
        ? 'I have committed an entry in my term, so I know the latest configuration.'
        : `Until I commit an entry in term ${term}, I may not know the latest configuration.`,
  },
  mayChangeAtOnce: {
    source: 'Ongaro’s dissertation, section 4.3',
    tell: ({ alteredVoters }, isSo) =>
      isSo
        ? `The change affects ${alteredVoters} of the voters, so one step is enough.`
        : `The change affects ${alteredVoters} of the voters, so it needs joint consensus.`,
  },
  isExpectedVersion: {
    source: 'compare and set',
    tell: (_, isSo) =>
      isSo
        ? 'The request does not depend on another configuration than the current one.'
        : 'The configuration has changed since the request was made.',
  },
  mayDecideAlone: {
    source: 'Flexible Paxos',
    tell: ({ isOtherSilent }, isSo) => {
      if (isSo)
        return (
          'There are two voters, and the other is silent or too slow. It cannot be elected without my vote, so I may ' +
          'commit alone.'
        );
      return isOtherSilent
        ? 'The other voter is silent or too slow, but it may not know yet that there are only two voters.'
        : 'I have not given up on the other voter, so I need its acknowledgement.';
    },
  },
  commitAlone: { source: 'Flexible Paxos', tell: (_, index) => `On my own, I can commit up to ${index}.` },
  mayLeaveVote: {
    source: 'docs/internals/two-voters.md, W5 and W8',
    tell: (_, isSo) =>
      isSo
        ? 'I cannot lead alone after a restart, so I may grant my vote to the other voter in advance.'
        : 'I may restart and continue as the only leader, so I do not grant my vote in advance.',
  },
  maySucceed: {
    source: 'docs/internals/two-voters.md, W4; docs/internals/raft-core.md, T1',
    tell: (_, isSo) =>
      isSo
        ? 'I have the entries that I need to succeed the leader.'
        : 'I am missing entries that I need to succeed the leader.',
  },
  mayLeadAlone: {
    source: 'docs/internals/two-voters.md, W6',
    tell: (_, isSo) =>
      isSo
        ? 'No candidate can be elected without my vote.'
        : 'After the next membership change, a candidate can be elected without my vote.',
  },
  mayCountLastVote: {
    source: 'docs/internals/two-voters.md, W4',
    tell: (_, isSo) =>
      isSo
        ? 'The previous leader granted me its vote when it left.'
        : 'The previous leader’s vote was for a different term or configuration.',
  },
  mayPromote: {
    source: dissertation('4.2.1'),
    tell: ({ isLearner }, isSo) => {
      if (!isSo) return 'The learner is not known to have caught up: as a voter, it could delay commits.';
      return isLearner ? 'The learner has caught up and can be promoted to voter.' : 'The member is not a learner.';
    },
  },
  mayComeIn: {
    source: 'dragonboat',
    tell: ({ isBanned }, isSo) => {
      if (isSo) return 'The replica can be added as a member.';
      return isBanned ? 'The replica is banned.' : 'The replica was removed, and member ids are never reused.';
    },
  },
  mayTakeOver: {
    source: dissertation('3.10'),
    tell: ({ isVoter, match, lastIndex }, isSo) => {
      if (isSo) return 'The target has my whole log, so it can take over as leader.';
      return isVoter
        ? `The target has acknowledged my log up to ${match} of ${lastIndex}, so it cannot take over yet.`
        : 'The target is not a voter, so it cannot become leader.';
    },
  },
  knowsCommit: {
    source: dissertation('6.4'),
    tell: ({ term }, isSo) =>
      isSo
        ? 'I have committed an entry in my term, so my commit index is current.'
        : `I have not committed an entry in term ${term} yet, so my commit index may be stale.`,
  },
  isConfirmed: {
    source: dissertation('6.4'),
    tell({ round, quorumRound }, isSo, context) {
      if (!isSo) return `The read is waiting for heartbeat round ${round}. Rounds up to ${quorumRound} are confirmed.`;
      return isPair(context)
        ? 'The other voter has confirmed that I lead, or I may act without it, so I can serve the read.'
        : 'A majority acknowledged a heartbeat that I sent after the read arrived, so I can serve it.';
    },
  },
  mayServeRead: {
    source: dissertation('6.4'),
    tell: ({ readIndex, applied }, isSo) =>
      isSo
        ? `I have applied entry ${readIndex}, so my state is recent enough for the read.`
        : `The read needs entry ${readIndex}, and I have applied only up to ${applied}.`,
  },
  maySendSnapshot: {
    source: paper('section 7'),
    tell: ({ recentlyActive }, isSo) => {
      if (isSo) return 'The follower needs entries that I have compacted, so I send a snapshot.';
      return recentlyActive
        ? 'I still have the entries that the follower needs.'
        : 'The follower has not responded since my last check, so I do not send a snapshot.';
    },
  },
  isSnapshotNews: {
    source: paper('section 7'),
    tell: ({ snapshotIndex, commit }, isSo) =>
      isSo
        ? `The snapshot covers entries up to ${snapshotIndex}, and my commit index is ${commit}, so I need it.`
        : 'I have already committed every entry that the snapshot covers.',
  },
  holdsSnapshot: {
    source: paper('section 7'),
    tell: (_, isSo) =>
      isSo
        ? 'My log contains every entry that the snapshot covers, so I keep the log.'
        : 'My log lacks the snapshot’s last entry, so the snapshot must replace it.',
  },
  mayCompact: {
    source: paper('section 7'),
    tell: ({ index }, isSo) =>
      isSo
        ? `A snapshot covers all entries up to ${index}, so I can discard them.`
        : `Entries up to ${index} are still needed.`,
  },
  applicable: {
    source: 'docs/internals/raft-core.md, R21',
    tell: ({ commit, durable }, index) =>
      `My commit index is ${commit}, and my log is durable up to ${durable}, so I may apply up to ${index}.`,
  },
  followsOwnLog: {
    source: 'docs/internals/raft-core.md, F1',
    tell: (_, isSo) =>
      isSo
        ? 'The committed entries continue my log without a gap.'
        : 'I lack the entry that precedes the committed entries.',
  },
  leadsToLeader: {
    source: 'RFC 8966, section 3.5.1',
    tell: (_, isSo) =>
      isSo
        ? 'This news of the leader is better than any that I have passed on, so it cannot have come from me.'
        : 'This news of the leader is no better than what I have passed on, so it could have come from me.',
  },
  mayGrowUncommitted: {
    source: 'etcd-io/raft',
    tell: ({ outstanding }, isSo) =>
      isSo
        ? 'The command is within the limit for uncommitted entries.'
        : `${outstanding} bytes are waiting to be committed, so I reject new commands.`,
  },
};

/** The trace record of a decision. */
export type DecisionRecord = Extract<EventRecord, { readonly name: 'Decision' }>;

/** Explains the evaluation of a safety rule in a sentence, and cites the rule's source. */
function explain(record: DecisionRecord): Explanation {
  const { rule, operands, verdict } = record.decision;
  const { source, tell } = explainers[rule] as {
    readonly source: string;
    readonly tell: (of: unknown, verdict: unknown, context: TraceContext) => string;
  };
  // A lesson or a test can replace a rule. The usual reason for its verdict would then be false.
  const standard = (standardRules[rule] as (of: unknown) => unknown)(operands);
  const sentence = tell(operands, standard, record);
  return {
    source,
    sentence: verdict === standard ? sentence : `This run changes the rule, or else I would say: ${sentence}`,
  };
}

/**
 * Explains a follower's commit index if the append that it handles has a commit offer (R28), with which it commits more
 * than the paper's rule allows. Returns null for any other decision.
 * @param place the position of `record` in `records`
 */
function explainOffer(records: readonly TraceRecord[], place: number, record: DecisionRecord): Explanation | null {
  if (record.decision.rule !== 'followerCommit') return null;
  const offered = offerBefore(records, place, record.node);
  if (offered === null) return null;
  const { leaderCommit, verified } = record.decision.operands as Operands<'followerCommit'>;
  return {
    source: 'docs/internals/raft-core.md, R28',
    sentence:
      `The leader sent the commit index ${leaderCommit}, but it has stored up to ${offered} and needs only my copy, ` +
      `so I commit up to ${Math.min(offered, verified)} as soon as I have stored that.`,
  };
}

/** Returns the offer in the last append that `node` received before `place`; null if it had none. */
function offerBefore(records: readonly TraceRecord[], place: number, node: NodeId): Index | null {
  for (let earlier = place - 1; earlier >= 0; earlier--) {
    const record = records[earlier];
    if (record?.name !== 'ReceiveAppendEntries' || record.node !== node) continue;
    const offered = 'msg' in record ? record.msg.offered : undefined;
    return typeof offered === 'number' ? offered : null;
  }
  return null;
}

/** The explanation of a decision, with the time and the term in which the decision was made. */
export interface ExplainedDecision extends Explanation {
  readonly at: number;
  readonly term: Term;
}

/**
 * Explains the most recent decisions in `records`, newest first. Consecutive identical explanations are merged.
 * @param count the maximum number of results
 * @param isNews selects the decisions to include, since most are repeated on every heartbeat
 */
export function newestDecisions(
  records: readonly TraceRecord[],
  count: number,
  isNews: (record: DecisionRecord) => boolean,
): readonly ExplainedDecision[] {
  const explained: ExplainedDecision[] = [];
  for (let place = records.length - 1; place >= 0 && explained.length < count; place--) {
    const record = records[place];
    if (record?.name !== 'Decision' || !isNews(record)) continue;
    const explanation = explainOffer(records, place, record) ?? explain(record);
    if (explained.at(-1)?.sentence !== explanation.sentence)
      explained.push({ ...explanation, at: record.at, term: record.state.term });
  }
  return explained;
}
