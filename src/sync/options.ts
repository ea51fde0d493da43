/** Validates the options of `trackSync` and `explainFailure`, and merges those of several calls. */
import { callOptions, flag, text, validateFunction, validator, type Validator } from '../arguments.ts';
import type { SomeOptions } from './context.ts';
import { textsOf } from './english-texts.ts';

const isString = (given: unknown): boolean => typeof given === 'string';

/** A replacement must have the shape of the English text. */
function validatorLike(english: unknown): Validator {
  if (typeof english === 'function') return validateFunction;
  if (isString(english)) return validator('a string', isString);
  if (Array.isArray(english)) {
    const isQuestion = (given: unknown): boolean => Array.isArray(given) && given.length >= 2 && given.every(isString);
    return validator('an array of strings: a button, any paragraphs, and a confirmation', isQuestion);
  }
  return validator(
    'an object of strings',
    (given) => typeof given === 'object' && given !== null && Object.values(given).every(isString),
  );
}

const validateTexts: Validator = (given, name) => {
  const validators = Object.entries(textsOf({})).map(([key, english]) => [key, validatorLike(english)] as const);
  return callOptions<Record<string, unknown>>(Object.fromEntries(validators))(given, name);
};

function optionsValidator(): (given: SomeOptions) => SomeOptions {
  type DraftOptions = NonNullable<SomeOptions['drafts']>;
  return callOptions<SomeOptions>({
    noun: text(100),
    texts: validateTexts,
    reopen: validateFunction,
    checkForUpdate: validator('an address or a function', (given) => isString(given) || typeof given === 'function'),
    canReload: validateFunction,
    describe: validateFunction,
    describeForm: validateFunction,
    retry: validateFunction,
    invert: validateFunction,
    onResult: validateFunction,
    onError: validateFunction,
    drafts: callOptions<DraftOptions>({ command: validateFunction, value: validateFunction }, 'command'),
    lostChanges: validateFunction,
    copy: validateFunction,
    upgrade: flag,
    people: flag,
    offerLinks: flag,
    linkAddress: validateFunction,
  });
}

/**
 * Returns a validated copy. `explainFailure` accepts all of these too, so that one object can serve both calls.
 * @throws RaftError INVALID_ARGUMENT
 */
export const validateSyncOptions: (given: SomeOptions) => SomeOptions = /* @__PURE__ */ optionsValidator();

/**
 * Replaces the options that `given` names; `undefined` restores a default. Returns `earlier` if it names none.
 * @throws RaftError INVALID_ARGUMENT
 */
export function mergeOptions(earlier: SomeOptions, given: SomeOptions): SomeOptions {
  const validated = validateSyncOptions(given);
  if (Object.keys(given).length === 0) return earlier;
  const others = Object.entries(earlier).filter(([key]) => !(key in given));
  return { ...Object.fromEntries(others), ...validated };
}
