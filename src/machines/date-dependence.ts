/** For `checkMachine`: finds a machine whose results depend on today's date, by replaying it on other days. */
import { withShiftedDate } from '../nondeterminism.ts';

/** 24 steps of 15 days and an hour visit every weekday, month and hour. The rest changes the smaller units. */
const stepMs = 15 * 86_400_000 + 3_600_000 + 61_001;
const steps = 24;

/** Times before and after any deadline, but far enough inside the range of `Date` to calculate with. */
const extremes = [Date.UTC(100_000, 0), Date.UTC(-100_000, 0)];

/**
 * Runs `replay` with `Date` set to other times, and returns the first difference that it finds, or null.
 * @param replay returns how its results differ from those with the real clock, or null if they do not
 * @param logTime a time of the replayed log, for a machine that compares the clock with `context.time`
 */
export function findDateDependence(replay: () => string | null, logTime: number): string | null {
  const today = Date.now();
  const comingYear = Array.from({ length: steps }, (_, i) => today + (i + 1) * stepMs);
  for (const time of [...comingYear, logTime, ...extremes]) {
    let readings = 0;
    const difference = withShiftedDate(replay, () => {
      readings++;
      return time;
    });
    // A machine that never asks for the time takes the same path on any day, so most machines cost one replay.
    if (readings === 0) return null;
    if (difference !== null) return `${difference} if the clock shows ${new Date(time).toISOString()}`;
  }
  return null;
}
