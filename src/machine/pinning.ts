/**
 * The option `pinned`: while the application's code runs for a log entry, `Date` and `Math.random` follow from that
 * entry. The globals are replaced only for a synchronous call, so no other code sees the replacements.
 */
/* oxlint-disable no-restricted-globals, no-restricted-properties -- this file replaces the clock and `Math.random` */
import { type Random, seededRandom } from '../core/random.ts';
import { RaftError } from '../errors.ts';
import { type ApplyContext, type MachineDefinition, randomSeedAt } from './machine.ts';
import { taggedRelease } from './releases/fingerprint.ts';
import { currentSeal } from './rules-scope.ts';

/** Read only on demand, because a prediction that reads `wallTime` must be computed again at the commit. */
type Source = Pick<ApplyContext, 'index' | 'term' | 'wallTime'>;

let current: { readonly source: Source; random?: Random } | null = null;
/** Counts the readings of the pinned clock and random numbers. */
let readings = 0;
/** Registered, because another copy of Flotilla may have defined the machine. */
const failureMark = Symbol.for('flotilla.pinFailure');

/** Returns whether `cause` says that the globals are frozen. The member must halt, because others can pin them. */
export const isPinFailure = (cause: unknown): cause is RaftError => cause instanceof RaftError && failureMark in cause;

// A package can keep a replacement beyond the call, so each one falls back to the global.
function now(): number {
  if (current === null) return Date.now();
  readings++;
  return current.source.wallTime;
}

/**
 * Returns a stream of its own, so that a package's draws do not move `context.random`. Under a seal, it does not depend
 * on the entry's time, which no prediction can know.
 */
function streamOf(source: Source): Random {
  const seal = currentSeal();
  if (seal) return seededRandom(...randomSeedAt(source.index, source.term, seal).map((word) => ~word));
  const { index, wallTime } = source;
  return seededRandom(~index, wallTime, Math.floor(wallTime / 2 ** 32));
}

/** The seeds and the arithmetic are a stored format: a change would alter the results of existing logs. */
function random(): number {
  if (current === null) return Math.random();
  readings++;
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
  if (!Reflect.defineProperty(owner, name, { value, writable: true, configurable: before?.configurable ?? true })) {
    const message =
      'a `pinned` machine cannot run where `Date`, `Math` or another built-in object is frozen: do not freeze them';
    throw Object.defineProperty(new RaftError('MACHINE_EXHAUSTED', message), failureMark, { value: true });
  }
  return () => (before ? Reflect.defineProperty(owner, name, before) : Reflect.deleteProperty(owner, name));
}

/**
 * Runs a synchronous action with the clock and the random numbers of an entry. A nested call with the same `source`
 * continues its random numbers.
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen; or whatever `action` throws
 */
export function withPins<Value>(source: Source, action: () => Value): Value {
  const outer = current;
  const restorers: (() => void)[] = [];
  try {
    if (outer === null) {
      const Pinned = pinnedDateOf(Date);
      restorers.push(replace(Math, 'random', random));
      // Subclasses, and packages that have kept `Date`, call `now` on the original.
      restorers.push(replace(Date, 'now', now));
      // Libraries that clone or compare values recognize a date by `value.constructor === Date`.
      restorers.push(replace(Date.prototype, 'constructor', Pinned));
      restorers.push(replace(globalThis, 'Date', Pinned));
    }
    current = outer?.source === source ? outer : { source };
    return action();
  } finally {
    current = outer;
    for (const restore of restorers) restore();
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
export function withInheritedPins<Value>(source: Source, action: () => Value, trial: () => unknown = action): Value {
  const before = readings;
  try {
    asTrial(() => withPins(source, trial));
  } catch (cause) {
    if (isPinFailure(cause)) throw cause;
  }
  return readings === before ? action() : withPins(source, action);
}

/** Decodes a committed command as it was decoded for its entry, because a schema can read the clock too. */
export function decodeAt<Command>(
  machine: Pick<MachineDefinition<unknown, Command, unknown>, 'decode' | 'pinningOf'>,
  body: Uint8Array,
  source: Source & Pick<ApplyContext, 'version'>,
): Command {
  const decode = (): Command => machine.decode(body, source.version);
  const pinning = machine.pinningOf?.(source.version, taggedRelease(body));
  if (pinning === 'inherited') return withInheritedPins(source, decode);
  return pinning === 'own' ? withPins(source, decode) : decode();
}
