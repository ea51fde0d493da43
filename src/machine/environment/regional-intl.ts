/** Adds a default locale and time zone to the arguments of `Intl` and of the `toLocale…` methods, for `region.ts`. */
/* oxlint-disable no-restricted-globals -- this file never reads the clock */

/** Each is asked only if a call needs it, because a member may lack it. */
export interface Defaults {
  timeZone(): string;
  /** @param service one of `intlServices`; absent where the engine needs no data for the locale */
  locale(service?: string): string;
}

type Convert = (given: unknown[], defaults: Defaults) => unknown[];
type Service = Pick<typeof Intl.Collator, 'supportedLocalesOf'>;

/** The constructors of `Intl` that have a default locale. */
export const intlServices: readonly string[] = [
  'Collator',
  'DateTimeFormat',
  'DisplayNames',
  'DurationFormat',
  'ListFormat',
  'NumberFormat',
  'PluralRules',
  'RelativeTimeFormat',
  'Segmenter',
];

/** Whether a service supports a locale. A sort with `localeCompare` asks this for each comparison. */
const supported = new Map<string, boolean>();
const maxSupported = 256;

/** Returns whether the engine has one of the locales. If not, it would fall back to the host's. */
export function isSupported(service: string, locales: unknown): boolean {
  const ask = (): boolean => (Reflect.get(Intl, service) as Service).supportedLocalesOf(locales as string).length > 0;
  if (typeof locales !== 'string') return locales !== undefined && ask();
  const key = `${service} ${locales}`;
  const answer = supported.get(key) ?? ask();
  if (supported.size < maxSupported) supported.set(key, answer);
  return answer;
}

function withTimeZone(options: unknown, defaults: Defaults): unknown {
  // The engine refuses null.
  if (options === null || (options as Intl.DateTimeFormatOptions | undefined)?.timeZone !== undefined) return options;
  // Options can be inherited, so a copy could lose some.
  return Object.create(Object(options) as object, { timeZone: { value: defaults.timeZone(), enumerable: true } });
}

/** Converts the arguments of one of `intlServices`. */
export function intlArguments(service: string, [locales, options]: unknown[], defaults: Defaults): unknown[] {
  return [
    isSupported(service, locales) ? locales : defaults.locale(service),
    service === 'DateTimeFormat' ? withTimeZone(options, defaults) : options,
  ];
}

const forDates: Convert = (given, defaults) => intlArguments('DateTimeFormat', given, defaults);
const forNumbers: Convert = (given, defaults) => intlArguments('NumberFormat', given, defaults);
const forComparison: Convert = ([other, ...given], defaults) => [other, ...intlArguments('Collator', given, defaults)];
/** A change of case uses the host's locale only if the list is empty. */
const forCase: Convert = ([locales], defaults) => [
  locales === undefined || Intl.getCanonicalLocales(locales as string).length === 0 ? defaults.locale() : locales,
];

/** Lists the methods that take locales. Arrays and typed arrays call `toLocaleString` of their elements. */
export const localeMethods = (): readonly (readonly [prototype: object, name: string, convert: Convert])[] => [
  [Date.prototype, 'toLocaleString', forDates],
  [Date.prototype, 'toLocaleDateString', forDates],
  [Date.prototype, 'toLocaleTimeString', forDates],
  [Number.prototype, 'toLocaleString', forNumbers],
  [BigInt.prototype, 'toLocaleString', forNumbers],
  [String.prototype, 'localeCompare', forComparison],
  [String.prototype, 'toLocaleLowerCase', forCase],
  [String.prototype, 'toLocaleUpperCase', forCase],
];

/** A `ZonedDateTime` refuses the option `timeZone`, and the plain types ignore it. */
const forCalendars: Convert = ([locales, options], defaults) => [
  isSupported('DateTimeFormat', locales) ? locales : defaults.locale('DateTimeFormat'),
  options,
];

const temporalTypes: Readonly<Record<string, Convert>> = {
  Instant: forDates,
  ZonedDateTime: forCalendars,
  PlainDate: forCalendars,
  PlainDateTime: forCalendars,
  PlainTime: forCalendars,
  PlainYearMonth: forCalendars,
  PlainMonthDay: forCalendars,
  // An engine can have `Temporal` without `Intl.DurationFormat`.
  Duration: forNumbers,
};

/** Lists the prototypes of `Temporal` that have `toLocaleString`. A polyfill can add them at any time. */
export function temporalPrototypes(): (readonly [prototype: object, convert: Convert])[] {
  const { Temporal } = globalThis as { Temporal?: Partial<Record<string, { readonly prototype: object }>> };
  return Object.entries(temporalTypes).flatMap(([name, convert]) => {
    const type = Temporal?.[name];
    return type === undefined ? [] : [[type.prototype, convert] as const];
  });
}
