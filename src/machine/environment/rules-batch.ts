/**
 * Keeps the replaced globals in place from one sealed command of a batch to the next, because replacing them costs
 * more than an ordinary reducer. `runRules` announces each outermost call with `prepareGlobals`.
 *
 * A command has the same result in any batch. Rules that need other replacements, or none, first get the real globals
 * back. Between two commands, only the library runs, and each replacement acts as the function that it replaces.
 */
import { withSteadyRegion } from './host-region.ts';
import { installPins } from './pinning.ts';
import { installRegion } from './region.ts';
import { Replacements } from './replacements.ts';
import { installMath } from './strict-math.ts';

/** The replacements that a batch keeps beside the pins. */
export interface SetUp {
  readonly hasRegion: boolean;
  readonly hasMath: boolean;
}

let isInBatch = false;
let kept: { readonly setUp: SetUp; readonly replacements: Replacements; isIntact?: () => boolean } | null = null;

/** Runs a synchronous action that runs commands. It must call `restoreGlobals` before it calls a listener. */
export function inBatch<Value>(action: () => Value): Value {
  const wasInBatch = isInBatch;
  isInBatch = true;
  try {
    return withSteadyRegion(action);
  } finally {
    isInBatch = wasInBatch;
    restoreGlobals();
  }
}

/** Like `inBatch`, unless the checks of development mode wrap the instance: they would restore in the wrong order. */
export function inBatchOf({ inner }: { readonly inner?: unknown }, action: () => void): void {
  if (inner === undefined) inBatch(action);
  else action();
}

/** Undoes the replacements that a batch has kept. Its next command installs them again. */
export function restoreGlobals(): void {
  const replacements = kept?.replacements;
  kept = null;
  replacements?.restore();
}

/**
 * Installs the replacements of the next call for the rest of the batch, if there is one.
 * @param chooseSetUp returns null for a call that installs its own
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen
 */
export function prepareGlobals(chooseSetUp: () => SetUp | null): void {
  if (!isInBatch) return;
  const setUp = chooseSetUp();
  const isSame = kept?.setUp.hasRegion === setUp?.hasRegion && kept?.setUp.hasMath === setUp?.hasMath;
  // A reducer may have assigned a global, as `seedrandom` does. That must not outlast its command.
  if (isSame && kept?.isIntact?.() === true) return;
  restoreGlobals();
  if (setUp === null) return;
  const replacements = new Replacements();
  kept = { setUp, replacements };
  if (setUp.hasMath) installMath(replacements);
  installPins(replacements);
  if (setUp.hasRegion) installRegion(replacements);
  kept.isIntact = replacements.watch();
}
