/** The seal with which `checkMachine` and `simulate` run a reducer, since their logs have none. */
import { hostRegion } from './host-region.ts';
import type { MachineDefinition } from '../machine.ts';
import type { Seal } from './seal.ts';

type Sealable = Pick<MachineDefinition<unknown, unknown, unknown>, 'version' | 'sealedOptionsOf'>;

/** Returns a seal like that of a group that this computer creates, but with a fixed seed; null for a byte machine. */
export function testSeal(machine: Sealable): Seal | null {
  if (machine.sealedOptionsOf === undefined) return null;
  return { ...hostRegion(), seed: [0, 0], index: 0, version: machine.version, options: null, strictSince: 0 };
}
