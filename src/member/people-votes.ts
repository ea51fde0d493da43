/**
 * In a group with people its members follow them: who was removed leaves the configuration, and readers do not vote.
 * The leader's autopilot asks for that first. Only groups whose machine has `may` load this file.
 */
import { isVoter, membersOf, type MemberStep } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { Configuration, Index, NodeId } from '../core/types.ts';
import { hostOf } from '../ids.ts';
import type { PeopleTable } from '../people/table.ts';
import type { KnownMember } from './voter-policy.ts';

interface PeopleVotesInit {
  readonly raft: Pick<Raft, 'configuration' | 'appliedIndex' | 'role' | 'progressOf' | 'proposeMembership'>;
  readonly people: PeopleTable;
  /** What the leader knows of each member; null when it cannot tell. */
  readonly look: () => readonly KnownMember[] | null;
}

export class PeopleVotes {
  readonly #init: PeopleVotesInit;
  /** The applied index at which the leader found that a vote has to be taken; null when none has. */
  #dueAt: Index | null = null;

  constructor(init: PeopleVotesInit) {
    this.#init = init;
  }

  /** Proposes what the people of the group ask of its members. Returns whether a change is on its way. */
  follow(): boolean {
    const { raft, people, look } = this.#init;
    const { configuration, appliedIndex, role } = raft;
    if (role !== 'leader') this.#dueAt = null;
    // Who is in the configuration was let in by an entry before it.
    if (!people.hasBegun || role !== 'leader' || appliedIndex < configuration.version) return false;
    const steps = membersOf(configuration).flatMap((id) => stepFor(configuration, people, id) ?? []);
    const ofVoters = steps.filter(({ id }) => isVoter(configuration, id));
    const others = steps.filter((step) => !ofVoters.includes(step));
    const next = others.length > 0 ? others : this.#nextOfVoters(ofVoters);
    if (next.length === 0) return false;
    const result = raft.proposeMembership(next, { reason: 'the people of the group have changed' });
    if (result.accepted || result.reason !== 'no-voter-left') return result.accepted;
    const heir = look()?.find(
      ({ isVoter: votes, mayVote, presence, isCaughtUp }) =>
        !votes && mayVote && presence.kind === 'here' && isCaughtUp,
    );
    return heir !== undefined && raft.proposeMembership([{ kind: 'add-voter', id: heir.id }]).accepted;
  }

  /**
   * Takes one vote at a time, and only if a majority of the remaining voters is responsive: otherwise the group would
   * stall. A voter proves that by acknowledging the entry that made the change due. One that has vanished never does,
   * and the voter policy demotes it first.
   */
  #nextOfVoters(steps: readonly MemberStep[]): readonly MemberStep[] {
    const { raft, look } = this.#init;
    const dueAt = steps.length === 0 ? null : (this.#dueAt ?? raft.appliedIndex);
    this.#dueAt = dueAt;
    if (dueAt === null) return [];
    const isResponsive = ({ id, isLeader, presence }: KnownMember): boolean =>
      isLeader || (presence.kind === 'here' && (raft.progressOf(id)?.match ?? 0) >= dueAt);
    const voters = (look() ?? []).filter((member) => raft.configuration.voters.includes(member.id));
    const step = steps.find(({ id }) => {
      const left = voters.filter((voter) => voter.id !== id);
      return left.length === 0 || 2 * left.filter(isResponsive).length > left.length;
    });
    return step === undefined ? [] : [step];
  }
}

/** What the role of a member asks of its place; null when it has that place. */
function stepFor(configuration: Configuration, people: PeopleTable, id: NodeId): MemberStep | null {
  const author = people.authorOf(hostOf(id));
  if (author === null) return people.wasRemoved(hostOf(id)) ? { kind: 'remove', id } : null;
  const isReader = configuration.readers.includes(id);
  if (isReader === (author.role === 'reader')) return null;
  // A voter becomes a learner first.
  return { kind: isReader || isVoter(configuration, id) ? 'add-learner' : 'add-reader', id };
}
