/**
 * Operation histories: one record per client operation, with the interval in which it must have taken effect. A history
 * can be exported as JSON Lines for other checkers.
 *
 * An operation that certainly had no effect (rejected, or withdrawn before it was sent) is omitted. An operation
 * without a response is included: it may take effect at any time after its invocation, or never.
 */
import { anything, invalid, object, orNull, validator, type Validator } from '../../src/arguments.ts';

/** Any JSON value. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

interface Invocation<Input> {
  /** Identifies the client in explanations. */
  readonly client: number | string;
  /** An optional id that links the operation to other records. The checker does not need it. */
  readonly id?: number;
  /** The key that the operation accesses. Operations on different keys must be independent. */
  readonly key: string;
  readonly input: Input;
  /**
   * When the client invoked the operation. `invoked` and `returned` must come from a single clock, or from an event
   * counter shared by all clients. Operations that share a timestamp count as concurrent, so a counter gives the
   * strictest check.
   */
  readonly invoked: number;
}

/** An operation for which the client received a response. */
export interface CompletedOperation<Input, Output> extends Invocation<Input> {
  readonly output: Output;
  readonly returned: number;
}

/** An operation for which the client received no response. It may or may not have taken effect. */
export interface UnknownOperation<Input> extends Invocation<Input> {
  readonly output: null;
  readonly returned: null;
}

/** One client operation in a history. */
export type Operation<Input, Output> = CompletedOperation<Input, Output> | UnknownOperation<Input>;

/** An input that consists of an operation name and one argument, which can be null. */
export interface NamedInput {
  readonly operation: string;
  readonly value: Json;
}

/** Validators for the inputs and outputs of a history. If a validator is omitted, any value is accepted. */
export interface HistoryForm<Input, Output> {
  readonly isInput?: (input: unknown) => input is Input;
  /** Validates an output. If `input` is given, also checks that the operation can return such an output. */
  readonly isOutput?: (output: unknown, input?: unknown) => output is Output;
}

const aTime = validator('a finite number', Number.isFinite);
const aClient = validator('a number or text', (given) => ['number', 'string'].includes(typeof given));
const aList = validator('a list of operations', Array.isArray);
const readFields: Validator = object<Operation<unknown, unknown>>(
  {
    client: aClient,
    id: aTime,
    key: validator('text', (given) => typeof given === 'string'),
    input: anything,
    output: anything,
    invoked: aTime,
    returned: orNull(aTime),
  },
  'client',
  'key',
  'input',
  'invoked',
  'returned',
);

/**
 * Serializes a history as JSON Lines, one object per operation in the given order. The fields are, in order: `client`,
 * `id` (if present), `operation`, `key`, `value`, `result`, `invoked` and `returned`. `returned` and `result` are null
 * if the outcome is unknown.
 */
export function formatHistory(history: readonly Operation<NamedInput, Json>[]): string {
  return history
    .map(({ client, id, key, input: { operation, value }, output: result, invoked, returned }) =>
      JSON.stringify({ client, id, operation, key, value, result, invoked, returned }),
    )
    .map((line) => `${line}\n`)
    .join('');
}

/**
 * Validates that every operation has its fields and did not return before it was invoked.
 * @throws RaftError `INVALID_ARGUMENT` that names the invalid operation
 */
export function readHistory<Input, Output>(
  history: readonly Operation<Input, Output>[],
  form: HistoryForm<Input, Output>,
): readonly Operation<Input, Output>[] {
  aList(history, 'history');
  for (let place = 0; place < history.length; place++) readOperation(history[place], `history[${place}]`, form);
  return history;
}

/**
 * Validates one operation.
 * @param isFromFile if true, an output of the wrong type for its operation is a format error; if false, it is left for
 *   the checker to report as a violation
 */
export function readOperation<Input, Output>(
  given: unknown,
  name: string,
  { isInput, isOutput }: HistoryForm<Input, Output>,
  isFromFile = false,
): Operation<Input, Output> {
  const operation = (hasFields(given) ? given : readFields(given, name)) as Operation<Input, Output>;
  const { input, invoked, returned } = operation;
  const output: unknown = operation.output;
  if (isInput?.(input) === false) throw invalid(`${name}: the model does not accept the input ${shown(input)}`);
  if (returned === null) {
    if (output !== null) throw invalid(`${name} has a result, but "returned" is null`);
    return operation;
  }
  if (returned < invoked) throw invalid(`${name} returned at ${returned}, before it was invoked at ${invoked}`);
  if (isOutput?.(output) === false) throw invalid(`${name}: the model does not accept the result ${shown(output)}`);
  if (isFromFile && isOutput?.(output, input) === false) {
    const { operation: asked } = Object(input) as Partial<NamedInput>;
    const forms = answerForms.filter(([, example]) => isOutput(example, input)).map(([form]) => form);
    const expected = forms.join(' or ') || 'a value that the model accepts';
    throw invalid(`${name}: the result of ${asked} must be ${expected}, not ${shown(output)}`);
  }
  return operation;
}

/**
 * Returns whether `readFields` would accept `given`. This is a fast path: `readFields` names the invalid field, but
 * takes longer than most searches.
 */
function hasFields(given: unknown): boolean {
  try {
    const { client, id, key, invoked, returned } = given as Readonly<Record<string, unknown>>;
    return (
      typeof given === 'object' &&
      (typeof client === 'number' || typeof client === 'string') &&
      (id === undefined || Number.isFinite(id)) &&
      typeof key === 'string' &&
      Number.isFinite(invoked) &&
      (returned === null || Number.isFinite(returned))
    );
  } catch {
    return false;
  }
}

const answerForms: readonly (readonly [form: string, example: unknown])[] = [
  ['null', null],
  ['true or false', true],
  ['text', ''],
  ['a number', 0],
  ['a list', []],
];

function shown(value: unknown): string {
  const json = JSON.stringify(value);
  const isRounded = /(?<![\d."])\d{16}/.test(json);
  return isRounded ? `${json}: numbers beyond 2^53 are not exact. Write them as text` : json;
}
