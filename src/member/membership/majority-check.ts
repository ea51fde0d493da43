/**
 * Confirms that the voters that would remain after a change are responsive now (V12). A frozen page counts as online
 * for an election timeout. If the autopilot demoted a reloading voter during that time, the group would need the frozen
 * page for every later commit, including the one that returns the vote.
 *
 * The evidence belongs to one change in one term. Asking about any other change starts a new heartbeat round.
 */
import { isOnlyVoter } from '../../core/configuration.ts';
import type { NodeId } from '../../core/types.ts';
import type { PeerDeps } from '../peer-reports.ts';

export type MajorityCheckInit = Omit<PeerDeps, 'transport'>;

export class MajorityCheck {
  readonly #init: MajorityCheckInit;
  /** The change that is being confirmed, and the first heartbeat round that was sent after it became due. */
  #current: { readonly change: string; readonly round: number } | null = null;

  constructor(init: MajorityCheckInit) {
    this.#init = init;
  }

  /**
   * Returns whether a majority of `remaining`, including `successor`, has responded since the first of these calls.
   * @param successor the member that gets a vote or the leadership; null if none does
   * @param counts excludes voters whose response proves too little
   */
  confirm(remaining: readonly NodeId[], successor: NodeId | null, counts?: (voter: NodeId) => boolean): boolean {
    const { id, raft, peers } = this.#init;
    // The only voter needs nobody, also after it has promoted a second one (W1).
    if (isOnlyVoter(raft.configuration, id) || remaining.every((voter) => voter === id)) return true;
    const change = JSON.stringify([raft.term, remaining, successor]);
    if (this.#current?.change !== change) this.#current = { change, round: raft.startHeartbeatRound() };
    const { round } = this.#current;
    const hasResponded = (voter: NodeId): boolean =>
      voter === id || (peers.isConnected(voter) && raft.acknowledgedRound(voter) >= round && counts?.(voter) !== false);
    if (successor !== null && !hasResponded(successor)) return false;
    return 2 * remaining.filter(hasResponded).length > remaining.length;
  }

  /** Discards the evidence, because its change has been proposed or is not due any more. */
  reset(): void {
    this.#current = null;
  }
}
