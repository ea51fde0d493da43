/**
 * Proposes a change of the voters once those that would remain are responsive (V12). A frozen page counts as online for
 * an election timeout. If another voter lost its vote during that time, the group would need the frozen page for every
 * later commit, including the one that returns the vote. The autopilot, the roles and the members' requests all propose
 * through this class.
 *
 * The evidence is a heartbeat round, and belongs to one change in one term. The first attempt starts the round, and a
 * later one finds the responses. The evidence lapses when its change is no longer attempted.
 */
import { isOnlyVoter, type MembershipStep } from '../../core/configuration.ts';
import type { MembershipOptions, MembershipResult } from '../../core/membership-proposals.ts';
import { nextConfiguration } from '../../core/next-configuration.ts';
import type { NodeId } from '../../core/types.ts';
import type { PeerDeps } from '../peer-reports.ts';

type MajorityCheckInit = Omit<PeerDeps, 'transport'>;

export class MajorityCheck {
  readonly #init: MajorityCheckInit;
  /** For each waiting change, the first heartbeat round since it became due, and the tick of its last attempt. */
  readonly #waiting = new Map<string, { readonly round: number; readonly attemptedAt: number }>();

  constructor(init: MajorityCheckInit) {
    this.#init = init;
  }

  /** Whether a change awaits responses. */
  get isWaiting(): boolean {
    this.#dropLapsed();
    return this.#waiting.size > 0;
  }

  /** Like `Raft.proposeMembership`, but refuses a change of the voters with `not-caught-up` until it is confirmed. */
  propose(steps: readonly MembershipStep[], options: MembershipOptions = {}): MembershipResult {
    const { raft } = this.#init;
    const result = raft.proposeMembership(steps, { ...options, isConfirmed: this.#confirmSteps(steps) });
    if (result.accepted) this.reset();
    return result;
  }

  #confirmSteps(steps: readonly MembershipStep[]): boolean {
    const { configuration } = this.#init.raft;
    const next = nextConfiguration(configuration, { kind: 'enter-joint', steps, autoLeave: true }, 0);
    if (typeof next === 'string') return true;
    const promoted = next.voters.find((voter) => !configuration.voters.includes(voter)) ?? null;
    const keepsVoters = promoted === null && next.voters.length === configuration.voters.length;
    return keepsVoters || this.confirm(next.voters, promoted);
  }

  /**
   * Returns whether a majority of `remaining`, including `successor`, has responded since the first of these calls.
   * @param successor the member that gets a vote or the leadership; null if none does
   */
  confirm(remaining: readonly NodeId[], successor: NodeId | null): boolean {
    const { id, raft, peers } = this.#init;
    // The only voter needs nobody, also after it has promoted a second one (W1).
    if (isOnlyVoter(raft.configuration, id) || remaining.every((voter) => voter === id)) return true;
    this.#dropLapsed();
    const change = JSON.stringify([raft.term, remaining, successor]);
    const round = this.#waiting.get(change)?.round ?? raft.startHeartbeatRound();
    this.#waiting.set(change, { round, attemptedAt: raft.ticks });
    // A voter can respond and then freeze, while the change waits for another one.
    const isActive = (voter: NodeId): boolean =>
      peers.isConnected(voter) && raft.progressOf(voter)?.recentlyActive === true;
    const hasResponded = (voter: NodeId): boolean =>
      voter === id || (isActive(voter) && raft.acknowledgedRound(voter) >= round);
    if (successor !== null && !hasResponded(successor)) return false;
    return 2 * remaining.filter(hasResponded).length > remaining.length;
  }

  /** A member repeats its request within an election timeout and a round trip. */
  #dropLapsed(): void {
    const { ticks, baselineTicks } = this.#init.raft;
    for (const [change, { attemptedAt }] of this.#waiting) {
      if (ticks - attemptedAt > 2 * baselineTicks) this.#waiting.delete(change);
    }
  }

  /** Discards the evidence, because a change has been proposed or none is due any more. */
  reset(): void {
    this.#waiting.clear();
  }
}
