/**
 * Rebuilds the command history that a member skipped at startup by loading its stored snapshot. Results are not
 * stored, so the entries are applied again, to a temporary machine. This happens only when the application iterates
 * over those commands, and only if the log was complete at startup.
 */
import type { Entry } from '../../core/types.ts';
import type { AppliedCommand } from '../../machine/committed-command.ts';
import type { MachineDefinition } from '../../machine/machine.ts';
import { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import type { CommandSigning } from '../member-policy.ts';

/**
 * Applies a log from its first entry to a new machine, and calls `done` once with the commands; with null if this code
 * cannot apply one of the entries.
 */
export function replayCommands<State, Command, Result>(
  definition: MachineDefinition<State, Command, Result>,
  signing: Pick<CommandSigning, 'verifyLog'>,
  entries: readonly Entry[],
  done: (commands: readonly AppliedCommand[] | null) => void,
): void {
  signing.verifyLog(entries, (policy, proofs) => {
    const machine = new ReplicatedMachine(definition, undefined, policy);
    const commands: AppliedCommand[] = [];
    for (const [i, entry] of entries.entries()) {
      const effect = machine.apply(entry, proofs[i] ?? 'none');
      if (effect?.kind === 'cannot-apply') {
        done(null);
        return;
      }
      if (effect?.command) commands.push(effect.command);
    }
    done(commands);
  });
}
