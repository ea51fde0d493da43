/**
 * The clocks and sources of randomness, besides `Date` and `Math.random`, that `pinning.ts` replaces under a seal.
 *
 * Clocks show the entry's time. They do not throw, because a monitoring script may read them in one page only, as when
 * the rules log something. `crypto` throws: its callers expect values that nobody can predict, and may pool them for
 * the rest of the page. The results and the message are a stored format.
 */
/* oxlint-disable no-restricted-globals -- this file replaces the clocks and `crypto` */

type Clock = () => number;

interface Sources {
  readonly values: [owner: object, name: string, replacement: unknown][];
  /** `pin` converts what the built-in getter returns. */
  readonly getters: [owner: object, name: string, pin: (value: never) => unknown][];
}

interface ZonedDateTime {
  toPlainDateTime(): unknown;
  toPlainDate(): unknown;
  toPlainTime(): unknown;
}

interface Temporal {
  readonly Instant: { fromEpochMilliseconds(time: number): { toZonedDateTimeISO(zone: unknown): ZonedDateTime } };
}

/** Not every runtime has them. */
const globals = globalThis as { crypto?: object; performance?: object; Temporal?: Temporal };

const refusal = (name: string) => (): never => {
  throw new Error(
    `The rules cannot call crypto.${name}(), which differs on each member. Call it before you send the command, ` +
      'and put the value into the command, or use `context.random`.',
  );
};

function temporalNow({ Instant }: Temporal, now: Clock): object {
  const instant = () => Instant.fromEpochMilliseconds(now());
  const timeZoneId = (): string => new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zonedDateTimeISO = (zone: unknown = timeZoneId()): ZonedDateTime => instant().toZonedDateTimeISO(zone);
  return {
    instant,
    timeZoneId,
    zonedDateTimeISO,
    plainDateTimeISO: (zone?: unknown) => zonedDateTimeISO(zone).toPlainDateTime(),
    plainDateISO: (zone?: unknown) => zonedDateTimeISO(zone).toPlainDate(),
    plainTimeISO: (zone?: unknown) => zonedDateTimeISO(zone).toPlainTime(),
  };
}

/** A formatter reads the clock if it is given no date. */
function formatterSources(now: Clock): Sources {
  const { prototype } = Intl.DateTimeFormat;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with a formatter
  const { formatToParts } = prototype;
  function pinnedParts(this: Intl.DateTimeFormat, date = now()): unknown {
    return formatToParts.call(this, date);
  }
  const pinFormat =
    (format: (date: unknown) => string) =>
    (date: unknown = now()): string =>
      format(date);
  return { values: [[prototype, 'formatToParts', pinnedParts]], getters: [[prototype, 'format', pinFormat]] };
}

/** Lists the properties to replace. */
export function sealedSources(now: Clock): Sources {
  const { crypto, performance, Temporal } = globals;
  const { values, getters } = formatterSources(now);
  // An insecure page lacks `randomUUID`, and gets it here, so that it rejects a command for the same reason.
  if (crypto) for (const name of ['getRandomValues', 'randomUUID']) values.push([crypto, name, refusal(name)]);
  if (Temporal) values.push([Temporal, 'Now', temporalNow(Temporal, now)]);
  if (performance) {
    values.push([performance, 'now', now]);
    getters.push([performance, 'timeOrigin', () => 0]);
  }
  return { values, getters };
}
