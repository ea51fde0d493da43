/**
 * Computes the configuration that results from a membership change (dissertation, chapter 4; `confchange` in
 * etcd-io/raft). The function is pure, and is called by `membership-proposals.ts`. It enforces the following:
 *
 * - A simple change adds or removes at most one voter; more require a joint configuration (M3).
 * - A joint configuration cannot be changed, only left.
 * - Adding a member as the kind that it already is, or removing a non-member, has no effect (M7).
 * - A voter demoted in a joint change keeps voting as an outgoing voter, and becomes a learner when the joint
 *   configuration is left (M6).
 * - At least one voter must remain (M7).
 * - A reader can become a voter only after an earlier change has made it a learner (M18).
 * - A ban removes the members whose ids match (M19), and every member that leaves is added to `removed` (M10).
 */
import {
  type ChangeRefusal,
  type MembershipChange,
  type MembershipStep,
  isJoint,
  isVoter,
  leftJoint,
  maxBanned,
  sorted,
  withRemovedMembers,
} from './configuration.ts';
import { type Rules, standardRules } from './safety-rules.ts';
import type { Configuration, Index, NodeId } from './types.ts';

/**
 * Returns the configuration that results from `change`, or the reason why the change is invalid.
 * @param version the index of the entry that will carry the change
 */
export function nextConfiguration(
  configuration: Configuration,
  change: MembershipChange,
  version: Index,
  rules: Pick<Rules, 'mayChangeAtOnce'> = standardRules,
): Configuration | ChangeRefusal {
  if (change.kind === 'leave-joint') return isJoint(configuration) ? leftJoint(configuration, version) : 'not-joint';
  if (isJoint(configuration)) return 'joint';
  const outgoing = change.kind === 'enter-joint' ? configuration.voters : [];
  const draft = new Draft(configuration, outgoing);
  for (const step of change.steps) {
    const refusal = draft.apply(step);
    if (refusal !== null) return refusal;
  }
  const { alteredVoters } = draft;
  if (change.kind === 'simple' && !rules.mayChangeAtOnce({ alteredVoters })) return 'needs-joint';
  const autoLeave = change.kind === 'enter-joint' && change.autoLeave;
  const next = draft.finish(version, autoLeave);
  return next.voters.length > 0 ? next : 'no-voter-left';
}

/** A mutable copy of a configuration, to which the steps of one change are applied. */
class Draft {
  readonly #before: Configuration;
  readonly #outgoing: readonly NodeId[];
  readonly #voters: Set<NodeId>;
  readonly #learners: Set<NodeId>;
  readonly #learnersNext: Set<NodeId> = new Set();
  readonly #readers: Set<NodeId>;
  readonly #banned: Set<string>;

  constructor(before: Configuration, outgoing: readonly NodeId[]) {
    const { voters, learners, readers, banned } = before;
    this.#before = before;
    this.#outgoing = outgoing;
    this.#voters = new Set(voters);
    this.#learners = new Set(learners);
    this.#readers = new Set(readers);
    this.#banned = new Set(banned);
  }

  apply(step: MembershipStep): ChangeRefusal | null {
    switch (step.kind) {
      case 'add-voter':
        return this.#addVoter(step.id);
      case 'add-learner':
        this.#addLearner(step.id);
        return null;
      case 'add-reader':
        return this.#addReader(step.id);
      case 'remove':
        this.#remove(step.id);
        return null;
      case 'ban':
        return this.#ban(step.prefix);
      case 'unban':
        this.#banned.delete(step.prefix);
        return null;
    }
  }

  #addVoter(id: NodeId): ChangeRefusal | null {
    if (this.#isReader(id)) return 'reader-is-reader';
    this.#remove(id);
    this.#voters.add(id);
    return null;
  }

  #addLearner(id: NodeId): void {
    this.#remove(id);
    if (this.#outgoing.includes(id)) this.#learnersNext.add(id);
    else this.#learners.add(id);
  }

  #addReader(id: NodeId): ChangeRefusal | null {
    if (this.#voters.has(id) || isVoter(this.#before, id)) return 'reader-is-reader';
    this.#learners.add(id);
    this.#readers.add(id);
    return null;
  }

  #ban(prefix: string): ChangeRefusal | null {
    this.#banned.add(prefix);
    if (this.#banned.size > maxBanned) return 'too-many-banned';
    for (const ids of [this.#voters, this.#learners, this.#learnersNext]) {
      for (const id of [...ids]) if (id.startsWith(prefix)) this.#remove(id);
    }
    return null;
  }

  /**
   * Returns whether `id` is read-only in the draft or was before this change. One change cannot turn a reader into a
   * voter.
   */
  #isReader(id: NodeId): boolean {
    return this.#readers.has(id) || this.#before.readers.includes(id);
  }

  #remove(id: NodeId): void {
    this.#voters.delete(id);
    this.#learners.delete(id);
    this.#learnersNext.delete(id);
    this.#readers.delete(id);
  }

  get alteredVoters(): number {
    let altered = 0;
    const { voters } = this.#before;
    for (const id of voters) if (!this.#voters.has(id)) altered++;
    for (const id of this.#voters) if (!voters.includes(id)) altered++;
    return altered;
  }

  finish(version: Index, autoLeave: boolean): Configuration {
    return withRemovedMembers(this.#before, {
      version,
      voters: sorted(this.#voters),
      outgoing: this.#outgoing,
      learners: sorted(this.#learners),
      learnersNext: sorted(this.#learnersNext),
      autoLeave,
      readers: sorted(this.#readers),
      removed: this.#before.removed,
      banned: sorted(this.#banned),
    });
  }
}
