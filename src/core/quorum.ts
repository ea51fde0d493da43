/**
 * Quorum calculations (paper, sections 5.2 and 5.4; dissertation, section 4.3), as pure functions. Nothing is cached
 * between calls, because stale values have made other implementations commit without a majority (R9). A joint
 * configuration needs a majority of both the incoming and the outgoing voters (M4). An empty set of voters always
 * agrees.
 */
import type { Index, NodeId } from './types.ts';

/** The voters of a configuration; `outgoing` is empty unless it is joint. */
export interface Electorate {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the size of the smallest majority of `count` voters. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the highest index that a majority of the voters has reached, and in a joint configuration also a majority of
 * the outgoing voters. Returns Infinity if there are no voters.
 */
export function quorumIndex({ voters, outgoing }: Electorate, reached: (voter: NodeId) => Index): Index {
  const incoming = majorityIndex(voters, reached);
  return outgoing.length === 0 ? incoming : Math.min(incoming, majorityIndex(outgoing, reached));
}

function majorityIndex(voters: readonly NodeId[], reached: (voter: NodeId) => Index): Index {
  if (voters.length === 0) return Infinity;
  // Insertion sort, in descending order. This runs on every acknowledgement, and groups are small.
  const indexes: Index[] = [];
  for (const voter of voters) {
    const index = reached(voter);
    let position = indexes.length;
    for (; position > 0; position--) {
      const lower = indexes[position - 1] ?? 0;
      if (lower >= index) break;
      indexes[position] = lower;
    }
    indexes[position] = index;
  }
  return indexes[majority(voters.length) - 1] ?? 0;
}

/**
 * Tallies an election. It is `lost` once the outstanding votes can no longer complete a majority of the voters, or of
 * the outgoing voters in a joint configuration.
 */
export function voteResult({ voters, outgoing }: Electorate, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const incoming = majorityVote(voters, votes);
  if (outgoing.length === 0) return incoming;
  const leaving = majorityVote(outgoing, votes);
  if (incoming === 'lost' || leaving === 'lost') return 'lost';
  return incoming === 'won' && leaving === 'won' ? 'won' : 'pending';
}

function majorityVote(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  if (voters.length === 0) return 'won';
  let granted = 0;
  let refused = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    else if (vote === false) refused++;
  }
  const needed = majority(voters.length);
  if (granted >= needed) return 'won';
  return voters.length - refused < needed ? 'lost' : 'pending';
}

/**
 * Returns whether `holds` is true for a majority of the voters, and in a joint configuration also of the outgoing
 * voters.
 */
export function isQuorum(electorate: Electorate, holds: (voter: NodeId) => boolean): boolean {
  return quorumIndex(electorate, (voter) => (holds(voter) ? 1 : 0)) >= 1;
}

/** Returns the fewest further voters for which `holds` must become true to complete a quorum. */
export function quorumShortfall({ voters, outgoing }: Electorate, holds: (voter: NodeId) => boolean): number {
  const shortfallOf = (half: readonly NodeId[]): number =>
    half.length === 0 ? 0 : Math.max(0, majority(half.length) - half.filter(holds).length);
  const incoming = shortfallOf(voters);
  const leaving = shortfallOf(outgoing);
  // A voter of both halves counts for each.
  const shared = voters.filter((voter) => !holds(voter) && outgoing.includes(voter)).length;
  return incoming + leaving - Math.min(incoming, leaving, shared);
}
