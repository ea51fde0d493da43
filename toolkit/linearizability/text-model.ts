/**
 * A sequential model of a key-value store of strings, each initially empty and extended by `append`. Many distributed
 * systems courses have students build this service.
 */
import type { Model } from './sequential-model.ts';

/** An input of `textModel`. */
export type TextInput =
  /** Replaces or extends the string. Returns null. */
  | { readonly operation: 'put' | 'append'; readonly value: string }
  /** Returns the key's current string. */
  | { readonly operation: 'get'; readonly value: null };

/** The model of a key-value store of strings with `put`, `append` and `get`. Each value is initially empty. */
export const textModel: Model<string, TextInput, string | null> = {
  initial: '',
  step(state, { operation, value }) {
    switch (operation) {
      case 'put':
        return { state: value, output: null };
      case 'append':
        return { state: state + value, output: null };
      case 'get':
        return { state, output: state };
    }
  },
  key: (state) => state,
  isSameOutput: (one, other) => one === other,
  isRead: ({ operation }) => operation === 'get',
  isInput: (given): given is TextInput => {
    const { operation, value } = Object(given) as { readonly operation?: unknown; readonly value?: unknown };
    if (operation === 'get') return value === null;
    return (operation === 'put' || operation === 'append') && typeof value === 'string';
  },
  isOutput: (given, input): given is string | null => {
    const { operation } = Object(input) as { readonly operation?: unknown };
    return (given === null && operation !== 'get') || (typeof given === 'string' && (operation ?? 'get') === 'get');
  },
  /**
   * A string that is not a prefix of any value read must be overwritten before the next `get`. All such strings are
   * therefore equivalent, and no linearization needs an operation with an unknown outcome to reach one.
   */
  narrow(operations) {
    const read = ['', ...operations.map(({ output }) => output).filter((output) => output !== null)].sort();
    return {
      operations: operations.filter(({ input, returned }) => returned !== null || input.operation !== 'get'),
      isWorthReaching: (state) => firstWithBeginning(read, state) >= 0,
      // An index and a length identify a prefix, and are cheaper to hash than the string.
      key(state) {
        const place = firstWithBeginning(read, state);
        return place < 0 ? '' : `${place} ${state.length}`;
      },
    };
  },
};

/** Returns the index of the first string in `sorted` that starts with `beginning`, or -1. */
function firstWithBeginning(sorted: readonly string[], beginning: string): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? '') < beginning) low = middle + 1;
    else high = middle;
  }
  return sorted[low]?.slice(0, beginning.length) === beginning ? low : -1;
}
