/**
 * Tells the application's rules under which seal they run. Whoever runs them for a group calls `withSeal`, and
 * `reducer-machine.ts` passes each call of the application's code through `asRules`.
 */
import type { RunOptions, Seal } from './seal.ts';

/** One machine version, with the options that its code asks for on either side of a seal. */
export interface ScopedRules {
  readonly version: number;
  readonly sealed: RunOptions;
  readonly unsealed: RunOptions;
}

interface Scope {
  /** Null in an unsealed group, and undefined outside any group, as in a test that calls the reducer. */
  seal: Seal | null | undefined;
  /** The rules whose code is running. */
  rules: ScopedRules | null;
  /** Whether they compute something that no log entry has asked for. */
  isPredicting: boolean;
}

let shared: Scope | undefined;

/** Returns the scope, which is global because another copy of Flotilla may have defined the machine. */
function scope(): Scope {
  // oxlint-disable-next-line no-restricted-globals -- it is no source of time, randomness or input
  const globals = globalThis as Record<symbol, Scope | undefined>;
  return (shared ??= globals[Symbol.for('flotilla.rules')] ??= { seal: undefined, rules: null, isPredicting: false });
}

/** See `Scope.seal`. */
export const currentSeal = (): Seal | null | undefined => scope().seal;

export const areRulesRunning = (): boolean => scope().rules !== null;

/** See `Scope.isPredicting`. */
export const isPredicting = (): boolean => scope().isPredicting;

/** Runs a synchronous action that must leave the committed state as it is, also in an unsealed group. */
export function asPrediction<Value>(action: () => Value): Value {
  const current = scope();
  const outer = current.isPredicting;
  current.isPredicting = true;
  try {
    return action();
  } finally {
    current.isPredicting = outer;
  }
}

/** Runs a synchronous action for a group that has this seal, or none. */
export function withSeal<Value>(seal: Seal | null, action: () => Value): Value {
  const current = scope();
  const { seal: outerSeal, rules: outerRules, isPredicting: wasPredicting } = current;
  current.seal = seal;
  current.rules = null;
  // Development mode may replay its log in the middle of a prediction.
  current.isPredicting = false;
  try {
    return action();
  } finally {
    current.seal = outerSeal;
    current.rules = outerRules;
    current.isPredicting = wasPredicting;
  }
}

/**
 * Returns how `rules` run now. What the log has recorded for their version takes precedence over their code. A reducer
 * that another machine's reducer calls stays in its caller's environment, unless its own options ask for more.
 */
export function optionsOf(rules: ScopedRules): RunOptions {
  const { seal, rules: running } = scope();
  if (!seal || (running ?? rules) !== rules) return rules.unsealed;
  return (seal.version === rules.version ? seal.options : null) ?? rules.sealed;
}

/** Runs code of `rules`. `enter` sets up their environment, unless their code is running already. */
export function asRules<Value>(
  rules: ScopedRules,
  action: () => Value,
  enter: (options: RunOptions, action: () => Value) => Value,
): Value {
  const current = scope();
  const outer = current.rules;
  if (outer === rules) return action();
  const options = optionsOf(rules);
  current.rules = rules;
  try {
    return enter(options, action);
  } finally {
    current.rules = outer;
  }
}
