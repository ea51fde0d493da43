/** Connects the option `machines` to the backend, for `DueWatch`. */
import type { AnyMachine } from '../../host/feature.ts';
import { validateMachine } from '../../machine/machine.ts';
import type { DueMachines } from '../namespaces/due/due-watch.ts';
import type { Backend } from './backend.ts';

/** See `ServerOptions.machines`. */
export type MachinesByName = (name: string) => Pick<AnyMachine, 'name' | 'version'> | null | undefined;

/** A large state takes long to load, and each attempt starts from the beginning. */
const timeoutMs = 60_000;

/** @param backend is called only after the server has been assembled */
export function dueMachines(
  machines: MachinesByName,
  backend: () => Pick<Backend, 'open' | 'runInScope'>,
): DueMachines {
  return {
    machineOf(name) {
      const machine = machines(name);
      return machine && validateMachine(machine as AnyMachine, 'the result of `machines`');
    },
    open: (name, machine, signal) =>
      backend().runInScope({ name, signal }, () => backend().open({ name, machine, timeoutMs })),
  };
}
