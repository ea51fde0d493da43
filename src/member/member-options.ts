/** The options of a member, and their defaults. */
import type { RaftOptions } from '../core/options.ts';
import { type HistoryLimits, defaultHistoryLimits } from './command-history.ts';
import { type SnapshotOptions, defaultSnapshotOptions } from './snapshots.ts';
import { RaftError } from '../errors.ts';
import type { VoterPolicy } from '../transport/messages.ts';

export type { VoterPolicy };

/** Limits on the commands of one member that wait for their outcome. */
export interface ProposalLimits {
  readonly maxPending: number;
  readonly maxPendingBytes: number;
  readonly maxCommandBytes: number;
}

export const defaultProposalLimits: ProposalLimits = {
  maxPending: 10_000,
  maxPendingBytes: 16 * 1024 * 1024,
  maxCommandBytes: 1024 * 1024,
};

/**
 * Checks whether one more command fits; a single one always does.
 * @param size bytes of its payload
 * @param pending the waiting commands, and their bytes
 * @throws RaftError TOO_LARGE, BUSY
 */
export function checkRoom(
  { maxPending, maxPendingBytes, maxCommandBytes }: ProposalLimits,
  size: number,
  pending: { readonly length: number; readonly bytes: number },
): void {
  if (size > maxCommandBytes) {
    const message = `the command has ${size} bytes, more than ${maxCommandBytes}: split it into smaller commands`;
    throw new RaftError('TOO_LARGE', message);
  }
  const { length, bytes } = pending;
  if (length >= maxPending || (length > 0 && bytes + size > maxPendingBytes)) {
    throw new RaftError('BUSY', `${length} commands are already pending: retry after some have completed`);
  }
}

export interface MemberOptions {
  /** Milliseconds between ticks of the core. */
  readonly tickMs: number;
  readonly raft: Partial<RaftOptions>;
  readonly proposals: ProposalLimits;
  readonly snapshots: SnapshotOptions;
  readonly history: HistoryLimits;
  /**
   * The most bytes of committed entries that a member keeps while it cannot apply them, or cannot write a snapshot to
   * replace them. Beyond that it stops, because the log is in memory.
   */
  readonly maxLogBytes: number;
  /** Learners that are here, and that the group takes when hosts ask to join. An application can add more. */
  readonly maxLearners: number;
  /** By which the leader gives votes and takes them; null when the application decides who votes. */
  readonly autopilot: VoterPolicy | null;
}

export const defaultVoterPolicy: VoterPolicy = {
  voters: 5,
  votersOfTwo: 2,
  stableMs: 2000,
  vanishedMs: 3000,
  hiddenMs: 60_000,
};

/** An election timeout of 1 to 2 s, a heartbeat every 200 ms. `core/options.ts` is for the core alone. */
export const defaultMemberOptions: MemberOptions = {
  tickMs: 50,
  raft: { electionTicks: 20, heartbeatTicks: 4 },
  proposals: defaultProposalLimits,
  snapshots: defaultSnapshotOptions,
  history: defaultHistoryLimits,
  maxLogBytes: 64 * 1024 * 1024,
  maxLearners: 32,
  autopilot: null,
};
