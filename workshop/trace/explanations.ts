/** Says in a sentence why a replica has decided as it did: the rule, what it was asked, and where it comes from. */
import type { Decision, RuleName, Rules } from '../../src/core/safety-rules.ts';
import type { Index, Term } from '../../src/core/types.ts';
import type { EventRecord, TraceRecord } from './records.ts';

export interface Explanation {
  /** What the replica says. */
  readonly sentence: string;
  /** Where the rule is written down. */
  readonly source: string;
}

type Operands<Name extends RuleName> = Parameters<Rules[Name]>[0];

interface Teller<Name extends RuleName> {
  readonly source: string;
  readonly tell: (of: Operands<Name>, verdict: ReturnType<Rules[Name]>) => string;
}

const paper = (place: string): string => `Raft paper, ${place}`;
const dissertation = (section: string): string => `Ongaro’s dissertation, section ${section}`;

const ending = (index: Index, term: Term): string =>
  index === 0 ? 'is empty' : `ends with entry ${index} of term ${term}`;
const ticks = (count: number): string => (count === 1 ? '1 tick' : `${count} ticks`);

const tellers: { readonly [Name in RuleName]: Teller<Name> } = {
  isUpToDate: {
    source: paper('section 5.4.1'),
    tell: ({ lastTerm, lastIndex, candidateLastTerm, candidateLastIndex }, isSo) =>
      `The candidate’s log ${ending(candidateLastIndex, candidateLastTerm)}, and mine ${ending(lastIndex, lastTerm)}: ` +
      (isSo ? 'it lacks nothing that I have.' : 'mine is more up to date, so it gets no vote from me.'),
  },
  mayVoteInTerm: {
    source: paper('figure 2'),
    tell({ candidate, vote, leader }, isSo) {
      if (isSo)
        return vote === null ? 'I have not voted in this term.' : `I have voted for ${candidate}, and say so again.`;
      return vote === null
        ? `${leader} leads this term already.`
        : `I have voted for ${vote} in this term. One vote is all I have.`;
    },
  },
  isDisturbance: {
    source: dissertation('4.2.3'),
    tell({ leader, ticksSinceContact, electionTicks, isTransfer }, isSo) {
      if (isSo) return `I heard from ${leader} ${ticks(ticksSinceContact)} ago. Nobody needs an election.`;
      if (isTransfer) return 'The leader itself has asked for this election.';
      return leader === null
        ? 'I know of no leader, so an election disturbs nobody.'
        : `I have not heard from ${leader} for ${ticks(ticksSinceContact)}, and ${electionTicks} are too long.`;
    },
  },
  mayCampaign: {
    source: dissertation('4.2.2'),
    tell({ canLead, isRemoved, isRestoring, hasUnappliedChange }, isSo) {
      if (isSo) return 'My election timer has run out, and I have a vote: I stand for election.';
      if (isRemoved) return 'I was removed from the group.';
      if (isRestoring) return 'I am still taking in a snapshot.';
      if (hasUnappliedChange) return 'A change of members is committed that I have not applied yet.';
      return canLead ? 'I may not stand for election now.' : 'I have no vote, so I cannot lead.';
    },
  },
  wasRemoved: {
    source: dissertation('4.2.3'),
    tell: ({ isMember }, isSo) => {
      if (isSo) return 'The candidate was removed from the group, and I tell it so.';
      return isMember ? 'The candidate is a member.' : 'The candidate may be a newer member than I know.';
    },
  },
  isLeaderOfTerm: {
    source: paper('section 5.2'),
    tell: ({ known, sender }, isSo) =>
      isSo ? `${sender} leads this term.` : `${known} leads this term. There cannot be two.`,
  },
  mayGoOnLeading: {
    source: dissertation('6.2'),
    tell: (_, isSo) =>
      isSo
        ? 'A majority has answered me lately: I go on leading.'
        : 'No majority has answered me for an election timeout. Another may lead by now, so I step down.',
  },
  isKnownToAgree: {
    source: paper('section 5.4.3'),
    tell: ({ index, commit }, isSo) =>
      isSo
        ? `Entry ${index} is committed here, so it is the same in every leader’s log.`
        : `Entry ${index} is not committed here (${commit} is the last), so I have to compare it.`,
  },
  extendsLog: {
    source: paper('section 5.3'),
    tell({ prevTerm, ownTermAtPrev }, isSo) {
      if (isSo) return 'I hold the entry before the new ones, from the same term: our logs agree up to there.';
      return ownTermAtPrev === undefined
        ? 'I do not have the entry before the new ones. The leader has to go back.'
        : `The entry before the new ones is from term ${prevTerm}, and mine from term ${ownTermAtPrev}. The leader has to go back.`;
    },
  },
  isConflict: {
    source: paper('section 5.3'),
    tell: ({ ownTerm, sentTerm }, isSo) =>
      isSo
        ? `My entry is from term ${ownTerm}, and the leader’s from term ${sentTerm}: mine goes, and all after it.`
        : 'None of my entries contradicts those of the leader.',
  },
  mayOverwrite: {
    source: paper('section 5.4.3'),
    tell: ({ conflict, commit }, isSo) =>
      isSo
        ? `Entry ${conflict} is not committed here, so it may still be replaced.`
        : `Entry ${conflict} is committed (up to ${commit}). To replace it would lose what was promised.`,
  },
  followerCommit: {
    source: paper('figure 2'),
    tell: ({ leaderCommit, verified }, index) =>
      `The leader has committed up to ${leaderCommit}, and I have compared my log up to ${verified}: I commit up to ${index}.`,
  },
  heartbeatCommit: {
    source: 'etcd-io/raft',
    tell: ({ commit, match }, index) =>
      `I have committed up to ${commit}, and know that the follower has my log up to ${match}: it may commit up to ${index}.`,
  },
  holdsWhatWasCommitted: {
    source: 'etcd-io/raft',
    tell: ({ commit, lastIndex }, isSo) =>
      isSo
        ? `I hold all up to ${commit}, which is committed.`
        : `I once held entry ${commit}, and my log ends at ${lastIndex}: my disk has lost data.`,
  },
  mayCommitByCounting: {
    source: paper('section 5.4.2 and figure 8'),
    tell: ({ entryTerm, term }, isSo) =>
      isSo
        ? `A majority holds the entry, and it is from my own term ${term}: it is committed, and all before it.`
        : `A majority holds the entry, but it is from term ${entryTerm}. Another leader could still replace it, so it has to wait for an entry of my term ${term}.`,
  },
  isPossibleAcknowledgement: {
    source: 'etcd-io/raft',
    tell: ({ index }, isSo) =>
      isSo ? `The follower holds my log up to ${index}.` : `I have never sent an entry ${index}.`,
  },
  isChangeFree: {
    source: paper('section 6'),
    tell: ({ pendingChangeIndex }, isSo) =>
      isSo
        ? 'No other change of members is in progress.'
        : `The change at entry ${pendingChangeIndex} has to end first.`,
  },
  mayChangeMembership: {
    source: 'raft-dev, “bug in single-server membership changes”',
    tell: ({ term }, isSo) =>
      isSo
        ? 'I have committed an entry in my term, so I know the members.'
        : `Before I have committed an entry in term ${term}, I may not know the last change.`,
  },
  mayChangeAtOnce: {
    source: 'Ongaro’s dissertation, section 4.3',
    tell: ({ alteredVoters }, isSo) =>
      isSo
        ? `I change ${alteredVoters} of those who vote at once.`
        : `${alteredVoters} of those who vote change, so both majorities have to agree for a while.`,
  },
  isExpectedVersion: {
    source: 'compare and set',
    tell: (_, isSo) =>
      isSo
        ? 'The members are those that the change was meant for.'
        : 'The members have changed since somebody asked for this.',
  },
  mayDecideAlone: {
    source: 'Flexible Paxos',
    tell: ({ isOtherSilent }, isSo) => {
      if (isSo) return 'We are two, and the other is silent. It cannot be elected without me, so I decide alone.';
      return isOtherSilent
        ? 'The other is silent, but may not know yet that we are two.'
        : 'The other answers, so I wait for it.';
    },
  },
  commitAlone: { source: 'Flexible Paxos', tell: (_, index) => `Alone, I may commit up to ${index}.` },
  mayLeaveVote: {
    source: 'docs/internals/rules.md, W5',
    tell: (_, isSo) =>
      isSo ? 'I leave, and give my vote to the other.' : 'I may come back and lead alone, so I keep my vote.',
  },
  maySucceed: {
    source: 'docs/internals/rules.md, T1 and W4',
    tell: (_, isSo) =>
      isSo
        ? 'I have what I need to follow the leader that has left.'
        : 'Entries of the leader that has left are missing.',
  },
  mayLeadAlone: {
    source: 'docs/internals/rules.md, W6',
    tell: (_, isSo) =>
      isSo ? 'Nobody can be elected without me.' : 'With the next change of members, others can be elected without me.',
  },
  mayCountLastVote: {
    source: 'docs/internals/rules.md, W4',
    tell: (_, isSo) =>
      isSo
        ? 'The last leader has left me its vote.'
        : 'The vote of the last leader was for another term, or for other members.',
  },
  mayPromote: {
    source: dissertation('4.2.1'),
    tell: ({ isLearner }, isSo) => {
      if (!isSo) return 'It is too far behind to get a vote: everybody would have to wait for it.';
      return isLearner ? 'It keeps up, and may get a vote.' : 'It is no learner.';
    },
  },
  mayComeIn: {
    source: 'dragonboat',
    tell: ({ isBanned }, isSo) => {
      if (isSo) return 'It may become a member.';
      return isBanned ? 'It is banned.' : 'It was removed, and an id is never used again.';
    },
  },
  mayTakeOver: {
    source: dissertation('3.10'),
    tell: ({ isVoter, match, lastIndex }, isSo) => {
      if (isSo) return 'It holds my whole log: it may lead now.';
      return isVoter
        ? `It holds my log up to ${match} of ${lastIndex}, so it could not win yet.`
        : 'It has no vote, so it cannot lead.';
    },
  },
  knowsCommit: {
    source: dissertation('6.4'),
    tell: ({ term }, isSo) =>
      isSo
        ? 'I have committed an entry in my term, so I know all that is committed.'
        : `I have not committed an entry in term ${term} yet, and may not know all that is committed.`,
  },
  isConfirmed: {
    source: dissertation('6.4'),
    tell: ({ round, quorumRound }, isSo) =>
      isSo
        ? 'A majority has answered a heartbeat that I sent after the read came: I still lead, and may answer.'
        : `The read waits for answers to heartbeat ${round}. A majority has answered up to ${quorumRound}.`,
  },
  mayServeRead: {
    source: dissertation('6.4'),
    tell: ({ readIndex, applied }, isSo) =>
      isSo
        ? `I have applied entry ${readIndex}: my state is new enough for the read.`
        : `The read needs entry ${readIndex}, and I have applied ${applied}.`,
  },
  maySendSnapshot: {
    source: paper('section 7'),
    tell: ({ recentlyActive }, isSo) => {
      if (isSo) return 'It needs entries that I no longer have, so it gets a snapshot.';
      return recentlyActive ? 'I still have the entries that it needs.' : 'It is silent, so I send it no snapshot.';
    },
  },
  isSnapshotNews: {
    source: paper('section 7'),
    tell: ({ snapshotIndex, commit }, isSo) =>
      isSo
        ? `The snapshot goes up to ${snapshotIndex}, and I have committed ${commit}: I need it.`
        : 'I know all that is in the snapshot.',
  },
  holdsSnapshot: {
    source: paper('section 7'),
    tell: (_, isSo) =>
      isSo ? 'My log holds all of the snapshot, so I keep the log.' : 'The snapshot replaces my log.',
  },
  mayCompact: {
    source: paper('section 7'),
    tell: ({ index }, isSo) =>
      isSo ? `A snapshot has all up to ${index}: those entries may go.` : `Entries up to ${index} are still needed.`,
  },
  applicable: {
    source: 'docs/internals/rules.md, R21',
    tell: ({ commit, durable }, index) =>
      `Committed up to ${commit}, and on my disk up to ${durable}: I apply up to ${index}.`,
  },
  followsOwnLog: {
    source: 'docs/internals/rules.md, F1',
    tell: (_, isSo) =>
      isSo ? 'The committed entries follow my own log.' : 'There is a gap before the committed entries.',
  },
  leadsToLeader: {
    source: 'RFC 8966, section 3.5.1',
    tell: (_, isSo) => (isSo ? 'Who feeds me hears from the leader.' : 'Who feeds me may be fed by me. I ask another.'),
  },
  mayGrowUncommitted: {
    source: 'etcd-io/raft',
    tell: ({ outstanding }, isSo) =>
      isSo ? 'There is room for the command.' : `${outstanding} bytes wait to be committed. I take no more.`,
  },
};

export function explain({ rule, operands, verdict }: Decision): Explanation {
  const { source, tell } = tellers[rule] as {
    readonly source: string;
    readonly tell: (of: unknown, verdict: unknown) => string;
  };
  return { source, sentence: tell(operands, verdict) };
}

type DecisionRecord = Extract<EventRecord, { readonly name: 'Decision' }>;

/** A decision that was made, with its time in the run. */
export interface ExplainedDecision extends Explanation {
  readonly at: number;
}

/**
 * The newest decisions in a part of a run, the newest first. Decisions of one kind that follow each other are told
 * once.
 * @param count the most that are returned
 * @param isNews whether a decision is worth telling: most of them are made with every heartbeat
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
    const explanation = explain(record.decision);
    if (explained.at(-1)?.sentence !== explanation.sentence) explained.push({ ...explanation, at: record.at });
  }
  return explained;
}
