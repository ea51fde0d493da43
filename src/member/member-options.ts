/** The options of a member, and their defaults. */
import type { RaftOptions } from '../core/options.ts';
import { type HistoryLimits, defaultHistoryLimits } from './commands/command-history.ts';
import { type SnapshotOptions, type UploadLimits, defaultSnapshotOptions } from './snapshots/snapshot-options.ts';
import { RaftError } from '../errors.ts';
import { maxCommandBytes } from '../machine/data/expanded-size.ts';
import type { VoterPolicy } from '../transport/messages.ts';

export type { VoterPolicy };

/** Limits on the pending commands of one member. */
export interface ProposalLimits {
  readonly maxPending: number;
  readonly maxPendingBytes: number;
  readonly maxCommandBytes: number;
}

export const defaultProposalLimits: ProposalLimits = {
  maxPending: 10_000,
  maxPendingBytes: 16 * 1024 * 1024,
  maxCommandBytes,
};

/** The room for one access-control operation, in bytes. */
const spareBytes = 1024;

/**
 * Throws unless another command is within the limits. `maxPendingBytes` does not apply if no command is pending.
 * @param size the size of the command's payload, in bytes
 * @param pending the number and total bytes of the pending commands
 * @param spare the number of small proposals that must still fit afterwards
 * @throws RaftError TOO_LARGE, BUSY
 */
export function checkCapacity(
  { maxPending, maxPendingBytes, maxCommandBytes }: ProposalLimits,
  size: number,
  pending: { readonly length: number; readonly bytes: number },
  spare = 0,
): void {
  if (size > maxCommandBytes) {
    const message = `the command has ${size} bytes, more than ${maxCommandBytes}: split it into smaller commands`;
    throw new RaftError('TOO_LARGE', message);
  }
  const { length, bytes } = pending;
  if (length + spare >= maxPending || (length > 0 && bytes + size + spare * spareBytes > maxPendingBytes)) {
    throw new RaftError('BUSY', `${length} commands are already pending: retry after some have completed`);
  }
}

export interface MemberOptions {
  /** The duration of one tick of the Raft core, in milliseconds. */
  readonly tickMs: number;
  readonly raft: Partial<RaftOptions>;
  readonly proposals: ProposalLimits;
  readonly snapshots: SnapshotOptions;
  readonly history: HistoryLimits;
  /**
   * The maximum bytes of committed entries that a member retains while it cannot apply them or cannot take a snapshot.
   * Beyond this limit the member stops, because the log is held in memory.
   */
  readonly maxLogBytes: number;
  /** The number of connected learners at which join requests are refused. Readers may take half of these slots. */
  readonly maxLearners: number;
  /** The policy by which the leader promotes and demotes voters; null if the application chooses the voters. */
  readonly autopilot: VoterPolicy | null;
  /**
   * Whether a hidden phone keeps its vote like any other page, against V13: the application has set `hiddenMs`, or the
   * group has a server.
   * @internal
   */
  readonly keepsHiddenPhones?: boolean | undefined;
  /** Whether newcomers receive a snapshot from after their arrival instead of the log (K16). @internal */
  readonly newcomersSkipLog?: boolean | undefined;
  /** The size of the largest snapshot that is held in memory for newcomers. Default: `maxLogBytes`. @internal */
  readonly maxImageBytes?: number | undefined;
  /** The largest states that a server stores after a quiet spell (K26). Default: it stores none. @internal */
  readonly uploadLimits?: UploadLimits | undefined;
  /** Whether this member takes no vote (V15). @internal */
  readonly isGuest?: boolean | undefined;
  /** Whether upgrades, and the commands of a version that the group does not run yet, stay unsent (V18). @internal */
  readonly holdsUpgrades?: boolean | undefined;
  /** The ticks without use after which the leader of a visible group rests (E25). Default: never. */
  readonly restAfterTicks?: number | undefined;
  /** Whether the time of a backend's group follows this server's clock even without `due` (C16). @internal */
  readonly serverTime?: boolean | undefined;
  /**
   * Whether members send each other readings of the group time (C15, C18). Only the visualizer turns this off, because
   * its saved runs have no such messages. Default: true.
   * @internal
   */
  readonly sharesTime?: boolean | undefined;
  /**
   * Whether reports, digests and writes of the commit index wait for a period (N6). Only the visualizer turns this off,
   * because its saved runs have them after every change. Default: true.
   * @internal
   */
  readonly pacesReports?: boolean | undefined;
  /**
   * False proposes a requested change of the voters at once, as in the paper, without asking whether a majority
   * responds (V12). Only the visualizer sets it, whose saved runs must not change. Default: true.
   * @internal
   */
  readonly confirmsRequests?: boolean | undefined;
  /**
   * Whether authors send receipts (C40). Only the visualizer turns this off, because its lessons show the paper's logs,
   * and its saved runs must not change. Default: true.
   * @internal
   */
  readonly sendsReceipts?: boolean | undefined;
}

export const defaultVoterPolicy: VoterPolicy = {
  voters: 5,
  votersOfTwo: 2,
  stableMs: 2000,
  vanishedMs: 3000,
  hiddenMs: 60_000,
};

/**
 * The defaults give an election timeout of 1 to 2 s and a heartbeat every 200 ms. The defaults in `core/options.ts` are
 * for direct use of the core.
 */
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

/** Returns a policy without `minVoters`; the same object if it has none. */
export function withoutMinVoters(policy: VoterPolicy | null): VoterPolicy | null {
  if (policy?.minVoters === undefined) return policy;
  const { minVoters: _, ...rest } = policy;
  return rest;
}
