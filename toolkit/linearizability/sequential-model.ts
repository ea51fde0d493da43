/** The sequential specification against which the linearizability checker checks a history. */
import { validateFunction, anything, object, type Validator } from '../../src/arguments.ts';
import { canonicalText } from './canonical-text.ts';
import type { HistoryForm, Operation } from './history.ts';

/**
 * A sequential specification: how a single copy of the data responds to one operation at a time. It must be
 * deterministic, accept every input, and never mutate a state. Only `initial` and `step` are required; the other fields
 * speed up the search, or support states and outputs that are not plain data. Functions are called without `this`.
 */
export interface Model<State, Input, Output> extends HistoryForm<Input, Output> {
  /** The initial state of each partition. */
  readonly initial: State;
  readonly step: (state: State, input: Input) => { readonly state: State; readonly output: Output };
  /**
   * Returns a string that is equal for two states if and only if they are equivalent. Default: the state's contents,
   * including the insertion order of a `Map` or `Set`, but not the order of properties.
   */
  readonly key?: (state: State) => string;
  /** Compares two outputs. Default: compares their contents, ignoring the order of properties, maps and sets. */
  readonly isSameOutput?: (one: Output, other: Output) => boolean;
  /** Returns whether an operation with this input and output never changes the state. Default: always false. */
  readonly isRead?: (input: Input, output: Output) => boolean;
  /** Simplifies the operations of one partition before the search. Must not change the verdict. */
  readonly narrow?: (operations: readonly Operation<Input, Output>[]) => Narrowed<State, Input, Output>;
}

/** The result of `Model.narrow`. */
export interface Narrowed<State, Input, Output> {
  /** The given operations, minus any with an unknown outcome that no linearization needs. */
  readonly operations: readonly Operation<Input, Output>[];
  /** Returns false for a state that no linearization needs to reach through an operation with an unknown outcome. */
  readonly isWorthReaching: (state: State) => boolean;
  /** Like `Model.key`, but also equal for states that these particular operations cannot distinguish. */
  readonly key?: (state: State) => string;
}

const readFields: Validator = object<Model<unknown, unknown, unknown>>(
  {
    initial: anything,
    step: validateFunction,
    key: validateFunction,
    isSameOutput: validateFunction,
    isRead: validateFunction,
    narrow: validateFunction,
    isInput: validateFunction,
    isOutput: validateFunction,
  },
  'initial',
  'step',
);

export type CompleteModel<State, Input, Output> = Model<State, Input, Output> &
  Required<Pick<Model<State, Input, Output>, 'key' | 'isSameOutput' | 'isRead' | 'narrow'>>;

/**
 * Validates a model, and fills in the defaults of its optional functions.
 * @throws RaftError `INVALID_ARGUMENT`
 */
export function completeModel<State, Input, Output>(
  model: Model<State, Input, Output>,
): CompleteModel<State, Input, Output> {
  return {
    key: canonicalText,
    isSameOutput: (one, other) =>
      Object.is(one, other) ||
      ((typeof one !== 'string' || typeof other !== 'string') &&
        canonicalText(one, true) === canonicalText(other, true)),
    isRead: () => false,
    narrow: (operations) => ({ operations, isWorthReaching: () => true }),
    ...readFields(model, 'model'),
  };
}
