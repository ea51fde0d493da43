/** Generates user activity for simulated days: users open and hide the page, suspend the computer, and leave. */
import type { Random } from '../../src/core/random.ts';

/** Parameters of user behaviour. Durations are the means, in minutes, of exponential distributions. */
export interface Habits {
  readonly visitMinutes: number;
  /** The mean time between two visits of one user. Visits that would start at night move to the morning. */
  readonly awayMinutes: number;
  /** The mean delay after 08:00 of visits moved from the night. If omitted, they all start at 08:00. */
  readonly morningMinutes?: number;
  /** The mean time for which a page is visible before it is hidden. */
  readonly lookMinutes: number;
  readonly hiddenMinutes: number;
  /** The fraction of pauses in which the computer is suspended instead of the page being hidden. */
  readonly lidShare: number;
  readonly lidMinutes: number;
  /** The fraction of visits that end with a graceful close. The rest end with a crash. */
  readonly politeShare: number;
}

/**
 * The state of a user's page: visible (`looking`), hidden, suspended (`asleep`), closed (`left`) or crashed
 * (`vanished`).
 */
export type Presence = 'looking' | 'hidden' | 'asleep' | 'left' | 'vanished';

export interface PresenceChange {
  /** Seconds since the start. */
  readonly at: number;
  readonly user: number;
  readonly presence: Presence;
}

const minute = 60;
const day = 24 * 60 * minute;
/** The earliest start of a visit (08:00), in seconds after midnight. */
const morning = 8 * 60 * minute;

function drawSeconds(random: Random, meanMinutes: number): number {
  return 1 - Math.log(1 - random.below(2 ** 30) / 2 ** 30) * meanMinutes * minute;
}

/** Generates one user's presence changes in chronological order, until `until` seconds. */
function* live(random: Random, user: number, habits: Habits, until: number): Generator<PresenceChange> {
  let at = 0;
  while (at < until) {
    at += drawSeconds(random, habits.awayMinutes);
    if (at % day < morning) {
      at += morning - (at % day);
      if (habits.morningMinutes !== undefined) at += drawSeconds(random, habits.morningMinutes);
    }
    const end = at + drawSeconds(random, habits.visitMinutes);
    while (at < end) {
      yield { at, user, presence: 'looking' };
      at += drawSeconds(random, habits.lookMinutes);
      if (at >= end) break;
      const closesLid = random.below(1000) < 1000 * habits.lidShare;
      yield { at, user, presence: closesLid ? 'asleep' : 'hidden' };
      at += drawSeconds(random, closesLid ? habits.lidMinutes : habits.hiddenMinutes);
    }
    at = Math.max(at, end);
    yield { at, user, presence: random.below(1000) < 1000 * habits.politeShare ? 'left' : 'vanished' };
  }
}

/** Generates the presence changes of `userCount` users over `days` days, in chronological order. */
export function drawPresence(random: Random, userCount: number, habits: Habits, days: number): PresenceChange[] {
  return Array.from({ length: userCount }, (_, user) => [...live(random, user, habits, days * day)])
    .flat()
    .sort((a, b) => a.at - b.at);
}
