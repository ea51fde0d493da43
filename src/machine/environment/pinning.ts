/**
 * Pins: while the application's code runs for a log entry, `Date` and `Math.random` follow from that entry. A seal adds
 * `sealed-sources.ts`. The globals are replaced only for a synchronous call or batch, so the page never sees that.
 */
/* oxlint-disable no-restricted-globals, no-restricted-properties -- this file replaces the clock and `Math.random` */
import { type Random, seededRandom } from '../../core/random.ts';
import { type ApplyContext, randomSeedAt } from '../machine.ts';
import { countDraw, currentSeal } from './rules-scope.ts';
import { sealedSources } from './sealed-sources.ts';
import { isPinFailure } from './local-failures.ts';
import { ownerOf, redefine, type Replacements, withReplacements } from './replacements.ts';

/** Read only on demand, because a prediction that reads `wallTime` must be computed again at the commit. */
export type PinSource = Pick<ApplyContext, 'index' | 'term' | 'wallTime'>;

let current: { readonly source: PinSource; random?: Random } | null = null;
/** The functions that the pins have replaced; null while they are not installed. */
let unpinned: { readonly now: () => number; readonly random: () => number } | null = null;
/** Counts the readings of the pinned clock and random numbers. */
let readings = 0;

// A package can keep a replacement beyond the call, so each one falls back to the global.
function now(): number {
  if (current === null) return (unpinned ?? Date).now();
  readings++;
  return current.source.wallTime;
}

/**
 * Returns a stream of its own, so that a package's draws do not move `context.random`. Under a seal, it does not depend
 * on the entry's time, which no prediction can know.
 */
function streamOf(source: PinSource): Random {
  const seal = currentSeal();
  if (seal) return seededRandom(...randomSeedAt(source.index, source.term, seal).map((word) => ~word));
  const { index, wallTime } = source;
  return seededRandom(~index, wallTime, Math.floor(wallTime / 2 ** 32));
}

/** The seeds and the arithmetic are a stored format: a change would alter the results of existing logs. */
function random(): number {
  if (current === null) return (unpinned ?? Math).random();
  readings++;
  countDraw();
  const stream = (current.random ??= streamOf(current.source));
  return (stream.below(2 ** 26) * 2 ** 27 + stream.below(2 ** 27)) / 2 ** 53;
}

/** The replacement of each `Date`. Fake timers and the determinism checks install their own. */
const pinnedDates = new WeakMap<DateConstructor, DateConstructor>();

function pinnedDateOf(Original: DateConstructor): DateConstructor {
  const known = pinnedDates.get(Original);
  if (known !== undefined) return known;
  const Pinned: DateConstructor = new Proxy(Original, {
    construct: (_, given: readonly unknown[], subclass) =>
      Reflect.construct(
        Original,
        given.length === 0 ? [now()] : given,
        subclass === Pinned ? Original : subclass,
      ) as object,
    apply: () => new Original(now()).toString(),
    get: (_, name): unknown => (name === 'now' ? now : Reflect.get(Original, name)),
  });
  pinnedDates.set(Original, Pinned);
  return Pinned;
}

/** The `Date` that packages have seen when they loaded. */
const LoadedDate = Date;
// oxlint-disable-next-line typescript/unbound-method -- they are called with a map
const { get: mapGet, has: mapHas } = Map.prototype;

const keyIn = (map: Map<unknown, unknown>, key: unknown): unknown =>
  typeof key === 'function' && key === Date && !mapHas.call(map, key) ? LoadedDate : key;

function getAliased(this: Map<unknown, unknown>, key: unknown): unknown {
  return mapGet.call(this, keyIn(this, key));
}

function hasAliased(this: Map<unknown, unknown>, key: unknown): boolean {
  return mapHas.call(this, keyIn(this, key));
}

/**
 * Replaces the global `Date`.
 *
 * Libraries that clone or compare values recognize a date by `value.constructor === Date`, so that is replaced too.
 * Others, such as rfdc, look the constructor up in a `Map` that they have filled earlier. Under a seal, a map therefore
 * finds the original `Date` under its replacement.
 */
export function replaceDate(StandIn: DateConstructor, replacements: Replacements): void {
  if (currentSeal()) {
    replacements.put(Map.prototype, 'get', getAliased);
    replacements.put(Map.prototype, 'has', hasAliased);
  }
  replacements.put(Date.prototype, 'constructor', StandIn);
  replacements.put(globalThis, 'Date', StandIn);
}

const isSealedNow = (): boolean => current !== null && Boolean(currentSeal());

/** The getters that are a wrapper of this module, or call one. */
const wrappedGetters = new WeakSet<object>();
let wrapperCalls = 0;

/** Another copy of the library may have wrapped ours. If both wrapped each other in turn, the stack would overflow. */
function callsWrapper(getter: () => unknown): boolean {
  const before = wrapperCalls;
  try {
    getter();
  } catch {
    // A built-in getter throws without its object.
  }
  return wrapperCalls > before;
}

/** Replacing a getter for each command would take 10 µs, so it stays wrapped, and acts only within sealed rules. */
function wrapGetter(owner: object, name: string, pin: (value: never) => unknown): void {
  const original = Reflect.getOwnPropertyDescriptor(owner, name)?.get;
  if (original === undefined || wrappedGetters.has(original)) return;
  if (callsWrapper(original)) {
    wrappedGetters.add(original);
    return;
  }
  function get(this: unknown): unknown {
    wrapperCalls++;
    const value = original?.call(this) as never;
    return isSealedNow() ? pin(value) : value;
  }
  wrappedGetters.add(get);
  redefine(owner, name, { get });
}

/** A package can keep a replacement beyond the call, as uuid does, so a function falls back to the original. */
function withFallback(replacement: unknown, original: unknown): unknown {
  if (typeof replacement !== 'function' || typeof original !== 'function') return replacement;
  return function (this: unknown, ...given: unknown[]): unknown {
    return Reflect.apply(isSealedNow() ? replacement : original, this, given);
  };
}

function pinSealedSources(replacements: Replacements): void {
  const { values, getters } = sealedSources(now);
  for (const [start, name, value] of values)
    replacements.define(ownerOf(start, name), name, withFallback(value, Reflect.get(start, name)));
  for (const [start, name, pin] of getters) wrapGetter(ownerOf(start, name), name, pin);
}

/**
 * Returns the present `Date.now`. A wrapper of `Date`, such as the Playwright kit's, may call `now` on the original,
 * where the pins are about to put their own. That inner call gets the original's function.
 */
function unpinnedNow(): () => number {
  const outer = Date.now.bind(Date);
  const inner = (Reflect.getOwnPropertyDescriptor(ownerOf(Date, 'now'), 'now')?.value ?? outer) as () => number;
  let isReading = false;
  return () => {
    if (isReading) return inner();
    isReading = true;
    try {
      return outer();
    } finally {
      isReading = false;
    }
  };
}

/** Replaces the clocks and the sources of randomness. They act as before until `withPins` names an entry. */
export function installPins(replacements: Replacements): void {
  const Pinned = pinnedDateOf(Date);
  unpinned = { now: unpinnedNow(), random: Math.random };
  replacements.whenRestored(() => (unpinned = null));
  replacements.put(Math, 'random', random);
  // Subclasses, and packages that have kept `Date`, call `now` on the original.
  replacements.put(Date, 'now', now);
  replaceDate(Pinned, replacements);
  if (currentSeal()) pinSealedSources(replacements);
}

/**
 * Runs a synchronous action with the clock and the random numbers of an entry. A nested call with the same `source`
 * continues its random numbers.
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen; or whatever `action` throws
 */
export function withPins<Value>(source: PinSource, action: () => Value): Value {
  const outer = current;
  current = outer?.source === source ? outer : { source };
  try {
    return unpinned === null ? withReplacements(installPins, action) : action();
  } finally {
    current = outer;
  }
}

/** Runs an action that other members may skip, and that therefore must not use up the entry's random numbers. */
export function asTrial<Value>(action: () => Value): Value {
  const outer = current;
  current = outer && { source: outer.source };
  try {
    return action();
  } finally {
    current = outer;
  }
}

/**
 * Runs the code of a version that lacks `pinned`, but precedes one that has it. The action is pinned only if a trial
 * reads the clock or a random number. Deterministic code can notice that `Date` is another object, and must keep the
 * results that it has in older tabs.
 * @param trial does the same as `action`, without effects
 */
export function withInheritedPins<Value>(source: PinSource, action: () => Value, trial: () => unknown = action): Value {
  const before = readings;
  try {
    asTrial(() => withPins(source, trial));
  } catch (cause) {
    if (isPinFailure(cause)) throw cause;
  }
  return readings === before ? action() : withPins(source, action);
}
