/** Tests the linearizability checker on known cases, and against a brute-force search over all orders. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { explainVerdict } from '../../../toolkit/linearizability/explanation.ts';
import type { Operation } from '../../../toolkit/linearizability/history.ts';
import {
  keyValueModel,
  type KeyValueInput,
  type KeyValueOperation,
  type KeyValueOutput,
  type RegisterValue,
  type Scalar,
} from '../../../toolkit/linearizability/key-value-model.ts';
import { checkLinearizable, type LinearizabilityVerdict } from '../../../toolkit/linearizability/linearizability.ts';
import { parseHistory } from '../../../toolkit/linearizability/recorded-history.ts';
import type { Model } from '../../../toolkit/linearizability/sequential-model.ts';
import { type TextInput, textModel } from '../../../toolkit/linearizability/text-model.ts';
import { rankEvents, recordTraffic } from './histories.ts';
import { cases } from '../../cases.ts';

type KeyValueVerdict = LinearizabilityVerdict<RegisterValue, KeyValueInput, KeyValueOutput>;

const put = (value: Scalar): KeyValueInput => ({ operation: 'put', value });
const cas = (expected: Scalar | null, next: Scalar): KeyValueInput => ({ operation: 'cas', value: [expected, next] });
const append = (value: Scalar): KeyValueInput => ({ operation: 'append', value });
const get: KeyValueInput = { operation: 'get', value: null };

/** Returns a completed operation with the given invocation and return times. */
function done(input: KeyValueInput, output: KeyValueOutput, invoked: number, returned: number): KeyValueOperation {
  return { client: invoked, id: invoked, key: 'x', input, output, invoked, returned };
}

/** Returns an operation that never returned, so its outcome is unknown. */
function lost(input: KeyValueInput, invoked: number): KeyValueOperation {
  return { client: invoked, id: invoked, key: 'x', input, output: null, invoked, returned: null };
}

const check = (...history: KeyValueOperation[]): KeyValueVerdict => checkLinearizable(keyValueModel, history);
const linearizable: KeyValueVerdict = { verdict: 'linearizable' };

/** `keyValueModel` without its `narrow` step, which simplifies a history before the search. */
const { narrow: _, ...plainModel } = keyValueModel;

describe('a linearizable history', () => {
  test.each<[string, KeyValueOperation[]]>([
    ['may be empty', []],
    [
      'may need a write of the current value to be linearized later',
      [done(put(4), null, 1, 2), done(put(3), null, 3, 6), done(put(4), null, 4, 5), done(get, 4, 7, 8)],
    ],
    [
      'may need one of two pending writes that could also explain an earlier operation',
      [
        done(put(1), null, 1, 2),
        lost(put(2), 3),
        lost(put(3), 4),
        done(cas(1, 9), false, 5, 6),
        done(put(5), null, 7, 8),
        done(get, 2, 9, 10),
      ],
    ],
    ['may be sequential', [done(put(1), null, 1, 2), done(get, 1, 3, 4), done(cas(1, 2), true, 5, 6)]],
    ['may read either value during a write', [done(put(1), null, 1, 9), done(get, null, 2, 3), done(get, 1, 4, 5)]],
    [
      'may linearize concurrent writes in reverse invocation order',
      [done(put(1), null, 1, 4), done(put(2), null, 2, 3), done(get, 1, 5, 6)],
    ],
    [
      'has one winner among two concurrent compare-and-sets',
      [done(cas(null, 1), false, 1, 4), done(cas(null, 2), true, 2, 3)],
    ],
    ['may apply a pending write much later', [lost(put(1), 1), done(get, null, 2, 3), done(get, 1, 4, 5)]],
    [
      'may omit a pending write entirely',
      [lost(put(1), 1), done(get, null, 2, 3), done(put(2), null, 4, 5), done(get, 2, 6, 7)],
    ],
    [
      'may apply a pending write between two completed writes',
      [lost(put(9), 1), done(put(1), null, 2, 3), done(get, 9, 4, 5), done(put(2), null, 6, 7)],
    ],
    [
      'may have a failed compare-and-set that only a pending write explains',
      [done(put(1), null, 1, 2), lost(put(2), 3), done(cas(1, 3), false, 4, 5)],
    ],
    ['may need two pending writes in sequence', [lost(put(1), 1), lost(cas(1, 2), 2), done(get, 2, 3, 4)]],
    [
      'may have a pending compare-and-set that is visible only through a failed one',
      [done(put(5), null, 1, 2), lost(cas(5, 6), 3), done(cas(5, 7), false, 4, 5)],
    ],
    [
      'counts each item of a list once',
      [
        done(append('a'), ['a'], 1, 4),
        done(append('b'), ['a', 'b'], 2, 5),
        lost(append('c'), 3),
        done(get, ['a', 'b', 'c'], 6, 7),
      ],
    ],
    ['may contain a pending read', [done(put(1), null, 1, 2), lost(get, 3), done(get, 1, 4, 5)]],
    [
      'may overwrite a list with a scalar',
      [done(append('a'), ['a'], 1, 2), done(put(1), null, 3, 4), done(append('b'), ['b'], 5, 6)],
    ],
  ])('%s', (_, history) => {
    expect(check(...history)).toEqual(linearizable);
    expect(checkLinearizable(plainModel, history)).toEqual(linearizable);
  });
});

describe('a violation is', () => {
  /**
   * Columns: the name, the history, the invocation time of the operation that cannot be linearized, the invocation
   * times of the other operations in its window, and the possible states before the window.
   */
  test.each<[string, KeyValueOperation[], number, number[], RegisterValue[]]>([
    ['a stale read', [done(put(1), null, 1, 2), done(put(2), null, 3, 4), done(get, 1, 5, 6)], 5, [], [2]],
    ['a lost write', [done(put(1), null, 1, 2), done(get, null, 3, 4)], 3, [], [1]],
    [
      'a value that reappears after it was overwritten',
      [done(put(1), null, 1, 5), done(put(2), null, 2, 6), done(get, 1, 7, 8), done(get, 2, 9, 10)],
      9,
      [],
      [1],
    ],
    [
      'a read inversion',
      [done(put(1), null, 1, 2), done(put(2), null, 3, 10), done(get, 2, 4, 5), done(get, 1, 6, 7)],
      6,
      [3, 4],
      [1],
    ],
    [
      'two successful compare-and-sets from the same value',
      [done(cas(null, 1), true, 1, 3), done(cas(null, 2), true, 2, 4)],
      2,
      [1],
      [null],
    ],
    [
      'a compare-and-set that fails although the value matches',
      [done(put(1), null, 1, 2), done(cas(1, 2), false, 3, 4)],
      3,
      [],
      [1],
    ],
    ['a read of a value that was never written', [done(put(1), null, 1, 2), done(get, 7, 3, 4)], 3, [], [1]],
    ['an item that is in a list twice', [done(append('a'), ['a'], 1, 2), done(get, ['a', 'a'], 3, 4)], 3, [], [['a']]],
    [
      'a pending append that is applied twice',
      [lost(append('a'), 1), done(get, ['a'], 2, 3), done(get, ['a', 'a'], 4, 5)],
      4,
      [],
      [['a']],
    ],
    [
      'an item that is missing from a list',
      [done(append('a'), ['a'], 1, 2), done(append('b'), ['b'], 3, 4)],
      3,
      [],
      [['a']],
    ],
    [
      'a pending write that is observed and then lost',
      [done(put(1), null, 1, 2), lost(put(2), 3), done(get, 2, 4, 5), done(get, 1, 6, 7)],
      6,
      [],
      [2],
    ],
    [
      'a pending write that is observed both before and after another write',
      [lost(put(2), 1), done(get, 2, 2, 3), done(put(1), null, 4, 5), done(get, 2, 6, 7)],
      6,
      [],
      [1],
    ],
    ['a write seen before it was invoked', [done(get, 1, 1, 2), lost(put(1), 3)], 1, [], [null]],
    [
      'a failed compare-and-set that precedes the only write that could explain it',
      [done(put(1), null, 1, 2), done(cas(1, 3), false, 3, 4), lost(put(2), 5)],
      3,
      [],
      [1],
    ],
  ])('%s', (_, history, operation, beside, states) => {
    const verdict = check(...history);
    expect(verdict).toEqual({
      verdict: 'violated',
      partition: 'x',
      operation: history.find(({ invoked }) => invoked === operation),
      window: history.filter(({ invoked }) => invoked === operation || beside.includes(invoked)),
      states,
      latest: expect.any(Array) as unknown[],
    });
    expect(checkLinearizable(plainModel, history)).toHaveProperty('verdict', 'violated');
  });

  test('reported with the pending writes that could have explained it', () => {
    const history = [
      done(put(1), null, 1, 2),
      lost(cas(7, 8), 3),
      lost(put(7), 4),
      done(get, 8, 5, 6),
      done(get, 7, 7, 8),
    ];
    expect(check(...history)).toMatchObject({ operation: history[4], window: [history[4]], states: [8] });
    expect(check(...history.slice(0, 2), ...history.slice(3))).toMatchObject({
      operation: history[3],
      window: [history[1], history[3]],
      states: [1],
    });
  });

  test('searched for in each partition of a history separately', () => {
    const elsewhere = { ...done(get, 1, 5, 6), key: 'y' };
    const history = [done(put(1), null, 1, 2), done(get, 1, 3, 4), elsewhere];
    expect(check(...history)).toMatchObject({
      verdict: 'violated',
      partition: 'y',
      operation: elsewhere,
      states: [null],
    });
    expect(checkLinearizable(keyValueModel, history, { partition: () => 'one for all' })).toEqual(linearizable);
  });
});

test('the checker gives up after maxSteps, but still reports a violation in another partition', () => {
  const history = [done(put(1), null, 1, 5), done(put(2), null, 2, 6), done(put(3), null, 3, 7), done(get, 1, 8, 9)];
  expect(checkLinearizable(keyValueModel, history, { maxSteps: 3 })).toMatchObject({
    verdict: 'gave-up',
    partition: 'x',
  });
  const violation = { ...done(get, 1, 10, 11), key: 'y' };
  expect(checkLinearizable(keyValueModel, [...history, violation], { maxSteps: 3 })).toMatchObject({
    verdict: 'violated',
    partition: 'y',
  });
});

test('a violation in one partition is found without waiting for a long search in another partition', () => {
  let steps = 0;
  const text: Model<string, KeyValueInput, string | null> = {
    initial: '',
    step(state, { operation, value }) {
      steps++;
      return operation === 'get' ? { state, output: state } : { state: `${state}${String(value)}`, output: null };
    },
  };
  const reads = (key: string, output: string): Operation<KeyValueInput, string | null> => ({
    ...{ client: 0, key, input: get, output },
    ...{ invoked: 50, returned: 51 },
  });
  const appends = Array.from({ length: 12 }, (_, place) => ({ ...done(append(place), null, place, 40), output: null }));
  const history = [...appends, reads('x', 'never'), reads('y', 'never')];
  expect(checkLinearizable(text, history)).toMatchObject({ verdict: 'violated', partition: 'y' });
  expect(steps).toBeLessThan(5000);
});

test('the checker does not repeat model steps when it raises its search budget or builds the violation report', () => {
  const stepsFor = (history: readonly KeyValueOperation[]): number => {
    let steps = 0;
    const step: typeof keyValueModel.step = (state, input) => {
      steps++;
      return keyValueModel.step(state, input);
    };
    checkLinearizable({ ...keyValueModel, step }, history);
    return steps;
  };
  const puts = (key: string): KeyValueOperation[] =>
    Array.from({ length: 5000 }, (_, place) => ({ ...done(put(place), null, place, place), key }));
  expect(stepsFor([...puts('x'), ...puts('y')])).toBe(10_000);
  expect(stepsFor([...puts('x'), done(get, -1, 6000, 6001)])).toBe(5001);
});

test('verdicts stay correct with so many partitions that suspended searches have to restart', () => {
  const puts = Array.from({ length: 9 }, (_, place) => done(put(place), null, place, 20));
  const part = (key: string, read: number): KeyValueOperation[] =>
    [...puts, done(get, read, 21, 22)].map((operation) => ({ ...operation, key }));
  const short = Array.from({ length: 1000 }, (_, key) => ({ ...done(get, null, 1, 2), key: `${key}` }));
  expect(check(...part('x', 0), ...part('y', 0), ...short)).toEqual(linearizable);
  expect(check(...part('x', 0), ...part('y', -1), ...short)).toMatchObject({ verdict: 'violated', partition: 'y' });
});

test('a history is rejected if an operation returns before it is invoked, or at an infinite time', () => {
  expect(() => check(done(get, null, 2, 1))).toThrow('returned at 1, before it was invoked at 2');
  expect(() => check(done(get, null, 1, Infinity))).toThrow('finite');
});

/** Few values and keys, so that operations interact. */
const scalar = fc.constantFrom<Scalar>(1, 2, 2, 3);
const input = fc.oneof(
  { weight: 3, arbitrary: scalar.map(put) },
  { weight: 3, arbitrary: fc.tuple(fc.option(scalar), scalar).map(([expected, next]) => cas(expected, next)) },
  { weight: 2, arbitrary: scalar.map(append) },
  { weight: 4, arbitrary: fc.constant(get) },
);
const registerInput = input.filter(({ operation }) => operation !== 'append');
const listInput = input.filter(({ operation }) => operation === 'append' || operation === 'get');

interface Step {
  readonly input: KeyValueInput;
  readonly key: string;
  readonly before: number;
  readonly after: number;
  /** `done`: took effect and returned. `late`: took effect but never returned. `never`: did neither. */
  readonly fate: 'done' | 'late' | 'never';
}

/** Mostly short delays, because almost any history is linearizable if all of its operations overlap. */
const delay = fc.oneof(fc.nat({ max: 1 }), fc.nat({ max: 7 }));

const steps = (inputs: fc.Arbitrary<KeyValueInput>, maxLength: number, keys: string[]): fc.Arbitrary<Step[]> =>
  fc.array(
    fc.record<Step>({
      input: inputs,
      key: fc.constantFrom(...keys),
      before: delay,
      after: delay,
      fate: fc.oneof(
        { weight: 4, arbitrary: fc.constant<Step['fate']>('done') },
        { weight: 1, arbitrary: fc.constantFrom<Step['fate']>('late', 'never') },
      ),
    }),
    { maxLength },
  );

/** Runs the steps sequentially, and widens each recorded interval by `before` and `after`. */
function execute(sequence: readonly Step[]): KeyValueOperation[] {
  const states = new Map<string, RegisterValue>();
  const history = sequence.map(({ input, key, before, after, fate }, place): KeyValueOperation => {
    const answer = keyValueModel.step(states.get(key) ?? null, input);
    if (fate !== 'never') states.set(key, answer.state);
    // The fractions keep the times of different operations from being equal.
    const invoked = place - before - (place + 1) / 100;
    const common = { client: place, id: place, key, input, invoked };
    return fate === 'done'
      ? { ...common, output: answer.output, returned: place + after + (place + 1) / 100 }
      : { ...common, output: null, returned: null };
  });
  return rankEvents(history);
}

/** Replaces the outputs of some completed operations with arbitrary values. Puts are left unchanged. */
function mutate(history: readonly KeyValueOperation[], changes: readonly { at: number; output: KeyValueOutput }[]) {
  return history.map((operation, place): KeyValueOperation => {
    const change = changes.find(({ at }) => at % history.length === place);
    return change === undefined || operation.returned === null || operation.input.operation === 'put'
      ? operation
      : { ...operation, output: change.output };
  });
}

/** Returns the history with half the clock resolution, so that some operations share a time and count as concurrent. */
function coarsened(history: readonly KeyValueOperation[]): KeyValueOperation[] {
  const coarse = (time: number): number => Math.floor(time / 2);
  return history.map((operation) =>
    operation.returned === null
      ? { ...operation, invoked: coarse(operation.invoked) }
      : { ...operation, invoked: coarse(operation.invoked), returned: coarse(operation.returned) },
  );
}

const change = fc.record({
  at: fc.nat({ max: 20 }),
  output: fc.oneof(fc.option(scalar), fc.boolean(), fc.array(scalar, { maxLength: 3 })),
});

/**
 * Returns whether the history is linearizable, by brute force: tries every order with every subset of the pending
 * operations, over all keys together. Shares only the model with the checker.
 */
function hasOrder(
  history: readonly KeyValueOperation[],
  {
    from = null,
    mayMiss = () => false,
  }: { readonly from?: RegisterValue; readonly mayMiss?: (operation: KeyValueOperation) => boolean } = {},
): boolean {
  const extend = (ordered: readonly KeyValueOperation[]): boolean => {
    if (explains(ordered, from) && respectsTime(ordered)) {
      if (history.every((one) => ordered.includes(one) || one.returned === null || mayMiss(one))) return true;
    }
    return ordered.length < history.length
      ? history.some((one) => !ordered.includes(one) && extend([...ordered, one]))
      : false;
  };
  return extend([]);
}

function explains(ordered: readonly KeyValueOperation[], from: RegisterValue): boolean {
  const states = new Map<string, RegisterValue>();
  return ordered.every(({ key, input, output, returned }) => {
    const answer = keyValueModel.step(states.get(key) ?? from, input);
    states.set(key, answer.state);
    return returned === null || JSON.stringify(answer.output) === JSON.stringify(output);
  });
}

function respectsTime(ordered: readonly KeyValueOperation[]): boolean {
  return ordered.every((one, place) =>
    ordered.slice(place + 1).every((later) => later.returned === null || later.returned >= one.invoked),
  );
}

describe('the checker', () => {
  const families = [
    ['registers', registerInput],
    ['lists', listInput],
    ['registers and lists under one key', input],
  ] as const;

  test.each(families)('accepts every history generated from a sequential execution: %s', async (_, inputs) => {
    await fc.assert(
      fc.property(steps(inputs, 40, ['x', 'y', 'z']), (sequence) => {
        expect(checkLinearizable(keyValueModel, execute(sequence))).toEqual(linearizable);
      }),
      { numRuns: cases(1000) },
    );
  });

  test.each(families)('agrees with a brute-force search over all orders: %s', async (_, inputs) => {
    const seen = { linearizable: 0, violated: 0 };
    await fc.assert(
      fc.property(
        steps(inputs, 6, ['x', 'x', 'y']),
        fc.array(change, { minLength: 1, maxLength: 3 }),
        fc.boolean(),
        (sequence, changes, isCoarse) => {
          const exact = mutate(execute(sequence), changes);
          const history = isCoarse ? coarsened(exact) : exact;
          const expected = hasOrder(history) ? 'linearizable' : 'violated';
          seen[expected]++;
          expect(checkLinearizable(keyValueModel, history).verdict).toBe(expected);
          expect(checkLinearizable(plainModel, history).verdict).toBe(expected);
        },
      ),
      { numRuns: cases(1500) },
    );
    expect(Math.min(seen.linearizable, seen.violated)).toBeGreaterThan(cases(150));
  });

  test.each(families)(
    'reports the first operation that cannot be linearized, with its window: %s',
    async (_, inputs) => {
      let violations = 0;
      await fc.assert(
        fc.property(steps(inputs, 6, ['x']), fc.array(change, { minLength: 1, maxLength: 3 }), (sequence, changes) => {
          const history = mutate(execute(sequence), changes);
          const verdict = checkLinearizable(keyValueModel, history);
          if (verdict.verdict !== 'violated') return;
          violations++;
          const { operation, window, states, latest = [] } = verdict;
          const until = operation.returned;
          const isLater = (other: KeyValueOperation): boolean => other.returned !== null && other.returned > until;
          const prefix = history.filter(({ invoked }) => invoked < until);
          expect(hasOrder(prefix, { mayMiss: isLater })).toBe(false);
          expect(hasOrder(prefix, { mayMiss: (other) => other === operation || isLater(other) })).toBe(true);
          expect(window).toContain(operation);
          expect(states).not.toHaveLength(0);
          expect(latest).not.toHaveLength(0);
          for (const state of latest) {
            const read = { ...done(get, state, until - 0.5, until), key: operation.key };
            const others = prefix.filter((other) => other !== operation);
            expect(hasOrder([...others, read], { mayMiss: isLater })).toBe(true);
          }
          for (const state of states) expect(hasOrder(window, { from: state, mayMiss: isLater })).toBe(false);
        }),
        { numRuns: cases(1000) },
      );
      expect(violations).toBeGreaterThan(cases(100));
    },
  );

  test.each([
    { operations: 2000, clients: 8, keys: 10, unknown: 5, lists: 3 },
    { operations: 2000, clients: 8, keys: 10, unknown: 5, lists: 3, values: 5 },
    { operations: 2000, clients: 8, keys: 1, unknown: 5 },
    { operations: 2000, clients: 8, keys: 1, unknown: 5, lists: 1 },
  ])('accepts 2,000 valid operations, and finds a single forged read among them: %o', (traffic) => {
    const history = recordTraffic(traffic, seededRandom(1));
    expect(checkLinearizable(keyValueModel, history)).toEqual(linearizable);
    const wrong = history.findIndex(
      ({ input, returned }, place) => place > 1500 && input.operation === 'get' && returned !== null,
    );
    const forged = history.map((operation, place) =>
      place === wrong && operation.returned !== null ? { ...operation, output: -1 } : operation,
    );
    expect(checkLinearizable(keyValueModel, forged)).toMatchObject({ verdict: 'violated', operation: forged[wrong] });
  });
});

test('textModel gives the same verdict, failing operation and states with and without its narrow step', async () => {
  const { narrow: _, ...plainText } = textModel;
  const text = fc.constantFrom('', 'a', 'b', 'ab');
  const step = fc.record({
    operation: fc.constantFrom('put', 'append', 'append', 'get', 'get'),
    value: text,
    before: delay,
    after: fc.option(delay),
    forged: fc.option(text, { freq: 2 }),
  });
  const seen = { linearizable: 0, violated: 0, 'gave-up': 0 };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 9 }), (sequence) => {
      let state = '';
      const history = sequence.map(({ operation, value, before, after, forged }, place) => {
        const input: TextInput = operation === 'get' ? { operation, value: null } : { operation, value };
        const answer = textModel.step(state, input);
        state = answer.state;
        const common = { client: place, key: 'x', input, invoked: place - before };
        const output = operation === 'get' ? (forged ?? answer.output) : null;
        return after === null
          ? { ...common, output: null, returned: null }
          : { ...common, output, returned: place + after + place / 100 };
      });
      const verdict = checkLinearizable(textModel, history);
      const plain = checkLinearizable(plainText, history);
      seen[verdict.verdict]++;
      expect(verdict.verdict).toBe(plain.verdict);
      if (verdict.verdict !== 'violated' || plain.verdict !== 'violated') return;
      expect(verdict.operation).toBe(plain.operation);
      if (history.every(({ returned }) => returned !== null))
        expect(new Set(verdict.latest)).toEqual(new Set(plain.latest));
    }),
    { numRuns: cases(2000) },
  );
  expect(Math.min(seen.linearizable, seen.violated)).toBeGreaterThan(cases(200));
});

describe('a custom model', () => {
  const counter: Model<number, 'add' | 'take', { readonly count: number; readonly input: string }> = {
    initial: 0,
    step: (state, input) => {
      const count = input === 'add' ? state + 1 : Math.max(0, state - 1);
      return { state: count, output: { count, input } };
    },
  };
  const add = (
    count: number,
    invoked: number,
    returned: number,
  ): Operation<'add', { count: number; input: string }> => ({
    client: 'ann',
    key: '',
    input: 'add',
    output: { input: 'add', count },
    invoked,
    returned,
  });

  test('needs only an initial state and a step function', () => {
    expect(checkLinearizable(counter, [add(2, 1, 3), add(1, 2, 4)])).toEqual({ verdict: 'linearizable' });
    expect(checkLinearizable(counter, [add(2, 1, 2), add(1, 3, 4)])).toHaveProperty('verdict', 'violated');
  });

  test('that throws fails the check with an error that includes its message', () => {
    const broken: Model<number, 'add', never> = {
      initial: 0,
      step: () => {
        throw new Error('no such operation');
      },
    };
    expect(() => checkLinearizable(broken, [add(1, 1, 2) as never])).toThrow('the model failed: no such operation');
  });
});

test('the example in the documentation gives the message that is printed there', () => {
  const page = readFileSync(new URL('../../../docs/teaching/linearizability.md', import.meta.url), 'utf8');
  const block = (language: string): string =>
    new RegExp(`\`\`\`${language}\\n(.*?)\\n\`\`\``, 's').exec(page)?.[1] ?? `no ${language}`;
  const verdict = checkLinearizable(keyValueModel, parseHistory(block('jsonl'), keyValueModel));
  expect(explainVerdict(verdict)).toBe(block('text'));
});

test('explainVerdict lists the conflicting operations and marks the one that cannot be linearized', () => {
  const history = [done(put(1), null, 1, 2), done(put(2), null, 3, 10), done(get, 2, 4, 5), done(get, 1, 6, 7)];
  expect(explainVerdict(check(...history))).toBe(
    [
      'not linearizable: "x" was 2, and no order of the operations explains the answer marked >',
      '  client 3, 3 to 10: put 2',
      '  client 4, 4 to 5: get => 2',
      '> client 6, 6 to 7: get => 1',
    ].join('\n'),
  );
  expect(explainVerdict(check(...history.slice(0, 3)))).toBe('linearizable');
  expect(explainVerdict(checkLinearizable(keyValueModel, history, { maxSteps: 1 }))).toContain('no verdict on "x"');
});
