/** Development mode and `checkMachine` report a reducer that depends on the identity of its state's objects. */
import { produce } from 'immer';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { isTable, Table } from '../../../src/encoding/immutable-sorted-map.ts';
import { developmentMode } from '../../../src/features/development/development-mode.ts';
import { type Copied, unsharedCopy } from '../../../src/features/development/unshared-copy.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { checkMachine } from '../../../src/machines/check-machine.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { collectWarnings } from '../../warnings.ts';

interface Player {
  id: number;
  joined: Date;
}
interface Game {
  players: Player[];
  seats: Table<number, Player>;
  current: Player;
}
type Ask = (state: Game, initial: Game) => unknown;

const player = (id: number): Player => ({ id, joined: new Date(id) });
const nobody = player(-1);

/** A number selects a player, which then occurs three times in the state. `ask` returns the result of that function. */
function game(ask: Ask, more: object = {}, length = 3): MachineDefinition<Game, number | 'ask', unknown> {
  const machine: ReturnType<typeof game> = defineMachine<Game, number | 'ask', unknown>({
    name: 'game',
    initial: { players: Array.from({ length }, (_, id) => player(id)), seats: new Table(), current: nobody },
    apply(state: Game, command: number | 'ask') {
      if (command === 'ask') return { state, result: ask(state, machine.initial) };
      const current = state.players[command] ?? nobody;
      return { state: { ...state, current, seats: state.seats.set(0, current) }, result: null };
    },
    ...more,
  });
  return machine;
}

async function open(machine: ReturnType<typeof game>) {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(developmentMode(machine), signalingUrl));
  const propose = (command: number | 'ask') => tabs.outcome(group.propose(command).catch(() => 'rejected'));
  await propose(1);
  return { group, propose };
}

let warnings: string[] = [];
beforeEach(() => {
  warnings = collectWarnings();
  vi.stubEnv('NODE_ENV', 'development');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));
  });
});

const position = ({ players, current }: Game): number => players.indexOf(current);
const aWarning: unknown = expect.stringMatching(/object identity.*`indexOf`/);

function reject(): never {
  throw new Error('It is not your turn.');
}

test.each<[string, Ask, unknown]>([
  ['`indexOf`', position, 1],
  ['a Set', ({ players, current }) => new Set([...players, current]).size, 3],
  ['`===` with a row of a table', ({ seats, current }) => seats.get(0) === current, true],
  ['`===` with a date', ({ players, current }) => players[1]?.joined === current.joined, true],
  ['`===` with `initial`', ({ players }, initial) => players === initial.players, true],
  ['`includes` that accepts', ({ players, current }) => players.includes(current) || reject(), true],
  ['`includes` that rejects', ({ players, current }) => players.includes(current) && reject(), 'rejected'],
])('%s causes one warning at the first command, and keeps its result', async (_, ask, result) => {
  const { propose } = await open(game(ask));
  expect(warnings).toEqual([]);
  for (let i = 0; i < 2; i++) {
    expect(await propose('ask')).toBe(result);
    expect(warnings).toEqual([aWarning]);
  }
  expect(checkMachine(game(ask), [1, 'ask']).divergences).toMatchObject([{ kind: 'restored', at: 1 }]);
  expect(warnings.at(-1)).toMatch(/checkMachine.*object identity.*commands\[1].*`indexOf`/);
});

test.each<[string, Ask]>([
  [
    '`indexOf` after `find`',
    ({ players, current }) => players.indexOf(players.find(({ id }) => id === current.id) ?? nobody),
  ],
  [
    'Immer',
    (state) =>
      produce(state, (draft) => {
        draft.current.id++;
      }),
  ],
  ['a table', ({ seats, current }) => seats.set(0, current).set(1, current)],
  ['a constant, which the state never contains', ({ current }) => current === nobody],
])('%s causes no warning', async (_, ask) => {
  const { propose } = await open(game(ask));
  const commands = [2, 'ask', -1, 'ask'] as const;
  for (const command of commands) expect(await propose(command)).not.toBe('rejected');
  expect(checkMachine(game(ask), commands).divergences).toEqual([]);
  expect(warnings).toEqual([]);
});

test('random numbers are not mistaken for identity', async () => {
  const random = seededRandom(1);
  const machine = game(() => random.below(2));
  const { propose } = await open(machine);
  const commands = Array.from({ length: 40 }, () => 'ask' as const);
  for (const command of commands) await propose(command);
  checkMachine(machine, commands);
  expect(warnings).not.toContainEqual(aWarning);
});

test.each([
  ['a release', position, { version: 1001, fingerprint: '0123456789' }],
  ['`due`', () => null, { due: (state: Game) => (position(state) === 1 ? { at: 4e12, command: 0 } : null) }],
])('a comparison in %s causes a warning', async (_, ask, options) => {
  const { propose } = await open(game(ask, options));
  await propose('ask');
  expect(warnings).toEqual([aWarning]);
});

test('an edit that adds a comparison causes a warning in the replay', async () => {
  const { group, propose } = await open(game(() => null));
  await propose('ask');
  developmentMode(game(position));
  expect(group.state.current.id).toBe(1);
  expect(warnings).toEqual([aWarning]);
});

test('5,000 items are copied once, and the first comparison after a burst is reported', async () => {
  const lists = new Set<unknown>();
  const ask: Ask = (state) => {
    lists.add(state.players);
    return state.current.id === 4999 ? position(state) : null;
  };
  const { propose } = await open(game(ask, {}, 5000));
  for (let i = 0; i < 40; i++) await propose(i % 2 === 0 ? i : 'ask');
  await propose(4999);
  expect(warnings).toEqual([]);
  await propose('ask');
  expect([warnings, lists.size]).toEqual([[aWarning], 2]);
});

test('a state of over 8 MiB is not copied', async () => {
  const text = 'x'.repeat(9 * 1024 * 1024);
  const { propose } = await open(game(position, { initial: { ...game(position).initial, text } }));
  expect([await propose('ask'), warnings]).toEqual([1, []]);
});

test("production runs a command once after its sender's two trials, without a warning", async () => {
  vi.stubEnv('NODE_ENV', 'production');
  const ask = vi.fn<Ask>(position);
  const { propose } = await open(game(ask));
  await propose('ask');
  expect([warnings, ask.mock.calls.length]).toEqual([[], 3]);
});

function objectsOf(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  const parts: unknown[] = isTable(value) ? [...value.values()] : Object.values(value);
  return [value, ...parts.flatMap(objectsOf)];
}

test('a copy stays equal and unshared while parts are moved, nested and repeated at random', () => {
  const random = seededRandom(7);
  let earlier: Copied = { original: null, copy: null };
  for (let step = 0; step < 500; step++) {
    const small = objectsOf(earlier.original).filter((part) => objectsOf(part).length < 8);
    const pool = [...small, player(step), new Uint8Array([step]), null, undefined, 0, -0];
    const pick = (): unknown => pool[random.below(pool.length)];
    const nested = [{ ['__proto__']: pick() }, [pick(), pick()], new Table([[step, pick()]])];
    const original = [pick(), pick(), ...nested.slice(random.below(3)), pick()];
    earlier = { original, copy: unsharedCopy(original, earlier) };
    expect(differenceOf(original, earlier.copy)).toBeNull();
    const all = [...new Set(objectsOf(original)), ...objectsOf(earlier.copy)];
    expect(new Set(all).size).toBe(all.length);
  }
});
