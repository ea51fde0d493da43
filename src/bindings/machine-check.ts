/** Makes the types of `hooksFor` true: a context can hold the group of any machine, which no compiler sees. */
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import { validatePresenceDefinition } from '../group/presence.ts';
import { developmentName } from '../machine/define/development-name.ts';
import { type MachineDefinition, validateMachine } from '../machine/machine.ts';

/**
 * Validates the arguments of `hooksFor`, and returns a function that throws WRONG_MACHINE for the group of another
 * machine. It compares names, because a hot update defines the machine again.
 * @throws RaftError INVALID_ARGUMENT
 */
export function machineCheck(
  machine: Pick<MachineDefinition<unknown, never, unknown>, 'name'>,
  presence: unknown,
): <State, Command, Result, Value>(group: Group<State, Command, Result, Value> | undefined) => void {
  const { name } = validateMachine(machine, 'machine');
  if (presence !== undefined) validatePresenceDefinition(presence, 'presence');
  const names = [name, developmentName(name, false), developmentName(name, true)];
  return (group) => {
    const actual = group?.control.machine.name;
    if (actual === undefined || names.includes(actual)) return;
    const remedy = 'pass `hooksFor` the machine that has opened the group';
    throw new RaftError('WRONG_MACHINE', `the provided group runs the machine "${actual}", not "${name}": ${remedy}`);
  };
}
