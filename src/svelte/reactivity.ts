/** Connects the shared hooks to Svelte's reactivity. It uses no runes, so the package needs no Svelte compiler. */
import { onDestroy, onMount, tick, untrack } from 'svelte';
import { createSubscriber } from 'svelte/reactivity';
import { toStore } from 'svelte/store';
import { orInvalid } from '../arguments.ts';
import type { Reactivity } from '../bindings/reactive-hooks.ts';

export class ReactiveValue<Value> {
  readonly #get: () => Value;

  constructor(get: () => Value) {
    this.#get = get;
  }

  get current(): Value {
    return this.#get();
  }
}

type Outcome<Value> = { readonly value: Value } | { readonly error: unknown };

function outcomeOf<Value>(get: () => Value): Outcome<Value> {
  try {
    return { value: get() };
  } catch (error) {
    return { error };
  }
}

function rethrow(error: unknown): never {
  throw error;
}

/**
 * Watches `get` in a root effect, which can run before a parent removes the component: a row then sees a state without
 * its item. An error there would stop all of Svelte's updates, so `failed` gets it only if it outlasts the update.
 */
function watch<Value>(get: () => Value, changed: (value: Value) => void, failed: (error: unknown) => void): void {
  let last: Outcome<Value> | null = null;
  onMount(() => {
    const unsubscribe = toStore(() => outcomeOf(get)).subscribe((outcome) => {
      const before = last;
      last = outcome;
      if ('error' in outcome) {
        void tick().then(() => last === outcome && failed(outcome.error));
        return;
      }
      // A store reports every object as changed.
      if (before !== null && 'value' in before && Object.is(before.value, outcome.value)) return;
      untrack(() => changed(outcome.value));
    });
    return () => {
      last = null;
      unsubscribe();
    };
  });
}

/** While `get` throws in a component that may be about to be removed, its readers keep the previous value. */
function memo<Value>(get: () => Value): () => Value {
  const { track, trigger } = reactivity.signal();
  let previous: { readonly value: Value } | null = null;
  const report = (known: typeof previous): void => {
    previous = known;
    trigger();
  };
  watch(
    get,
    (value) => report({ value }),
    () => report(null),
  );
  return () => {
    track();
    const outcome = untrack(() => outcomeOf(get));
    if ('value' in outcome) previous = outcome;
    else if (previous === null) throw outcome.error;
    return previous.value;
  };
}

export const reactivity: Reactivity = {
  unwrap(given) {
    if (orInvalid(() => given instanceof ReactiveValue, 'an argument cannot be read: '))
      return (given as ReactiveValue<unknown>).current;
    return typeof given === 'function' ? (given as () => unknown)() : given;
  },
  signal() {
    let invalidate = (): void => undefined;
    const track = createSubscriber((update) => void (invalidate = update));
    return { track, trigger: () => untrack(invalidate) };
  },
  memo,
  watch: (get, changed) => watch(get, changed, rethrow),
  onDispose: onDestroy,
};
