/** The state machine of the PostgreSQL soak. Its state has a constant size, but depends on every command's position. */
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { defineMachine, type MachineDefinition } from '../../../src/index.ts';

export interface Chain {
  /** The number of commands so far. */
  readonly count: number;
  /** A checksum of all commands so far, in their order. */
  readonly checksum: number;
}

export const emptyChain: Chain = { count: 0, checksum: 0 };

export function extend({ count, checksum }: Chain, command: string): Chain {
  return { count: count + 1, checksum: crc32c(new TextEncoder().encode(`${checksum} ${command}`)) };
}

/** A command's result is the state after it. */
export const chain: MachineDefinition<Chain, string, Chain> = defineMachine({
  name: 'chain',
  initial: emptyChain,
  apply: (before: Chain, command: string) => {
    const state = extend(before, command);
    return { state, result: state };
  },
});
