/**
 * Passes the changes that members request, or that roles require, through the autopilot's `MajorityCheck` (V12).
 * Several can wait at once, and for long. The first attempt of each starts a heartbeat round, and a later one finds the
 * responses. That evidence lapses when its change is not attempted any more.
 */
import { isOnlyVoter, type MembershipStep } from '../../core/configuration.ts';
import type { MembershipOptions, MembershipResult } from '../../core/membership-proposals.ts';
import { nextConfiguration } from '../../core/next-configuration.ts';
import type { Index } from '../../core/types.ts';
import { MajorityCheck, type MajorityCheckInit } from './majority-check.ts';

interface WaitingChange {
  readonly check: MajorityCheck;
  /** The applied index at its first attempt. */
  readonly dueAt: Index;
  /** The tick of its last attempt. */
  readonly attemptedAt: number;
}

export class ConfirmedChanges {
  readonly #init: MajorityCheckInit;
  /** By the voters that each change leaves. */
  readonly #waiting = new Map<string, WaitingChange>();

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
    const result = this.#init.raft.proposeMembership(steps, { ...options, isConfirmed: this.#confirm(steps) });
    if (result.accepted) this.#waiting.clear();
    return result;
  }

  #confirm(steps: readonly MembershipStep[]): boolean {
    const { id, raft } = this.#init;
    const { configuration } = raft;
    const next = nextConfiguration(configuration, { kind: 'enter-joint', steps, autoLeave: true }, 0);
    if (typeof next === 'string' || isOnlyVoter(configuration, id)) return true;
    const promoted = next.voters.find((voter) => !configuration.voters.includes(voter)) ?? null;
    if (promoted === null && next.voters.length === configuration.voters.length) return true;
    this.#dropLapsed();
    const key = JSON.stringify(next.voters);
    const { check = new MajorityCheck(this.#init), dueAt = raft.appliedIndex } = this.#waiting.get(key) ?? {};
    this.#waiting.set(key, { check, dueAt, attemptedAt: raft.ticks });
    // A voter can respond and then freeze, while the change waits for another. One with a stuck disk responds too.
    return check.confirm(next.voters, promoted, (voter) => {
      const progress = raft.progressOf(voter);
      return progress?.recentlyActive === true && progress.match >= dueAt;
    });
  }

  /** A member repeats its request within an election timeout and a round trip. */
  #dropLapsed(): void {
    const { ticks, baselineTicks } = this.#init.raft;
    for (const [key, { attemptedAt }] of this.#waiting) {
      if (ticks - attemptedAt > 2 * baselineTicks) this.#waiting.delete(key);
    }
  }
}
