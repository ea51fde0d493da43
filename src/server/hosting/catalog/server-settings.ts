/** The settings of a server that do not concern HTTP. `command.ts` derives them from the command line. */
import type { TimingOptions } from '../../../member/timing-option.ts';
import { isError } from '../../../realms.ts';

/** Reports a problem about `subject` that needs an operator's attention. Null reports that it is resolved. */
export type ProblemLog = (subject: string, advice: string | null) => void;

export interface BackupSettings {
  readonly directory: string;
  /** The interval between two backups of a group that changes. */
  readonly everyMs: number;
  /** How many backups of each group are retained. */
  readonly kept: number;
}

export interface CompactionSettings {
  /** The number of entries between two snapshots. */
  readonly entries: number;
  /** How many entries before the newest snapshot stay in the log. */
  readonly trailingEntries: number;
}

/** Retains a tenth of the interval, as the default does: a page that lags by a few entries then needs no snapshot. */
export function compactionEvery(entries: number): CompactionSettings {
  return { entries, trailingEntries: Math.ceil(entries / 10) };
}

/** Returns what an operator runs to recover a group or to restore a path, for the log. */
export type SuggestCommand = (operation: 'recover' | 'restore', argument: string, name: string) => string;

export interface ServerSettings {
  /** The namespace that this server is for. Default: the empty namespace. */
  readonly name?: string;
  /** Replaces the commands that the log suggests, if `flotilla serve --data` cannot reach this server. */
  readonly suggest?: SuggestCommand;
  /** The data directory, for the commands that the log suggests. */
  readonly data: string;
  /** The maximum number of groups per token, or in total if there are no tokens. */
  readonly maxGroups: number;
  /** The maximum size of one group's log and snapshots, after compaction. */
  readonly maxGroupBytes: number;
  /**
   * Whether that limit applies to all groups of the namespace together. The store must then report their total size.
   */
  readonly sharesSizeLimit?: boolean;
  /** The estimated memory that the loaded groups may take together. See `MemoryBudget`. Default: no limit. */
  readonly maxMemoryBytes?: number;
  /** The size of the log entries by which a change feed may lag. See `feedLimitOf` for the default. */
  readonly maxFeedBytes?: number | undefined;
  /** Default: a snapshot every 10,000 entries, and 1,000 trailing entries. */
  readonly compaction?: CompactionSettings;
  /** See `ServerOptions.serverTime`. */
  readonly serverTime?: boolean | undefined;
  readonly timing?: TimingOptions | undefined;
  /** How long a group stays loaded without clients. */
  readonly closeAfterMs: number;
  /** How long a namespace with connected pages is idle before it hibernates in Node. Default: `Infinity`. */
  readonly hibernateAfterMs?: number | undefined;
  /** How long an unvisited group is retained; null to retain all groups. */
  readonly forgetAfterMs: number | null;
  /** How long an unvisited group without a command is retained. Default: as long as any other. */
  readonly forgetEmptyAfterMs?: number | undefined;
  /** Whether the server stays the leader of its groups when it shuts down. */
  readonly keepsVote: boolean;
  readonly backups: BackupSettings | null;
  readonly logProblem: ProblemLog;
}

export function suggestCommand(
  { data, name = '', suggest }: Pick<ServerSettings, 'data' | 'name' | 'suggest'>,
  operation: 'recover' | 'restore',
  argument: string,
): string {
  const command = `flotilla serve --data ${data} --${operation} ${argument}${name === '' ? '' : ` --name ${name}`}`;
  return suggest?.(operation, argument, name) ?? command;
}

export const messageOf = (error: unknown): string => (isError(error) ? error.message : String(error));
