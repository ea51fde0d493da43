/**
 * A store of texts as a sequential model for the linearizability checker: under each key a text, at first empty, which
 * grows by `append`. Many courses on distributed systems have students build this service.
 */
import type { Model } from './sequential-model.ts';

/** An input of `textModel`. */
export type TextInput =
  /** Returns null. */
  | { readonly operation: 'put' | 'append'; readonly value: string }
  /** Returns the text. */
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
      // Place and length name a beginning, and are shorter to hash.
      key(state) {
        const place = firstWithBeginning(read, state);
        return place < 0 ? '' : `${place} ${state.length}`;
      },
    };
  },
};

/** The place of the first text that begins so, or -1. */
function firstWithBeginning(sorted: readonly string[], beginning: string): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? '') < beginning) low = middle + 1;
    else high = middle;
  }
  return sorted[low]?.slice(0, beginning.length) === beginning ? low : -1;
}
