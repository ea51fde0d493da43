import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { encodeLogCommands, maxElapsedMs } from '../../src/machine/log/log-command.ts';
import { timeEntries } from '../../src/member/time/leader-time.ts';
import { released } from './released-code.ts';

test('C16 released code counts the entries that carry a long pause, and applies nothing for them', () => {
  const definition = released.defineMachine({
    name: 'count',
    initial: 0,
    apply: (count: number) => ({ state: count + 1, result: null }),
  });
  const machine = new released.ReplicatedMachine(definition);
  const entries = encodeLogCommands(timeEntries(3 * maxElapsedMs + 1, 5000, 'server' as NodeId));
  const effects = entries.map((data, i) => machine.apply({ kind: 'command', index: i + 1, term: 1, data }));
  expect(effects).toEqual([null, null, null]);
  // The first entry of a log sets the time.
  expect(machine.time).toBe(5000 + 2 * maxElapsedMs);
});
