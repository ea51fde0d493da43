/** The context in which a fault is injected: the group, the fault's random choices, and scheduling of its undo. */
import type { SimProcess } from '../cluster/process.ts';
import type { SimGroup } from '../cluster/sim-group.ts';
import type { PlannedFault } from '../plan.ts';
import type { FaultKind } from './fault-kinds.ts';

/** A process without its type parameters, which faults do not need. */
export type AnyProcess = SimProcess<unknown, unknown, unknown>;
export type AnyGroup = SimGroup<unknown, unknown, unknown>;

/** The part of the `Operator` that faults use. */
export interface GroupOperator {
  /** Returns whether the group can survive the loss of this process's store. */
  canLose(process: AnyProcess): boolean;
  /** Reports a lost store. The operator starts a new process and makes it a member instead. */
  lost(process: AnyProcess): void;
}

/** The arguments of a `FaultAction`. */
export interface FaultContext {
  readonly group: AnyGroup;
  readonly operator: GroupOperator;
  readonly fault: PlannedFault;
  /** Picks a random running process with the given role; null if there is none. */
  readonly pick: (role?: 'leader' | 'follower' | 'any') => AnyProcess | null;
  /** Returns the fault's next pre-drawn random choice, an integer in [0, bound). */
  readonly choose: (bound: number) => number;
  /**
   * Schedules `undo` after `milliseconds` (default: the fault's duration), or when all faults end if that is earlier.
   */
  readonly later: (undo: () => void, milliseconds?: number) => void;
  /** Schedules `action` after `milliseconds`. It is skipped if all faults have ended by then. */
  readonly after: (milliseconds: number, action: () => void) => void;
}

/**
 * Injects a fault. Returns the affected process, `group` if it affects many, or null if there was no suitable target.
 */
export type FaultAction = (context: FaultContext) => AnyProcess | 'group' | null;

export type FaultActions = Readonly<Partial<Record<FaultKind, FaultAction>>>;

/** Returns all processes, shuffled by the fault's random choices. */
export function shuffled({ group, choose }: FaultContext): AnyProcess[] {
  const rest = [...group.processes];
  const order: AnyProcess[] = [];
  while (rest.length > 0) order.push(...rest.splice(choose(rest.length), 1));
  return order;
}

/** Polls `isTime`, and calls `action` once it returns true. Gives up if the process stops or five seconds pass. */
export function when(
  context: FaultContext,
  process: AnyProcess | null,
  isTime: (process: AnyProcess) => boolean,
  action: (process: AnyProcess) => void,
): AnyProcess | null {
  if (process === null) return null;
  const look = (tries: number): void => {
    if (!process.isRunning || tries === 0) return;
    if (isTime(process)) {
      action(process);
      return;
    }
    context.after(5, () => look(tries - 1));
  };
  look(1_000);
  return process;
}
