/** The types returned by `group.describe()`. */
import type { Index, Term } from '../core/types.ts';
import type { VoterPolicy } from '../member/member-options.ts';

/** The replication options that a member runs with, after defaults and rounding. */
export interface EffectiveOptions {
  /** The configured values. Slow links and idle groups extend them. */
  readonly timing: { readonly heartbeatIntervalMs: number; readonly electionTimeoutMs: number };
  /** The snapshot policy. `intervalMs` is null if there is no interval. */
  readonly snapshots: {
    readonly threshold: number;
    readonly intervalMs: number | null;
    readonly trailingEntries: number;
    readonly retain: number;
    readonly newcomersSkipLog: boolean;
  };
  /** The size limit for the entries in one message, in bytes. */
  readonly maxAppendBytes: number;
  /** The voter policy that applies while this member leads; false if it has none. */
  readonly autopilot: VoterPolicy | false;
  /** The limits of the outbox; false if it is disabled. */
  readonly outbox: { readonly maxCommands: number; readonly maxBytes: number } | false;
  /** The group's replicated minimum, whatever the opening call has passed. */
  readonly minDurableCopies: number;
  /** Whether this member declines a vote. */
  readonly guest: boolean;
  /** Whether this member asks for results in one round trip. By default it gets none beside a backend. */
  readonly earlyCommit: boolean;
  /** Whether this member was opened with compression, which a link uses only if both ends have it. */
  readonly compression: boolean;
}

/** The result of `group.describe()`: plain data about this tab's replica. */
export interface GroupDescription {
  /** The options in force. */
  readonly options: EffectiveOptions;
  /** The last log entry in the newest snapshot that the replica has taken, received or loaded; null if it has none. */
  readonly lastSnapshot: { readonly index: Index; readonly term: Term } | null;
  /** The log index of the current membership, which is also `members.version`; 0 for the initial membership. */
  readonly membershipIndex: Index;
}
