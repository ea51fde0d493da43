/** What the simulated rules read from their environment, and the check that a seal has fixed it (C33). */
import type { ApplyContext } from '../../../src/machine/machine.ts';
import type { GroupRegion } from '../../../src/machine/environment/seal.ts';
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Report } from '../report.ts';

/** No computer that runs the simulation has one of these, so a reading shows whether it was taken under a seal. */
const regions: readonly GroupRegion[] = [
  { timeZone: 'Europe/Berlin', locale: 'fr-CH' },
  { timeZone: 'America/St_Johns', locale: 'de-AT' },
  { timeZone: 'Australia/Lord_Howe', locale: 'sv-SE' },
  { timeZone: 'America/Los_Angeles', locale: 'pt-PT' },
];

export const drawRegion = (dice: Dice): GroupRegion | undefined => dice.pick(regions);

const nameOf = ({ timeZone, locale }: GroupRegion): string => `${timeZone} ${locale}`;

export interface Reading {
  /** The default time zone and locale. */
  readonly region: string;
  readonly now: number;
  readonly hour: number;
  /** One number of `Math.random`, and one of `context.random`. */
  readonly dice: readonly number[];
}

/** Call it in the rules. */
export const takeReading = ({ random }: Pick<ApplyContext, 'random'>): Reading => ({
  region: nameOf(new Intl.DateTimeFormat().resolvedOptions()),
  now: Date.now(),
  hour: new Date().getHours(),
  dice: [Math.random(), random.below(2 ** 30)],
});

/** Returns whether a reading was taken in the region of a simulated browser, which only a seal brings about. */
export const isSealed = ({ region }: Reading): boolean => regions.some((each) => nameOf(each) === region);

/** The first reading of each entry in a run. */
const readingsOfRun = new WeakMap<Report, Map<string, string>>();

/**
 * Checks the reading that the rules have just taken, on any member and in any replay: the clock is the entry's, the
 * entry has always had this reading, and a seal's region stays.
 * @param previous the reading of the previous command in this state
 */
export function checkReading(
  report: Report,
  command: string,
  { index, term, wallTime }: ApplyContext,
  reading: Reading,
  previous: Reading | undefined,
): void {
  const fail = (problem: string): void => report.fail('one-outcome', `${command} at index ${index} ${problem}`);
  if (reading.now !== wallTime) fail('reads the clock of its member');
  if (previous && isSealed(previous) && previous.region !== reading.region)
    fail(`runs in ${reading.region}, after a command in ${previous.region}`);
  const readings = readingsOfRun.get(report) ?? new Map<string, string>();
  readingsOfRun.set(report, readings);
  const entry = `${command} ${index} ${term} ${wallTime}`;
  const text = JSON.stringify(reading);
  const first = readings.get(entry) ?? text;
  readings.set(entry, first);
  if (first !== text) fail(`reads ${text}, and before ${first}`);
}
