/**
 * Makes `instanceof` work across copies of Flotilla in one process. Bundlers create them: Next.js has one in each
 * server bundle, and Svelte's Vite plugin compiles one for the routes.
 */

/**
 * Makes `instanceof kind` also accept the instances of the same class in other copies. Subclasses are unaffected.
 * @param name identifies the class in every release, and must never change
 */
export function recognizeAcrossCopies(kind: { readonly prototype: object }, name: string): void {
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
