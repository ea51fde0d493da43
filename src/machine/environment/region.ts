/**
 * While the application's rules run, the default time zone and locale are those of their group, or UTC and `en-US` with
 * the option `utc`. As in `pinning.ts`, the globals are replaced only for a synchronous call or batch. Whatever they
 * return is a stored format, because a change would alter the results of existing logs.
 */
/* oxlint-disable no-restricted-globals -- this file replaces `Date` */
import type { RaftError } from '../../errors.ts';
import { isExhaustion, pinFailure } from './local-failures.ts';
import { isHostRegion } from './host-region.ts';
import { ownerOf, type Replacements, withReplacements } from './replacements.ts';
import { replaceDate } from './pinning.ts';
import { dateArguments, localDateMethods, parseInZone } from './regional-date.ts';
import {
  type Defaults,
  intlArguments,
  intlServices,
  isSupported,
  localeMethods,
  temporalPrototypes,
} from './regional-intl.ts';
import { areRulesStrict } from './rules-scope.ts';
import type { GroupRegion } from './seal.ts';
import { fixedZone, namedZone, type TimeZone } from './time-zone.ts';

/** A time zone without summer time, and a locale. */
export interface Region {
  /** The zone's name for `Intl`, such as `Etc/GMT+11`. */
  readonly timeZone: string;
  /** The zone's offset east of UTC, such as -660. */
  readonly offsetMinutes: number;
  readonly locale: string;
}

export const utcRegion: Region = { timeZone: 'UTC', offsetMinutes: 0, locale: 'en-US' };

/** What the replaced functions ask of a region. */
interface Emulation extends Defaults {
  readonly zone: TimeZone;
  /** The zone's name in a group's seal. Engines differ in whether they report `Asia/Kolkata` or `Asia/Calcutta`. */
  readonly sealedName?: string;
}

type Builtin = ((...given: unknown[]) => unknown) & (new (...given: unknown[]) => object);
/** Replaces one call of a built-in function. */
type Call = (region: Emulation, self: unknown, given: unknown[], original: Builtin) => unknown;
/** A property to replace, with the function that creates its replacement. */
type Slot = readonly [owner: object, name: string, create: (original: Builtin) => unknown];

let current: Emulation | null = null;
let isInstalled = false;
/** Set once the running rules have needed what this member lacks. */
let missing: RaftError | null = null;
let methodSlots: readonly Slot[] | undefined;
/** The replacement of each function. Pins, fake timers and the determinism checks install their own functions. */
const replacements = new WeakMap<Builtin, unknown>();

// A package can keep a replacement beyond the call, so each one falls back to the original.
const methodWith = (call: Call) => (original: Builtin) =>
  function (this: unknown, ...given: unknown[]): unknown {
    return current === null ? Reflect.apply(original, this, given) : call(current, this, given, original);
  };

/** Like `methodWith`, for a method that 1.0.0-rc.3 has left as it is. */
const strictMethodWith = (call: Call) =>
  methodWith((region, self, given, original) =>
    areRulesStrict() ? call(region, self, given, original) : Reflect.apply(original, self, given),
  );

function constructorWith(Original: Builtin, convert: (region: Emulation, given: unknown[]) => unknown[], call: Call) {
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
    ({ zone }, given) => dateArguments(given, zone),
    () => (new Original() as Date).toString(),
  );

const regionalParse = methodWith(({ zone }, _, [text]) => parseInZone(String(text), zone));

const regionalService = (name: string) => (Original: Builtin) =>
  constructorWith(
    Original,
    (region, given) => intlArguments(name, given, region),
    (region, self, given) => Reflect.apply(Original, self, intlArguments(name, given, region)),
  );

const serviceSlots = intlServices.map((name) => [name, regionalService(name)] as const);

function listMethodSlots(): Slot[] {
  const dates = Object.entries(localDateMethods()).map(([name, method]): Slot => {
    const call: Call = ({ zone }, self, given) => method(self as Date, zone, given);
    return [ownerOf(Date.prototype, name), name, methodWith(call)];
  });
  const locales = localeMethods().map(([prototype, name, convert]): Slot => {
    const call: Call = (region, self, given, original) => Reflect.apply(original, self, convert(given, region));
    return [ownerOf(prototype, name), name, methodWith(call)];
  });
  return [...dates, ...locales];
}

/** This engine's name for each sealed zone; null if it lacks the zone. */
const resolvedNames = new Map<string, string | null>();

function resolvedName(timeZone: string, resolvedOptions: Builtin): string | null {
  if (!resolvedNames.has(timeZone)) {
    try {
      const formatter = new Intl.DateTimeFormat('en-US', { timeZone });
      resolvedNames.set(timeZone, (resolvedOptions.call(formatter) as GroupRegion).timeZone);
    } catch (cause) {
      if (!(cause instanceof RangeError) || isExhaustion(cause)) throw cause;
      resolvedNames.set(timeZone, null);
    }
  }
  return resolvedNames.get(timeZone) ?? null;
}

const withSealedName = strictMethodWith(({ sealedName }, self, given, original) => {
  const options = Reflect.apply(original, self, given) as Intl.ResolvedDateTimeFormatOptions;
  if (sealedName !== undefined && options.timeZone === resolvedName(sealedName, original))
    options.timeZone = sealedName;
  return options;
});

function strictSlots(): Slot[] {
  const temporal = temporalPrototypes().map(([prototype, convert]): Slot => {
    const call: Call = (region, self, given, original) => Reflect.apply(original, self, convert(given, region));
    return [prototype, 'toLocaleString', strictMethodWith(call)];
  });
  return [...temporal, [ownerOf(Intl.DateTimeFormat.prototype, 'resolvedOptions'), 'resolvedOptions', withSealedName]];
}

/** Replaces the globals. They act as before until `emulate` names a region. */
export function installRegion(installed: Replacements): void {
  isInstalled = true;
  installed.whenRestored(() => (isInstalled = false));
  const replacementOf = (original: Builtin, create: Slot[2]): unknown => {
    if (!replacements.has(original)) replacements.set(original, create(original));
    return replacements.get(original);
  };
  const put = ([owner, name, create]: Slot): void => {
    const original = Reflect.get(owner, name) as Builtin | undefined;
    // Older engines lack some constructors of `Intl`.
    if (original !== undefined) installed.put(owner, name, replacementOf(original, create));
  };
  for (const slot of (methodSlots ??= listMethodSlots())) put(slot);
  for (const slot of strictSlots()) put(slot);
  for (const [name, create] of serviceSlots) put([Intl, name, create]);
  // Subclasses, and packages that have kept `Date`, call `parse` on the original.
  put([Date, 'parse', regionalParse]);
  replaceDate(replacementOf(Date, regionalDate) as DateConstructor, installed);
}

function emulate<Value>(region: Emulation, action: () => Value): Value {
  const outer = current;
  current = region;
  try {
    const value = isInstalled ? action() : withReplacements(installRegion, action);
    assertRegionAvailable();
    return value;
  } catch (cause) {
    throw missing ?? cause;
  } finally {
    current = outer;
    if (outer === null) missing = null;
  }
}

/**
 * Throws if the running rules have needed a time zone or locale that this member lacks, even if they have caught that
 * error. Call it before their result takes effect.
 * @throws RaftError MACHINE_EXHAUSTED
 */
export function assertRegionAvailable(): void {
  if (missing !== null) throw missing;
}

/** Returns what `read` finds in `Intl`. Otherwise this member must halt, because other members may have it. */
function required<Value>(what: string, read: () => Value | null): Value {
  try {
    const value = read();
    if (value !== null) return value;
  } catch (cause) {
    // `Intl` refuses a name with a `RangeError`.
    if (!(cause instanceof RangeError) || isExhaustion(cause)) throw cause;
  }
  const remedy = 'update the browser or runtime, or open the group in another one';
  throw (missing ??= pinFailure(`the rules need the group's ${what}, which \`Intl\` lacks here: ${remedy}`));
}

function groupEmulation({ timeZone, locale }: GroupRegion): Emulation {
  const localeFor = (service?: string): string =>
    service === undefined ? locale : required(`locale ${locale}`, () => (isSupported(service, locale) ? locale : null));
  let zone: TimeZone | undefined;
  const load = (): TimeZone =>
    (zone ??= required(`time zone ${timeZone}`, () => namedZone(timeZone, () => localeFor('DateTimeFormat'))));
  return {
    zone: { offsetAt: (time) => load().offsetAt(time), nameAt: (time) => load().nameAt(time) },
    timeZone() {
      load();
      return timeZone;
    },
    locale: localeFor,
    sealedName: timeZone,
  };
}

const groupEmulations = new WeakMap<GroupRegion, Emulation>();

/**
 * Runs a synchronous action for a group whose rules have this time zone and locale. If they are the host's, it replaces
 * nothing.
 * @throws RaftError MACHINE_EXHAUSTED if the action needs a zone or locale that `Intl` lacks, or if the globals are
 *   frozen; or whatever `action` throws
 */
export function withGroupRegion<Value>(region: GroupRegion, action: () => Value): Value {
  if (current === null && isHostRegion(region)) return action();
  const emulation = groupEmulations.get(region) ?? groupEmulation(region);
  groupEmulations.set(region, emulation);
  return emulate(emulation, action);
}

/**
 * Runs a synchronous action in which `region` is the default time zone and locale. The innermost call wins. A field of
 * `region` is read only when the action depends on it.
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen; or whatever `action` throws
 */
export function withRegion<Value>(region: Region, action: () => Value): Value {
  const zone = fixedZone(() => region.offsetMinutes * 60_000);
  return emulate({ zone, timeZone: () => region.timeZone, locale: () => region.locale }, action);
}
