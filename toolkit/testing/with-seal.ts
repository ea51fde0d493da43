/** Lets a unit test call a reducer as a sealed group does. */
import { flag, integerInRange, object, oneOf, orNull, text, validateFunction, validator } from '../../src/arguments.ts';
import type { RunOptions, Seal } from '../../src/machine/environment/seal.ts';
import { runRules } from '../../src/machine/environment/run-rules.ts';

const validateOptions = object<RunOptions>({ pinned: flag, region: oneOf('group', 'utc', 'own') }, 'pinned', 'region');

const validators = {
  timeZone: text(128),
  locale: text(128),
  seed: validator(
    'two integers',
    (given) => Array.isArray(given) && given.length === 2 && given.every(Number.isInteger),
  ),
  options: orNull(validateOptions),
  index: integerInRange(0),
  version: integerInRange(1),
  strictSince: orNull(integerInRange(0)),
};

const validateSeal = orNull(object<Seal>(validators, 'timeZone', 'locale', 'seed', 'options', 'index', 'version'));

/**
 * Runs a synchronous action in which reducers have the clock, the dice, the region and the `Math` of a group with this
 * seal, or of an unsealed group.
 * @throws RaftError INVALID_ARGUMENT; or whatever `action` throws
 */
export function withSeal<Value>(seal: Seal | null, action: () => Value): Value {
  const given = validateSeal(seal, 'seal');
  const { strictSince = 0 } = given ?? {};
  return runRules({ seal: given && { ...given, strictSince } }, validateFunction(action, 'action'));
}
