/**
 * The option `utc`: while the application's code runs, the default time zone and locale are those of a `Region`. As in
 * `pinning.ts`, the globals are replaced only for a synchronous call. Whatever they return for `utcRegion` is a stored
 * format, because a change would alter the results of existing logs.
 */
/* oxlint-disable no-restricted-globals -- this file replaces `Date` */
import { replace } from './pinning.ts';
import { dateArguments, localDateMethods, parseAtOffset } from './regional-date.ts';
import { intlArguments, intlServices, localeMethods } from './regional-intl.ts';
import { type GroupRegion, isRegionName } from './seal.ts';

/** A time zone without summer time, and a locale. */
export interface Region {
  /** The zone's name for `Intl`, such as `Etc/GMT+11`. */
  readonly timeZone: string;
  /** The zone's offset east of UTC, such as -660. */
  readonly offsetMinutes: number;
  readonly locale: string;
}

export const utcRegion: Region = { timeZone: 'UTC', offsetMinutes: 0, locale: 'en-US' };

type Builtin = ((...given: unknown[]) => unknown) & (new (...given: unknown[]) => object);
/** Replaces one call of a built-in function. */
type Call = (region: Region, self: unknown, given: unknown[], original: Builtin) => unknown;
/** A property to replace, with the function that creates its replacement. */
type Slot = readonly [owner: object, name: string, create: (original: Builtin) => unknown];

let current: Region | null = null;
let methodSlots: readonly Slot[] | undefined;
/** The replacement of each function. Pins, fake timers and the determinism checks install their own functions. */
const replacements = new WeakMap<Builtin, unknown>();

// A package can keep a replacement beyond the call, so each one falls back to the original.
const methodWith = (call: Call) => (original: Builtin) =>
  function (this: unknown, ...given: unknown[]): unknown {
    return current === null ? Reflect.apply(original, this, given) : call(current, this, given, original);
  };

function constructorWith(Original: Builtin, convert: (region: Region, given: unknown[]) => unknown[], call: Call) {
  const Regional: Builtin = new Proxy(Original, {
    construct: (_, given: unknown[], subclass) =>
      Reflect.construct(
        Original,
        current === null ? given : convert(current, given),
        subclass === Regional ? Original : subclass,
      ) as object,
    apply: (_, self, given: unknown[]) =>
      current === null ? Reflect.apply(Original, self, given) : call(current, self, given, Original),
  });
  return Regional;
}

const regionalDate = (Original: Builtin): Builtin =>
  constructorWith(
    Original,
    ({ offsetMinutes }, given) => dateArguments(given, offsetMinutes),
    () => (new Original() as Date).toString(),
  );

const regionalParse = methodWith(({ offsetMinutes }, _, [text], parse) => parseAtOffset(text, offsetMinutes, parse));

const regionalService = (name: string) => (Original: Builtin) =>
  constructorWith(
    Original,
    (region, given) => intlArguments(name, given, region),
    (region, self, given) => Reflect.apply(Original, self, intlArguments(name, given, region)),
  );

const serviceSlots = intlServices.map((name) => [name, regionalService(name)] as const);

/** Returns the object from which `start` inherits a method. Fake timers can make `Date` a subclass of the real one. */
function ownerOf(start: object, name: string): object {
  const parent = Reflect.getPrototypeOf(start);
  return parent === null || Object.hasOwn(start, name) ? start : ownerOf(parent, name);
}

function listMethodSlots(): Slot[] {
  const dates = Object.entries(localDateMethods()).map(([name, method]): Slot => {
    const call: Call = ({ offsetMinutes }, self, given) => method(self as Date, offsetMinutes, given);
    return [ownerOf(Date.prototype, name), name, methodWith(call)];
  });
  const locales = localeMethods().map(([prototype, name, convert]): Slot => {
    const call: Call = (region, self, given, original) => Reflect.apply(original, self, convert(given, region));
    return [ownerOf(prototype, name), name, methodWith(call)];
  });
  return [...dates, ...locales];
}

/** Replaces the globals, and adds the functions that restore them to `restorers`. */
function install(restorers: (() => void)[]): void {
  const put = ([owner, name, create]: Slot): void => {
    const original = Reflect.get(owner, name) as Builtin | undefined;
    // Older engines lack some constructors of `Intl`.
    if (original === undefined) return;
    if (!replacements.has(original)) replacements.set(original, create(original));
    restorers.push(replace(owner, name, replacements.get(original)));
  };
  for (const slot of (methodSlots ??= listMethodSlots())) put(slot);
  for (const [name, create] of serviceSlots) put([Intl, name, create]);
  // Subclasses, and packages that have kept `Date`, call `parse` on the original.
  put([Date, 'parse', regionalParse]);
  put([globalThis, 'Date', regionalDate]);
  // Libraries that clone or compare values recognize a date by `value.constructor === Date`.
  restorers.push(replace(Date.prototype, 'constructor', Date));
}

/** Returns this computer's time zone and locale. A zone that `Intl` reports but does not accept becomes UTC. */
export function hostRegion(): GroupRegion {
  const { timeZone, locale } = new Intl.DateTimeFormat().resolvedOptions();
  const named = { locale: isRegionName(locale) ? locale : utcRegion.locale };
  try {
    const accepted = new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions();
    return { ...named, timeZone: accepted.timeZone };
  } catch {
    return { ...named, timeZone: utcRegion.timeZone };
  }
}

/** Runs a synchronous action for a group whose rules have this time zone and locale. */
export function withGroupRegion<Value>(_region: GroupRegion, action: () => Value): Value {
  return action();
}

/**
 * Runs a synchronous action in which `region` is the default time zone and locale. The innermost call wins.
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen; or whatever `action` throws
 */
export function withRegion<Value>(region: Region, action: () => Value): Value {
  const outer = current;
  const restorers: (() => void)[] = [];
  try {
    if (outer === null) install(restorers);
    current = region;
    return action();
  } finally {
    current = outer;
    for (const restore of restorers) restore();
  }
}
