/**
 * Runs a built-in machine and a simple reference model side by side, restoring the machine from snapshots in between.
 */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { Entry, NodeId } from '../../src/core/types.ts';
import { checkMachine } from '../../src/machines/check-machine.ts';
import type { SessionId } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { commandEntry } from '../machine/log.ts';
import { sealTerms } from '../machine/single-log.ts';
import { collectWarnings } from '../warnings.ts';

/** The context that the model gets with each command. */
export interface Moment {
  readonly index: number;
  readonly time: number;
  readonly wallTime: number;
  readonly proposer: NodeId;
}

/** A reference implementation of a machine: mutable, and as simple as possible. */
export interface Model<State, Command, Result> {
  /** Applies a command. Throws if the machine must reject it. */
  apply(command: Command, moment: Moment): Result;
  /** Throws if the machine's state differs from the model. */
  check(state: State): void;
}

interface Step<Command> {
  readonly command: Command;
  readonly proposer: NodeId;
  readonly later: number;
  readonly isRestored: boolean;
}

const proposers = ['alice', 'bob', 'carol'] as NodeId[];

export async function agreesWithModel<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  command: fc.Arbitrary<Command>,
  newModel: () => Model<State, Command, Result>,
  runs = 100,
  isSealed = false,
): Promise<void> {
  const step: fc.Arbitrary<Step<Command>> = fc.record({
    command,
    proposer: fc.constantFrom(...proposers),
    later: fc.integer({ min: 0, max: 40 }),
    isRestored: fc.boolean(),
  });
  const property = fc.property(fc.array(step, { maxLength: 80 }), (steps) =>
    follow(machine, newModel(), steps, isSealed),
  );
  await fc.assert(property, { numRuns: runs });
  // Some random commands are never applied, which causes a warning.
  collectWarnings();
  for (const commands of await fc.sample(fc.array(command, { minLength: 1, maxLength: 40 }), { numRuns: 5 })) {
    expect(checkMachine(machine, commands).divergences).toEqual([]);
  }
}

/**
 * Applies the steps to the machine and the model, and compares their results and states. Restores the machine from a
 * snapshot before each step with `isRestored`.
 */
export function follow<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  model: Model<State, Command, Result>,
  steps: readonly Step<Command>[],
  isSealed = false,
): void {
  let replica = new ReplicatedMachine(machine);
  if (isSealed)
    replica.sealing.restored(
      { kind: 'sealed', hasStrictLockout: true, seal: { ...sealTerms, index: 0, version: 1, strictSince: 0 } },
      null,
    );
  let time = 0;
  steps.forEach(({ command, proposer, later, isRestored }, i) => {
    // Group time starts at the wall time of the first command. Later wall times jump, which must not affect it.
    time = i === 0 ? 0 : time + later;
    const wallTime = ((i * 5) % 7) * 86_400_000;
    const index = i + 1;
    if (isRestored) {
      const restored = new ReplicatedMachine(machine);
      restored.restore([...replica.snapshot()]);
      replica = restored;
    }
    const session = `run ${index}` as SessionId;
    const entry: Entry = commandEntry(machine, command, {
      index,
      sequence: 1,
      session,
      proposer,
      elapsedMs: later,
      wallTime,
    });
    const effect = replica.apply(entry);
    expect(effect).toMatchObject({
      verdict: expected(() => model.apply(command, { index, time, wallTime, proposer })) as object,
    });
    model.check(replica.state);
  });
}

function expected(action: () => unknown): unknown {
  try {
    return { kind: 'applied', result: action() };
  } catch {
    return { kind: 'rejected' };
  }
}
