/** Decides which tab of a browser holds a group's store (C27). `TabFailover` asks it for each connected tab. */

export interface TabCode {
  /** The machine version of the tab's code. */
  readonly version: number;
  readonly hasHalted: boolean;
}

export interface WaitingTab extends TabCode {
  /** Whether the tab's release announces a halt, as those since 0.9 do. */
  readonly announcesHalts: boolean;
  /** The replica of that tab for which the primary has last released the store. */
  readonly lastYield: 'none' | 'earlier-replica' | 'this-replica';
}

/** Returns a tab's place in the order. Older code cannot follow an upgrade, and a halted leader accepts no commands. */
export const storeRank = ({ version, hasHalted }: TabCode): number => (hasHalted ? 0 : version);

/** Returns whether the primary tab releases the store for a waiting tab. */
export function yieldsStore(primary: TabCode, waiting: WaitingTab): boolean {
  // A clone that resynchronizes looks like a tab, but never takes the lock, which then returns to the primary.
  if (waiting.lastYield === 'this-replica') return false;
  // A tab of an earlier release shows a halt only by returning the store. Its rank is then a guess, which must not
  // leave the store with a primary that is known to have halted.
  const seemsHalted = !waiting.announcesHalts && waiting.lastYield === 'earlier-replica' && !primary.hasHalted;
  return !seemsHalted && storeRank(waiting) > storeRank(primary);
}
