/** The sender runs each command twice, and refuses rules that give two outcomes. */
import { assert, describe, expect, onTestFinished, test, vi } from 'vitest';
import { developmentMode } from '../../src/features/development/development-mode.ts';
import { type ApplyContext, defineByteMachine, defineMachine, Table, trackSync } from '../../src/index.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { unsealed } from '../released/unsealed.ts';

/** What a package gets that saves the function when it loads. */
const { random: savedRandom } = Math;
const forever = { timeoutMs: Infinity };
const refusal = { code: 'NOT_DETERMINISTIC', outcome: 'not-done', retry: 'after-change' };

type Play = (state: unknown, context: ApplyContext) => { readonly state: unknown; readonly result?: unknown };

/** The command `play` runs `play`, and any other one becomes the state. */
const gameOf = (play: Play, options: object = {}) =>
  defineMachine<unknown, string, unknown>({
    name: 'game',
    initial: 'new',
    apply: (state, command, context) => ({
      result: null,
      ...(command === 'play' ? play(state, context) : { state: command }),
    }),
    ...options,
  });

async function open<State, Command, Result>(machine: MachineDefinition<State, Command, Result>, members = 1) {
  const cluster = await openCluster({ machine, members });
  onTestFinished(() => cluster.close());
  const ann = cluster.members.at(-1);
  assert(ann);
  return { cluster, ann };
}

const cards = Array.from({ length: 20 }, (_, card) => card);
let calls = 0;

describe('C50 the sender refuses', () => {
  test.each<[string, string, Play]>([
    ['a saved `Math.random`', 'state.deck[0]', () => ({ state: { deck: [savedRandom()] } })],
    ['a variable of the module', 'state.get("a")', () => ({ state: new Table([['a', ++calls]]) })],
    ['a result that varies', 'result', (state) => ({ state, result: ++calls })],
    [
      'keys in another order',
      'the order of the keys',
      () => ({ state: ++calls % 2 ? { a: 1, b: 1 } : { b: 1, a: 1 } }),
    ],
    ['a random comparator', 'state[', () => ({ state: cards.toSorted(() => Math.random() - 0.5) })],
    ['a comparator without ties', 'state[', () => ({ state: cards.toSorted((a, b) => (a % 2 > b % 2 ? 1 : -1)) })],
    ['a rejection in one run only', 'whether it is rejected', () => ({ state: BigInt(++calls % 2) || 0 })],
  ])('%s, and sends nothing', async (_, path, play) => {
    const { cluster, ann } = await open(gameOf(play));
    await ann.propose('ready');
    const message: unknown = expect.stringContaining(`differ in ${path}`);
    await expect(ann.propose('play')).rejects.toMatchObject({ ...refusal, message });
    expect([ann.group.pending, ann.group.optimistic]).toEqual([[], 'ready']);
    await cluster.advance(1000);
    expect(ann.group.state).toBe('ready');
  });

  test('the first command of a group, which `submit` reports at once', async () => {
    const { ann } = await open(gameOf(() => ({ state: savedRandom() })));
    expect(trackSync(ann.group).submit('play').error).toMatchObject(refusal);
  });

  test.each([1, 50])('a command that differs only after %i pending ones', async (backlog) => {
    const { ann } = await open(
      gameOf((state) => ({ state: state === 'ready' ? savedRandom() : state })),
      3,
    );
    await ann.offline();
    const pending = [...Array<string>(backlog - 1).fill('wait'), 'ready'];
    for (const command of pending) ann.group.propose(command, forever).catch(() => undefined);
    await expect(ann.propose('play')).rejects.toMatchObject(refusal);
    expect(ann.group.pending).toHaveLength(backlog);
  });

  test('a command that only its author may run', async () => {
    const { ann } = await open(gameOf((_, { author }) => ({ state: author && savedRandom() }), { may: 'owner' }));
    await expect(ann.propose('play')).rejects.toMatchObject(refusal);
  });

  test('all commands after a difference, until the group runs other code', async () => {
    const faulty = gameOf(() => ({ state: savedRandom() }));
    const { cluster, ann } = await open(faulty);
    await ann.propose('ready');
    await expect(ann.propose('play')).rejects.toMatchObject(refusal);
    await expect(ann.propose('harmless')).rejects.toThrow('an earlier command differed in state');

    const same = (command: string) => command;
    const conversions = { previous: faulty, migrateCommand: same, revertCommand: same };
    await ann.reload({ machine: gameOf(() => ({ state: Math.random() }), { version: 2, ...conversions }) });
    await expect(ann.propose('play')).rejects.toMatchObject(refusal);
    await cluster.wait(ann.group.upgrade());
    await ann.propose('play');
    expect(ann.group.state).toBeTypeOf('number');
  });
});

describe('C50 the sender accepts', () => {
  const byRank = (a: number, b: number): number => (a % 3) - (b % 3);

  test.each<[string, Play, object?]>([
    [
      'the pinned clocks and dice',
      (_, { random }) => ({ state: [Date.now(), performance.now(), Math.random(), random.below(1e9)] }),
    ],
    ['a sort with ties', () => ({ state: [cards.toSorted(byRank), Uint8Array.from(cards).sort(byRank)] })],
    ['rules that count their calls', () => ({ state: Math.sign(++calls) })],
    ['a measurement with `pinned: false`', () => ({ state: 1, result: Math.random() }), { pinned: false }],
  ])('%s', async (_, play, options) => {
    const { ann } = await open(gameOf(play, options));
    for (const command of ['play', 'ready', 'play']) await ann.propose(command);
    expect(ann.group.state).not.toBe('ready');
  });

  test('the real clock and dice in a group that is not sealed', async () => {
    const { ann } = await open(unsealed(gameOf(() => ({ state: [performance.now(), Math.random()] }))));
    await ann.propose('play');
    expect(ann.group.state).toHaveLength(2);
  });

  test('a rejection whose message varies', async () => {
    const { ann } = await open(gameOf(() => assert.fail(`attempt ${++calls}`)));
    await expect(ann.propose('play')).rejects.toMatchObject({ code: 'REJECTED' });
  });

  test('a `migrate` and conversions that read the real dice before the upgrade', async () => {
    const previous = gameOf((state) => ({ state: [state] }));
    const { cluster, ann } = await open(previous);
    await ann.propose('ready');
    const migrate = () => ({ id: Math.random() });
    const revertCommand = (command: string) => (command === 'play' ? undefined : crypto.randomUUID());
    const options = { version: 2, previous, migrate, revertCommand, migrateCommand: String };
    await ann.reload({ machine: gameOf((state) => ({ state: [state] }), options) });
    await ann.propose('reverted');
    const upgraded = ann.group.upgrade();
    await cluster.wait(Promise.all([upgraded, ann.group.propose('play')]));
    expect(ann.group.state).toEqual([{ id: expect.any(Number) as number }]);
  });

  test('any reducer in development mode, which has its own warning', async () => {
    vi.stubEnv('NODE_ENV', 'development');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { ann } = await open(developmentMode(gameOf(() => ({ state: savedRandom() }), { name: 'edited game' })));
    await ann.propose('play');
    expect(ann.group.state).toBeTypeOf('number');
  });

  test('a byte machine without copying it', async () => {
    const fork = vi.fn();
    const create = () => ({
      state: null,
      apply: (body: Uint8Array) => body,
      snapshot: () => [],
      restore: vi.fn(),
      fork,
    });
    const { ann } = await open(defineByteMachine({ name: 'echo', create }));
    expect(await ann.propose(Uint8Array.of(1))).toEqual(Uint8Array.of(1));
    expect(fork).not.toHaveBeenCalled();
  });
});

describe('the cost', () => {
  async function openCounted(members = 1) {
    const runs = vi.fn<Play>((_, { wallTime }) => ({ state: wallTime, result: 'done' }));
    const opened = await open(gameOf(runs), members);
    await opened.ann.propose('ready');
    return { runs, ...opened };
  }

  test('is one more run than the prediction', async () => {
    const { runs, cluster, ann } = await openCounted();
    const proposed = ann.group.propose('play');
    expect([ann.group.predict(proposed).result, ann.group.optimistic]).toEqual(['done', expect.any(Number)]);
    expect(runs).toHaveBeenCalledTimes(2);
    await cluster.wait(proposed);
  });

  test('does not grow with a backlog whose predictions keep becoming outdated', async () => {
    const { runs, ann } = await openCounted(3);
    await ann.offline();
    const rounds = 200;
    for (let round = 0; round < rounds; round++) {
      const withdrawal = new AbortController();
      for (const signal of [withdrawal.signal, undefined])
        ann.group.propose('play', { ...forever, signal }).catch(() => undefined);
      withdrawal.abort();
    }
    expect(ann.group.pending).toHaveLength(rounds);
    // Two trials, and at most one run to bring the optimistic state up to date.
    expect(runs.mock.calls.length).toBeLessThanOrEqual(3 * 2 * rounds);
  });
});
