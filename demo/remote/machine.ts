/** The presenter's remote: a group of the lab and a phone, whose commands are the keys of the lab. */
import { defineMachine, type MachineDefinition } from 'flotilla';
import { z } from 'zod/v3';

/** Counts what was pressed, so that the lab can tell a new key from one that it knows. */
export interface Pressed {
  readonly count: number;
  readonly key: string;
}

export const remote: MachineDefinition<Pressed, string, null> = defineMachine({
  name: 'flotilla lab remote',
  initial: { count: 0, key: '' },
  command: z.string().min(1).max(20),
  apply: ({ count }: Pressed, key: string) => ({ state: { count: count + 1, key }, result: null }),
});
