/** Tells the application's rules under which seal they run. Only `runRules` enters and leaves a scope. */
import { isStrict, type RunOptions, type Seal } from './seal.ts';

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
  /** See `drawCount`. Absent before the first draw. */
  draws?: number;
}

let shared: Scope | undefined;

/** Returns the scope, which is global because another copy of Flotilla may have defined the machine. */
export function rulesScope(): Scope {
  // oxlint-disable-next-line no-restricted-globals -- it is no source of time, randomness or input
  const globals = globalThis as Record<symbol, Scope | undefined>;
  return (shared ??= globals[Symbol.for('flotilla.rules')] ??= { seal: undefined, rules: null, isPredicting: false });
}

/** See `Scope.seal`. */
export const currentSeal = (): Seal | null | undefined => rulesScope().seal;

/** See `Seal.strictSince`. */
export const areRulesStrict = (): boolean => isStrict(rulesScope().seal);

export const areRulesRunning = (): boolean => rulesScope().rules !== null;

/** See `Scope.isPredicting`. */
export const isPredicting = (): boolean => rulesScope().isPredicting;

/** Counts the numbers that rules have drawn from `context.random` and the pinned `Math.random`. */
export const drawCount = (): number => rulesScope().draws ?? 0;

export function countDraw(): void {
  rulesScope().draws = drawCount() + 1;
}

/**
 * Returns how `rules` run now. What the log has recorded for their version takes precedence over their code. A reducer
 * that another machine's reducer calls stays in its caller's environment, unless its own options ask for more.
 */
export function optionsOf(rules: ScopedRules): RunOptions {
  const { seal, rules: running } = rulesScope();
  if (!seal || (running ?? rules) !== rules) return rules.unsealed;
  return (seal.version === rules.version ? seal.options : null) ?? rules.sealed;
}
