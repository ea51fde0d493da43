/** Finds a reducer that depends on the time zone, the locale or the sorting algorithm. */
import { reasonOf } from '../../machine/log/committed-command.ts';
import { type Cause, causesIn, findDependence } from '../../machine/environment/environment-trials.ts';
import { type ApplyContext, copyContext, type MachineInstance } from '../../machine/machine.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import { withShiftedDate } from '../../nondeterminism.ts';
import type { Outcome } from './identity-check.ts';
import { isEqual } from '../../machine/data/plain-equality.ts';

type Instance = MachineInstance<unknown, unknown>;
type Observed = Outcome & { readonly due?: unknown };

/** The checks may take this long in a burst, such as the replay after an edit. */
const maxCreditMs = 250;

/** Beyond that, they take one part in this many of the time. */
const pauseFactor = 20;

function observe(before: Instance, body: Uint8Array, context: ApplyContext): Observed {
  try {
    const fork = before.fork?.();
    const result = fork?.apply(body, copyContext(context)).result;
    return { rejection: null, state: fork?.state, result, due: dueOf(fork, context.version) };
  } catch (cause) {
    return { rejection: reasonOf(cause), state: null };
  }
}

function dueOf(instance: Instance | undefined, version: number): unknown {
  try {
    return instance?.due?.(version);
  } catch (cause) {
    return reasonOf(cause);
  }
}

function differenceOfOutcomes(one: Observed, other: Observed): string | null {
  if (one.rejection !== other.rejection) return 'whether or why it is rejected';
  // The states share their unchanged parts, so comparing them is cheap.
  return isEqual(one, other) ? null : (differenceOf(one, other)?.slice(1) ?? 'the order of the keys of an object');
}

export class EnvironmentCheck {
  readonly #found = new Set<Cause>();
  #creditMs = maxCreditMs;
  #countedUntil = Date.now();
  #isFirst = true;

  /**
   * Returns a warning for each cause that has had none yet. Skips the command while checks have used up their time.
   * @param before a fork of the instance from before the command
   */
  find(before: Instance, body: Uint8Array, context: ApplyContext): ReadonlyMap<Cause, string> {
    const start = Date.now();
    this.#creditMs = Math.min(maxCreditMs, this.#creditMs + Math.max(0, start - this.#countedUntil) / pauseFactor);
    const warnings = new Map<Cause, string>();
    const run = (): Observed => observe(before, body, context);
    try {
      for (const cause of this.#creditMs > 0 ? causesIn(run) : []) {
        if (this.#found.has(cause)) continue;
        const found = findDependence(cause, run, differenceOfOutcomes, `the command at index ${context.index}`);
        // A reducer that reads the clock has a warning of its own.
        if (found !== null && differenceOfOutcomes(run(), withShiftedDate(run)) === null)
          warnings.set(cause, found.warning);
      }
    } catch {
      // The globals are frozen. That must not change the command's outcome.
    }
    for (const cause of warnings.keys()) this.#found.add(cause);
    this.#countedUntil = Date.now();
    // Loading `Intl` and confirming a cause are slow, but happen once, and must not leave the next commands unchecked.
    if (!this.#isFirst && warnings.size === 0) this.#creditMs -= this.#countedUntil - start;
    this.#isFirst = false;
    return warnings;
  }
}
