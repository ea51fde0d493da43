/**
 * Puts the functions of `portable-math.ts` into `Math` while strict rules run. As in `pinning.ts`, they are replaced
 * only for a synchronous call or batch.
 */
import type { RaftError } from '../../errors.ts';
import { type ApproximatedName, approximatedNames, type MathFunction } from './approximated-math.ts';
import { loadedMath, reportMissingMath } from './math-code.ts';
import { type Replacements, withReplacements } from './replacements.ts';
import { areRulesStrict } from './rules-scope.ts';

let isInstalled = false;
let isRunning = false;
/** Set if the running rules have reached a function that is not loaded. */
let missing: RaftError | null = null;

const isActive = (): boolean => isRunning && areRulesStrict();

/** Converts an argument as the built-in functions do. `Number` would accept a BigInt. */
const toNumber = (value: unknown): number => +(value as string);

function portable(name: ApproximatedName): MathFunction {
  const functions = loadedMath();
  if (functions === null) throw (missing ??= reportMissingMath(name));
  return functions[name];
}

// A package can keep a replacement beyond the call, so each one falls back to the original.
function replacementOf(name: ApproximatedName, original: MathFunction): MathFunction {
  if (name === 'hypot') return (...sides) => (isActive() ? portable(name)(...sides.map(toNumber)) : original(...sides));
  if (name === 'atan2' || name === 'pow')
    return (x, y) => (isActive() ? portable(name)(toNumber(x), toNumber(y)) : original(x, y));
  return (x) => (isActive() ? portable(name)(toNumber(x)) : original(x));
}

interface Slot {
  readonly name: ApproximatedName;
  /** The function that was last found in `Math`, and its replacement. */
  last?: { readonly original: MathFunction; readonly replacement: MathFunction };
}

const slots: readonly Slot[] = approximatedNames.map((name) => ({ name }));

/** Replaces the functions. They act as before until `withStrictMath` is called. */
export function installMath(replacements: Replacements): void {
  isInstalled = true;
  replacements.whenRestored(() => (isInstalled = false));
  for (const slot of slots) {
    const { name } = slot;
    const original: MathFunction = Math[name];
    if (slot.last?.original !== original) slot.last = { original, replacement: replacementOf(name, original) };
    replacements.put(Math, name, slot.last.replacement);
  }
}

/**
 * Runs a synchronous action in which strict rules get the portable functions.
 * @throws RaftError MACHINE_EXHAUSTED if `Math` is frozen, or a function is not loaded; or whatever `action` throws
 */
export function withStrictMath<Value>(action: () => Value): Value {
  const wasRunning = isRunning;
  isRunning = true;
  try {
    const value = isInstalled ? action() : withReplacements(installMath, action);
    // The rules may have caught the error.
    if (missing !== null) throw missing;
    return value;
  } catch (cause) {
    throw missing ?? cause;
  } finally {
    isRunning = wasRunning;
    if (!wasRunning) missing = null;
  }
}
