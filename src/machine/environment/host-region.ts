/** The time zone and locale of this computer, which can change while a page runs. */
/* oxlint-disable no-restricted-globals -- this file never reads the clock */
import { type GroupRegion, isRegionName } from './seal.ts';

/**
 * An engine reports no zone if it has no name for it, as Node does for `TZ=XYZ3`. An offset does not count as a name:
 * for `TZ=GMT+3`, V8 reports `+03:00`, although its dates are three hours behind UTC.
 */
function reportedRegion(): Partial<GroupRegion> {
  const reported: Partial<GroupRegion> = new Intl.DateTimeFormat().resolvedOptions();
  const { timeZone = '', ...withoutZone } = reported;
  return /^[+-]/.test(timeZone) ? withoutZone : reported;
}

function acceptedZone(timeZone = 'UTC'): string {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
  } catch {
    return 'UTC';
  }
}

/** Returns the region that a seal records. What `Intl` reports but does not accept becomes UTC or `en-US`. */
export function hostRegion(): GroupRegion {
  const { timeZone, locale = '' } = reportedRegion();
  const isAccepted = isRegionName(locale) && Intl.DateTimeFormat.supportedLocalesOf(locale).length > 0;
  return { timeZone: acceptedZone(timeZone), locale: isAccepted ? locale : 'en-US' };
}

/** Null in a new task. An emulated region has another `method`, and says nothing about the host. */
let localeSample: { readonly method: unknown; readonly text: string } | null = null;

/**
 * Returns a text that changes with the host's locale. In Chromium, that costs more than an ordinary command. A locale
 * changes only between tasks, so one sample serves until the microtasks that are queued now have run.
 */
function localeSignature(): string {
  const method: unknown = Reflect.get(Number.prototype, 'toLocaleString');
  if (localeSample !== null && localeSample.method === method) return localeSample.text;
  // Fake timers can hold back `queueMicrotask`, but not a promise.
  void Promise.resolve().then(() => (localeSample = null));
  localeSample = { method, text: (-1_234_567.5).toLocaleString() };
  return localeSample.text;
}

/**
 * Returns a text that changes with the host's region, and costs far less than asking `Intl` for its name. Before time
 * zones, each city had its own offset, to the second, so 1800 tells apart zones that agree today.
 */
export function regionSignature(): string {
  const instants = [new Date(1800, 0), new Date(1995, 0), new Date(2030, 0), new Date(2030, 6)].map((date) =>
    date.getTime(),
  );
  return `${instants.join()} ${localeSignature()}`;
}

let known: { readonly signature: string; readonly region: Partial<GroupRegion> } | undefined;

/** What is known of the host during `withSteadyRegion`; null outside it. */
let steady: { region?: Partial<GroupRegion> } | null = null;

function currentRegion(): Partial<GroupRegion> {
  const signature = regionSignature();
  if (known?.signature !== signature) known = { signature, region: reportedRegion() };
  return known.region;
}

/** Returns whether the built-in functions use this time zone and locale now. */
export function isHostRegion({ timeZone, locale }: GroupRegion): boolean {
  const host = steady === null ? currentRegion() : (steady.region ??= currentRegion());
  return host.timeZone === timeZone && host.locale === locale;
}

/** Runs a synchronous action, during which the host's region cannot change, and is looked up only once. */
export function withSteadyRegion<Value>(action: () => Value): Value {
  const outer = steady;
  steady ??= {};
  try {
    return action();
  } finally {
    steady = outer;
  }
}
