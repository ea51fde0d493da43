/** What `runChaos` records about an application's machine, and `checkMachineHistory` verifies. */
import type { Index } from '../../../src/core/types.ts';
import type { RaftErrorCode } from '../../../src/errors.ts';
import type { CommittedCommand } from '../../../src/machine/log/committed-command.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import type { Seal } from '../../../src/machine/environment/seal.ts';

/** How a recorded call ended. */
export type CallOutcome<Value> =
  | { readonly kind: 'done'; readonly value: Value }
  /** The reducer threw, or the user lacks permission. */
  | { readonly kind: 'rejected'; readonly code: RaftErrorCode; readonly message: string }
  /** `not-done`: the call certainly had no effect. `unknown`: it may have had one. */
  | { readonly kind: 'not-done' | 'unknown'; readonly message: string };

interface Call {
  /** The name of the member that was called. */
  readonly member: string;
  /** When the call started and ended, on a counter that all clients share. */
  readonly invoked: number;
  readonly returned: number;
}

/** A recorded call of `member.propose`. */
export interface ProposeCall<Command, Result> extends Call {
  readonly kind: 'propose';
  readonly command: Command;
  /** The id of the member's user; null without access control. */
  readonly user: string | null;
  readonly outcome: CallOutcome<Result>;
}

/** A recorded call of `member.read`. */
export interface ReadCall<State> extends Call {
  readonly kind: 'read';
  readonly outcome: CallOutcome<State>;
}

/** A call that a client of `runChaos` made. */
export type MachineCall<State, Command, Result> = ProposeCall<Command, Result> | ReadCall<State>;

/** A committed command, with its context and the outcome that a member computed. */
export type LoggedCommand<Command, Result> = CommittedCommand<Command, Result> & {
  /** The proposal's session and sequence number; null for a scheduled command, or if its entry was compacted. */
  readonly proposal: string | null;
  /** The time zone, locale and random seed with which the command has run; absent in an unsealed group. */
  readonly seal?: Seal;
};

/** Commands that the members compacted before they were recorded. The log continues from `state`, at `index`. */
export interface LogGap<State> {
  readonly kind: 'gap';
  readonly from: Index;
  readonly index: Index;
  readonly state: State;
}

/** The record of a chaos test with an application's machine. Check it with `checkMachineHistory`. */
export interface MachineHistory<State, Command, Result> {
  /** The machine whose reducer is the model. */
  readonly machine: MachineDefinition<State, Command, Result>;
  /** The seed of the run. */
  readonly seed: number;
  /** The group's state before the first call, and the log index that it reflects. */
  readonly start: { readonly index: Index; readonly state: State };
  /** Every command that was committed after `start`, whoever proposed it, in log order. */
  readonly log: readonly (LoggedCommand<Command, Result> | LogGap<State>)[];
  /** The clients' calls, in the order in which they ended. */
  readonly calls: readonly MachineCall<State, Command, Result>[];
}
