/**
 * Holds the code of the portable `Math`. Most builds contain it. A page whose released rules do not use it has only a
 * download, which it awaits before it opens a group with other rules. Should rules still reach a function that is not
 * loaded, the page's members halt, because the engine's own function could make them diverge.
 */
import type { RaftError } from '../../errors.ts';
import type { ApproximatedName, PortableMath } from './approximated-math.ts';
import { linkedMath } from './linked-math.ts';
import { pinFailure } from './local-failures.ts';

let functions = typeof linkedMath === 'function' ? null : linkedMath;
/** Set once rules have reached a function that was not loaded. */
let failure: RaftError | null = null;
const listeners = new Set<(error: RaftError) => void>();

/** Returns null if the functions are not loaded. */
export const loadedMath = (): PortableMath | null => functions;

/** Supplies the functions from code that imports them itself, because it cannot wait for a download. */
export function provideMath(portable: PortableMath): void {
  functions = portable;
}

export async function loadMath(): Promise<void> {
  if (typeof linkedMath === 'function') functions ??= await linkedMath();
}

/** Reports that rules have reached a function that is not loaded, and returns the error to throw. */
export function reportMissingMath(name: ApproximatedName): RaftError {
  failure ??= pinFailure(`the rules need \`Math.${name}\`, whose code this page has not loaded: reload the page`);
  for (const listener of listeners) listener(failure);
  return failure;
}

/** Returns whether `cause` comes from `reportMissingMath`. */
export const isMissingMath = (cause: unknown): cause is RaftError => failure !== null && cause === failure;

/**
 * Calls `listener` from within the rules, whenever they reach a function that is not loaded.
 * @returns a function that ends the subscription
 */
export function onMissingMath(listener: (error: RaftError) => void): () => void {
  if (functions === null) listeners.add(listener);
  return () => listeners.delete(listener);
}
