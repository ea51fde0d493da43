/**
 * Checks elections, leadership transfers and step-downs (L5). With PreVote, a member starts a term only with the
 * pre-votes of a quorum or at its leader's request, so an isolated member's term does not grow. A leader transfers
 * leadership only to a voter that has its whole log. With CheckQuorum, a leader without responses from a quorum steps
 * down within two election timeouts.
 */
import { isVoter } from '../../../src/core/configuration.ts';
import { maxTimeoutFactor, type RaftOptions } from '../../../src/core/options.ts';
import { isPair } from '../../../src/core/two-voters.ts';
import { isQuorum } from '../../../src/core/quorum.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { NodeId } from '../../../src/core/types.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { DiskView } from '../../world/sim-disk.ts';
import type { Fail } from './violation.ts';

/** A response counts as recent for this many heartbeat intervals. The step-down deadline is extended by as much. */
const recentIntervals = 2;

/** A member that started an election, and the virtual time at which it did, in milliseconds. */
export interface Candidacy {
  readonly id: NodeId;
  readonly at: number;
}

export class LeadershipChecker {
  readonly #fail: Fail;
  readonly #options: RaftOptions;
  readonly #diskOf: (id: NodeId) => DiskView | null;
  /** The number of leaders that crashed or were removed from the voters. */
  departures = 0;
  /** All elections started so far, in order. */
  readonly candidacies: Candidacy[] = [];
  readonly #now: () => number;

  constructor(fail: Fail, options: RaftOptions, diskOf: (id: NodeId) => DiskView | null, now: () => number) {
    this.#fail = fail;
    this.#now = now;
    this.#options = options;
    this.#diskOf = diskOf;
  }

  traced(run: MemberRun, event: TraceEvent): void {
    switch (event.name) {
      case 'BecomePreCandidate':
        run.preVotes = new Set([run.id]);
        break;
      case 'ReceiveRequestPreVoteResponse': {
        const { message, state } = event;
        const isGrant = message.kind === 'RequestPreVoteResponse' && message.granted;
        if (isGrant && message.term === state.term + 1) run.preVotes.add(message.from);
        break;
      }
      case 'ReceiveTimeoutNow':
        // T1, W4: the successor may campaign later, after it has applied its log or received the last entries.
        if (event.message.term === event.state.term) run.askedToLeadIn = event.message.term;
        break;
      case 'BecomeCandidate':
        this.candidacies.push({ id: run.id, at: this.#now() });
        this.#checkCandidate(run, event);
        break;
      case 'SendTimeoutNow':
        if (event.message.kind === 'TimeoutNow' && event.message.needs === null) {
          this.#checkSuccessor(run, event.message.to);
        }
        break;
      case 'BecomeLeader':
        run.answered.clear();
        break;
      case 'ApplyConfChange':
        // The quorum has changed, so treat all its members as having just responded.
        run.answered.clear();
        if (run.leading !== null && !isVoter(event.configuration, run.id)) this.departures++;
        break;
      case 'SendHeartbeat':
        this.#checkQuorum(run);
        break;
      case 'ReceiveHeartbeatResponse':
      case 'ReceiveAppendEntriesResponse':
      case 'ReceiveInstallSnapshotResponse':
        if (event.message.term === event.state.term) run.answered.set(event.message.from, run.raft.ticks);
        break;
      default:
        break;
    }
  }

  /** Records the crash of a member, which counts as a departure if it was the leader. */
  crashed({ leading }: MemberRun): void {
    if (leading !== null) this.departures++;
  }

  #checkCandidate(run: MemberRun, { state }: TraceEvent): void {
    const { id, raft, preVotes, askedToLeadIn } = run;
    if (!this.#options.preVote || askedToLeadIn === state.term - 1) return;
    // W6: the last leader of a two-voter group may skip PreVote. `Invariants` checks that claim when it becomes leader.
    const mayLeadAlone = state.mayLeadAlone === true || this.#diskOf(id)?.hardState.mayLeadAlone === true;
    if (isPair(raft.configuration) && mayLeadAlone) return;
    if (isQuorum(raft.configuration, (voter) => preVotes.has(voter))) return;
    this.#fail('L5', `${id} begins term ${state.term} without the pre-votes of a quorum`);
  }

  #checkSuccessor({ id, raft }: MemberRun, successor: NodeId): void {
    const { configuration, lastIndex } = raft;
    const disk = this.#diskOf(successor);
    const holdsAll = disk !== null && disk.lastIndex >= lastIndex;
    if (isVoter(configuration, successor) && holdsAll) return;
    this.#fail('L5', `${id} asks ${successor} to campaign, which cannot win`);
  }

  /**
   * Measures the time without a quorum in the leader's own ticks. Heartbeat rounds are no measure of time: reads and
   * paused timers start extra ones, and the rounds of a leader without peers do not appear in the trace.
   */
  #checkQuorum(run: MemberRun): void {
    const { id, raft, answered, transferred } = run;
    const { checkQuorum, electionTicks } = this.#options;
    const { heartbeatTicks } = raft.timing;
    if (!checkQuorum) return;
    const hasQuorumWithin = (ticks: number): boolean =>
      isQuorum(raft.configuration, (voter) => {
        const last = answered.get(voter);
        if (last === undefined) answered.set(voter, raft.ticks);
        if (voter === id || last === undefined) return true;
        // E23: a transfer counts as a response, for a limited time after the last real one.
        const transfer = Math.min(transferred.get(voter) ?? 0, last + maxTimeoutFactor * electionTicks);
        return raft.ticks - Math.max(last, transfer) <= ticks;
      });
    const recentTicks = recentIntervals * heartbeatTicks;
    // E21: one response can shorten the adaptive timeout. Use the longest timeout since a quorum last responded.
    const isFresh = hasQuorumWithin(recentTicks);
    run.electionTicks = Math.max(raft.electionTicks, isFresh ? 0 : run.electionTicks);
    const maxTicks = 2 * run.electionTicks + recentTicks;
    // W1: the leader of a two-voter group needs no quorum to remain leader.
    if (isPair(raft.configuration) || hasQuorumWithin(maxTicks)) return;
    this.#fail('L5', `${id} still leads in term ${raft.term}, over ${maxTicks} ticks after a quorum last responded`);
  }
}
