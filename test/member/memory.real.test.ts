/** A member keeps nothing for a command once its log and its command history have moved past it. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ThreeMembers } from './three-members.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, amount: number) => ({ state: count + amount, result: count }),
});

const commandsPerRound = 100_000;
const inFlight = 256;

function bytesInUse(): number {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  // Buffers are freed in the background, and the second collection waits for that.
  collectGarbage();
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

test('the memory of a group does not grow with the number of commands', { timeout: 600_000 }, async () => {
  const group = await ThreeMembers.found(counter);
  onTestFinished(() => group.close());
  const commands = Array.from({ length: commandsPerRound }, () => 1);
  // The first round fills the logs and the histories.
  await group.commit(commands, inFlight);
  const before = bytesInUse();

  const rounds = 5;
  for (let round = 0; round < rounds; round++) await group.commit(commands, inFlight);

  const total = (1 + rounds) * commandsPerRound;
  expect(group.states).toEqual([total, total, total]);
  // The limit allows for logs that are at another point between two compactions. One small object per command and
  // member exceeds it.
  const bytesPerCommand = (bytesInUse() - before) / (rounds * commandsPerRound);
  expect(bytesPerCommand).toBeLessThan(20);
});
