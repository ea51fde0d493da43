/**
 * Checks Raft's two majority rules (paper, figure 2) for `verdict.ts`: a leader needs the votes of a majority, and
 * commits only what a majority stores. A missed majority is a violation if the voters are known, and otherwise a note.
 */
import type { Index, Term } from '../../../src/core/types.ts';
import { countWhile } from '../recording.ts';
import { rules } from '../rules.ts';
import { labelOf, type RuleViolation } from '../safety.ts';
import type { EventTable } from './event-table.ts';
import type { Histories, History } from './histories.ts';
import { listOf } from './reading-notes.ts';
import { idOf, type State, type Step } from './states.ts';
import type { Voters } from './traced-event.ts';
import type { VectorClocks } from './vector-clocks.ts';
import { type Claim, type Support, VoterSupport } from './voter-support.ts';

export interface Finding extends RuleViolation {
  /** Why this may not be a violation; absent if it is one. */
  readonly doubt?: string | undefined;
}

interface Shortfall {
  /** For example `at most 2 of 5 voters (a, b)`. */
  readonly tally: string;
  /** Whether the leader is one of exactly two voters. */
  readonly isPair: boolean;
  readonly doubt: string | undefined;
}

type Counts = (voter: string) => boolean;

const isMajority = (voters: readonly string[], counts: Counts): boolean =>
  2 * voters.filter(counts).length > voters.length;

export class MajorityJudge {
  readonly #table: EventTable;
  readonly #histories: Histories;
  readonly #support: VoterSupport;
  /** The voters of the whole run, if the caller gave them. */
  readonly #fixed: readonly string[] | undefined;
  /** The processes that are assumed to vote if the voters are unknown. Clients, which have no term, are left out. */
  readonly #servers: readonly string[];
  /** The last term in which each leader missed a majority for a commit. Its later commits are not reported. */
  readonly #reported: Map<History, Term> = new Map();
  /** The voters that report no state and appear in no other clock, such as servers that never started. */
  readonly #isolated: ReadonlySet<string>;
  /** The leaders whose clocks include a vote for them, which shows that their clocks record responses. */
  readonly #recordsResponses: Set<History> = new Set();

  constructor(table: EventTable, clocks: VectorClocks | null, histories: Histories, given?: readonly string[]) {
    this.#table = table;
    this.#histories = histories;
    this.#support = new VoterSupport(table, clocks, histories);
    const all = [...histories.byProcess.values()];
    const servers = all.filter(({ fields }) => fields.has('term')).map(({ process }) => process);
    this.#servers = [...new Set([...servers, ...table.truncated])];
    const isChanging = all.some(({ configurations }) => configurations.length > 1);
    this.#fixed = isChanging ? undefined : given;
    if (given !== undefined && isChanging) table.notes.add('Ignored --voters, because "voters" changes in the trace');
    const reported = table.voters.values;
    if (this.#fixed !== undefined && reported.some((voters) => String(voters) !== String(given?.toSorted()))) {
      table.notes.add('Ignored "voters", which differs from --voters');
    }
    const named = new Set(this.#fixed ?? reported.flat(2));
    const absent = [...named].filter((voter) => !table.lanes.has(voter));
    if (absent.length > 0) table.notes.add(`The trace has no events of these voters: ${listOf(absent)}`);
    const isIsolated = (voter: string): boolean =>
      clocks?.isIsolated(voter) === true && (histories.byProcess.get(voter)?.fields.size ?? 0) === 0;
    // A server that is not among the voters may be one of them under another name.
    const areNamesCertain = this.#servers.every((server) => named.has(server));
    this.#isolated = new Set(areNamesCertain ? [...named].filter(isIsolated) : []);
  }

  /** Checks a leader's first step in its term. */
  checkElection({ row, position, state: { id, term } }: Step): Finding | null {
    const leader = this.#leaderAt(row);
    if (leader === null) return null;
    const since = countWhile(leader.rows, (each) => this.#histories.terms.get(each) < term) - 1;
    const claim = { leader, position, term, since };
    const shortfall = this.#count(claim, 'it took office', (voter) => {
      const support = this.#support.voted(voter, claim);
      if (support === 'yes') this.#recordsResponses.add(leader);
      return support;
    });
    if (shortfall === null) return null;
    const message = `${labelOf(id)} leads term ${term} with the votes of ${shortfall.tally}, which is no majority (section 5.2)`;
    return { message, doubt: shortfall.doubt, ...rules.electionMajority };
  }

  /** Checks a leader's step, if it commits an entry of its own term. */
  checkCommit({ row, position, state }: Step, before: State | undefined): Finding | null {
    const { id, term } = state;
    const index = this.#committedBy(state, before);
    const leader = index === null ? null : this.#leaderAt(row);
    if (index === null || leader === null || this.#reported.get(leader) === term) return null;
    const { terms, stored } = this.#histories;
    const lacksEntry = (report: number): boolean => {
      const each = leader.rows[report] ?? row;
      return report < position && (terms.get(each) < term || stored.get(each) < index);
    };
    const since = leader.logReports[countWhile(leader.logReports, lacksEntry) - 1] ?? -1;
    const claim = { leader, position, term, since };
    const shortfall = this.#count(claim, 'it committed', (voter) => this.#support.stored(voter, claim, index));
    if (shortfall === null) return null;
    if (!shortfall.isPair) this.#reported.set(leader, term);
    const message = `${labelOf(id)} commits entry ${index} of term ${term} when it is stored by ${shortfall.tally}, which is no majority (section 5.3)`;
    // Every election needs both of two voters, so one copy is safe. Flotilla's own rule W1 relies on that.
    const ofPair = shortfall.isPair ? 'some implementations safely commit on one of two voters' : undefined;
    return { message, doubt: shortfall.doubt ?? ofPair, ...rules.commitMajority };
  }

  #committedBy({ term, commit, log }: State, before: State | undefined): Index | null {
    if (commit <= (before?.commit ?? 0)) return null;
    if (this.#table.hasOnlyLogLengths) return before?.role === 'leader' && before.term === term ? commit : null;
    const index = Math.min(log.last, this.#table.doubts.has('dummy index') ? commit - 1 : commit);
    return log.termAt(index) === term ? index : null;
  }

  #leaderAt(row: number): History | null {
    const leader = this.#histories.byProcess.get(this.#table.processAt(row));
    if (leader?.isReliable === true) return leader;
    const text = 'Majorities are not checked for a leader with unreadable fields or a decreasing term';
    this.#table.notes.add(text, this.#table.placeAt(row));
    return null;
  }

  /** Counts the support for a claim. Returns null unless the trace rules out a majority. */
  #count(claim: Claim, action: string, supportOf: (voter: History) => Support): Shortfall | null {
    const answers = new Map<string, Support>([[claim.leader.process, 'yes']]);
    const answerOf = (name: string): Support => {
      const voter = this.#histories.byProcess.get(name);
      const answer = answers.get(name) ?? (voter?.isReliable === true ? supportOf(voter) : 'unknown');
      answers.set(name, answer);
      return answer;
    };
    const known = this.#configurationsOf(claim);
    const configurations = known ?? [[this.#servers]];
    const hasQuorum = (counts: Counts): boolean =>
      configurations.some((voters) => voters.every((half) => isMajority(half, counts)));
    if (hasQuorum((name) => answerOf(name) === 'yes')) return null;
    const isRuledOut: Counts = (name) => this.#isolated.has(name) && this.#recordsResponses.has(claim.leader);
    const maySupport: Counts = (name) => answerOf(name) !== 'no' && !isRuledOut(name);
    if (hasQuorum(maySupport)) {
      const place = this.#table.placeAt(claim.leader.rows[claim.position] ?? 0);
      this.#table.notes.add(`The trace does not show that a leader waited for a majority before ${action}`, place);
      return null;
    }
    const voters = configurations.at(-1)?.find((half) => !isMajority(half, maySupport)) ?? [];
    const supporters = voters.filter(maySupport);
    const bound = supporters.some((name) => answerOf(name) === 'unknown') ? 'at most ' : '';
    const tally = `${bound}${supporters.length} of ${voters.length} voters (${listOf(supporters.map(idOf).map(labelOf)) || 'none'})`;
    const isPair = configurations.some((each) =>
      each.every((half) => half.length === 2 && half.includes(claim.leader.process)),
    );
    if (known === null)
      return { tally, isPair, doubt: 'it assumes that all servers vote. Log "voters", or pass --voters' };
    return { tally, isPair, doubt: this.#doubtAbout(claim, known, maySupport) };
  }

  /**
   * Returns every configuration that the leader had while it collected support, or null if none is known. A quorum of
   * any of them suffices, so it does not matter whether a change takes effect on append or on commit.
   */
  #configurationsOf({ leader: { configurations }, position, since }: Claim): readonly Voters[] | null {
    if (this.#fixed !== undefined) return [[this.#fixed]];
    const countUntil = (last: number): number => countWhile(configurations, (change) => change.position <= last);
    const first = Math.max(0, countUntil(Math.min(since + 1, position - 1)) - 1);
    const all = configurations.slice(first, countUntil(position)).map(({ voters }) => voters);
    return all.length === 0 ? null : all;
  }

  #doubtAbout({ leader, since, position }: Claim, known: readonly Voters[], counts: Counts): string | undefined {
    const { doubts, voters } = this.#table;
    if (doubts.has('clocks')) return 'the names in "clock" had to be matched to the processes';
    if (!(this.#fixed?.includes(leader.process) ?? leader.listsItself)) return 'the voters never include the leader';
    if (this.#fixed !== undefined) return undefined;
    if (doubts.has('voters')) return '"voters" is not always readable';
    if (voters.values.length > 1 && this.#support.skipsEvents(leader, since, position)) {
      return 'the voters may have changed in events that the leader did not log';
    }
    const mayBeJoint = ([union = [], second]: Voters): boolean =>
      second === undefined && voters.values.some(([old = []]) => isJointQuorum(union, old, counts));
    return known.some(mayBeJoint) ? '"voters" may be a joint configuration that is written as one list' : undefined;
  }
}

/** Returns whether `union` can merge `old` with new voters such that both have a majority, which `union` may lack. */
function isJointQuorum(union: readonly string[], old: readonly string[], counts: Counts): boolean {
  if (!old.every((voter) => union.includes(voter)) || !isMajority(old, counts)) return false;
  const fewestNew = union.filter((voter) => counts(voter) || !old.includes(voter));
  return fewestNew.some((voter) => !old.includes(voter)) && isMajority(fewestNew, counts);
}
