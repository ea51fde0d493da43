/**
 * Checks S19: exclusions from a configuration are permanent. In every later configuration, removed members stay
 * recorded and do not return, banned hosts are absent, and readers do not vote.
 */
import { exclusionOf, isBanned, isMember, isVoter, maxRemoved, membersOf } from '../../../src/core/configuration.ts';
import { type Electorate, isQuorum } from '../../../src/core/quorum.ts';
import type { Configuration, NodeId } from '../../../src/core/types.ts';

/**
 * Returns a description of how the configuration `next` violates S19, or null if it does not.
 * @param before the preceding configuration
 * @param everMembers all members of any configuration up to `before`
 */
export function exclusionFault(
  before: Configuration,
  next: Configuration,
  everMembers: ReadonlySet<NodeId>,
): string | null {
  const { voters, learners, learnersNext, removed } = next;
  for (const id of membersOf(next)) {
    if (everMembers.has(id) && !isMember(before, id))
      return `${id} was removed, but is in configuration ${next.version}`;
  }
  for (const id of [...voters, ...learners, ...learnersNext]) {
    if (isBanned(next, id)) return `${id} is banned, but is in configuration ${next.version}`;
  }
  for (const id of before.readers) {
    if (isVoter(next, id)) return `${id} is read-only, but is a voter in configuration ${next.version}`;
  }
  const forgotten = [...everMembers].filter((id) => !isMember(next, id) && exclusionOf(next, id) === null);
  if (forgotten.length > 0 && removed.length < maxRemoved)
    return `${forgotten.join()} left, but is not recorded as removed`;
  return null;
}

/** Returns whether every quorum of `one` intersects every quorum of `other`, by exhaustive search. */
export function quorumsMeet(one: Electorate, other: Electorate): boolean {
  const everybody = [...new Set([...one.voters, ...one.outgoing, ...other.voters, ...other.outgoing])].sort();
  // It suffices to test each quorum of `one` against its complement: if the complement is not a quorum of `other`, no
  // subset of it is.
  for (let subset = 0; subset < 2 ** everybody.length; subset++) {
    const isIn = (id: NodeId): boolean => (subset & (1 << everybody.indexOf(id))) !== 0;
    if (isQuorum(one, isIn) && isQuorum(other, (id) => !isIn(id))) return false;
  }
  return true;
}
