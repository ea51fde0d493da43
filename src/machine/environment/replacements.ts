/** Replaces properties of the built-in objects, and restores them. The pins, the regions and the trials use it. */
import { pinFailure } from './local-failures.ts';

type Fields = Record<string, unknown>;

interface Replaced {
  readonly owner: Fields;
  readonly name: string;
  /** Undefined if `owner` had no such property. */
  readonly before: PropertyDescriptor | undefined;
  readonly isAssigned: boolean;
}

/** Properties that are replaced together. A later replacement may wrap an earlier one. */
export class Replacements {
  readonly #replaced: Replaced[] = [];
  readonly #listeners: (() => void)[] = [];

  /** @throws RaftError MACHINE_EXHAUSTED if the object is frozen */
  put(object: object, name: string, value: unknown): void {
    const owner = object as Fields;
    const before = Reflect.getOwnPropertyDescriptor(owner, name);
    // An assignment is faster than a definition, and a region replaces about 40 properties.
    if (before?.writable === true) {
      owner[name] = value;
      this.#replaced.push({ owner, name, before, isAssigned: true });
    } else {
      this.define(owner, name, value);
    }
  }

  /**
   * Like `put`, for a web API. In a content script of Firefox, an assignment leaves its property read-only.
   * @throws RaftError MACHINE_EXHAUSTED if the object is frozen
   */
  define(object: object, name: string, value: unknown): void {
    const before = Reflect.getOwnPropertyDescriptor(object, name);
    redefine(object, name, { value, writable: true });
    this.#replaced.push({ owner: object as Fields, name, before, isAssigned: false });
  }

  /** Returns a function that tells whether each property still has its present value. */
  watch(): () => boolean {
    const values = this.#replaced.map(({ owner, name }) => owner[name]);
    return () => this.#replaced.every(({ owner, name }, i) => owner[name] === values[i]);
  }

  whenRestored(listener: () => void): void {
    this.#listeners.push(listener);
  }

  restore(): void {
    for (const listener of this.#listeners) listener();
    for (const { owner, name, before, isAssigned } of this.#replaced.toReversed()) {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else if (isAssigned) owner[name] = before.value;
      else Reflect.defineProperty(owner, name, before);
    }
  }
}

/** Runs a synchronous action with the properties that `install` replaces. */
export function withReplacements<Value>(install: (replacements: Replacements) => void, action: () => Value): Value {
  const replacements = new Replacements();
  try {
    install(replacements);
    return action();
  } finally {
    replacements.restore();
  }
}

/** @throws RaftError MACHINE_EXHAUSTED if the object is frozen */
export function redefine(owner: object, name: string, property: PropertyDescriptor): void {
  const configurable = Reflect.getOwnPropertyDescriptor(owner, name)?.configurable ?? true;
  if (Reflect.defineProperty(owner, name, { ...property, configurable })) return;
  throw pinFailure(
    'the rules cannot run where `Date`, `Math` or another built-in object is frozen: do not freeze them',
  );
}

/** Returns the object from which `start` inherits a property. Fake timers can make `Date` a subclass. */
export function ownerOf(start: object, name: string): object {
  let owner: object | null = start;
  while (owner !== null && !Object.hasOwn(owner, name)) owner = Reflect.getPrototypeOf(owner);
  return owner ?? start;
}
