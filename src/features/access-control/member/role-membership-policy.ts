/**
 * Aligns the Raft configuration with the access-control table: removes the members of removed devices, demotes the
 * members of readers, and makes those of former readers learners. The autopilot gives these changes priority over its
 * voter policy.
 */
import { isVoter, membersOf, type MemberStep, votersOf } from '../../../core/configuration.ts';
import type { Raft } from '../../../core/raft.ts';
import type { Configuration, NodeId } from '../../../core/types.ts';
import { hostOf } from '../../../ids.ts';
import type { AccessTable } from '../table/access-table.ts';
import type { ConfirmedChanges } from '../../../member/membership/confirmed-changes.ts';
import type { MemberFacts } from '../../../member/membership/member-facts.ts';
import type { MembershipPolicy } from '../../../member/member-policy.ts';
import { type LeaderLog, UnappliedOperations } from './unapplied-operations.ts';

/** The reason that is traced with each change. The simulator recognizes these changes by it. */
export const accessChangeReason = 'a user was removed or changed role';

interface RoleMembershipPolicyInit {
  readonly raft: LeaderLog & Pick<Raft, 'configuration' | 'role'>;
  readonly table: AccessTable;
}

type SampleMembers = () => readonly MemberFacts[] | null;
type Check = Pick<ConfirmedChanges, 'propose'>;

export class RoleMembershipPolicy implements MembershipPolicy {
  readonly #init: RoleMembershipPolicyInit;
  readonly #unapplied: UnappliedOperations;

  constructor(init: RoleMembershipPolicyInit) {
    this.#init = init;
    this.#unapplied = new UnappliedOperations(init.raft);
  }

  mayVote(id: NodeId): boolean {
    const { table } = this.#init;
    if (!table.isEnabled) return true;
    return !table.wasRemoved(hostOf(id)) && table.authorOf(hostOf(id))?.role !== 'reader';
  }

  /**
   * Requires the `manage` permission (P4), because an editor could otherwise remove an owner's members. With accounts,
   * only the backend may (P24).
   */
  mayManage(id: NodeId): boolean {
    const { table } = this.#init;
    if (!table.isEnabled) return true;
    if (table.backend !== null) return table.authorOf(hostOf(id))?.id === table.backend;
    return table.rules.hasRight({ role: table.authorOf(hostOf(id))?.role ?? null, right: 'manage' });
  }

  get hasRemovedVoter(): boolean {
    const { raft, table } = this.#init;
    return votersOf(raft.configuration).some((id) => table.wasRemoved(hostOf(id)));
  }

  get hasUnappliedOperation(): boolean {
    return this.#unapplied.exist;
  }

  /** Proposes the next membership change that users' roles require. Returns whether a change was proposed. */
  reconcile(sampleMembers: SampleMembers, check: Check): boolean {
    const { raft, table } = this.#init;
    const { configuration, appliedIndex, role } = raft;
    // Wait until the table is as new as the configuration: every member was admitted by an earlier entry.
    if (!table.isEnabled || role !== 'leader' || appliedIndex < configuration.version) return false;
    const steps = membersOf(configuration).flatMap((id) => stepFor(configuration, table, id) ?? []);
    const ofLearners = steps.filter(({ id }) => !isVoter(configuration, id));
    if (ofLearners.length > 0) return check.propose(ofLearners, { reason: accessChangeReason }).accepted;
    // One vote at a time. If a silent voter prevents every step, the voter policy demotes it first.
    return steps.some((step) => takeVote(step, sampleMembers, check));
  }
}

/** Proposes a step that takes away a vote or, if that is the last one, the promotion of a successor. */
function takeVote(step: MemberStep, sampleMembers: SampleMembers, check: Check): boolean {
  const result = check.propose([step], { reason: accessChangeReason });
  if (result.accepted || result.reason !== 'no-voter-left') return result.accepted;
  const successor = sampleMembers()?.find(
    ({ isVoter: votes, mayVote, liveness, isCaughtUp }) => !votes && mayVote && liveness.kind === 'here' && isCaughtUp,
  );
  return successor !== undefined && check.propose([{ kind: 'add-voter', id: successor.id }]).accepted;
}

/**
 * Returns the membership step that the role of a member's user requires. Returns null if the configuration already
 * matches, or the table lists the member's device neither as present nor as removed.
 */
function stepFor(configuration: Configuration, table: AccessTable, id: NodeId): MemberStep | null {
  const author = table.authorOf(hostOf(id));
  if (author === null) return table.wasRemoved(hostOf(id)) ? { kind: 'remove', id } : null;
  const isReader = configuration.readers.includes(id);
  if (isReader === (author.role === 'reader')) return null;
  // A voter is demoted to learner first, and becomes a reader in a later step.
  return { kind: isReader || isVoter(configuration, id) ? 'add-learner' : 'add-reader', id };
}
