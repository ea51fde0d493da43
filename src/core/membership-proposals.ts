/**
 * Validates and proposes membership changes on the leader (dissertation, chapter 4). `next-configuration.ts` computes
 * the new configuration, and `joint-consensus.ts` applies it.
 */
import { type ChangeRefusal, type MembershipChange, type MembershipStep, isBanned, isVoter } from './configuration.ts';
import { appendChange, isChangeFree, mayChange } from './joint-consensus.ts';
import { nextConfiguration } from './next-configuration.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';
import { decidesAlone } from './two-voters.ts';
import type { Configuration, Index } from './types.ts';

/**
 * How a membership change is carried out. `auto` uses joint consensus only if more than one voter changes, and `joint`
 * always uses it; both leave the joint configuration automatically. `joint-explicit` waits for `leaveJoint`.
 */
export type Transition = 'auto' | 'joint' | 'joint-explicit';

/** Options of `Raft.proposeMembership`. */
export interface MembershipOptions {
  /** Whether and how to use joint consensus. Default: `auto`. */
  readonly transition?: Transition;
  /**
   * Compare-and-set: refuses the change unless the current configuration has this version (M9). Default: null, which
   * accepts any version.
   */
  readonly ifVersion?: Index | null;
  /** A human-readable reason for the change, recorded in the trace. */
  readonly reason?: string | undefined;
  /**
   * Whether the `remove` steps evict absent learners to free their slots. Unlike a removed member, an evicted learner
   * may be added again under the same id (M23).
   * @internal
   */
  readonly isEviction?: boolean;
  /**
   * False refuses an otherwise valid change with `not-caught-up`, because its voters have yet to respond (V12).
   * @internal
   */
  readonly isConfirmed?: boolean;
}

export type MembershipRefusal =
  | ChangeRefusal
  /** This replica is not the leader. */
  | 'not-leader'
  | 'transferring'
  /** No entry of the leader's term is committed yet (M2). */
  | 'no-commit-in-term'
  /**
   * The log holds a change that is not applied yet, or a new leader has not yet applied the entries of earlier terms,
   * which might include one (M1).
   */
  | 'pending-change'
  /** The current configuration does not have the version given in `ifVersion` (M9). */
  | 'version-mismatch'
  /** An id to be added was removed before, or is banned (M10, M19). */
  | 'excluded'
  /** A learner to be promoted has not caught up (M14). */
  | 'not-caught-up';

/** The immediate result of proposing a membership change. Accepted means appended to the log, not committed. */
export type MembershipResult =
  | { readonly accepted: true; readonly index: Index }
  | { readonly accepted: false; readonly reason: MembershipRefusal };

export function proposeMembership(
  replica: RaftState,
  steps: readonly MembershipStep[],
  { transition = 'auto', ...options }: MembershipOptions,
): MembershipResult {
  const change = changeFor(replica, steps, transition);
  return propose(replica, change, steps, options);
}

export function leaveJoint(replica: RaftState, ifVersion: Index | null): MembershipResult {
  return propose(replica, { kind: 'leave-joint' }, [], { ifVersion });
}

function changeFor(replica: RaftState, steps: readonly MembershipStep[], transition: Transition): MembershipChange {
  if (transition !== 'auto') return { kind: 'enter-joint', steps, autoLeave: transition === 'joint' };
  const simple = { kind: 'simple', steps } as const;
  const isEnough = nextConfiguration(replica.configuration, simple, 0, replica.untracedRules) !== 'needs-joint';
  return isEnough ? simple : { kind: 'enter-joint', steps, autoLeave: true };
}

function propose(
  replica: RaftState,
  change: MembershipChange,
  steps: readonly MembershipStep[],
  { ifVersion: expected = null, reason, isEviction = false, isConfirmed = true }: MembershipOptions,
): MembershipResult {
  const { role, configuration, log, rules } = replica;
  if (role.name !== 'leader') return { accepted: false, reason: 'not-leader' };
  if (role.transfer !== null || role.leavingTicks !== null) return { accepted: false, reason: 'transferring' };
  if (!rules.isExpectedVersion({ expected, version: configuration.version })) {
    return { accepted: false, reason: 'version-mismatch' };
  }
  if (!mayChange(replica)) return { accepted: false, reason: 'no-commit-in-term' };
  if (!isChangeFree(replica, role)) return { accepted: false, reason: 'pending-change' };
  const next = nextConfiguration(configuration, change, log.lastIndex + 1, rules);
  if (typeof next === 'string') return { accepted: false, reason: next };
  // W2: a leader that is acting alone cannot remove or demote itself. The unresponsive other voter would have to store
  // the change first.
  if (decidesAlone(replica, role) && !isVoter(next, replica.id)) return { accepted: false, reason: 'no-voter-left' };
  if (!steps.every((step) => mayAdd(replica, next, step))) return { accepted: false, reason: 'excluded' };
  const isReady = isConfirmed && steps.every((step) => mayPromote(replica, role, step));
  if (!isReady) return { accepted: false, reason: 'not-caught-up' };
  const removed = isEviction ? configuration.removed : next.removed;
  return { accepted: true, index: appendChange(replica, role, change, { ...next, removed }, reason) };
}

/**
 * Returns false if the step adds an id that was removed (M10) or is banned (M19), including by a ban in the same
 * change.
 */
function mayAdd({ rules, configuration }: RaftState, next: Configuration, step: MembershipStep): boolean {
  if ('prefix' in step || step.kind === 'remove') return true;
  return rules.mayComeIn({ wasRemoved: configuration.removed.includes(step.id), isBanned: isBanned(next, step.id) });
}

/**
 * Returns false if the step promotes a learner that has not caught up (M14). Adding a new member directly as a voter is
 * not checked.
 */
function mayPromote({ rules, configuration }: RaftState, { progress }: Leader, step: MembershipStep): boolean {
  if (step.kind !== 'add-voter') return true;
  const isLearner = configuration.learners.includes(step.id);
  return rules.mayPromote({ isLearner, isCaughtUp: progress.get(step.id)?.catchUp?.isCaughtUp === true });
}
