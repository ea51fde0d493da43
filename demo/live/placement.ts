/**
 * Decides which tab runs which member of a visitor's cluster. All tabs of a browser see the same IndexedDB, so a member
 * moves with its log and its vote: for Raft, a move is a restart, and the voters stay the same.
 */
import { memberNames } from '../cluster/member-names.ts';

export interface Placement {
  /** The number of each member's tab, by the member's name. That tab may have closed. */
  readonly holders: Readonly<Record<string, number>>;
  /** When each member of a closed tab restarts in another, in milliseconds since 1970. */
  readonly returns: Readonly<Record<string, number>>;
}

export interface PlacementFacts {
  /** The numbers of the open tabs, in ascending order. */
  readonly tabs: readonly number[];
  readonly members: readonly string[];
  readonly voters: readonly string[];
  readonly leader: string | null;
  readonly now: number;
}

/** Long enough to watch the others elect a leader without the member. */
export const returnAfterMs = 12_000;

/** Gives each tab a member, and spreads the voters evenly, so that none of three tabs holds a majority. */
export function place(before: Placement, { tabs, members, voters, leader, now }: PlacementFacts): Placement {
  const holders = new Map(Object.entries(before.holders));
  const returns: Record<string, number> = {};
  const heldBy = (tab: number): string[] => [...holders.keys()].filter((name) => holders.get(name) === tab).sort();
  const votesOf = (tab: number): string[] => heldBy(tab).filter((name) => voters.includes(name));
  const load = (tab: number): number => memberNames.length * votesOf(tab).length + heldBy(tab).length;
  const lightest = (): number => tabs.reduce((best, tab) => (load(tab) < load(best) ? tab : best));
  const heaviest = (): number => tabs.reduce((best, tab) => (load(tab) > load(best) ? tab : best));

  for (const name of members) if (!holders.has(name)) holders.set(name, lightest());
  for (const [name, tab] of holders) {
    if (tabs.includes(tab)) continue;
    const due = before.returns[name] ?? now + returnAfterMs;
    if (due <= now || load(lightest()) === 0) holders.set(name, lightest());
    else returns[name] = due;
  }
  while (votesOf(heaviest()).length > votesOf(lightest()).length + 1) {
    // Moving the leader would start an election.
    const [name = ''] = votesOf(heaviest())
      .filter((each) => each !== leader)
      .slice(-1);
    holders.set(name, lightest());
  }
  for (const tab of tabs.filter((each) => load(each) === 0)) {
    const shared = tabs.map(heldBy).filter((held) => held.length > 1);
    const name = shared.flat().find((each) => !voters.includes(each)) ?? memberNames.find((each) => !holders.has(each));
    if (name !== undefined) holders.set(name, tab);
  }
  return { holders: Object.fromEntries(holders), returns };
}
