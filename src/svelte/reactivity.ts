/** Connects the shared hooks to Svelte's reactivity. It uses no runes, so the package needs no Svelte compiler. */
import { onDestroy, onMount, tick, untrack } from 'svelte';
import { SvelteMap } from 'svelte/reactivity';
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

const isSameValue = <Value>(one: Outcome<Value> | null, other: Outcome<Value>): boolean =>
  one !== null && 'value' in one && 'value' in other && Object.is(one.value, other.value);

function rethrow(error: unknown): never {
  throw error;
}

/**
 * Watches `get` in a root effect, which can run before a parent removes the component: a row then sees a state without
 * its item. An error there would stop all of Svelte's updates, so `failed` gets it only if it outlasts the update.
 */
function watch<Value>(get: () => Value, changed: (value: Value) => void, failed: (error: unknown) => void): void {
  onMount(() => {
    let last: Outcome<Value> | null = null;
    let changes = 0;
    // A store reports every object as changed, so this one holds a number.
    const store = toStore(() => {
      const outcome = outcomeOf(get);
      if (!isSameValue(last, outcome)) changes++;
      last = outcome;
      return changes;
    });
    const unsubscribe = store.subscribe(() => {
      const outcome = last;
      if (outcome === null) return;
      if ('value' in outcome) untrack(() => changed(outcome.value));
      else void tick().then(() => last === outcome && failed(outcome.error));
    });
    return () => {
      last = null;
      unsubscribe();
    };
  });
}

/**
 * A change evaluates `get` once, in the watcher, and wakes the readers only if the result differs. A read evaluates it
 * too, because a prop may have changed since the watcher ran, which only a compiled `$derived` could tell.
 *
 * While `get` throws in a component that may be about to be removed, its readers keep the previous value.
 */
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
    // `createSubscriber` would create and destroy an effect for every read.
    let version = 0;
    const state = new SvelteMap([['version', version]]);
    return { track: () => state.get('version'), trigger: () => void untrack(() => state.set('version', ++version)) };
  },
  memo,
  watch: (get, changed) => watch(get, changed, rethrow),
  onDispose: onDestroy,
};
