import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { checkMachine, type MachineReport } from '../../src/machines/check-machine.ts';
import { type Applied, defineMachine } from '../../src/machine/define/reducer.ts';
import { collectWarnings } from '../warnings.ts';

let warnings: string[];
beforeEach(() => {
  warnings = collectWarnings();
});

interface State {
  readonly items: readonly unknown[];
  readonly more?: unknown;
}

const empty: State = { items: [] };

/** Runs `checkMachine` with four commands on a machine whose reducer is `step`, and reads the real clock. */
const keeping = (step: (state: State, command: unknown) => Applied<State, unknown>): MachineReport =>
  checkMachine(defineMachine({ name: 'keeping', initial: empty, apply: step, pinned: false }), ['a', 'b', 'c', 'd']);

const add = (state: State, item: unknown, result: unknown = null): Applied<State, unknown> => ({
  state: { ...state, items: [...state.items, item] },
  result,
});

describe('checkMachine', () => {
  test('passes a machine that depends on its arguments only, and counts its rejections', () => {
    const machine = defineMachine({
      name: 'fair',
      initial: [] as unknown[],
      apply(state, command: string, { index, time, wallTime, proposer, random }) {
        if (command === 'no') throw new Error('no');
        return {
          state: [...state, { command, index, time, wallTime, proposer, draw: random.below(100) }],
          result: index,
        };
      },
    });
    const commands = ['a', 'no', 'b', 'c', 'no', 'd', 'e'];
    expect(checkMachine(machine, commands)).toEqual({ rejected: 2, divergences: [] });
  });

  test('runs commands as an owner and as editors, and detects a nondeterministic `may` function', () => {
    const seats = (mayHaveThrone: (role: string) => boolean): MachineReport => {
      const machine = defineMachine({
        name: 'seats',
        initial: {},
        may: (_, seat: string, { role }) => seat !== 'throne' || mayHaveThrone(role),
        apply: (state, seat: string, { author }) => ({ state: { ...state, [seat]: author.id }, result: author.role }),
      });
      return checkMachine(machine, ['throne', 'a', 'b', 'c', 'throne', 'd']);
    };
    expect(seats((role) => role === 'owner')).toEqual({ rejected: 1, divergences: [] });
    let asked = 0;
    expect(seats(() => ++asked <= 2).divergences).toMatchObject([{ kind: 'again', at: 0 }]);
  });

  test('accepts a reducer that recognizes a date by its constructor', () => {
    const { divergences } = keeping((state) => add(state, Number(new Date(0).constructor === Date)));
    expect(divergences).toEqual([]);
    expect(new Date(0).constructor).toBe(Date);
  });

  test('passes a reducer that reads the clock and `Math.random`, as a sealed group runs it', () => {
    const apply = (state: State) => add(state, Date.now(), Math.random());
    const report = checkMachine(defineMachine({ name: 'dice', initial: empty, apply }), ['a', 'b']);
    expect([report, warnings]).toEqual([{ rejected: 0, divergences: [] }, []]);
  });

  test('finds a machine that reads the clock', () => {
    const { divergences } = keeping((state) => add(state, Date.now()));
    expect(divergences).toContainEqual(expect.objectContaining({ kind: 'again', at: 0, what: 'state.items[0]' }));
  });

  test('finds a machine whose results depend on Math.random', () => {
    const { divergences } = keeping((state, command) => add(state, command, Math.random()));
    expect(divergences).toContainEqual({ kind: 'again', at: 0, command: 'a', what: 'verdict.result' });
  });

  test('finds a machine that remembers data outside its state', () => {
    let calls = 0;
    const { divergences } = keeping((state) => add(state, calls++));
    expect(divergences.map(({ kind }) => kind)).toContain('restored');
  });

  test('passes a machine whose values JSON would change', () => {
    const { divergences } = keeping((state, command) => ({
      state: { ...add(state, [command, -0, undefined, '\ud83d']).state, more: undefined },
      result: [undefined, -0],
    }));
    expect(divergences).toEqual([]);
  });

  test('finds a machine that changes its state or command in place, including bytes, which cannot be frozen', () => {
    const inPlace = (what: string): unknown => expect.objectContaining({ kind: 'in-place', what });
    const pushes = keeping((state, command) => {
      (state.items as unknown[]).push(command);
      return { state, result: null };
    });
    expect(pushes.divergences).toContainEqual(inPlace('state.items.length'));
    expect(pushes.rejected).toBe(4);

    const bytes = defineMachine({
      name: 'bytes',
      initial: new Uint8Array(4),
      apply(state, command: Uint8Array) {
        command.fill(9);
        return { state, result: null };
      },
    });
    const { divergences } = checkMachine(bytes, [Uint8Array.of(1), Uint8Array.of(2)]);
    expect(divergences).toEqual([expect.objectContaining({ kind: 'in-place', at: 0, what: 'command[0]' })]);
  });

  test('finds a byte machine that mutates its command, whose bytes belong to the log', () => {
    const machine = defineByteMachine({
      name: 'eraser',
      create: () => ({
        state: null,
        apply: (command) => command.fill(0).slice(),
        snapshot: () => [],
        restore: () => undefined,
      }),
    });
    const { divergences } = checkMachine(machine, [Uint8Array.of(0), Uint8Array.of(1)]);
    expect(divergences).toEqual([expect.objectContaining({ kind: 'in-place', at: 1, what: 'command' })]);
  });

  test('finds commands and states that cannot be encoded', () => {
    const { divergences } = keeping((state, command) => add(state, command));
    expect(divergences).toEqual([]);
    const machine = defineMachine<unknown, unknown, null>({
      name: 'nest',
      initial: null,
      apply: (state, command) => ({ state: [state, command], result: null }),
    });
    const odd = checkMachine(machine, [1, (): number => 2, 3]);
    expect(odd.divergences).toMatchObject([
      { kind: 'unwritable', at: 1, what: expect.stringMatching(/command: .*function is not plain data/) as string },
    ]);
    const deep = checkMachine(
      machine,
      Array.from({ length: 140 }, (_, i) => i),
    );
    expect(deep.divergences).toContainEqual(
      expect.objectContaining({ kind: 'unwritable', what: expect.stringContaining('128 levels deep') as string }),
    );
  });

  test('finds a byte machine whose snapshot omits part of its state', () => {
    const machine = (forgetful: boolean): MachineReport =>
      checkMachine(
        defineByteMachine({
          name: 'sum',
          create: () => {
            let sum = 0;
            let calls = 0;
            return {
              get state() {
                return sum;
              },
              apply(command) {
                sum += command[0] ?? 0;
                calls++;
                return Uint8Array.of(sum, forgetful ? calls : 0);
              },
              snapshot: () => [Uint8Array.of(sum)],
              restore([section = new Uint8Array()]) {
                sum = section[0] ?? 0;
              },
            };
          },
        }),
        [1, 2, 3].map((byte) => Uint8Array.of(byte)),
      );
    expect(machine(false).divergences).toEqual([]);
    expect(machine(true).divergences).toMatchObject([{ kind: 'restored', at: 1, what: 'verdict.result[1]' }]);
  });

  test('rejects an empty list of commands', () => {
    const machine = defineMachine({ name: 'none', initial: 0, apply: (state) => ({ state, result: 0 }) });
    expect(() => checkMachine(machine, [])).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
  });
});

describe.each(['real', 'fake'])("a reducer and today's date, with %s timers", (timers) => {
  beforeEach(() => {
    if (timers === 'fake') vi.useFakeTimers({ now: Date.UTC(2030, 5, 12, 12) });
    onTestFinished(() => void vi.useRealTimers());
  });

  const hourMs = 3_600_000;
  const after = (deadline: number) => (): boolean => Date.now() > deadline;
  const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

  test.each<[string, () => () => unknown]>([
    ['the date', () => () => new Date().toDateString()],
    ['the year', () => () => new Date().getFullYear()],
    ['the result of `Date()`', () => () => Date().slice(0, 15)],
    ['a deadline in an hour', () => after(Date.now() + hourMs)],
    ['a deadline an hour ago', () => after(Date.now() - hourMs)],
    ['a deadline in the year 9999', () => after(Date.UTC(9999, 11))],
    ['a deadline in the year 1900', () => after(Date.UTC(1900, 0))],
  ])('warns of %s, and keeps the report and `Date`', (_, reader) => {
    const before = [Date, Date.prototype.constructor];
    const read = reader();
    expect(keeping((state) => add(state, read()))).toEqual({ rejected: 0, divergences: [] });
    expect(warnings).toEqual([expect.stringContaining("today's date: state.items[0] differs after commands[0] if")]);
    expect([Date, Date.prototype.constructor]).toEqual(before);
  });

  test('warns of a rule for any one weekday or month', () => {
    for (const day of range(7)) keeping((state) => add(state, new Date().getDay() === day));
    for (const month of range(12)) keeping((state) => add(state, new Date().getMonth() === month));
    expect(warnings).toHaveLength(7 + 12);
  });

  test('warns of a command that is rejected after a deadline', () => {
    const isLate = after(Date.now() + hourMs);
    const report = keeping((state, command) => {
      if (command === 'c' && isLate()) throw new Error('too late');
      return add(state, command);
    });
    expect(report).toEqual({ rejected: 0, divergences: [] });
    expect(warnings).toEqual([expect.stringContaining('commands[2]')]);
  });

  test('warns of a byte machine that fails on another day, and restores `Date`', () => {
    const before = Date;
    const isLate = after(Date.now() + hourMs);
    const create = () => {
      if (isLate()) throw new Error('expired');
      return { state: null, apply: () => Uint8Array.of(), snapshot: () => [], restore: () => undefined };
    };
    expect(checkMachine(defineByteMachine({ name: 'trial', create }), [Uint8Array.of(1)]).divergences).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('expired')]);
    expect(Date).toBe(before);
  });

  test('accepts dates from the context or the command, and a reading of the clock that has no effect', () => {
    const logged: Date[] = [];
    const machine = defineMachine({
      name: 'diary',
      pinned: false,
      initial: [] as unknown[],
      apply(state, due: Date, { time, wallTime }) {
        logged.push(new Date());
        const entry = [new Date(time), new Date(wallTime).getUTCDay(), new Date(due), due instanceof Date];
        return { state: [...state, entry], result: wallTime > due.getTime() };
      },
    });
    expect(checkMachine(machine, [new Date(0), new Date(2040, 0)]).divergences).toEqual([]);
    expect(warnings).toEqual([]);
  });
});

describe('a command that `may` refuses', () => {
  const quiz = (now: () => number) =>
    defineMachine({
      name: 'quiz',
      initial: { host: '', isOpen: false, endsAt: 0 },
      may: ({ host }, op: string, { id, role }) =>
        ({ open: role === 'owner', ask: role === 'owner', extend: id === host, ban: role === 'moderator' })[op] ?? true,
      apply(state, op: string, { author }) {
        if (op === 'join') return { state: { ...state, host: author.id }, result: null };
        if (op === 'open') return { state: { ...state, isOpen: true }, result: null };
        if (op === 'answer' && !state.isOpen) throw new Error('not open');
        return { state: { ...state, endsAt: now() }, result: null };
      },
    });

  test.each([
    ['as the owner', ['join', 'ask'], 1],
    ['as the owner in the third position', ['join', 'join', 'ask'], 1],
    ['as the editor whom the state names', ['join', 'join', 'extend'], 1],
    ['with the commands that depend on it', ['join', 'open', 'answer'], 2],
  ])('also runs %s', (_, commands, rejected) => {
    const deterministic = quiz(() => 1);
    expect(checkMachine(deterministic, commands)).toEqual({ rejected, divergences: [] });
    expect(warnings).toEqual([]);
    const found = { kind: 'again', at: commands.length - 1, command: commands.at(-1), what: 'state.endsAt' };
    expect(checkMachine(quiz(Date.now), commands).divergences).toContainEqual(found);
    expect(warnings).toEqual([expect.stringContaining('`Date.now()`')]);
  });

  test('does not take a clock that the reducer has kept for a variable', () => {
    const { now } = Date;
    // Repeated, because the wrong warning needs all later calls to fit into one millisecond.
    for (let i = 0; i < 20; i++) {
      let calls = 0;
      const apply = () => ({ state: calls++ === 0 ? now() - 1 : now(), result: null });
      checkMachine(defineMachine({ name: 'clock', initial: 0, apply }), ['tick']);
    }
    expect(warnings.filter((warning) => warning.includes('changes a variable'))).toEqual([]);
  });

  test('causes a warning if no author can apply it, as does a command that the reducer rejects', () => {
    expect(checkMachine(quiz(Date.now), ['join', 'ban', 'answer'])).toEqual({ rejected: 2, divergences: [] });
    expect(warnings).toEqual([expect.stringMatching(/never applied 2 of 3.*\[1].*not allow.*\[2].*not open/s)]);
  });
});

describe('a cloned Table', () => {
  const initial = { cards: new Table([['a', { tags: new Table([[1, 'urgent']]) }]]) };
  type Step = (state: typeof initial) => object;
  const check = (step: Step): MachineReport['divergences'] => {
    const apply = (state: object) => ({ state: step(state as typeof initial), result: null });
    return checkMachine(defineMachine<object, string, null>({ name: 'board', initial, apply }), ['edit']).divergences;
  };

  test.each<[string, Step]>([
    ['state.cards', (state) => structuredClone(state)],
    ['state.past[0]', ({ cards }) => ({ cards, past: [structuredClone(cards.delete('a'))] })],
    ['state.get("b").tags', ({ cards }) => new Table([['b', structuredClone(cards.get('a'))]])],
  ])('is reported at %s', (path, step) => {
    const [found] = check(step);
    expect(found?.kind).toBe('cloned-table');
    expect(found?.what).toContain(`${path} is no longer a Table: structuredClone`);
  });

  test('is not reported if the reducer puts the table back, or replaces it on purpose', () => {
    expect(check((state) => ({ ...structuredClone(state), cards: state.cards }))).toEqual([]);
    expect(check(() => ({ cards: {} }))).toEqual([]);
  });
});
