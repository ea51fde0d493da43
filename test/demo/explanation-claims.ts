/** What each sentence under "Why?" claims, as a condition on the drawn state and not on the operands of its rule. */
import type { NodeId } from 'flotilla';
import type { RuleName } from '../../src/core/safety-rules.ts';
import type { LeaderContact } from '../../src/core/types.ts';
import { lastOf, type MemberPicture, termIn } from '../../toolkit/trace/picture.ts';
import type { MessageRecord } from '../../toolkit/trace/records.ts';

export interface Moment {
  readonly me: MemberPicture;
  /** The last message that the member has received. */
  readonly msg: MessageRecord;
  /** The last snapshot that it has been sent. */
  readonly snapshot: unknown;
  /** Only for the contacts with the leader, which are not drawn. */
  readonly operands: Readonly<Record<string, unknown>>;
  readonly members: ReadonlyMap<NodeId, MemberPicture>;
}

/** A pattern, and what must hold for the numbers that it captures. */
type Claim = readonly [pattern: RegExp, holds: (moment: Moment, ...numbers: number[]) => boolean];

const leads = ({ me }: Moment): boolean => me.role === 'leader';
const leadsPair = (moment: Moment): boolean => leads(moment) && moment.me.voters.length === 2;
const last = ({ me }: Moment): number => lastOf(me.log);
const termAt = ({ me }: Moment, index: unknown): number | undefined => termIn(me.log, Number(index));
const verified = ({ msg }: Moment): number => Number(msg.prevIndex) + Number(msg.count);
const hasOwnCommit = (moment: Moment): boolean => termAt(moment, moment.me.commit) === moment.me.term;
const hasPrevious = (moment: Moment): boolean => termAt(moment, moment.msg.prevIndex) === moment.msg.prevTerm;
const snapshotIn = ({ snapshot }: Moment) => snapshot as { readonly index: number; readonly term: number };
const holdsSnapshot = (moment: Moment): boolean => termAt(moment, snapshotIn(moment).index) === snapshotIn(moment).term;
const changesIn = ({ me }: Moment): number[] =>
  me.log.entries.filter(({ kind, index }) => kind === 'configuration' && index > me.applied).map(({ index }) => index);

/** Returns how far the candidate's log is ahead: by its last term, or else by its length. */
const candidateLead = (moment: Moment): number =>
  Number(moment.msg.lastTerm) - Number(termAt(moment, last(moment))) || Number(moment.msg.lastIndex) - last(moment);

function holdsVotersCommit(moment: Moment, claimed: number): boolean {
  const { index, term } = moment.msg.committed as { readonly index: number; readonly term: number };
  return term === claimed && termAt(moment, index) === term;
}

/** Returns the terms of the leader's uncommitted entries that a majority has. */
function termsOnMajority({ me, members }: Moment): number[] {
  const has = (id: NodeId, index: number, term: number): boolean => {
    const log = members.get(id)?.log;
    return log !== undefined && (termIn(log, index) === term || log.start.index > index);
  };
  return me.log.entries
    .filter(({ index }) => index > me.commit)
    .filter(({ index, term }) => 2 * me.voters.filter((id) => has(id, index, term)).length > me.voters.length)
    .map(({ term }) => term);
}

/** Returns the member's entries in the range of the message whose term differs in the sender's log. */
function conflicts(moment: Moment): number[] {
  const { me, msg, members } = moment;
  const sender = members.get(msg.from);
  return me.log.entries
    .filter(({ index }) => index > Number(msg.prevIndex) && index <= verified(moment))
    .filter(({ index, term }) => ((sender && termIn(sender.log, index)) ?? term) !== term)
    .map(({ term }) => term);
}

function isBetterContact({ operands }: Moment): boolean {
  const { contact, told } = operands as { readonly contact: LeaderContact; readonly told: LeaderContact | null };
  return told === null || (contact.term - told.term || contact.round - told.round || told.hops - contact.hops) > 0;
}

export const claims: Readonly<Record<RuleName, readonly Claim[]>> = {
  isUpToDate: [
    [/at least as up to date as mine/, (m) => candidateLead(m) >= 0],
    [/mine is more up to date/, (m) => candidateLead(m) < 0],
  ],
  mayVoteInTerm: [
    [/I have not voted in this term/, ({ me }) => me.vote === null],
    [/I can vote only once/, ({ me, msg }) => me.vote !== null && me.vote !== msg.from],
  ],
  isDisturbance: [
    [/requested this election/, ({ msg }) => msg.transfer === true],
    [/I know of no leader/, ({ me }) => me.leader === null],
    [/I am the leader/, leads],
    [/I heard from the leader/, ({ me }) => me.role === 'follower' && me.leader !== null],
    [/waited (\d+) ticks .* timeout is (\d+)/, ({ me }, waited, least) => me.leader !== null && waited >= least],
  ],
  mayCampaign: [
    [/not applied a committed membership change/, (m) => changesIn(m).some((index) => index <= m.me.commit)],
    [
      /I may campaign/,
      (m) => [...m.me.voters, ...m.me.outgoing].includes(m.me.id) && changesIn(m).every((index) => index > m.me.commit),
    ],
    [/I am not a voter/, ({ me }) => !me.voters.includes(me.id)],
  ],
  wasRemoved: [
    [
      /no removal/,
      ({ me, msg }) => me.voters.length === 0 || [...me.voters, ...me.outgoing, ...me.learners].includes(msg.from),
    ],
  ],
  isLeaderOfTerm: [
    [/is the leader of this term\.$/, ({ me, msg }) => msg.term === me.term && (me.leader ?? msg.from) === msg.from],
  ],
  mayGoOnLeading: [
    [/^A majority has responded/, (m) => leads(m) && !leadsPair(m)],
    [/^The other voter has responded/, leadsPair],
    [/^No majority has responded/, (m) => leads(m) && m.me.voters.length > 1],
  ],
  isKnownToAgree: [
    [/beginning of the log/, ({ msg }) => msg.prevIndex === 0],
    [/Entry (\d+) is committed here/, ({ me }, index) => index <= me.commit],
    [
      /Entry (\d+) is not below my commit index (\d+)/,
      ({ me }, index, commit) => commit === me.commit && index >= commit,
    ],
  ],
  extendsLog: [
    [/committed an entry of term (\d+), which is in my log/, holdsVotersCommit],
    [/committed an entry of term (\d+), which is not in/, (m, term) => !holdsVotersCommit(m, term)],
    [/no entry precedes/, ({ msg }) => msg.prevIndex === 0],
    [/I have the preceding entry with the same term/, (m) => m.msg.prevIndex !== 0 && hasPrevious(m)],
    [/I do not have the preceding entry/, (m) => Number(m.msg.prevIndex) > last(m)],
    [
      /term (\d+) on the leader and term (\d+) here/,
      (m, theirs, mine) => theirs !== mine && theirs === m.msg.prevTerm && mine === termAt(m, m.msg.prevIndex),
    ],
  ],
  isConflict: [
    [
      /from term (\d+) conflicts with the leader’s from term (\d+)/,
      (m, mine, theirs) => mine !== theirs && conflicts(m)[0] === mine,
    ],
    [/No entry in this message conflicts/, (m) => conflicts(m).length === 0],
  ],
  mayOverwrite: [
    [/Index (\d+) is above my commit index (\d+)/, ({ me }, index, commit) => commit === me.commit && index > commit],
  ],
  followerCommit: [
    [
      /commit index (\d+), and my log matches up to (\d+), so I may commit up to (\d+)/,
      (m, sent, match, index) =>
        sent === m.msg.commit && match === verified(m) && match <= last(m) && index === Math.min(sent, match),
    ],
  ],
  heartbeatCommit: [
    [
      /index is (\d+), .* log up to (\d+), so it can commit up to (\d+)/,
      (m, commit, match, index) => commit === m.me.commit && match <= last(m) && index === Math.min(commit, match),
    ],
  ],
  holdsWhatWasCommitted: [
    [/reaches the commit index (\d+)/, (m, commit) => commit === m.msg.commit && commit <= last(m)],
  ],
  mayCommitByCounting: [
    [
      /^A majority stores .* my current term (\d+)/,
      (m, term) => term === m.me.term && termsOnMajority(m).includes(term),
    ],
    [
      /^A majority stores .* but it is from term (\d+)/,
      (m, term) => term < m.me.term && termsOnMajority(m).includes(term),
    ],
    [
      /two voters need, .* my (?:current )?term (\d+)/,
      (m, term) => leadsPair(m) && term === m.me.term && last(m) > m.me.commit,
    ],
  ],
  isPossibleAcknowledgement: [
    [
      /index (\d+), and my log ends at (\d+), so I read/,
      (m, index, end) => index === m.msg.ackIndex && end === last(m) && index <= end,
    ],
  ],
  isChangeFree: [
    [/applied every membership change/, (m) => changesIn(m).length === 0],
    [/up to (\d+) may hold .* only up to (\d+)/, ({ me }, index, applied) => applied === me.applied && applied < index],
  ],
  mayChangeMembership: [
    [/I have committed an entry in my term/, hasOwnCommit],
    [/Until I commit an entry in term (\d+)/, (m, term) => term === m.me.term && !hasOwnCommit(m)],
  ],
  mayChangeAtOnce: [[/affects (\d+) of the voters, so one step/, (_, count) => count <= 1]],
  isExpectedVersion: [[/does not depend on another configuration/, leads]],
  mayDecideAlone: [
    [/^There are two voters/, leadsPair],
    [/not given up on the other voter/, leadsPair],
  ],
  commitAlone: [[/I can commit up to (\d+)/, (m, index) => leadsPair(m) && index <= m.me.durable]],
  mayLeaveVote: [
    [/I do not grant my vote/, leadsPair],
    [/I may grant my vote/, leadsPair],
  ],
  maySucceed: [[/I have the entries/, (m) => Number(m.msg.needs) <= last(m)]],
  // The core does not trace this rule, or `applicable`. A sentence of theirs would fail the test.
  mayLeadAlone: [],
  mayCountLastVote: [[/granted me its vote/, ({ me }) => me.voters.length === 2]],
  mayPromote: [
    [/is not a learner/, (m) => leads(m) && m.members.size > m.me.learners.length],
    [/not known to have caught up/, (m) => leads(m) && m.me.learners.length > 0],
    [/The learner has caught up/, (m) => leads(m) && m.me.learners.length > 0],
  ],
  mayComeIn: [[/can be added/, leads]],
  mayTakeOver: [
    [
      /has my whole log/,
      (m) =>
        m.msg.ackIndex === last(m) || [...m.me.progress].some(([id, { match }]) => id !== m.me.id && match === last(m)),
    ],
    [/up to (\d+) of (\d+)/, (m, match, end) => end === last(m) && match < end],
  ],
  knowsCommit: [
    [/I have committed an entry in my term/, hasOwnCommit],
    [/not committed an entry in term (\d+)/, (m, term) => term === m.me.term && !hasOwnCommit(m)],
  ],
  isConfirmed: [
    [/round (\d+)\. Rounds up to (\d+)/, (m, round, confirmed) => leads(m) && confirmed < round],
    [/^The other voter has confirmed/, leadsPair],
    [/^A majority acknowledged/, (m) => leads(m) && !leadsPair(m)],
  ],
  mayServeRead: [
    [/needs entry (\d+), .* only up to (\d+)/, ({ me }, index, applied) => applied === me.applied && applied < index],
    [/I have applied entry (\d+)/, ({ me }, index) => index <= me.applied],
  ],
  maySendSnapshot: [
    [/entries that I have compacted/, (m) => leads(m) && m.me.log.start.index > 0],
    [/has not responded/, leads],
  ],
  isSnapshotNews: [
    [
      /up to (\d+), and my commit index is (\d+)/,
      (m, index, commit) => index === snapshotIn(m).index && commit === m.me.commit && index > commit,
    ],
    [/already committed every entry/, (m) => snapshotIn(m).index <= m.me.commit],
  ],
  holdsSnapshot: [[/lacks the snapshot’s last entry/, (m) => !holdsSnapshot(m)]],
  mayCompact: [[/all entries up to (\d+), so I can discard/, ({ me }, index) => index <= me.applied]],
  applicable: [],
  followsOwnLog: [[/without a gap/, hasPrevious]],
  leadsToLeader: [
    [/cannot have come from me/, isBetterContact],
    [/could have come from me/, (m) => !isBetterContact(m)],
  ],
  mayGrowUncommitted: [[/within the limit/, leads]],
};
