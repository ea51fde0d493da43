/**
 * Measures how far a replica has caught up with its peers, for the `loading` cause. The target is the highest commit
 * index that a connected peer announced when its link opened, so it needs no messages and does not move while others
 * write.
 */
import type { Clock } from '../clock.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { Member } from '../member/member.ts';
import type { AdmittedLink } from './group-links.ts';

/** A replica that has a state reports a catch-up only after this time. Every reconnect involves a short one. */
const reportAfterMs = 1000;

/** The share of the progress that a snapshot covers. The log entries after it fill the rest. */
const snapshotShare = 0.95;

export interface CatchUpProgressInit {
  readonly clock: Pick<Clock, 'every'>;
  readonly links: Iterable<AdmittedLink>;
  readonly member: Pick<Member<unknown, never, unknown>, 'appliedIndex' | 'loading' | 'hasQuorum' | 'refusal' | 'role'>;
  /** Returns the last log index that a member has reported, if any. */
  readonly lastIndexOf: (member: NodeId) => Index | undefined;
  /** Called when `progress` changes outside `reconcile`. */
  readonly changed: () => void;
}

interface CatchUp {
  /** The applied index at the last `reconcile`. */
  applied: Index;
  /** From 0 to 1. It never falls, even if the target rises or a snapshot transfer restarts. */
  share: number;
  isReported: boolean;
  /** The number of timer intervals since the applied index or the snapshot last advanced. */
  idleIntervals: number;
  readonly stopTimer: () => void;
}

export class CatchUpProgress {
  readonly #init: CatchUpProgressInit;
  #current: CatchUp | null = null;

  constructor(init: CatchUpProgressInit) {
    this.#init = init;
  }

  /** From 0 to 1, or null unless the replica is catching up. Steps of 0.01 limit it to 100 changes per catch-up. */
  get progress(): number | null {
    const current = this.#current;
    // Without a leader, the rest may never arrive. The missing quorum is then the cause to report.
    const isReported = current?.isReported === true && (current.idleIntervals < 3 || this.#init.member.hasQuorum);
    return isReported ? Math.floor(100 * current.share) / 100 : null;
  }

  /** Starts, advances or ends the catch-up. Called after each change of the member or its links. */
  reconcile(): void {
    const { member, links, lastIndexOf } = this.#init;
    const { appliedIndex: applied, loading } = member;
    let target = 0;
    for (const { admission } of links) {
      const announced = admission.point?.commit ?? 0;
      // A read-only peer cannot supply entries (F4).
      if (admission.kind !== 'full' || announced <= applied) continue;
      // A restarted server announces the end of its log, which a new leader may truncate.
      target = Math.max(target, Math.min(announced, lastIndexOf(admission.member) ?? announced));
    }
    // A partial snapshot remains after its sender has gone, so it counts only while someone can complete it.
    const isBehind = applied < target || (loading !== null && member.hasQuorum);
    if (!isBehind || member.refusal !== null || member.role === 'leader') {
      this.close();
      return;
    }
    const current = (this.#current ??= this.#start(applied));
    const { share } = current;
    if (loading !== null) current.share = Math.max(current.share, snapshotShare * loading);
    else if (applied > current.applied) {
      current.share += ((1 - current.share) * (applied - current.applied)) / (target - current.applied);
    }
    current.applied = applied;
    if (current.share > share) current.idleIntervals = 0;
  }

  #start(applied: Index): CatchUp {
    const { clock, changed } = this.#init;
    const stopTimer = clock.every(reportAfterMs, () => {
      started.isReported = true;
      if (++started.idleIntervals <= 3) changed();
    });
    const started = { applied, share: 0, isReported: applied === 0, idleIntervals: 0, stopTimer };
    return started;
  }

  close(): void {
    this.#current?.stopTimer();
    this.#current = null;
  }
}
