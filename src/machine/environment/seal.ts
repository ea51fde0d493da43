/**
 * The seal: what a group has recorded about the environment of its rules, so that a command has one outcome on every
 * member and at every replay (C33). Entries before the seal run as their code's options say. `group-seal.ts` tracks it
 * through the log, and `run-rules.ts` puts it in force.
 */
import type { Index } from '../../core/types.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { portableLocale } from './portable-locale.ts';

/** The default time zone and locale of a group's rules. */
export interface GroupRegion {
  /** An IANA time zone, such as `Europe/Berlin`. */
  readonly timeZone: string;
  /** A BCP 47 language tag, such as `de-DE`. */
  readonly locale: string;
}

/** How the code of one machine version runs. */
export interface RunOptions {
  /** Whether the clock and `Math.random` follow from the log entry. */
  readonly pinned: boolean;
  /** Whose time zone and locale apply: the group's, UTC with `en-US`, or each member's own. */
  readonly region: 'group' | 'utc' | 'own';
}

/** Returns how a version with these options of `defineMachine` runs under a seal. */
export function sealedOptions({
  pinned = true,
  utc,
}: {
  readonly pinned?: boolean;
  readonly utc?: boolean;
}): RunOptions {
  if (utc === undefined) return { pinned, region: 'group' };
  return { pinned, region: utc ? 'utc' : 'own' };
}

/** What an upgrade entry proposes. Only a group's first such entry sets the region and the seed. */
export interface SealTerms extends GroupRegion {
  /** Two 32-bit integers that make the group's random numbers differ from those of other groups. */
  readonly seed: readonly [number, number];
  /** The options of the entry's machine version; null if they follow the code, as in development mode. */
  readonly options: RunOptions | null;
}

export interface Seal extends SealTerms {
  /** The log index of the entry that has sealed the group. */
  readonly index: Index;
  /** The machine version that `options` belongs to. */
  readonly version: number;
  /**
   * The log index of the entry from which the rules are strict, in this version and all later ones; null if they run as
   * in 1.0.0-rc.3. Strict rules have the same `Math` and the same region in every engine, and no other version runs
   * their commands (C39). A seal from that release lacks the field, but `withSeal` then assumes a new group.
   */
  readonly strictSince?: Index | null;
}

export const isStrict = (seal: Seal | null | undefined): boolean => typeof seal?.strictSince === 'number';

/** Returns the time zone and locale that the rules get under a seal. */
export function regionOf(seal: Seal): GroupRegion {
  if (!isStrict(seal)) return seal;
  const region = strictRegions.get(seal) ?? { timeZone: seal.timeZone, locale: portableLocale(seal.locale) };
  strictRegions.set(seal, region);
  return region;
}

/** `region.ts` keeps an emulation for each object. */
const strictRegions = new WeakMap<Seal, GroupRegion>();

const maxSeed = 0xffff_ffff;

/** Checks only the form of a name. Whether `Intl` knows it differs between members, so it cannot decide an outcome. */
export const isRegionName = (text: string): text is string => /^[!-~]{1,128}$/.test(text);

const isRegionKind = (text: string): text is RunOptions['region'] => ['group', 'utc', 'own'].includes(text);

function termsFields({ timeZone, locale, seed, options }: SealTerms): unknown[] {
  return [timeZone, locale, ...seed, ...(options === null ? [] : [options.pinned, options.region])];
}

function readTerms(fields: FieldReader): SealTerms {
  return {
    timeZone: fields.text(isRegionName),
    locale: fields.text(isRegionName),
    seed: [fields.integer(0, maxSeed), fields.integer(0, maxSeed)],
    options: fields.remaining > 0 ? { pinned: fields.boolean(), region: fields.text(isRegionKind) } : null,
  };
}

export const encodeTerms = (terms: SealTerms): Uint8Array => encode(termsFields(terms));

/** @throws RangeError if the bytes are malformed */
export const decodeTerms = (bytes: Uint8Array): SealTerms => readTerms(new FieldReader(decode(bytes, 1)));

/** Omits `strictSince`, which a server of 1.0.0-rc.3 could not read here. */
export const encodeSeal = (seal: Seal): Uint8Array => encode([seal.index, seal.version, ...termsFields(seal)]);

/** @throws RangeError if the bytes are malformed */
export function decodeSeal(bytes: Uint8Array, strictSince: Index | null): Seal {
  const fields = new FieldReader(decode(bytes, 1));
  return { index: fields.integer(), version: fields.integer(1), ...readTerms(fields), strictSince };
}

/** Returns the seal under which the entry at `index` has run; null if that entry precedes it. */
export function sealAt(seal: Seal | null, index: Index): Seal | null {
  if (seal === null || index <= seal.index) return null;
  return index < (seal.strictSince ?? 0) ? { ...seal, strictSince: null } : seal;
}
