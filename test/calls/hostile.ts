/**
 * Calls with wrong or malicious arguments. Every public call must end with a result or a `RaftError`, either thrown or
 * as a rejected promise. Only errors that the caller's own functions throw pass through unchanged.
 */
import * as fc from 'fast-check';
import { expect, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { cases } from '../cases.ts';

/** Thrown by a function that the caller has passed, such as a selector. The caller must get it back. */
class OwnError extends Error {}

/** Returns a rejected promise that stands for a failing callback of the caller. A call may propagate its error. */
export const failing = (): Promise<never> => Promise.reject(new OwnError('mine'));

/** Thrown by a malicious object when it is read. No call may let it through. */
class TrapError extends Error {}

function trap(): never {
  throw new TrapError('a trap');
}

/** Every access throws. */
const trapped: object = new Proxy({}, { get: trap, has: trap, ownKeys: trap, getPrototypeOf: trap });

const circular: { self?: unknown } = {};
circular.self = circular;

const unreadable = 'an object that throws on every access';

/** Unusual JavaScript values. */
const oddities: Readonly<Record<string, unknown>> = {
  undefined: undefined,
  null: null,
  NaN: Number.NaN,
  Infinity: Infinity,
  '-Infinity': -Infinity,
  '-1': -1,
  '0': 0,
  '-0': -0,
  '1.5': 1.5,
  '2 ** 53': 2 ** 53,
  '5': 5,
  '10n': 10n,
  true: true,
  false: false,
  'empty text': '',
  "'x'": 'x',
  'half of a surrogate pair': '\ud800',
  'long text': 'x'.repeat(100_000),
  'a symbol': Symbol('oddity'),
  '[]': [],
  '[undefined]': [undefined],
  '{}': {},
  'a frozen object': Object.freeze({}),
  'an object without a prototype': Object.create(null) as object,
  'an object that contains itself': circular,
  [unreadable]: trapped,
  'an invalid date': new Date(Number.NaN),
  bytes: new Uint8Array(3),
  'a map': new Map(),
  'an aborted signal': AbortSignal.abort('given up'),
  // Some frameworks wrap every object that they observe like this.
  'a signal behind a proxy': new Proxy(new AbortController().signal, {}),
  'a function': (): undefined => undefined,
  'a function that throws': (): never => {
    throw new OwnError('mine');
  },
};

/** One fuzzed argument: the valid value, or the name of an unusual value that replaces it or one of its fields. */
type Argument = 'right' | { readonly odd: string; readonly field?: string };

const isOptions = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/**
 * Generates argument lists from the valid arguments `right`. Any argument may be wrong or missing. Unusual values are
 * given by name, to keep failure reports readable.
 */
export function argumentsLike(right: readonly unknown[]): fc.Arbitrary<Argument[]> {
  const odd = fc.constantFrom(...Object.keys(oddities));
  const argumentLike = (value: unknown): fc.Arbitrary<Argument> => {
    const fields = isOptions(value) ? Object.keys(value) : [];
    const inField = fields.length === 0 ? [] : [fc.record({ odd, field: fc.constantFrom(...fields) })];
    return fc.oneof(fc.constant('right' as const), ...inField, ...inField, fc.record({ odd }));
  };
  const all = fc.tuple(...right.map(argumentLike));
  return fc
    .tuple(all, fc.nat(3 * right.length))
    .map(([given, count]) => (count < right.length ? given.slice(0, count) : given));
}

/** Lists the calls in which exactly one argument, or one field of an argument, is the unusual value `odd`. */
function withOneOdd(right: readonly unknown[], odd: string): Argument[][] {
  return right.flatMap((value, at) => {
    const inFields = (isOptions(value) ? Object.keys(value) : []).map((field) => ({ odd, field }));
    return [{ odd }, ...inFields].map((argument) => right.map((_, i) => (i === at ? argument : 'right')));
  });
}

export function given(right: readonly unknown[], chosen: readonly Argument[]): unknown[] {
  return chosen.map((argument, i) => {
    if (argument === 'right') return right[i];
    const odd = oddities[argument.odd];
    return argument.field === undefined ? odd : { ...(right[i] as object), [argument.field]: odd };
  });
}

function isPromise(value: unknown): value is Promise<unknown> {
  return value !== trapped && value instanceof Promise;
}

type ErrorKind = abstract new (...all: never) => Error & { readonly code: string };

/** Records how calls end. */
export class Judge {
  readonly #kind: ErrorKind;
  readonly #faults: string[] = [];
  #open = 0;
  /** The number of finished calls by error code. Successful calls count under `result`. */
  readonly ends: Map<string, number> = new Map();

  /** @param kind the class of errors that calls may end with */
  constructor(kind: ErrorKind = RaftError) {
    this.#kind = kind;
  }

  /** Returns and clears the descriptions of unexpected outcomes. */
  takeFaults(): string[] {
    return this.#faults.splice(0);
  }

  /** Number of calls whose promise has not settled. */
  get open(): number {
    return this.#open;
  }

  /**
   * Makes a call and records its outcome.
   * @param isAsync whether the call must return a promise, even for an error
   */
  call(name: string, action: () => unknown, isAsync: boolean): void {
    let given: unknown;
    try {
      given = action();
    } catch (error) {
      if (isAsync) this.#faults.push(`${name} throws, and does not reject: ${String(error)}`);
      this.#failed(name, error);
      return;
    }
    this.#follow(name, given);
    if (isAsync && !isPromise(given)) this.#faults.push(`${name} gives no promise`);
    // `propose` returns a second promise.
    if (isPromise(given) && 'settled' in given) this.#follow(`${name}.settled`, given.settled);
  }

  #follow(name: string, given: unknown): void {
    if (!isPromise(given)) {
      this.#count('result');
      return;
    }
    this.#open++;
    given.then(
      (result: unknown) => {
        this.#open--;
        this.#count('result');
        this.#opened(result);
      },
      (error: unknown) => {
        this.#open--;
        this.#failed(name, error);
      },
    );
  }

  /** Closes a group that a call has opened. */
  #opened(result: unknown): void {
    if (typeof result === 'object' && result !== null && 'close' in result && typeof result.close === 'function') {
      (result as { close(): void }).close();
    }
  }

  #failed(name: string, error: unknown): void {
    if (error instanceof this.#kind) {
      this.#count(error.code);
      if (error.message.length < 10) this.#faults.push(`${name} says nothing of what to do: ${error.message}`);
    } else if (!(error instanceof OwnError)) {
      this.#faults.push(`${name}: ${error instanceof Error ? (error.stack ?? '') : String(error)}`);
    }
  }

  #count(end: string): void {
    this.ends.set(end, (this.ends.get(end) ?? 0) + 1);
  }
}

/** The name of a call, as in `callsOf`. */
export type CallName = string;

export const asyncDispose: CallName = String(
  (Symbol as { asyncDispose?: symbol }).asyncDispose ?? Symbol.for('Symbol.asyncDispose'),
);

type Method = (this: unknown, ...given: unknown[]) => unknown;

/** All members of an object, except those that every object has. */
function* surfaceOf(object: object): Generator<readonly [name: string, read: () => unknown]> {
  const names = new Set<string | symbol>();
  for (let at = object; at !== Object.prototype; at = Object.getPrototypeOf(at) as object) {
    for (const key of Reflect.ownKeys(at)) if (key !== 'constructor') names.add(key);
  }
  for (const name of names) yield [String(name), () => (object as Record<string | symbol, unknown>)[name]];
}

/** Reads a property. Returns null if its getter throws a `RaftError`. */
function valueOrNull(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    if (error instanceof RaftError) return null;
    throw error;
  }
}

/** The methods of an object, in the order of their names. */
export function callsOf(object: object): (readonly [name: string, method: Method])[] {
  const all = Array.from(surfaceOf(object), ([name, read]) => [name, valueOrNull(read)] as const);
  return all
    .filter((one): one is [string, Method] => typeof one[1] === 'function')
    .sort(([one], [other]) => (one < other ? -1 : 1));
}

/** Returns one function per property of the object, which reads that property. */
export function valuesOf(object: object): (() => unknown)[] {
  return Array.from(surfaceOf(object), ([, read]) => read);
}

export interface Call {
  /** Valid arguments for the call. */
  readonly right: readonly unknown[];
  /** Whether the call always returns a promise, even for invalid arguments. */
  readonly isAsync?: boolean;
}

/**
 * Calls the method `name` repeatedly with fuzzed arguments, and asserts that every call settles with a result or an
 * expected error.
 */
export async function judgeCall(
  object: object,
  name: string,
  { right, isAsync = false }: Call,
  numRuns: number,
  kind?: ErrorKind,
): Promise<void> {
  const judge = new Judge(kind);
  const [, method] = callsOf(object).find(([known]) => known === name) ?? [];
  // Random arguments rarely reach a read that precedes the validation. It may also occur only after a valid call.
  const valid = right.map((): Argument => 'right');
  const examples = [valid, ...withOneOdd(right, unreadable)].map((chosen): [Argument[]] => [chosen]);
  await fc.assert(
    fc.property(argumentsLike(right), async (chosen) => {
      judge.call(name, () => method?.apply(object, given(right, chosen)), isAsync);
      await vi.waitUntil(() => judge.open === 0, { timeout: 20_000, interval: 1 });
      expect(judge.takeFaults()).toEqual([]);
    }),
    { examples, numRuns: examples.length + cases(numRuns) },
  );
}
