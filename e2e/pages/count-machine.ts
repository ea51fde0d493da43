/** The machine of the components in docs/guides/routing.md. */
import { defineMachine, type MachineDefinition } from '../../src/index.ts';

export const machine: MachineDefinition<{ count: number }, string, null> = defineMachine({
  name: 'count',
  initial: { count: 0 },
  apply: ({ count }: { count: number }, _command: string) => ({ state: { count: count + 1 }, result: null }),
});
