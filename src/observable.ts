/** Observable values, and derived stores of them. `Group` and `Presence` notify their listeners through these. */
import { aFunction } from './arguments.ts';
import type { Clock } from './clock.ts';

/** A read-only store. Compatible with React's `useSyncExternalStore` and with the Svelte store contract. */
export interface ReadableStore<Value> {
  /** Returns the current value, which is referentially stable until it changes. */
  readonly getSnapshot: () => Value;
  /** Calls `listener` with the current value and again after every change. Returns a function that unsubscribes. */
  readonly subscribe: (listener: (value: Value) => void) => () => void;
}

/** Notifies its listeners after the value has changed, at most once per event. */
export class Observable<Value> {
  readonly #read: () => Value;
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #listeners = new Set<{ readonly call: (value: Value) => void }>();
  #isScheduled = false;
  /** The value that the listeners know. */
  #told: Value | undefined;

  /** @param read returns the current value: the same object until it changes */
  constructor(read: () => Value, clock: Pick<Clock, 'defer'>) {
    this.#read = read;
    this.#clock = clock;
  }

  get value(): Value {
    return this.#read();
  }

  /** Calls the listener after each change, until the returned function is called; twice if it is added twice. */
  on(call: (value: Value) => void): () => void {
    const value = this.#read();
    if (this.#listeners.size === 0) this.#told = value;
    const listener = { call };
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Call this when the value may have changed. If it has, the listeners are called after the current event. */
  changed(): void {
    if (this.#isScheduled || this.#listeners.size === 0) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#tell();
    });
  }

  #tell(): void {
    const value = this.#read();
    if (Object.is(value, this.#told)) return;
    this.#told = value;
    for (const { call } of [...this.#listeners]) callListener(this.#clock, call, value);
  }
}

/** Calls a listener. If it throws, the other listeners still run, and the error is reported as an uncaught one. */
export function callListener<Value>(clock: Pick<Clock, 'defer'>, listener: (value: Value) => void, value: Value): void {
  try {
    listener(value);
  } catch (error) {
    clock.defer(() => {
      throw error;
    });
  }
}

/**
 * A derived store: notifies only when the selected value changes.
 * @param selector returns the value; it must depend on its argument only
 * @param isEqual whether two selected values are equal; the earlier one is then kept
 */
export function derivedStore<Whole, Part>(
  observable: Observable<Whole>,
  selector: (whole: Whole) => Part,
  isEqual: (one: Part, other: Part) => boolean = Object.is,
): ReadableStore<Part> {
  aFunction(selector, 'selector');
  let known: { readonly of: Whole; readonly part: Part } | null = null;
  const getSnapshot = (): Part => {
    const whole = observable.value;
    if (known !== null && Object.is(known.of, whole)) return known.part;
    const part = selector(whole);
    known = { of: whole, part: known !== null && isEqual(known.part, part) ? known.part : part };
    return known.part;
  };
  return {
    getSnapshot,
    subscribe(listener) {
      aFunction(listener, 'listener');
      let told = getSnapshot();
      const unsubscribe = observable.on(() => {
        const part = getSnapshot();
        if (Object.is(part, told)) return;
        told = part;
        listener(part);
      });
      try {
        listener(told);
      } catch (error) {
        // The caller gets the error and not the function that would unsubscribe.
        unsubscribe();
        throw error;
      }
      return unsubscribe;
    },
  };
}
