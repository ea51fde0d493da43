import { expect, test } from 'vitest';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/index.ts';
import { checkMachineHistory, type MachineCall, type MachineHistory } from '../../../toolkit/testing/index.ts';

type Call = MachineCall<number, number, number>;
type History = MachineHistory<number, number, number>;

/** Has few states, commands and results, so that many calls fit the same entry. */
const step = (state: number, command: number) => ({ state: (state + command) % 3, result: state % 2 });
const machine = defineMachine({ name: 'small', initial: 0, apply: step });

const context = { term: 1, time: 1, wallTime: 1, proposer: 'a' as NodeId, version: 1, proposal: null };

function historyOf(commands: readonly number[], calls: readonly Call[]): History {
  let state = 0;
  const log = commands.map((command, i) => {
    const applied = step(state, command);
    ({ state } = applied);
    return { ...context, kind: 'applied', index: i + 1, command, result: applied.result } as const;
  });
  return { machine, seed: 1, start: { index: 0, state: 0 }, log, calls };
}

function randomCall(random: Random): Call {
  const invoked = random.below(8);
  const call = { member: 'a', invoked, returned: invoked + random.below(5) };
  if (random.below(3) === 0) return { ...call, kind: 'read', outcome: { kind: 'done', value: random.below(3) } };
  const done = { kind: 'done', value: random.below(2) } as const;
  const outcomes = [done, done, { kind: 'unknown', message: '' }, { kind: 'not-done', message: '' }] as const;
  return { ...call, kind: 'propose', user: null, command: random.below(2), outcome: outcomes[random.below(4)] ?? done };
}

/** Tries every order. If `maySkip`, any entry can be the application's; otherwise only one that equals no call. */
function hasOrder(commands: readonly number[], all: readonly Call[], maySkip: boolean): boolean {
  const search = (position: number, state: number, left: readonly Call[]): boolean => {
    const answered = left.filter(({ outcome }) => outcome.kind === 'done');
    const command = commands[position];
    if (command === undefined && answered.length === 0) return true;
    const next = step(state, command ?? 0);
    const isForeign = !all.some((call) => call.kind === 'propose' && call.command === command);
    if (command !== undefined && (maySkip || isForeign) && search(position + 1, next.state, left)) return true;
    return left.some((call) => {
      const { outcome } = call;
      const rest = left.filter((other) => other !== call);
      if (answered.some(({ returned }) => returned < call.invoked)) return false;
      if (call.kind === 'read') return 'value' in outcome && outcome.value === state && search(position, state, rest);
      const fits = outcome.kind === 'unknown' || (outcome.kind === 'done' && outcome.value === next.result);
      return call.command === command && fits && search(position + 1, next.state, rest);
    });
  };
  return search(0, 0, all);
}

test('checkMachineHistory agrees with an exhaustive search on small histories', () => {
  const random = seededRandom(1);
  const seen = new Set<string>();
  for (let i = 0; i < 5000; i++) {
    const commands = Array.from({ length: 1 + random.below(5) }, () => random.below(3));
    const calls = Array.from({ length: 1 + random.below(6) }, () => randomCall(random));
    const otherwise = hasOrder(commands, calls, true) ? 'inconclusive' : 'violated';
    const { verdict } = checkMachineHistory(historyOf(commands, calls));
    expect(verdict, JSON.stringify({ commands, calls })).toBe(
      hasOrder(commands, calls, false) ? 'linearizable' : otherwise,
    );
    seen.add(verdict);
  }
  expect(seen.size).toBe(3);
});

test.each([
  ['too early', 9, 1],
  ['with another command', 10, 2],
])('checkMachineHistory rejects a scheduled command that ran %s', (_, time, command) => {
  const scheduled = defineMachine({ name: 'small', initial: 0, apply: step, due: () => ({ at: 10, command: 1 }) });
  const logged = { ...context, kind: 'applied', index: 1, isDue: true, time, command, result: 0 } as const;
  const { verdict, explanation } = checkMachineHistory({ ...historyOf([], []), machine: scheduled, log: [logged] });
  expect(verdict).toBe('violated');
  expect(explanation).toContain('was not due');
});
