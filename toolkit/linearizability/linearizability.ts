/**
 * Checks whether a history is linearizable: whether the operations can be ordered, each at one instant between its
 * invocation and its return, so that a sequential model gives the same outputs (Herlihy and Wing, 1990).
 * `order-search.ts` searches for the order; this file partitions the history and schedules the partitions' searches.
 */
import { validateFunction, object, orInvalid, validator, type Validator } from '../../src/arguments.ts';
import { type CompletedOperation, type Operation, readHistory } from './history.ts';
import { Search } from './order-search.ts';
import { completeModel, type CompleteModel, type Model, type Narrowed } from './sequential-model.ts';

/** The result of `checkLinearizable`. Use `explainVerdict` to format it. */
export type LinearizabilityVerdict<State, Input, Output> =
  | { readonly verdict: 'linearizable' }
  /** The named partition of the history is not linearizable. */
  | {
      readonly verdict: 'violated';
      readonly partition: string;
      /** The first operation that cannot be linearized. All operations that returned earlier can be. */
      readonly operation: CompletedOperation<Input, Output>;
      /**
       * The most recent operations, in invocation order, which cannot be linearized from any of `states`. Includes
       * operations with an unknown outcome that could have affected the result.
       */
      readonly window: readonly Operation<Input, Output>[];
      /** All possible states after the operations that precede `window`. */
      readonly states: readonly State[];
      /** All possible states after the operations that returned before `operation`. Omitted if there are too many. */
      readonly latest?: readonly State[];
    }
  /** The search reached `maxSteps` without a result. */
  | { readonly verdict: 'gave-up'; readonly partition: string; readonly steps: number };

/** Options of `checkLinearizable`. */
export interface CheckOptions<Input, Output> {
  /** Returns the partition that an operation belongs to. Partitions must be independent. Default: by key. */
  readonly partition?: (operation: Operation<Input, Output>) => string;
  /** The maximum number of model steps per partition, after which its search is abandoned. Default: 5,000,000. */
  readonly maxSteps?: number;
}

const readOptions: Validator = object<CheckOptions<unknown, unknown>>({
  partition: validateFunction,
  maxSteps: validator('a number of steps', (given) => typeof given === 'number' && given > 0),
});

/** The model steps that each partition gets in the first round. Violations are often found within a few steps. */
const firstSteps = 1000;

/**
 * Bounds, in model steps, the memory used besides the running search: by suspended searches, or by the search for an
 * explanation.
 */
const mostStepsKept = 1_000_000;

/**
 * The step budget for computing the states in an explanation, in addition to twice the steps of the original search.
 */
const stepsToExplain = 50_000;

interface Part<State, Input, Output> {
  readonly partition: string;
  readonly operations: readonly Operation<Input, Output>[];
  readonly narrowed?: Narrowed<State, Input, Output>;
  readonly search?: Search<State, Input, Output>;
}

/**
 * Checks whether a history is linearizable, one partition at a time. Reports a partition with a violation if there is
 * one, and otherwise the first partition whose search was abandoned.
 * @param model the sequential specification of the service, for example `keyValueModel`
 * @param history the operations, in any order
 * @throws RaftError `INVALID_ARGUMENT` if the history is malformed or the model throws
 */
export function checkLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
  options: CheckOptions<Input, Output> = {},
): LinearizabilityVerdict<State, Input, Output> {
  const complete = completeModel(model);
  const { partition = ({ key }) => key, maxSteps = 5_000_000 }: CheckOptions<Input, Output> = readOptions(options);
  const parts = new Map<string, Operation<Input, Output>[]>();
  for (const operation of readHistory(history, complete)) {
    const name = partition(operation);
    const part = parts.get(name);
    if (part === undefined) parts.set(name, [operation]);
    else part.push(operation);
  }
  return orInvalid(() => checkParts(complete, parts, maxSteps), 'the model failed: ');
}

function checkParts<State, Input, Output>(
  model: CompleteModel<State, Input, Output>,
  parts: ReadonlyMap<string, readonly Operation<Input, Output>[]>,
  maxSteps: number,
): LinearizabilityVerdict<State, Input, Output> {
  let open = [...parts].map(([partition, operations]): Part<State, Input, Output> => ({ partition, operations }));
  for (let steps = Math.min(firstSteps, maxSteps); ; steps = Math.min(4 * steps, maxSteps)) {
    const undecided: typeof open = [];
    let stepsDone = 0;
    for (const part of open) {
      const { partition, operations, narrowed = model.narrow(operations), search = new Search(model, narrowed) } = part;
      const result = search.run(open.length === 1 ? maxSteps : steps);
      if (result === 'none') return { verdict: 'violated', partition, ...explainViolation(model, narrowed, search) };
      if (result === 'found') continue;
      if (undecided.length === 0) stepsDone = search.steps;
      // To bound memory, a search may be discarded; it then restarts in the next round.
      const isKept = steps * open.length <= mostStepsKept;
      undecided.push({ partition, operations, narrowed, ...(isKept ? { search } : {}) });
    }
    const [first] = undecided;
    if (first === undefined) return { verdict: 'linearizable' };
    const isLast = steps === maxSteps || open.length === 1;
    if (isLast) return { verdict: 'gave-up', partition: first.partition, steps: stepsDone };
    open = undecided;
  }
}

/**
 * Builds the details of a violation. If `Narrowed.key` merged states that differ for a human reader, a second, bounded
 * search recovers the exact states.
 */
function explainViolation<State, Input, Output>(
  model: CompleteModel<State, Input, Output>,
  { key, ...exact }: Narrowed<State, Input, Output>,
  search: Search<State, Input, Output>,
): Omit<Extract<LinearizabilityVerdict<State, Input, Output>, { verdict: 'violated' }>, 'verdict' | 'partition'> {
  if (key === undefined) return search.deadEnd();
  const again = new Search(model, exact);
  if (again.run(Math.min(stepsToExplain + 2 * search.steps, mostStepsKept)) === 'none') return again.deadEnd();
  const { operation, window, states } = search.deadEnd();
  return { operation, window, states };
}
