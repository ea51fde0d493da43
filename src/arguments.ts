/**
 * Checks the arguments of public calls before a call has any effect. A `Reader` checks one value, and its error names
 * the argument, the expected type and the actual value. `object` checks options with a table of readers. It copies them
 * field by field, so getters, proxies and later changes of the object can only fail here.
 */
import { RaftError } from './errors.ts';

/**
 * Returns the value, or a clean copy of it.
 * @param name the argument's name, for the error
 * @throws RaftError INVALID_ARGUMENT
 */
export type Reader = <Value>(given: Value, name?: string) => Value;

const maxShownLength = 60;

/** A short text for any value, for error messages. */
function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, maxShownLength));
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

export function invalid(message: string, cause?: unknown): RaftError {
  return new RaftError('INVALID_ARGUMENT', message, { cause });
}

/**
 * Turns an error about an argument into a RaftError.
 * @param what precedes the reason in the message
 */
export function asInvalid(cause: unknown, what = ''): RaftError {
  if (cause instanceof RaftError) return cause;
  return invalid(what + (cause instanceof Error ? cause.message : shown(cause)), cause);
}

/**
 * Runs an action that throws for bad arguments.
 * @throws RaftError INVALID_ARGUMENT, or the RaftError that the action throws
 */
export function orInvalid<Value>(action: () => Value, what?: string): Value {
  try {
    return action();
  } catch (cause) {
    throw asInvalid(cause, what);
  }
}

/** @param what follows "must be" in the message */
export function reader(what: string, fits: (given: unknown) => boolean): Reader {
  return (given, name) => {
    let cause: unknown;
    try {
      if (fits(given)) return given;
    } catch (error) {
      cause = error;
    }
    throw invalid(`${name} must be ${what}, not ${shown(given)}`, cause);
  };
}

export function whole(min: number, max: number = Number.MAX_SAFE_INTEGER): Reader {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  return reader(
    `a whole number ${range}`,
    (given) => Number.isSafeInteger(given) && isWithin(given as number, min, max),
  );
}

export function text(max: number): Reader {
  return reader(
    `a string of 1 to ${max} characters`,
    (given) => typeof given === 'string' && isWithin(given.length, 1, max),
  );
}

const isWithin = (value: number, min: number, max: number): boolean => value >= min && value <= max;

export function oneOf(...values: readonly unknown[]): Reader {
  return reader(`one of ${values.join(', ')}`, (given) => values.includes(given));
}

/** For values that are checked elsewhere, or need no check. */
export const anything: Reader = (given) => given;
export const orNull =
  (read: Reader): Reader =>
  (given, name) =>
    given === null ? given : read(given, name);
export const flag: Reader = oneOf(true, false);
export const aFunction: Reader = reader('a function', (given) => typeof given === 'function');
const anObject = reader('an object', (given) => typeof given === 'object' && given !== null);
export const milliseconds: Reader = reader(
  'a number of milliseconds',
  (given) => typeof given === 'number' && given >= 0,
);

/** Checks the methods and not the class: signals of other windows and of libraries count as well. */
export const aSignal: Reader = reader('an AbortSignal', (given) => {
  const signal = given as AbortSignal;
  return typeof signal.aborted === 'boolean' && typeof signal.addEventListener === 'function';
});

/** Fields of a call's own options are named without a path. */
const ofCall = 'options';

export type Readers<Options> = Readonly<Record<keyof Options, Reader>>;

/**
 * Checks an object with one reader for each field. Fields that are undefined are left out.
 * @param needed the required fields
 */
export function object<Options>(readers: Readers<Options>, ...needed: readonly (keyof Options & string)[]): Reader {
  return <Value>(given: Value, name = ofCall): Value => {
    const read: Record<string, unknown> = {};
    try {
      anObject(given, name);
      for (const [key, readField] of Object.entries<Reader>(readers)) {
        const value = (given as Record<string, unknown>)[key];
        const isNeeded = (needed as readonly string[]).includes(key);
        if (value !== undefined || isNeeded) read[key] = readField(value, name === ofCall ? key : `${name}.${key}`);
      }
    } catch (cause) {
      throw asInvalid(cause, `${name} cannot be read: `);
    }
    return read as Value;
  };
}

/** Like `object`, but refuses names that the call does not know: misspelt, they would have no effect. */
export function callOptions<Options>(
  readers: Readers<Options>,
  ...needed: readonly (keyof Options & string)[]
): Reader {
  const readFields = object(readers, ...needed);
  return (given, name = ofCall) => {
    const read = readFields(given, name);
    const unknown = orInvalid(() => Object.keys(given as object).find((key) => !(key in readers)), `${name}: `);
    if (unknown === undefined) return read;
    const path = name === ofCall ? unknown : `${name}.${unknown}`;
    throw invalid(`unknown option ${shown(path)}; valid options are ${Object.keys(readers).join(', ')}`);
  };
}
