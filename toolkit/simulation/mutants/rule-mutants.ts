/** Mutants that replace one rule of the core by a wrong version, or two rules that cover for each other. */
import { type Mutant, mutantsOf } from './mutant.ts';

const yes = (): boolean => true;
const no = (): boolean => false;

export const mutantsOfRules: readonly Mutant[] = mutantsOf('rules', [
  ['two-votes', 'E4 A18', 'a second vote in a term, to another candidate', { mayVoteInTerm: yes }],
  ['vote-for-stale-log', 'E3', 'a vote for a candidate whose log is behind', { isUpToDate: yes }],
  ['leads-without-quorum', 'E7 B6', 'a leader without a majority does not step down', { mayGoOnLeading: yes }],
  ['hand-over-to-anybody', 'T1 B5', 'leadership is transferred to a voter that is behind', { mayTakeOver: yes }],

  [
    'change-before-commit-in-term',
    'M2 M1 A1',
    'a change of membership before an entry of the term is committed, in addition to one of an earlier term',
    { mayChangeMembership: yes, isChangeFree: yes },
  ],
  ['several-changes-at-once', 'M1 A20', 'a change is accepted before another one is applied', { isChangeFree: yes }],
  [
    'switches-directly',
    'M3',
    'members switch by themselves to a new configuration with several other voters, without a joint one',
    { mayChangeAtOnce: yes },
  ],
  ['removed-is-added-again', 'M10', 'a member that was removed is added again under its old id', { mayComeIn: yes }],

  ['read-before-commit-in-term', 'Q1 A4', 'reads before an entry of the term is committed', { knowsCommit: yes }],
  [
    'read-by-earlier-answers',
    'Q2 Q3 A5',
    'answers that are older than a read confirm it',
    { isConfirmed: ({ quorumRound }) => quorumRound > 0 },
  ],
  ['read-before-applied', 'Q5', 'a read is served from a state that is behind its index', { mayServeRead: yes }],

  [
    'commit-beyond-verified',
    'R4 A9',
    'a follower takes the commit index of its leader without checking its own log',
    { followerCommit: ({ leaderCommit }) => leaderCommit },
  ],
  ['commit-older-terms', 'R6 A11', 'entries of earlier terms are committed by counting', { mayCommitByCounting: yes }],
  [
    'truncate-on-short-append',
    'R2 A10 A12',
    'an append that ends before the end of the log truncates it (openraft 9540c904)',
    { isConflict: ({ ownTerm, sentTerm }) => ownTerm !== undefined && ownTerm !== sentTerm },
  ],
  ['append-without-match', 'R1', 'entries are accepted after one that does not match', { extendsLog: yes }],
  [
    'heartbeat-commits-anything',
    'R5',
    'a heartbeat carries a commit index that the follower may not hold',
    { heartbeatCommit: ({ commit }) => commit },
  ],
  ['uncommitted-without-limit', 'R18', 'a leader has no limit for uncommitted entries', { mayGrowUncommitted: yes }],
  ['applied-before-disk', 'R21', 'entries are applied before they are durable', { applicable: ({ commit }) => commit }],

  ['snapshot-goes-back', 'K3', 'an earlier snapshot takes the state back', { isSnapshotNews: yes, holdsSnapshot: no }],
  ['conflict-survives-snapshot', 'K3 K6 A12', 'a log that conflicts with a snapshot is kept', { holdsSnapshot: yes }],

  [
    'fed-in-a-circle',
    'F5',
    'two members replicate from each other, and both believe they are in contact with a leader',
    { leadsToLeader: yes },
  ],

  [
    'alone-before-both-know',
    'W1',
    'a leader of two decides alone before the other knows that there are two',
    { mayDecideAlone: ({ isOtherSilent }) => isOtherSilent },
  ],
  [
    'alone-behind-change',
    'W2',
    'a leader of two commits alone what the next configuration decides on',
    { commitAlone: ({ match }) => match },
  ],
  ['last-vote-for-any-log', 'W4', 'the vote of a leader that has left counts in a log behind its', { maySucceed: yes }],
  [
    'last-vote-and-own',
    'W5',
    'a leader of two leaves its vote, and may lead alone again',
    { mayLeaveVote: ({ isConfigurationDurable }) => isConfigurationDurable === true },
  ],
  [
    'last-vote-before-disk',
    'W8',
    'a leader of two leaves its vote before its disk shows the configuration',
    { mayLeaveVote: ({ mayLeadAlone }) => !mayLeadAlone },
  ],
  [
    'leads-alone-behind-change',
    'W6',
    'a leader of two leads alone again after a change by which others can be elected without it',
    { mayLeadAlone: yes },
  ],
]);
