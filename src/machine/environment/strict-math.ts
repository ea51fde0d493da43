/**
 * Puts the functions of `portable-math.ts` into `Math` while strict rules run. As in `pinning.ts`, they are replaced
 * only for a synchronous call or batch.
 */
import { portableMath } from './portable-math.ts';
import { type Replacements, withReplacements } from './replacements.ts';
import { areRulesStrict } from './rules-scope.ts';

type MathFunction = (...operands: number[]) => number;

let isInstalled = false;
let isRunning = false;

const isActive = (): boolean => isRunning && areRulesStrict();

/** Converts an argument as the built-in functions do. `Number` would accept a BigInt. */
const toNumber = (value: unknown): number => +(value as string);

// A package can keep a replacement beyond the call, so each one falls back to the original.
function replacementOf(name: string, portable: MathFunction, original: MathFunction): MathFunction {
  if (name === 'hypot') return (...sides) => (isActive() ? portable(...sides.map(toNumber)) : original(...sides));
  if (name === 'atan2' || name === 'pow')
    return (x, y) => (isActive() ? portable(toNumber(x), toNumber(y)) : original(x, y));
  return (x) => (isActive() ? portable(toNumber(x)) : original(x));
}

interface Slot {
  readonly name: string;
  readonly portable: MathFunction;
  /** The function that was last found in `Math`, and its replacement. */
  last?: { readonly original: MathFunction; readonly replacement: MathFunction };
}

const slots: readonly Slot[] = Object.entries(portableMath).map(([name, portable]) => ({ name, portable }));

/** Replaces the functions. They act as before until `withStrictMath` is called. */
export function installMath(replacements: Replacements): void {
  isInstalled = true;
  replacements.whenRestored(() => (isInstalled = false));
  for (const slot of slots) {
    const { name, portable } = slot;
    const original = Reflect.get(Math, name) as MathFunction;
    if (slot.last?.original !== original)
      slot.last = { original, replacement: replacementOf(name, portable, original) };
    replacements.put(Math, name, slot.last.replacement);
  }
}

/**
 * Runs a synchronous action in which strict rules get the portable functions.
 * @throws RaftError MACHINE_EXHAUSTED if `Math` is frozen; or whatever `action` throws
 */
export function withStrictMath<Value>(action: () => Value): Value {
  if (isRunning) return action();
  isRunning = true;
  try {
    return isInstalled ? action() : withReplacements(installMath, action);
  } finally {
    isRunning = false;
  }
}
