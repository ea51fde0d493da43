/** The timing of the demo's real members. */
import type { TimingOptions } from 'flotilla';

const electionTimeoutMs = 2000;

/** Slower than the default, so that a viewer can follow the heartbeats and an election. It also keeps a group awake. */
export const timing: TimingOptions = { heartbeatIntervalMs: 700, electionTimeoutMs };

/** The library's tick, in which traces count the election timer. */
export const tickMs = 50;
export const longestTimeoutMs: number = 2 * electionTimeoutMs;

/** Terms are counted, as in the paper. By default they grow by random steps (I7). */
export const countedTerms: {
  readonly settings: { readonly raft: Readonly<Record<'electionTicks' | 'heartbeatTicks' | 'termSpread', number>> };
} = { settings: { raft: { electionTicks: 20, heartbeatTicks: 4, termSpread: 1 } } };
