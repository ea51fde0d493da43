/** Replaces properties of the built-in objects, and restores them. The pins, the regions and the trials use it. */
import { pinFailure } from './local-failures.ts';

/**
 * Replaces a property of a built-in object, and returns the function that restores it.
 * @throws RaftError MACHINE_EXHAUSTED if the object is frozen
 */
export function replace(owner: object, name: string, value: unknown): () => void {
  const before = Reflect.getOwnPropertyDescriptor(owner, name);
  if (before?.writable === true) {
    // An assignment is faster than a definition, and `utc` replaces about 40 properties for each command.
    const fields = owner as Record<string, unknown>;
    fields[name] = value;
    return () => void (fields[name] = before.value);
  }
  return redefine(owner, name, { value, writable: true }, before);
}

export function redefine(
  owner: object,
  name: string,
  property: PropertyDescriptor,
  before: PropertyDescriptor | undefined = Reflect.getOwnPropertyDescriptor(owner, name),
): () => void {
  if (!Reflect.defineProperty(owner, name, { ...property, configurable: before?.configurable ?? true }))
    throw pinFailure(
      'the rules cannot run where `Date`, `Math` or another built-in object is frozen: do not freeze them',
    );
  return () => (before ? Reflect.defineProperty(owner, name, before) : Reflect.deleteProperty(owner, name));
}

/** Returns the object from which `start` inherits a property. Fake timers can make `Date` a subclass. */
export function ownerOf(start: object, name: string): object {
  let owner: object | null = start;
  while (owner !== null && !Object.hasOwn(owner, name)) owner = Reflect.getPrototypeOf(owner);
  return owner ?? start;
}
