/**
 * A key-value store as a sequential model for the linearizability checker. Under each key there is a register (`put`,
 * `cas`, `get`) or a list (`append`, `get`), absent at first. A command that took effect twice shows its item twice in
 * a list.
 */
import type { Operation } from './history.ts';
import type { Model, Narrowed } from './sequential-model.ts';

/** A value that `keyValueModel` can store in a register or a list. Integers beyond 2^53 are rejected. */
export type Scalar = string | number;

/** The value stored under a key; null if the key is absent. */
export type RegisterValue = Scalar | null | readonly Scalar[];

/** An input of `keyValueModel`. */
export type KeyValueInput =
  /** Sets the value. Returns null. */
  | { readonly operation: 'put'; readonly value: Scalar }
  /** Compare and set: the expected value (null: absent) and the new one. Returns whether it was set. */
  | { readonly operation: 'cas'; readonly value: readonly [expected: Scalar | null, next: Scalar] }
  /** Returns the new list. Any other value under the key is replaced by a list of this one item. */
  | { readonly operation: 'append'; readonly value: Scalar }
  | { readonly operation: 'get'; readonly value: null };

/** An output of `keyValueModel`: a stored value, null for `put`, or whether a `cas` succeeded. */
export type KeyValueOutput = RegisterValue | boolean;

/** An operation in a history for `keyValueModel`. */
export type KeyValueOperation = Operation<KeyValueInput, KeyValueOutput>;

/** The model of a key-value store whose values are registers or lists. For a single register, use one key. */
export const keyValueModel: Model<RegisterValue, KeyValueInput, KeyValueOutput> = {
  initial: null,
  step(state, input) {
    switch (input.operation) {
      case 'put':
        return { state: input.value, output: null };
      case 'cas': {
        const [expected, next] = input.value;
        return state === expected ? { state: next, output: true } : { state, output: false };
      }
      case 'append': {
        const list = isList(state) ? [...state, input.value] : [input.value];
        return { state: list, output: list };
      }
      case 'get':
        return { state, output: state };
    }
  },
  key: (state) => JSON.stringify(state),
  isSameOutput: (one, other) =>
    one === other || (isList(one) && isList(other) && one.length === other.length && isPrefix(one, other)),
  isRead: ({ operation }, output) => operation === 'get' || (operation === 'cas' && output === false),
  isInput: (given): given is KeyValueInput => {
    if (typeof given !== 'object' || given === null) return false;
    const { operation, value } = given as { readonly operation?: unknown; readonly value?: unknown };
    switch (operation) {
      case 'put':
      case 'append':
        return isScalar(value);
      case 'cas':
        return (
          Array.isArray(value) && value.length === 2 && (value[0] === null || isScalar(value[0])) && isScalar(value[1])
        );
      case 'get':
        return value === null;
      default:
        return false;
    }
  },
  isOutput: (given, input): given is KeyValueOutput => {
    const { operation } = Object(input) as { readonly operation?: unknown };
    const isValue = given === null || isScalar(given);
    const isItems = Array.isArray(given) && given.every(isScalar);
    switch (operation) {
      case 'put':
        return given === null;
      case 'cas':
        return typeof given === 'boolean';
      case 'append':
        return isItems;
      case 'get':
        return isValue || isItems;
      default:
        return isValue || isItems || typeof given === 'boolean';
    }
  },
  narrow(operations) {
    const relevant = operations.filter(({ input, returned }) => returned !== null || input.operation !== 'get');
    const appends = relevant.filter(({ input }) => input.operation === 'append').length;
    if (appends === 0) return { operations: withoutIdleWrites(relevant), isWorthReaching: () => true };
    const isPureList = relevant.every(({ input }) => input.operation === 'append' || input.operation === 'get');
    return isPureList ? narrowList(relevant) : { operations: relevant, isWorthReaching: () => true };
  },
};

/**
 * Removes register writes with an unknown outcome that no linearization needs. Such a write `w` of the value `v` is
 * *idle* if:
 *
 * 1. no completed operation that returned after `w` was invoked observed `v`: no `get` returned it, and no `cas` that
 *   expected it succeeded;
 * 2. no other remaining operation with an unknown outcome expects `v`;
 * 3. no `cas` that returned after `w` was invoked failed while expecting a value other than `v`. (This case is easy to
 *   miss: a failed `cas` observes that the register does *not* hold the expected value, and `w` may be the reason.)
 *
 * Proof: take a linearization of the remaining operations that contains `w`. If `w` changed the register, the register
 * holds `v` until the next `put` or `cas` that changes it. A completed operation in between comes after `w`, so it
 * returned after `w` was invoked. It is not a `get` (by 1), not a successful `cas` (by 1), and not a failed `cas`: if
 * it expected another value, by 3; if it expected `v`, it would have succeeded. So there is no completed operation in
 * between, and operations with an unknown outcome change nothing there and can be removed with `w`. The next operation,
 * if any, is a `put`, which does not depend on the previous value: a `cas` would have to expect `v`, contradicting 1 or
 * 2. So the linearization without all these operations is also valid. Conversely, a linearization without `w` is valid
 * for the history with `w`, because `w` may never take effect. Idle writes are removed repeatedly until none remain.
 */
function withoutIdleWrites(operations: readonly KeyValueOperation[]): readonly KeyValueOperation[] {
  if (operations.every(({ returned }) => returned !== null)) return operations;
  const lastSeen = new Map<KeyValueOutput, number>();
  const failed: { readonly expected: Scalar | null; readonly returned: number }[] = [];
  for (const { input, output, returned } of operations) {
    if (returned === null) continue;
    const see = (value: KeyValueOutput): unknown =>
      lastSeen.set(value, Math.max(returned, lastSeen.get(value) ?? returned));
    if (input.operation === 'get') see(output);
    if (input.operation === 'cas') {
      if (output === true) see(input.value[0]);
      else failed.push({ expected: input.value[0], returned });
    }
  }
  // Condition 3 needs only two failed `cas` operations: the last, and the last that expected a different value.
  const [last, ...earlier] = failed.sort((one, other) => other.returned - one.returned);
  const lastFailed = [last, earlier.find(({ expected }) => expected !== last?.expected)].filter(
    (one) => one !== undefined,
  );

  let left = operations;
  for (;;) {
    const expecting = countExpectations(left);
    const kept = left.filter(({ input, invoked, returned }) => {
      if (returned !== null || (input.operation !== 'put' && input.operation !== 'cas')) return true;
      const value = input.operation === 'put' ? input.value : input.value[1];
      const own = input.operation === 'cas' && input.value[0] === value ? 1 : 0;
      return (
        (lastSeen.get(value) ?? -Infinity) >= invoked ||
        (expecting.get(value) ?? 0) > own ||
        lastFailed.some((other) => other.expected !== value && other.returned >= invoked)
      );
    });
    if (kept.length === left.length) return left;
    left = kept;
  }
}

/** Counts, for each value, the `cas` operations with an unknown outcome that expect it. */
function countExpectations(operations: readonly KeyValueOperation[]): Map<Scalar | null, number> {
  const count = new Map<Scalar | null, number>();
  for (const { input, returned } of operations) {
    if (returned !== null || input.operation !== 'cas') continue;
    const [expected] = input.value;
    count.set(expected, (count.get(expected) ?? 0) + 1);
  }
  return count;
}

/**
 * Prunes the search for a key that holds a list. A list only grows, and every completed operation returns all of it. So
 * while a completed operation remains to be linearized, the state must be a prefix of an observed list.
 */
function narrowList(operations: readonly KeyValueOperation[]): Narrowed<RegisterValue, KeyValueInput, KeyValueOutput> {
  const seen = operations.map(({ output }) => output).filter(isList);
  const longest: (readonly Scalar[])[] = [];
  for (const list of seen.sort((one, other) => other.length - one.length)) {
    if (!longest.some((other) => isPrefix(list, other))) longest.push(list);
  }
  return { operations, isWorthReaching: (state) => !isList(state) || longest.some((list) => isPrefix(state, list)) };
}

function isPrefix(list: readonly Scalar[], of: readonly Scalar[]): boolean {
  return list.length <= of.length && list.every((item, place) => item === of[place]);
}

function isList(state: KeyValueOutput): state is readonly Scalar[] {
  return Array.isArray(state);
}

/**
 * Accepts strings and numbers, except integers beyond 2^53: distinct ones can round to the same number and hide a
 * violation.
 */
function isScalar(value: unknown): value is Scalar {
  return (
    typeof value === 'string' ||
    (typeof value === 'number' && !(Number.isInteger(value) && !Number.isSafeInteger(value)))
  );
}
