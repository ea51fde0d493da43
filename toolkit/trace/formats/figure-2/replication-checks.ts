/** Checks one server's transitions against figure 2's rules on its log and commit index, for `rule-notes.ts`. */
import type { Index, Term } from '../../../../src/core/types.ts';
import { keptUpTo } from '../../log-safety.ts';
import type { ReportedLog } from '../states.ts';
import type { Evidence, KnownState } from './evidence.ts';
import type { Report } from './noted-rules.ts';
import { nameOf, type Transition } from './transitions.ts';

/** Returns whether a log has neither this entry nor a snapshot that may contain it. */
const lacks = (log: ReportedLog | undefined, index: Index, term: Term | undefined): boolean =>
  log !== undefined && term !== undefined && index > log.start && log.termAt(index) !== term;

export class ReplicationChecks {
  readonly #evidence: Evidence;
  readonly #report: Report;
  /** Undefined if the voters are unknown, or change. */
  readonly #voters: readonly string[] | undefined;
  /** A commit index beyond the log, until the log's next change shows whether a snapshot was being installed. */
  #excess: { readonly state: KnownState; readonly commit: Index; readonly last: Index } | undefined;
  /** The last entry that the server acknowledged, while it has it. */
  #acknowledged: { readonly index: Index; readonly term: Term; hasRestarted: boolean } | undefined;

  constructor(evidence: Evidence, report: Report, voters: readonly string[] | undefined) {
    this.#evidence = evidence;
    this.#report = report;
    this.#voters = voters;
  }

  check(transition: Transition): void {
    const { before, after, isSettled } = transition;
    const { log } = after;
    this.#checkPersistence(transition);
    if (log === undefined) return;
    this.#checkCommitBound(transition, log);
    if (!isSettled || after.term === 0) return;
    this.#checkEntryTerm(transition, log);
    if (after.role === 'follower') this.#checkFollowerCommit(transition, log);
    // Only a log that was reported again is read again, which keeps the cost linear.
    if (after.role === 'leader' || before?.logRow === after.logRow) return;
    const kept = before?.log === undefined ? log.start : keptUpTo(log, before.log);
    this.#checkDeletion(transition, log, kept);
    if (kept === log.last) return;
    this.#checkPlacement(transition, log, kept);
    this.#checkSender(transition, log);
  }

  /** Reports what was waiting for an explanation. It must be called after the last transition. */
  flush(): void {
    if (this.#excess === undefined) return;
    const { state, commit, last } = this.#excess;
    this.#excess = undefined;
    const end = last === 0 ? 'is empty' : `ends at index ${last}`;
    this.#report(
      'commit-within-log',
      state.row,
      `${nameOf(state.process)} commits index ${commit}, but its log ${end}`,
    );
  }

  #checkCommitBound({ before, after, isSettled }: Transition, { start, last }: ReportedLog): void {
    if (this.#excess !== undefined && start >= this.#excess.commit) this.#excess = undefined;
    if (this.#excess?.last !== last) this.flush();
    const { commit = 0 } = after;
    // A state that lasts until an election timeout is not the middle of a handler either.
    const hasLasted = isSettled || (before?.role === 'follower' && after.role === 'candidate');
    if (hasLasted && commit > last) this.#excess ??= { state: after, commit, last };
  }

  #checkEntryTerm({ before, after }: Transition, log: ReportedLog): void {
    const { row, process, term, role, lastTerm = term } = after;
    if (lastTerm === term) return;
    const entry = `entry ${log.last} of term ${lastTerm}`;
    const leadsOn = role === 'leader' && before?.role === role && before.term === term;
    if (leadsOn && log.last > (before.log?.last ?? log.last)) {
      this.#report('append-own-term', row, `${nameOf(process)} appends ${entry} while it leads term ${term}`);
    } else if (lastTerm > term && role !== 'leader') {
      this.#report('adopt-term', row, `${nameOf(process)} stores ${entry}, but remains in term ${term}`);
    }
  }

  #checkDeletion({ before, after: { row, process, term }, sender }: Transition, log: ReportedLog, kept: Index): void {
    // A snapshot may replace the whole log.
    if (before?.log?.start !== log.start || kept >= before.log.last) return;
    // These deletions violate `log-truncation`.
    if (kept < (before.commit ?? 0) || before.lastTerm === term) return;
    if (sender?.role !== 'leader' || sender.term !== term) return;
    if (sender.log?.termAt(kept + 1) !== before.log.termAt(kept + 1)) return;
    const deletes = `${nameOf(process)} deletes entry ${kept + 1}`;
    this.#report('keep-matching-entries', row, `${deletes}, which its leader ${nameOf(sender.process)} has too`);
  }

  /** Checks that new entries are where the leader that created them has them. */
  #checkPlacement({ after: { row, process }, sender, horizon }: Transition, log: ReportedLog, kept: Index): void {
    const report = (index: Index, leader: KnownState): void => {
      const stores = `${nameOf(process)} stores an entry of term ${leader.term} at index ${index}`;
      this.#report('consistency-check', row, `${stores}, where that term’s leader ${nameOf(leader.process)} has none`);
    };
    // The first entry after a snapshot may be a dummy.
    for (let index = Math.max(kept, log.start === 0 ? 0 : log.start + 1) + 1; index <= log.last; index++) {
      const term = log.termAt(index) ?? 0;
      const leader = term === log.termAt(index - 1) ? undefined : this.#evidence.leaderOf(term);
      if (leader !== undefined && (leader.log?.termAt(index) ?? term) < term) report(index, leader);
    }
    if (sender?.role !== 'leader' || log.termAt(log.last) !== sender.term) return;
    const latest = this.#leaderKnownTo(horizon, sender);
    if (lacks(latest?.log, log.last, sender.term)) report(log.last, sender);
  }

  #checkSender({ before, after, sender, horizon }: Transition, log: ReportedLog): void {
    const { row, process, term, lastTerm, commit = 0 } = after;
    if (sender?.role !== 'leader' || sender.term >= term || sender.log?.termAt(log.last) !== lastTerm) return;
    // A message that arrived before the term changed may be written late.
    if (before?.log === undefined || before.term !== term || this.#evidence.follows(before.row, sender.row)) return;
    // Committed entries may come from any server (rule F1).
    if (log.last <= commit || lastTerm === undefined) return;
    const isForeign = lacks(this.#evidence.leaderOf(term)?.log, log.last, lastTerm);
    if (!isForeign && !this.#evidence.precedesLeader(horizon, term)) return;
    const takes = `${nameOf(process)} is in term ${term}, but takes entry ${log.last} from ${nameOf(sender.process)}`;
    this.#report('reject-stale-leader', row, `${takes}, the leader of term ${sender.term}`);
  }

  /** A follower that knows of a majority may safely commit before its leader, as Flotilla's do. */
  #checkFollowerCommit({ before, after, sender, horizon }: Transition, log: ReportedLog): void {
    const { row, process, term, commit = 0 } = after;
    const voters = this.#voters;
    if (commit === before?.commit || log.termAt(commit) !== term) return;
    if (sender?.role !== 'leader' || sender.term !== term || voters?.includes(sender.process) !== true) return;
    if (commit <= (this.#leaderKnownTo(horizon, sender)?.commit ?? commit)) return;
    const without = voters.filter((voter) => {
      const latest = this.#evidence.latestKnownTo(horizon, voter);
      return latest !== undefined && latest.term <= term && lacks(latest.log, commit, term);
    });
    if (2 * without.length < voters.length || voters.length <= 2) return;
    const commits = `${nameOf(process)} commits entry ${commit} before its leader ${nameOf(sender.process)}`;
    this.#report('follower-commit', row, `${commits}, and cannot know that a majority stores it`);
  }

  /** Returns the latest state of a term's only leader that can have reached `row`, if it still led then. */
  #leaderKnownTo(row: number, { process, term }: KnownState): KnownState | undefined {
    const latest = this.#evidence.latestKnownTo(row, process);
    const leadsOn = latest?.role === 'leader' && latest.term === term;
    return leadsOn && this.#evidence.leaderOf(term) !== undefined ? latest : undefined;
  }

  #checkPersistence({ before, after, isSettled, interruption, sender }: Transition): void {
    const evidence = this.#evidence;
    const { row, process, term, log, lastTerm } = after;
    if (interruption === 'gap' || log === undefined) this.#acknowledged = undefined;
    if (log === undefined) return;
    const entry = this.#acknowledged;
    if (entry !== undefined) {
      entry.hasRestarted ||= interruption === 'restart';
      if (!lacks(log, entry.index, entry.term)) entry.hasRestarted = false;
      else {
        // A server may log its start before it loads its log, and a new leader may truncate the log.
        const mayBeTruncated = !entry.hasRestarted || (evidence.isReceipt(row) && term !== entry.term);
        if (isSettled || mayBeTruncated) this.#acknowledged = undefined;
        const restarts = `${nameOf(process)} restarts without entry ${entry.index}, which it had acknowledged`;
        if (isSettled && !mayBeTruncated) this.#report('persist-log', row, restarts);
      }
    }
    // Only an event that receives, stores and responds is an acknowledgement. A later message may overtake the write.
    const isStored = evidence.isReceipt(row) && lastTerm !== undefined && lacks(before?.log, log.last, lastTerm);
    if (!isStored || sender?.role !== 'leader' || sender.term !== term) return;
    if (evidence.stateAt(evidence.receiverOf(row))?.process !== sender.process) return;
    this.#acknowledged = { index: log.last, term: lastTerm, hasRestarted: false };
  }
}
