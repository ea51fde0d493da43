import { runInThisContext } from 'node:vm';
import { describe, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/index.ts';
import type { PersonId } from '../../../src/ids.ts';
import { type ApplyContext, defineMachine, type MachineDefinition, type NodeId, Table } from '../../../src/index.ts';
import { checkMachineHistory, type MachineHistory, withSeal } from '../../../toolkit/testing/index.ts';
import { checkInvariant } from '../../../toolkit/testing/machine-chaos/invariant.ts';
import * as timers from '../../../toolkit/testing/real-timers.ts';

type History<State> = MachineHistory<State, unknown, unknown>;

interface Failure extends Error {
  readonly evidence: { state: unknown; test?: string; shrunk?: { commands: { command: unknown }[] } };
}

/** @param entries the fields of each logged command that differ from the defaults */
function historyOf<State>(
  machine: MachineDefinition<State, unknown, unknown>,
  entries: readonly object[],
  state = machine.initial,
): History<State> {
  const defaults = { kind: 'applied', command: null, result: null, proposal: null, term: 2, version: 1 } as const;
  const log = entries.map((entry, i) => {
    const context = { index: i + 1, time: 1000 * i, wallTime: 5000 + i, proposer: 'a' as NodeId };
    return { ...defaults, ...context, ...entry };
  });
  return { machine, seed: 1, start: { index: 0, state }, log, calls: [] };
}

const logOf = (commands: readonly unknown[]): object[] => commands.map((command) => ({ command }));

function failureOf<State>(history: History<State>, invariant: (state: State) => unknown): Failure {
  try {
    checkInvariant(history, invariant);
  } catch (error) {
    return error as Failure;
  }
  throw new Error('the invariant held');
}

const shrunkCommands = ({ evidence }: Failure): unknown => evidence.shrunk?.commands.map(({ command }) => command);

/** Runs the test in an error's message. It gets only the names that it imports or asks for. */
function runPasted({ message }: Failure, machine: object, scope: object = {}): void {
  const modules = { flotilla: { Table }, 'flotilla/core': { seededRandom }, 'flotilla/testing': { withSeal } };
  const source = message
    .slice(message.indexOf('// Needs'))
    .replaceAll(/^import (.*) from (.*);$/gm, 'const $1 = modules[$2];');
  const names = { modules, machine, test: (_: string, body: () => void) => body(), ...scope };
  const run = runInThisContext(`({ ${Object.keys(names).join()} }) => {${source}}`) as (given: object) => void;
  run(names);
}

type Board = Record<string, string>;

const boardWith = (limit: number) =>
  defineMachine({
    name: 'board',
    initial: {},
    apply(board: Board, { id, to }: { id: string; to?: string }) {
      if (to !== undefined && !(id in board)) throw new Error('no such card');
      const next = { ...board, [id]: to ?? 'todo' };
      if (Object.values(next).filter((column) => column === 'doing').length > limit) throw new Error('full');
      return { state: next, result: null };
    },
  });

const sum = defineMachine({
  name: 'sum',
  initial: 0,
  apply: (state, added: number) => ({ state: state + added, result: null }),
});

describe('a broken invariant', () => {
  test.each([1, 2, 3, 4, 5])('shrinks to a test that fails until the reducer is fixed (seed %i)', (seed) => {
    const random = seededRandom(seed);
    const columns = [undefined, 'todo', 'done', 'done', 'doing'];
    const commands = Array.from({ length: 600 }, () => ({ id: `c${random.below(20)}`, to: columns[random.below(5)] }));
    const machine = boardWith(Infinity);
    const failure = failureOf(
      historyOf<Board>(machine, logOf(commands)),
      (board) => Object.values(board).filter((column) => column === 'doing').length <= 3,
    );
    expect(shrunkCommands(failure)).toHaveLength(8);
    expect(failure.message).toMatch(/The command changed:\n {2}state\.c\d+: '\w+' → 'doing'/);
    expect(() => runPasted(failure, machine)).toThrow('the invariant fails at index');
    runPasted(failure, boardWith(3));
  });

  test.each<[string, (context: ApplyContext) => number, boolean]>([
    ['`context.random`', ({ random }) => random.below(1e9), false],
    ['`Math.random`', () => Math.random(), true],
  ])("prints a test that repeats a sealed group's %s", (_, draw, needsSeal) => {
    const machine = defineMachine({
      name: 'dice',
      initial: 0,
      apply: (_state, _command, context) => ({ state: draw(context), result: null }),
    });
    const seal = { timeZone: 'UTC', locale: 'en-US', seed: [3, 4], index: 0, version: 1, options: null };
    const history = historyOf(machine, [{ seal }]);
    let drawn = 0;
    checkInvariant(history, (state) => void (drawn = state));
    const failure = failureOf(history, (state) => state !== drawn);
    expect(failure.message.includes('withSeal')).toBe(needsSeal);
    expect(() => runPasted(failure, machine, { drawn })).toThrow('the invariant fails at index 1');
  });

  test('loses commands that cancel each other', () => {
    const failure = failureOf(historyOf(sum, logOf([100, 3, 1000, -100, 4, -1000])), (state) => state !== 7);
    expect(shrunkCommands(failure)).toEqual([3, 4]);
  });

  test('prints every kind of plain data, a start other than the initial state, and the whole context', () => {
    const seen: unknown[] = [];
    const machine = defineMachine({
      name: 'values',
      initial: { rows: new Table<string, unknown>(), count: 0 },
      may: 'editor',
      apply(state, command: unknown, context) {
        const { index, term, time, wallTime, proposer, version, author } = context;
        seen.push([state, command, index, term, time, wallTime, proposer, version, author, context.random.below(1e9)]);
        return { state: { ...state, count: state.count + 1 }, result: null };
      },
    });
    const values = {
      numbers: [-0, NaN, -Infinity, 2 ** 53, 1e300, 5e-324],
      text: '`${x}` "\'\\\n\u2028 */',
      'odd key': [null, undefined, {}],
      bytes: new Uint8Array([0, 255]),
      date: new Date(1_700_000_000_123),
      own: JSON.parse('{ "__proto__": 1 }') as unknown,
    };
    const start = { rows: new Table<string, unknown>([['k', new Table([[1, values]])]]), count: 5 };
    const author = { id: 'ada' as PersonId, role: 'editor' };
    const failure = failureOf(historyOf(machine, [{ command: values, author }], start), ({ count }) => count < 6);
    const [original] = seen.splice(0);
    expect(() => runPasted(failure, machine)).toThrow('the invariant fails at index 1');
    expect(seen).toEqual([original]);
  });

  test('keeps the command that schedules a due one', () => {
    const machine = defineMachine({
      name: 'timer',
      initial: 'idle',
      apply: (state, command: string, { isDue }) => ({
        state: isDue ? 'rung' : command === 'set' ? command : state,
        result: null,
      }),
      due: (state) => (state === 'set' ? { at: 0, command: 'ring' } : null),
    });
    const log = [...logOf(['wait', 'set', 'wait']), { command: 'ring', isDue: true }];
    const failure = failureOf(historyOf(machine, log), (state) => state !== 'rung');
    expect(shrunkCommands(failure)).toEqual(['set', 'ring']);
    expect(() => runPasted(failure, machine)).toThrow('at index 4');
  });

  test('starts after the last gap in the log', () => {
    const log = [{ command: 1 }, { kind: 'gap', from: 2, state: 50 }, ...logOf([0, 2])];
    const failure = failureOf(historyOf(sum, log), (state) => state < 52);
    expect(failure.message).toContain('let state = 50;');
    expect(() => runPasted(failure, sum)).toThrow('at index 4');
  });

  const methods = {
    invariant(state: number) {
      return state < 2;
    },
  };
  test.each<[string, (state: number) => unknown, boolean]>([
    ['asserts', (state) => expect(state).toBeLessThan(2), false],
    ['returns a message', (state) => (state < 2 ? undefined : 'too many'), false],
    // oxlint-disable-next-line typescript/unbound-method -- `runChaos` unbinds it too
    ['is a method', methods.invariant, false],
    ['is bound', methods.invariant.bind(undefined), true],
  ])('is printed as a test that runs if it %s', (_, invariant, isAskedFor) => {
    const failure = failureOf(historyOf(sum, logOf([1, 1])), invariant);
    expect(failure.message.includes('and your `invariant`')).toBe(isAskedFor);
    expect(() => runPasted(failure, sum, { expect, ...(isAskedFor && { invariant }) })).toThrow(/index 2|less than 2/);
  });

  test('says if a replay cannot reproduce it', () => {
    let calls = 0;
    const machine = defineMachine({ name: 'impure', initial: 0, apply: () => ({ state: ++calls, result: null }) });
    const failure = failureOf(historyOf(machine, logOf([1, 1, 1])), (state) => state !== 2);
    expect(failure.message).toContain('cannot reproduce');
    expect(failure.evidence.test).toBeUndefined();
  });

  test('stops shrinking at the time limit, and keeps a long test whole in the evidence', () => {
    let now = 0;
    const clock = vi.spyOn(timers, 'realNow').mockImplementation(() => now++);
    const failure = failureOf(historyOf(sum, logOf(Array(500).fill(1))), (state) => state < 500);
    clock.mockRestore();
    expect(now).toBeLessThan(3100);
    expect(failure.message).toMatch(/to 500 commands, until the limit of 3 s.*too long to print/);
    expect(() => runPasted({ ...failure, message: failure.evidence.test ?? '' }, sum)).toThrow('at index 500');
  });
});

describe('a read of a large state that the reducer never has', () => {
  const rows = Array.from({ length: 300 }, (_, i) => `${'x'.repeat(400)}${i}`);
  const machine = defineMachine({ name: 'rows', initial: rows, apply: (state) => ({ state, result: null }) });
  const value = rows.with(150, `${'x'.repeat(400)}wrong`);
  const read = { kind: 'read', member: 'b', invoked: 1, returned: 2, outcome: { kind: 'done', value } } as const;
  const history = { ...historyOf(machine, []), calls: [read] };
  const difference = /state\[150\]: …x+wrong' instead of …x+150'/;

  test('is explained by the part that differs, and stays whole in the evidence of the verdict', () => {
    const verdict = checkMachineHistory(history);
    expect(verdict.explanation).toMatch(difference);
    expect(Object.keys(verdict)).toEqual(['verdict', 'explanation', 'leftOut']);
    expect(verdict).toHaveProperty('evidence.call', read);
  });

  test('is not shrunk if it breaks the invariant', () => {
    const failure = failureOf(history, (state) => !state.some((row) => row.endsWith('wrong')));
    expect(failure.message).toContain('cannot reproduce');
    expect(failure.message).toMatch(difference);
    expect(failure.evidence.state).toEqual(value);
  });
});
