/** Everything that the log determines. `entry-phases.ts` advances it, and `machine-snapshots.ts` stores it (K5). */
import type { CommandPolicy } from './command-policy.ts';
import type { RunningVersion } from './running-version.ts';
import type { Sessions } from './sessions.ts';
import type { LoggedReceipt } from '../log/receipt.ts';
import type { Index } from '../../core/types.ts';

export interface ReplicatedState<State, Command, Result> {
  readonly running: RunningVersion<State, Command, Result>;
  readonly sessions: Sessions;
  readonly policy: CommandPolicy;
  /** The `ApplyContext.time` of the last command. Null before the first, whose wall-clock time initializes it. */
  time: number | null;
  /** The number of disks that must store a command before it is acknowledged (D15); null if it was never set. */
  minDurableCopies: number | null;
  /** Whether an entry or a snapshot, which this member may have halted at, has shown access control. */
  hasSeenAccessControl: boolean;
  /** The last receipt that this member has applied, of a sender who may send it. Snapshots do not have it. */
  receipt: LoggedReceipt | null;
  /** The entry of the last receipt that overrules, or 0. It tells the receiver of a snapshot what that skips. */
  overruledAt: Index;
}
