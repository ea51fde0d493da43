/** Checks one server's transitions against figure 2's rules on terms, votes and roles, for `rule-notes.ts`. */
import type { Term } from '../../../../src/core/types.ts';
import type { Evidence, KnownState } from './evidence.ts';
import type { Report } from './noted-rules.ts';
import { nameOf, type Transition } from './transitions.ts';

/** Returns whether one log is provably more up to date than another. */
function isAhead(one: KnownState, other: KnownState | undefined): boolean {
  if (one.log === undefined || other?.log === undefined) return false;
  if (other.log.last === 0) return one.log.last > 0;
  if (one.lastTerm === undefined || other.lastTerm === undefined) return false;
  return one.lastTerm === other.lastTerm ? one.log.last > other.log.last : one.lastTerm > other.lastTerm;
}

function endOf({ log, lastTerm }: KnownState): string {
  if (log === undefined || log.last === 0) return 'is empty';
  return `ends with entry ${log.last}${lastTerm === undefined ? '' : ` of term ${lastTerm}`}`;
}

export class ElectionChecks {
  readonly #evidence: Evidence;
  readonly #report: Report;
  /** The last settled state, unless a restart or unlogged events followed. */
  #settled: KnownState | undefined;
  /** The last term in which the server may have voted for itself. */
  #selfVoteTerm: Term = 0;
  /** The first receipt of a higher term that the server has not reached yet. */
  #higher: { readonly row: number; readonly sender: KnownState } | undefined;

  constructor(evidence: Evidence, report: Report) {
    this.#evidence = evidence;
    this.#report = report;
  }

  check(transition: Transition): void {
    const { before, after, isSettled } = transition;
    if (before === undefined) this.#settled = undefined;
    this.#checkRestriction(transition);
    this.#checkSelfVote(transition);
    this.#checkHigherTerm(transition);
    if (!isSettled) return;
    this.#checkVoteTerm(transition);
    this.#checkCandidate(transition);
    this.#settled = after;
  }

  #checkRestriction({ before, after, isSettled }: Transition): void {
    const evidence = this.#evidence;
    const { row, process, term, vote } = after;
    if (before === undefined || typeof vote !== 'string' || vote === process) return;
    if (before.vote === vote && (before.term === term || !isSettled)) return;
    // A vote that is first reported now may be older than entries from the term's leader.
    if (before.term === term && before.vote === undefined && !evidence.precedesLeader(row, term)) return;
    const candidacy = evidence.candidacyOf(vote, term);
    // Once the candidate has won, `votedFor` may merely record the leader.
    if (candidacy === undefined || !evidence.isDuring(row, candidacy)) return;
    const candidate = evidence.stateAt(candidacy.first);
    // The vote was cast between the two states, and must be wrong in both.
    if (candidate === undefined || !isAhead(before, candidate) || !isAhead(after, candidate)) return;
    const votes = `${nameOf(process)} votes in term ${term} for ${nameOf(vote)}, whose log ${endOf(candidate)}`;
    this.#report('election-restriction', row, `${votes}, although its own ${endOf(before)}`);
  }

  #checkVoteTerm({ after: { row, process, term, vote }, sender }: Transition): void {
    const old = this.#settled;
    if (old === undefined || term === 0) return;
    if (vote === null && old.term === term && typeof old.vote === 'string') {
      this.#report('keep-vote', row, `${nameOf(process)} clears its vote for ${nameOf(old.vote)} within term ${term}`);
    }
    if (typeof vote !== 'string' || sender === undefined) return;
    // Other votes without a request can be right, such as one in advance for a successor (rule W4).
    const isCarriedOver = old.term < term && old.vote === vote && sender.term === term;
    const isStale = old.term === term && sender.process === vote && sender.role === 'candidate' && sender.term < term;
    if (!(isCarriedOver || (isStale && old.vote === null)) || !this.#evidence.neverCampaigns(vote, term)) return;
    const has = `${nameOf(process)} has a vote for ${nameOf(vote)} in term ${term}`;
    this.#report('vote-in-term', row, `${has}, in which ${nameOf(vote)} is no candidate`);
  }

  /** Only a winner is judged, because a "candidate" that does not vote for itself may be in a Pre-Vote round. */
  #checkSelfVote({ before, after: { row, process, term, role, vote } }: Transition): void {
    if (vote === process || vote === undefined || before === undefined) this.#selfVoteTerm = term;
    if (role !== 'leader' || before?.role !== 'candidate' || before.term !== term) return;
    // An unknown name may be another spelling of its own.
    const mayBeOwn = typeof vote === 'string' && this.#evidence.candidacyOf(vote, term) === undefined;
    if (this.#selfVoteTerm === term || mayBeOwn) return;
    this.#report('self-vote', row, `${nameOf(process)} wins term ${term} without having voted for itself`);
  }

  #checkCandidate({ before, after }: Transition): void {
    const { row, process, term, role, lastTerm } = after;
    if (role !== 'candidate' || before?.role !== role || before.term !== term) return;
    if (lastTerm !== term || !isAhead(after, before)) return;
    const leader = this.#evidence.leaderOf(term)?.process;
    if (leader === undefined || leader === process) return;
    const stores = `${nameOf(process)} stores an entry from ${nameOf(leader)}, the leader of term ${term}`;
    this.#report('candidate-steps-down', row, `${stores}, but remains a candidate`);
  }

  /** A received message may wait in a queue, so a term counts as ignored only after a further round trip. */
  #checkHigherTerm({ before, after, sender }: Transition): void {
    const { row, process, term } = after;
    if (before === undefined || term >= (this.#higher?.sender.term ?? 0)) this.#higher = undefined;
    // Pre-Vote and section 6 let a server ignore the term of a candidate.
    if (sender?.role !== 'leader' || sender.term <= term) return;
    const first = this.#higher;
    if (this.#answersRequest(after, sender)) this.#higher ??= { row, sender };
    if (first === undefined || !this.#evidence.follows(sender.row, first.row)) return;
    const answers = `${nameOf(process)} answers ${nameOf(first.sender.process)}, the leader of term ${first.sender.term}`;
    this.#report('adopt-term', first.row, `${answers}, but is still in term ${term} a round trip later`);
  }

  /** Excludes what may be a response, whose term a correct Raft may ignore, as hashicorp/raft does for heartbeats. */
  #answersRequest({ row, process }: KnownState, sender: KnownState): boolean {
    const evidence = this.#evidence;
    const isResponse = evidence.stateAt(evidence.senderOf(sender.row))?.process === process;
    const isAnswered = evidence.stateAt(evidence.receiverOf(row))?.process === sender.process;
    return evidence.isReceipt(row) && isAnswered && !isResponse;
  }
}
