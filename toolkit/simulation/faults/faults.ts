/** Executes the faults of a plan: injects each at its scheduled time, and undoes it after its duration. */
import type { PlannedFault } from '../plan.ts';
import { clockFaults } from './clock-faults.ts';
import type { AnyGroup, AnyProcess, FaultAction, FaultContext } from './fault-context.ts';
import type { FaultKind } from './fault-kinds.ts';
import { networkFaults } from './network-faults.ts';
import type { Operator } from './operator.ts';
import { pairFaults } from './pair-faults.ts';
import { processFaults } from './process-faults.ts';
import { storageFaults } from './storage-faults.ts';

/** How often each kind of fault was injected, by the role of its target. */
export type FaultCounts = Map<FaultKind, Map<string, number>>;

/** The maximum random message delay after the faults have ended, in milliseconds, in addition to the base latency. */
const calmDelayMs = 20;

/** Returns the maximum message delay after the faults have ended, in milliseconds. */
export function healedDelayMs({ network }: AnyGroup): number {
  return calmDelayMs + network.latencyMs;
}

export class Faults {
  readonly #group: AnyGroup;
  readonly #operator: Operator;
  readonly counts: FaultCounts = new Map();
  readonly #undo: Set<() => void> = new Set();
  #isHealed = false;

  constructor(group: AnyGroup, operator: Operator) {
    this.#group = group;
    this.#operator = operator;
  }

  schedule(faults: readonly PlannedFault[]): void {
    for (const fault of faults) {
      this.#group.queue.after(fault.at, () => {
        if (!this.#isHealed) this.#happen(fault);
      });
    }
  }

  #happen(fault: PlannedFault): void {
    const { queue } = this.#group;
    let used = 0;
    const choose = (bound: number): number => (fault.choices[used++ % fault.choices.length] ?? 0) % bound;
    const context: FaultContext = {
      group: this.#group,
      operator: this.#operator,
      fault,
      choose,
      pick: (role = 'any') => pickProcess(this.#group, role, choose),
      later: (undo, milliseconds = fault.duration) => {
        const once = (): void => {
          if (this.#undo.delete(once)) undo();
        };
        this.#undo.add(once);
        queue.after(milliseconds, once);
      },
      after: (milliseconds, action) => {
        queue.after(milliseconds, () => {
          if (!this.#isHealed) action();
        });
      },
    };
    const roles = new Map(this.#group.processes.map((process) => [process, roleOf(process)]));
    const hit = this.#action(fault.kind)(context);
    if (hit === null) return;
    const role = hit === 'group' ? 'group' : (roles.get(hit) ?? roleOf(hit));
    const counts = this.counts.get(fault.kind) ?? new Map<string, number>();
    this.counts.set(fault.kind, counts.set(role, (counts.get(role) ?? 0) + 1));
    const { watcher } = this.#group;
    watcher.hash.text(`${fault.kind} ${role}`);
    const target = hit === 'group' ? 'the group' : `${hit.name} (${role})`;
    watcher.note(`fault ${fault.kind} for ${fault.duration} ms: ${target}`);
  }

  #action(kind: FaultKind): FaultAction {
    const change = this.#operator.changes[kind] ?? this.#operator.users?.changes[kind];
    return (
      change ??
      pairFaults[kind] ??
      networkFaults[kind] ??
      processFaults[kind] ??
      clockFaults[kind] ??
      storageFaults[kind] ??
      (() => null)
    );
  }

  /** Undoes all faults, cancels the remaining ones, and restarts the stopped processes. */
  heal(): void {
    this.#isHealed = true;
    for (const undo of [...this.#undo]) undo();
    this.#group.network.endFaults(calmDelayMs);
    for (const process of this.#group.processes) {
      process.thaw();
      process.spare();
      const whole = { openDelay: 0, failingWrites: 0, failingReads: 0, failingAfterWrites: 0 };
      Object.assign(process.diskFaults, { ...whole, quota: Number.POSITIVE_INFINITY });
      this.#group.slowDown(process.name, 1);
      process.clock.setRate(1);
      process.clock.setResolution(0.001);
      process.clock.clampTimers(0);
      // Stop any process whose store has been taken over by another process.
      if (process.isGone) process.crash({ reached: () => 0, isAnnounced: true });
      // Restart any process that is still waiting for a blocked store to open.
      if (!process.isRunning) process.crash({ reached: () => 0, isAnnounced: true });
      process.start();
    }
    this.#group.network.clearQueues();
    this.#group.network.healed();
  }
}

/** Returns the current role of a process, for `FaultCounts`. */
export function roleOf(process: AnyProcess): string {
  const { raft } = process;
  if (raft === null) return 'down';
  const { voters, outgoing } = raft.configuration;
  if (!voters.includes(process.id) && !outgoing.includes(process.id)) return 'learner';
  return raft.role;
}

function pickProcess(
  group: AnyGroup,
  role: 'leader' | 'follower' | 'any',
  choose: (bound: number) => number,
): AnyProcess | null {
  const running = group.processes.filter((process) => process.isRunning && !process.isGone);
  const leader = group.leader;
  if (role === 'leader') return leader;
  const some = role === 'follower' ? running.filter((process) => process !== leader) : running;
  return some[choose(Math.max(1, some.length))] ?? null;
}
