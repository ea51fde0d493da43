/** The shared parts of the determinism checks in `checkMachine`, development mode and chaos tests. */

/** Follows the report that two runs of a command in one process differ. */
export const nondeterminismHint: string =
  'Likely causes: a variable outside the state, or a package that keeps its own clock or random numbers. With ' +
  '`pinned: false` or in a byte machine, also `Date.now()` or `new Date()` (use `context.time`), and `Math.random()` ' +
  'or `crypto.randomUUID()` (use `context.random`)';

/** Follows the report that a command ends differently after a snapshot. */
export const identityHint: string =
  'A snapshot restores two references to the same object as two objects. Store and compare ids, instead of comparing ' +
  'objects of the state with `===`, `indexOf`, `includes`, a Set or a Map, or changing one in a `structuredClone`';

/** Changes every unit of a date, from the year to the millisecond. */
const shiftMs = 400 * 86_400_000 + 3_600_000 + 60_000 + 1_001;

/**
 * Runs a synchronous action during which `Date` reports another time, unless the global is read-only.
 * @param shift converts each reading of the clock. Default: adds about 400 days.
 */
export function withShiftedDate<Value>(action: () => Value, shift = (time: number): number => time + shiftMs): Value {
  const RealDate = Date;
  const now = (): number => shift(RealDate.now());
  const shifted = new Proxy(RealDate, {
    construct: (target, given: readonly unknown[], subclass) =>
      Reflect.construct(target, given.length === 0 ? [now()] : given, subclass) as object,
    apply: () => new RealDate(now()).toString(),
    get: (target, name): unknown => (name === 'now' && !Object.isFrozen(target) ? now : Reflect.get(target, name)),
  });
  Reflect.set(globalThis, 'Date', shifted);
  // Libraries that clone or compare values recognize a date by `value.constructor === Date`.
  const { constructor } = RealDate.prototype;
  Reflect.set(RealDate.prototype, 'constructor', Date);
  try {
    return action();
  } finally {
    Reflect.set(globalThis, 'Date', RealDate);
    Reflect.set(RealDate.prototype, 'constructor', constructor);
  }
}

/** Enough readings of a real clock to see it advance. Under fake timers it never does. */
const maxClockReadings = 1_000_000;

/** Busy-waits until `Date.now()` has advanced, so that a machine that reads the clock gives different results. */
export function letTimePass(): void {
  const start = Date.now();
  for (let i = 0; i < maxClockReadings && Date.now() - start < 2; i++);
}
