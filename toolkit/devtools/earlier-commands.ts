/**
 * Reads the newest commands that a member applied before the inspector watched it. The member retains no earlier
 * states, so they are computed by replaying its history, if that is complete and the machine is a reducer.
 */
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import { type CommittedCommand, reasonOf } from '../../src/machine/log/committed-command.ts';
import { CommandContext, type MachineDefinition, type MachineInstance } from '../../src/machine/machine.ts';
import { type Seal, sealAt } from '../../src/machine/environment/seal.ts';
import { diffStates } from './state-diff.ts';
import { runRules } from '../../src/machine/environment/run-rules.ts';

export type AnyGroup = Group<unknown, unknown, unknown>;
type AnyCommand = CommittedCommand<unknown, unknown>;

export interface SeenCommand {
  readonly committed: AnyCommand;
  /** The states before and after the command; null if they are unknown. */
  readonly states: readonly [before: unknown, after: unknown] | null;
}

/** The replay yields to the page after this many milliseconds. */
const sliceMs = 8;

/** Returns up to `count` commands, oldest first. Stops early if `signal` is aborted. */
export async function earlierCommands(group: AnyGroup, count: number, signal: AbortSignal): Promise<SeenCommand[]> {
  const { member } = group.control.replica();
  // After a fork, only the member's definition knows which releases have run.
  const { definition, seal } = member.components.machine;
  const machine = definition.fingerprint === undefined ? group.control.machine : definition;
  const { state, appliedIndex } = member;
  function* history(from: number): Generator<AnyCommand> {
    for (let next = member.committed(from); next && next.index <= appliedIndex; next = member.committed(next.index + 1))
      yield next;
  }
  if (member.components.applier.needsReplay(1))
    await new Promise<void>((resolve) => member.components.applier.replayHistory(resolve));
  // Entries that are not commands are rare.
  let from = Math.max(1, appliedIndex - 2 * count);
  try {
    const replayed = 'apply' in machine ? await replay(machine, seal, history(1), count, signal) : null;
    // A reducer that is not deterministic reaches another state, and its replay would mislead.
    const last = replayed?.at(-1)?.states;
    if (replayed && last && diffStates(last[1], state).changes.length === 0) return replayed;
  } catch {
    // The history is incomplete, or a migration has failed.
  }
  for (;;) {
    try {
      return [...history(from)].slice(-count).map((committed) => ({ committed, states: null }));
    } catch (error) {
      const firstIndex = error instanceof RaftError ? (error.firstIndex ?? 0) : 0;
      if (firstIndex <= from) throw error;
      from = firstIndex;
    }
  }
}

async function replay(
  machine: MachineDefinition<unknown, unknown, unknown>,
  seal: Seal | null,
  commands: Iterable<AnyCommand>,
  count: number,
  signal: AbortSignal,
): Promise<SeenCommand[]> {
  const seen: SeenCommand[] = [];
  let instance: MachineInstance<unknown, unknown> | undefined;
  let version = 0;
  let sliceEnd = performance.now() + sliceMs;
  for (const recorded of commands) {
    // In development mode, a fork logs no warnings.
    instance ??= machine.create((version = recorded.version)).fork?.();
    if (instance === undefined || signal.aborted) return [];
    const running = instance;
    const step = runRules({ seal: sealAt(seal, recorded.index) }, (): SeenCommand => {
      if (recorded.version > version) running.upgrade((version = recorded.version));
      const before = running.state;
      // Only edited code can accept a command that was rejected.
      const isSettled = recorded.kind === 'rejected' && machine.onEdit === undefined;
      const committed = isSettled ? recorded : applyAgain(machine, running, recorded);
      return { committed, states: [before, running.state] };
    });
    if (seen.push(step) > count) seen.shift();
    if (performance.now() < sliceEnd) continue;
    await new Promise((resolve) => setTimeout(resolve));
    sliceEnd = performance.now() + sliceMs;
  }
  return seen;
}

function applyAgain(
  machine: MachineDefinition<unknown, unknown, unknown>,
  instance: MachineInstance<unknown, unknown>,
  recorded: AnyCommand,
): AnyCommand {
  const { command, time, wallTime, proposer, version, author, isDue } = recorded;
  try {
    const body = machine.forProposals(version).encode(command);
    const context = new CommandContext(recorded, time, wallTime, proposer, version, author, isDue);
    const { result } = instance.apply(body, context);
    return { ...recorded, kind: 'applied', result };
  } catch (cause) {
    return { ...recorded, kind: 'rejected', reason: reasonOf(cause) };
  }
}
