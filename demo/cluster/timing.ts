/** The timing of the demo's real members. */
import type { TimingOptions } from 'flotilla';

const electionTimeoutMs = 2000;

/** Slower than the default, so that a viewer can follow the heartbeats and an election. It also keeps a group awake. */
export const timing: TimingOptions = { heartbeatIntervalMs: 700, electionTimeoutMs };

/** The library's tick, in which traces count the election timer. */
export const tickMs = 50;
export const longestTimeoutMs: number = 2 * electionTimeoutMs;

/** Terms are counted instead of growing by random steps (I7), and a newcomer receives the log (K16). */
export const asInThePaper: {
  readonly settings: { readonly raft: Readonly<Record<'electionTicks' | 'heartbeatTicks' | 'termSpread', number>> };
  readonly snapshots: { readonly newcomersSkipLog: boolean };
} = {
  settings: { raft: { electionTicks: 20, heartbeatTicks: 4, termSpread: 1 } },
  snapshots: { newcomersSkipLog: false },
};
