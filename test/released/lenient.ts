/** Keeps a test's group open to pages of the previous release, like one that such a page has sealed. */
import type { MachineDefinition } from '../../src/machine/machine.ts';

/**
 * Changes a machine so that its members ask for no strict lockout (C45). It has no effect on a release, which the group
 * replaces with a copy.
 */
export function lenient<Machine extends Pick<MachineDefinition<unknown, never, unknown>, 'canBeStrict'>>(
  machine: Machine,
): Machine {
  return Object.assign(machine, { canBeStrict: false });
}
