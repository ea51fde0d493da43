/** The events that a `Group` emits. */
import type { TraceEvent } from '../core/trace.ts';
import type { RaftError } from '../errors.ts';
import type { PendingCommand } from './proposing.ts';
import type { GroupStatus } from './status.ts';

/** The events of `group.on`, with the value that each listener receives. */
export interface GroupEvents<State, Command, Result> {
  /** `group.state` has changed. */
  state: State;
  /** `group.optimistic` has changed. */
  optimistic: State;
  /** `group.pending` has changed. */
  pending: readonly PendingCommand<Command, Result>[];
  /** `group.status()` returns a new object. Its fields may all be unchanged. */
  status: GroupStatus;
  /**
   * A second history exists that will not be merged with this one. ROOM_CONFLICT: another group was created under the
   * same room name. RECOVERED_TWICE: the group was force-recovered on both sides of a partition. COPIED: this browser's
   * store was cloned or rolled back, and holds commands that the group lacks.
   *
   * With the code RECOVERED, a server has merged two histories, and `rerun` lists this browser's commands whose
   * outcomes may have changed.
   */
  conflict: RaftError;
  /**
   * This tab has halted: it no longer applies commands, so `state` stops updating. The code is UPGRADE_REQUIRED,
   * MACHINE_EXHAUSTED or DIVERGED. Show `userMessage`, which asks for a reload if that helps. It does not help if the
   * machine lacks a needed `previous` or `may`. Also available as `status().member.halted`. Two cases are temporary:
   * MIGRATION_FAILED ends when `migrate` succeeds again, and DIVERGED usually ends when the saved state has been loaded
   * from another member.
   */
  halted: RaftError;
  /** This member has stopped; the error gives the reason. No further events follow. */
  stopped: RaftError;
  /**
   * A Raft trace event of this tab's member: elections, votes, messages, log entries and the reasons for its decisions.
   * The first event carries the full Raft state. Intended for tooling.
   */
  trace: TraceEvent;
}
