/** Tests what `runChaos` says about a run. */
import { expect, test } from 'vitest';
import { defineMachine, RaftError } from '../../../src/index.ts';
import { checkMachineHistory, openCluster, registers, runChaos } from '../../../toolkit/testing/index.ts';

const listWith = (result: number) =>
  defineMachine({
    name: 'list',
    initial: [],
    apply: (list: string[], { id }: { id: number }) => ({ state: [...list, `the card with the number ${id}`], result }),
  });
const machine = listWith(0);
const nemesis = { seed: 1, durationMs: 1, faults: ['leader isolated'], print: () => undefined } as const;
const run = { ...nemesis, machine, command: ({ id }: { id: number }) => ({ id }) };
const played = '\nFaults played, in order: leader isolated';

test('a broken invariant shows what identifies the command, the state and the faults, and ends with its test', async () => {
  const long = 'x'.repeat(700);
  const message = await runChaos(await openCluster({ machine }), {
    ...run,
    command: ({ id }) => ({
      about: long,
      card: { a: long, key: 'k7', z: long },
      id,
      op: 'add',
      tags: Array(99).fill(1),
    }),
    invariant: (list) => list.length < 2,
  }).then(() => '', String);
  const [headline = '', state = ''] = message.split('\n');
  expect(headline).toMatch(/"key":"k7".*"id":\d+,"op":"add".*96 more.* at index \d+/);
  expect(headline.length).toBeLessThan(700);
  expect(state.match(/the card with the number/g)).toHaveLength(2);
  expect(message).toContain(`${played}\n\nShrunk`);
});

test('a failing verdict names the faults, although the history has no key for them', async () => {
  const { history } = await runChaos(await openCluster({ machine: listWith(1) }), run);
  expect(checkMachineHistory(history).explanation).toContain(played);
  expect(Object.keys(history)).toEqual(['machine', 'seed', 'start', 'log', 'calls']);
});

test('a run that fails during a fault names it, and keeps the code of the error', async () => {
  const group = await openCluster({ machine: registers });
  group.isolate = () => Promise.reject(new RaftError('TIMEOUT', 'too slow'));
  const pace = { now: () => group.now(), pause: (ms: number) => group.advance(ms) };
  const failure = { code: 'TIMEOUT', message: `too slow${played}` };
  await expect(runChaos(group, { ...nemesis, pace })).rejects.toMatchObject(failure);
});

test('a passing run says so before its notes', async () => {
  const lines: string[] = [];
  const { leftOut } = await runChaos(await openCluster({ machine }), {
    ...nemesis,
    machine,
    print: (line) => lines.push(line),
    act: ({ member, id }) => member.propose({ id }),
  });
  expect(lines[1]).toMatch(/^runChaos passed \(seed 1\)/);
  expect(lines.slice(2)).toEqual(leftOut.map((sentence) => `  note on coverage: ${sentence}`));
});
