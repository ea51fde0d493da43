/**
 * Applies a complete log again, to a temporary machine. This rebuilds the command history that a member skipped at
 * startup by loading its stored snapshot, when the application iterates over it, because results are not stored. It
 * also repairs a wrong snapshot (K15).
 */
import type { Entry } from '../../core/types.ts';
import type { RaftError } from '../../errors.ts';
import type { AppliedCommand } from '../../machine/log/committed-command.ts';
import type { MachineDefinition } from '../../machine/machine.ts';
import { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import type { CommandSigning } from '../member-policy.ts';

interface Replay<State, Command, Result> {
  readonly machine: ReplicatedMachine<State, Command, Result>;
  readonly commands: readonly AppliedCommand[];
}

/**
 * Applies a log from its first entry to a new machine, and calls `done` once; with an error if this code cannot apply
 * one of the entries.
 */
export function replayLog<State, Command, Result>(
  definition: MachineDefinition<State, Command, Result>,
  signing: Pick<CommandSigning, 'verifyLog'>,
  entries: readonly Entry[],
  done: (replay: Replay<State, Command, Result> | RaftError) => void,
): void {
  signing.verifyLog(entries, (policy, proofs) => {
    const machine = new ReplicatedMachine(definition, undefined, policy);
    const commands: AppliedCommand[] = [];
    for (const [i, entry] of entries.entries()) {
      const effect = machine.apply(entry, proofs[i] ?? 'none');
      if (effect?.kind === 'cannot-apply') {
        done(effect.error);
        return;
      }
      if (effect?.command) commands.push(effect.command);
    }
    done({ machine, commands });
  });
}
