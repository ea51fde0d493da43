/**
 * Makes `instanceof` work across copies of Flotilla in one process. Bundlers create them: Next.js has one in each
 * server bundle, and Svelte's Vite plugin compiles one for the routes.
 */

/** A class of any copy. A minifier may have changed its `name`. */
export interface CopiedClass {
  readonly name: string;
  readonly prototype: object;
}

/** The classes that the copies have registered. Releases share this object, so its shape must not change. */
interface ClassRegistry {
  /** The references are weak, because a development server loads another copy after each edit. */
  readonly classes: { readonly name: string; readonly kind: WeakRef<CopiedClass> }[];
  readonly listeners: (() => void)[];
}

function classRegistry(): ClassRegistry {
  const key = Symbol.for('flotilla.classes');
  const registry = (Reflect.get(globalThis, key) as ClassRegistry | undefined) ?? { classes: [], listeners: [] };
  Reflect.defineProperty(globalThis, key, { value: registry });
  return registry;
}

/** Lets the test kits find a class, even if they belong to another copy. */
export function registerClass(kind: CopiedClass, name: string): void {
  // Some edge runtimes have no `WeakRef`. The test kits do not run there.
  if (typeof WeakRef === 'undefined') return;
  const { classes, listeners } = classRegistry();
  classes.push({ name, kind: new WeakRef(kind) });
  for (const listener of listeners) listener();
}

/** Returns the classes of all copies that are registered under one of `names`. */
export function registeredClasses(...names: readonly string[]): readonly CopiedClass[] {
  const matching = classRegistry().classes.filter(({ name }) => names.includes(name));
  return matching.flatMap(({ kind }) => kind.deref() ?? []);
}

/** Calls `listener` whenever a copy registers a class. */
export function onClassRegistered(listener: () => void): void {
  classRegistry().listeners.push(listener);
}

/**
 * Makes `instanceof kind` also accept the instances of the same class in other copies. Subclasses are unaffected.
 * @param name identifies the class in every release, and must never change
 */
export function recognizeAcrossCopies(kind: CopiedClass, name: string): void {
  registerClass(kind, name);
  const brand = Symbol.for(`flotilla.${name}`);
  Object.defineProperty(kind.prototype, brand, { value: true });
  Object.defineProperty(kind, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, value: unknown): boolean {
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      if (typeof value !== 'object' || value === null) return false;
      return brand in value && !Object.hasOwn(value, brand);
    },
  });
}
