/**
 * Checks each voter change that a leader's autopilot proposes (V1 to V5, V9, V10) against the leader's connections and
 * replication progress at that moment, and each one that a member has requested (V12).
 */
import { neededToCommit } from '../../../src/core/two-voters.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { accessChangeReason } from '../../../src/features/access-control/member/role-membership-policy.ts';
import { hostOf } from '../../../src/ids.ts';
import { requestedChangeReason } from '../../../src/member/membership/membership-service.ts';
import { type DemotionReason, explainDecision } from '../../../src/member/membership/voter-decision.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { Fail } from './violation.ts';

export class VotersChecker {
  readonly #fail: Fail;
  readonly #minVoters: number;
  /** The number of voter changes that autopilots have proposed. */
  changes = 0;
  /** The members that have resigned at some time. */
  readonly resigned: Set<NodeId> = new Set();

  constructor(fail: Fail, minVoters = 0) {
    this.#minVoters = minVoters;
    this.#fail = fail;
  }

  traced({ id, raft, home }: MemberRun, event: TraceEvent): void {
    if (event.name !== 'ChangeConf' || event.reason === undefined || event.change.kind === 'leave-joint') return;
    const isRequested = event.reason === requestedChangeReason;
    if (!isRequested) this.changes++;
    const [step, successor] = event.change.steps;
    if (step === undefined || 'prefix' in step) return;
    const { voters } = raft.configuration;
    const others = voters.filter((voter) => voter !== step.id);
    const isPromotion = step.kind === 'add-voter';
    const next = isPromotion ? [...others, step.id] : others;
    if (successor?.kind === 'add-voter') next.push(successor.id);
    const isLive = (voter: NodeId): boolean => voter === id || home.linked.has(voter);
    if (isRequested) {
      const responds = (voter: NodeId): boolean =>
        voter === id || (isLive(voter) && raft.progressOf(voter)?.recentlyActive === true);
      const isChecked = next.length !== voters.length && voters.length > 1;
      if (isChecked && 2 * next.filter(responds).length <= next.length) {
        this.#fail('V12', `${id} leaves the voters ${next.join(' ')}, of whom no majority responds`);
      }
      return;
    }
    const isDemotedAs = (reason: DemotionReason): boolean =>
      event.reason ===
      explainDecision(
        successor?.kind === 'add-voter'
          ? { kind: 'replace', id: step.id, successor: successor.id, reason }
          : { kind: 'demote', id: step.id, reason },
      );
    // A voter that signs out never returns, so it loses its vote even if it leads, or if few voters remain.
    if (isDemotedAs('resigned')) {
      if (!this.resigned.has(step.id)) this.#fail('V10', `${step.id} has not resigned: ${event.reason}`);
      if (!others.some(isLive)) this.#fail('V10', `${id} leaves no voter online: ${event.reason}`);
      return;
    }
    // A leader may demote itself if its user has lost write permission.
    const isDueToAccessChange = event.reason === accessChangeReason;
    if (!next.includes(id) && !isDueToAccessChange)
      this.#fail('V1', `${id} demotes itself while it is the leader: ${event.reason}`);
    for (const some of [voters, next]) {
      const live = some.filter(isLive).length;
      if (live >= neededToCommit(some.length)) continue;
      this.#fail('V2', `${id} is linked to ${live} of the voters ${some.join(' ')}: ${event.reason}`);
    }
    if (isPromotion && voters.length % 2 === 1 && !voters.every(isLive)) {
      this.#fail('V2', `${id} adds a voter before it demotes an offline voter: ${event.reason}`);
    }
    const isRevoked = (voter: NodeId): boolean => home.table?.writerOf(hostOf(voter)) === null;
    if (next.length < Math.min(this.#minVoters, voters.length) && !voters.some(isRevoked)) {
      this.#fail('V9', `${id} lowers the number of voters below ${this.#minVoters}: ${event.reason}`);
    }
    const progress = raft.progressOf(step.id);
    if (isDemotedAs('vanished') && isLive(step.id) && progress?.state === 'snapshot') {
      this.#fail('V4', `${step.id} is being sent a snapshot: ${event.reason}`);
    }
  }
}
