/**
 * Makes peers repeat their admission check when this browser may have been removed without being notified. A peer
 * checks our admission token only when it receives a hello, and only that check yields a denial that stops our member.
 * Two orders of events would otherwise leave the member without a leader and without a reason:
 *
 * - The peer accepts our hello, and applies our removal before the link is open. It then refuses this link and each
 *   retry with `no-secret`. That refusal proves no removal, because the peer's table may be stale.
 * - The denial arrives while our member still has a leader, and is ignored because the log is authoritative. That
 *   leader may be lost before it has sent the removal.
 */
import { type HostId, hostOf } from '../../ids.ts';
import { Backoff } from '../../retry.ts';
import type { AdmissionDenial, RefusalNotice } from '../../transport/transport.ts';
import type { ChangeSignal } from './change-signal.ts';

/** The pause after a reconnect. It doubles, so that a peer that keeps refusing us cannot disrupt an election. */
const firstPauseMs = 1000;
const longestPauseMs = 30_000;

/** The part of `ReplicaView` that the recheck uses. */
interface RecheckedReplica {
  readonly device: HostId;
  readonly changes: ChangeSignal;
  readonly member: { readonly hasQuorum: boolean };
}

export class AdmissionRecheck {
  readonly #replica: RecheckedReplica;
  /** The hosts that have refused a link since the last reconnect, and have not connected since. */
  readonly #refusedBy = new Set<HostId>();
  #hasIgnoredDenial = false;

  constructor(replica: RecheckedReplica) {
    this.#replica = replica;
  }

  /** Records a refusal, if it comes from another browser that we have admitted with full access. */
  refused({ by, reason, peer, admission }: RefusalNotice): void {
    if (by !== 'them' || reason !== 'no-secret' || peer === null || admission?.kind !== 'full') return;
    if (hostOf(admission.member) === this.#replica.device) return;
    this.#refusedBy.add(peer);
    this.#replica.changes.notify();
  }

  denied({ reason }: AdmissionDenial): void {
    this.#hasIgnoredDenial ||= reason === 'removed-incarnation' && this.#replica.member.hasQuorum;
  }

  connected(peer: HostId): void {
    this.#refusedBy.delete(peer);
  }

  /**
   * Runs until the group is closed. Reconnects only without a leader, because a leader reports a removal in the log.
   * @param reconnect reconnects to all peers, which sends each of them a hello
   */
  async run(reconnect: () => void): Promise<void> {
    const { changes } = this.#replica;
    const isDue = (): boolean =>
      (this.#refusedBy.size > 0 || this.#hasIgnoredDenial) && !this.#replica.member.hasQuorum;
    for (const pauseMs of new Backoff(firstPauseMs, longestPauseMs)) {
      await changes.until(isDue);
      if (changes.isClosed) return;
      this.#refusedBy.clear();
      this.#hasIgnoredDenial = false;
      reconnect();
      await changes.pause(pauseMs);
    }
  }
}
