/**
 * Validates the arguments of public calls before the call has any effect. A `Validator` validates one value, and its
 * error names the argument, the expected type and the actual value. `object` validates an options object and copies it
 * field by field, so that getters, proxies and later mutations cannot cause failures elsewhere.
 */
import { RaftError } from './errors.ts';
import { isError } from './realms.ts';

/**
 * An argument validator. Returns the value, or a validated copy of it.
 * @param name the argument's name, for the error message
 * @throws RaftError INVALID_ARGUMENT if the value is invalid
 */
export type Validator = <Value>(given: Value, name?: string) => Value;

const maxShownLength = 60;

/** Matches the token in a server address, or an invite. */
const secret = /(access_token=|flotilla=)[^&#]+/g;

/** Formats any value briefly for an error message, without access tokens and invites. */
function formatValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, maxShownLength).replace(secret, '$1...'));
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

export function invalid(message: string, cause?: unknown): RaftError {
  return new RaftError('INVALID_ARGUMENT', message, { cause });
}

/**
 * Wraps a thrown value in an INVALID_ARGUMENT error. A `RaftError` is returned unchanged.
 * @param what a prefix for the error message
 */
export function asInvalid(cause: unknown, what = ''): RaftError {
  if (cause instanceof RaftError) return cause;
  return invalid(what + (isError(cause) ? cause.message : formatValue(cause)), cause);
}

/**
 * Runs `action` and returns its result, reporting anything that it throws as an invalid argument.
 * @throws RaftError INVALID_ARGUMENT, or the `RaftError` that `action` throws
 */
export function orInvalid<Value>(action: () => Value, what?: string): Value {
  try {
    return action();
  } catch (cause) {
    throw asInvalid(cause, what);
  }
}

/**
 * Creates an argument validator from a predicate. A value for which the predicate throws is invalid.
 * @param what describes a valid value; it follows "must be" in the error message
 */
export function validator(what: string, isValid: (given: unknown) => boolean): Validator {
  return (given, name) => {
    let cause: unknown;
    try {
      if (isValid(given)) return given;
    } catch (error) {
      cause = error;
    }
    throw invalid(`${name} must be ${what}, not ${formatValue(given)}`, cause);
  };
}

export function integerInRange(min: number, max: number = Number.MAX_SAFE_INTEGER): Validator {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  return validator(
    `a whole number ${range}`,
    (given) => Number.isSafeInteger(given) && isWithin(given as number, min, max),
  );
}

export function text(max: number): Validator {
  return validator(
    `a string of 1 to ${max} characters`,
    (given) => typeof given === 'string' && isWithin(given.length, 1, max),
  );
}

const isWithin = (value: number, min: number, max: number): boolean => value >= min && value <= max;

export function oneOf(...values: readonly unknown[]): Validator {
  return validator(`one of ${values.join(', ')}`, (given) => values.includes(given));
}

/** A validator that accepts every value, for arguments that are validated elsewhere or need no validation. */
export const anything: Validator = (given) => given;
export const orNull =
  (read: Validator): Validator =>
  (given, name) =>
    given === null ? given : read(given, name);
export const flag: Validator = oneOf(true, false);
export const validateFunction: Validator = validator('a function', (given) => typeof given === 'function');
export const validateObject: Validator = validator('an object', (given) => typeof given === 'object' && given !== null);
export const milliseconds: Validator = validator(
  'a number of milliseconds',
  (given) => typeof given === 'number' && given >= 0,
);

/** Validates an `AbortSignal` by duck typing, so that signals from other realms and from polyfills are accepted. */
export const validateSignal: Validator = validator('an AbortSignal', (given) => {
  const signal = given as AbortSignal;
  return typeof signal.aborted === 'boolean' && typeof signal.addEventListener === 'function';
});

/** The default name of an options argument. Error messages name its fields without this prefix. */
const defaultOptionsName = 'options';

export type Validators<Options> = Readonly<Record<keyof Options, Validator>>;

/**
 * Creates a validator for an object from one validator per field. It returns a copy without unknown and undefined
 * fields.
 * @param required the required fields
 */
export function object<Options>(
  validators: Validators<Options>,
  ...required: readonly (keyof Options & string)[]
): Validator {
  return <Value>(given: Value, name = defaultOptionsName): Value => {
    const read: Record<string, unknown> = {};
    try {
      validateObject(given, name);
      for (const [key, validateField] of Object.entries<Validator>(validators)) {
        const value = (given as Record<string, unknown>)[key];
        const isRequired = (required as readonly string[]).includes(key);
        if (value !== undefined || isRequired)
          read[key] = validateField(value, name === defaultOptionsName ? key : `${name}.${key}`);
      }
    } catch (cause) {
      throw asInvalid(cause, `${name} cannot be read: `);
    }
    return read as Value;
  };
}

/** Like `object`, but the validator rejects unknown fields, so that a misspelled option is not silently ignored. */
export function callOptions<Options>(
  validators: Validators<Options>,
  ...required: readonly (keyof Options & string)[]
): Validator {
  const validateFields = object(validators, ...required);
  return (given, name = defaultOptionsName) => {
    const read = validateFields(given, name);
    const unknown = orInvalid(() => Object.keys(given as object).find((key) => !(key in validators)), `${name}: `);
    if (unknown === undefined) return read;
    const path = name === defaultOptionsName ? unknown : `${name}.${unknown}`;
    throw invalid(`unknown option ${formatValue(path)}; valid options are ${Object.keys(validators).join(', ')}`);
  };
}

/** Validates a room name or password: 1 to 256 characters. */
export const validateRoomText: Validator = text(256);
