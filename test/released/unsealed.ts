/** Keeps a test's group unsealed, so that the previous release can run in it whichever code writes or leads. */
import type { MachineDefinition } from '../../src/machine/machine.ts';

/**
 * Changes a machine so that its members never ask for the seal, as if a voter of 1.0.0-rc.2 were away (C35). A test of
 * an upgrade must not use this, because a real upgrade always seals the group. It has no effect on a release, which
 * the group replaces with a copy.
 */
export function unsealed<Machine extends Pick<MachineDefinition<unknown, never, unknown>, 'sealedOptionsOf'>>(
  machine: Machine,
): Machine {
  return Object.assign(machine, { sealedOptionsOf: undefined });
}
