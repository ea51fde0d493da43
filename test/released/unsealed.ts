/** Keeps a test's group unsealed, like one that a release before 1.0.0-rc.3 has stored. */
import type { MachineDefinition } from '../../src/machine/machine.ts';

/**
 * Changes a machine so that its members never ask for the seal (C35). A test of an upgrade must not use this, because
 * a real upgrade always seals the group. It has no effect on a release, which the group replaces with a copy.
 */
export function unsealed<Machine extends Pick<MachineDefinition<unknown, never, unknown>, 'sealedOptionsOf'>>(
  machine: Machine,
): Machine {
  return Object.assign(machine, { sealedOptionsOf: undefined });
}
