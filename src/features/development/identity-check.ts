/**
 * Finds a reducer that depends on the identity of its state's objects, by also applying each command to the state as a
 * snapshot would restore it. Development mode itself never restores a state, so only production would fail.
 */
import { reasonOf } from '../../machine/log/committed-command.ts';
import { type ApplyContext, copyContext } from '../../machine/machine.ts';
import { sizeOf } from '../../machine/data/plain-data.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import { taggedRelease, withoutTag } from '../../machine/releases/fingerprint.ts';
import type { Line } from '../../machine/releases/release-instance.ts';
import type { Rules } from '../../machine/releases/release.ts';
import { isEqual } from '../../machine/data/plain-equality.ts';
import { type Copied, unsharedCopy } from './unshared-copy.ts';

/** What a command has led to. Differences are reported in the order of the fields. */
export type Outcome =
  | { readonly rejection: null; readonly state: unknown; readonly result: unknown }
  | { readonly rejection: string; readonly state: unknown };

/** How often a difference must repeat. A reducer that tosses a coin is blamed for one command in about 2^32. */
const confirmations = 16;

/** Larger states are not checked. A history of earlier states, which share most objects, would fill the memory. */
const maxStateBytes = 8 * 1024 * 1024;

export class IdentityCheck {
  readonly #rules: Rules;
  /** The last checked state of each instance. */
  readonly #copies = new WeakMap<object, Copied>();

  private constructor(rules: Rules) {
    this.#rules = rules;
  }

  /** Returns the check for a reducer or the newest of its releases, and null for a byte machine. */
  static of(machine: object): IdentityCheck | null {
    // The machine can come from another copy of Flotilla, so its class says nothing.
    const rules = (machine as Partial<Line>).head?.rules ?? machine;
    return 'instanceWith' in rules ? new IdentityCheck(rules as Rules) : null;
  }

  /**
   * Returns what a snapshot just before a command would have changed, such as `state.current.name`, or null.
   * @param before the state to which `instance` has applied the command, with this `outcome`
   */
  find(instance: object, before: unknown, body: Uint8Array, context: ApplyContext, outcome: Outcome): string | null {
    if (Math.max(sizeOf(before), sizeOf(outcome.state)) > maxStateBytes) return null;
    const restored = this.#copy(instance, before);
    const due = (state: unknown): unknown => this.#due(state, context.version);
    if (!isEqual(due(before), due(restored)) && isRepeatable(due, before, restored)) return 'the result of `due`';
    const command = taggedRelease(body) === null ? body : withoutTag(body);
    const run = (state: unknown): Outcome => this.#run(state, command, context);
    const other = run(restored);
    // Both of these states share their unchanged parts with `restored`, so comparing them is cheap.
    const expected = { ...outcome, state: this.#copy(instance, outcome.state) };
    if (isEqual(expected, other) || !isRepeatable(run, before, restored)) return null;
    if (expected.rejection !== other.rejection) return 'whether or why it is rejected';
    return differenceOf(expected, other)?.slice(1) ?? 'the keys of an object';
  }

  #copy(instance: object, original: unknown): unknown {
    const copy = this.#rules.canonical(unsharedCopy(original, this.#copies.get(instance)));
    this.#copies.set(instance, { original, copy });
    return copy;
  }

  #run(state: unknown, body: Uint8Array, context: ApplyContext): Outcome {
    const instance = this.#rules.instanceWith(state);
    try {
      const { result } = instance.apply(body, copyContext(context));
      return { rejection: null, state: instance.state, result };
    } catch (cause) {
      return { rejection: reasonOf(cause), state };
    }
  }

  #due(state: unknown, version: number): unknown {
    try {
      return this.#rules.instanceWith(state).due?.(version);
    } catch (cause) {
      return reasonOf(cause);
    }
  }
}

/** Returns whether two equal states always give the same two different values, unlike a clock or random numbers. */
function isRepeatable(observe: (state: unknown) => unknown, one: unknown, other: unknown): boolean {
  const first = observe(one);
  // Twice in a row, because a variable outside the state could alternate in step with the loop.
  if (!isEqual(first, observe(one))) return false;
  const second = observe(other);
  if (isEqual(first, second)) return false;
  for (let i = 0; i < confirmations; i++) {
    if (!isEqual(first, observe(one)) || !isEqual(second, observe(other))) return false;
  }
  return true;
}
