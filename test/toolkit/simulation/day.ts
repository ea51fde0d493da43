/**
 * Generates the plan of a simulated day from a seed: 100 to 250 users join and leave a group whose autopilot manages
 * the voters. Ticks are longer than in production, to simulate fewer idle heartbeats. Two hours take 100,000 to
 * 2,000,000 events.
 */
import { seededRandom } from '../../../src/core/random.ts';
import { defaultSessionLimits } from '../../../src/machine/apply/sessions.ts';
import { drawPresence, type Habits } from '../../../toolkit/simulation/user-habits.ts';
import { drawPlan, type Plan } from '../../../toolkit/simulation/plan.ts';

export interface DayOptions {
  /** The simulated duration in hours, counted from the first user's arrival. Default: 24. */
  readonly hours?: number;
}

const dayStream = 5;
const dayHours = 24;
const hourMs = 3_600_000;
const tickMs = 500;

export function drawDay(seed: number, { hours = dayHours }: DayOptions = {}): Plan {
  const random = seededRandom(seed, dayStream);
  const oneOf = <Value>(values: readonly [Value, ...Value[]]): Value =>
    values[random.below(values.length)] ?? values[0];
  const visitMinutes = oneOf([3, 10, 30]);
  const userCount = 100 + random.below(150);
  const atOnce = oneOf([3, 5, 8]);
  const isLecture = random.below(5) === 0;
  const habits: Habits = {
    // In a lecture all users arrive at once; otherwise arrivals are spread over the morning.
    ...(!isLecture && { morningMinutes: 240 }),
    visitMinutes,
    awayMinutes: visitMinutes * (userCount / atOnce),
    lookMinutes: visitMinutes / 3,
    hiddenMinutes: visitMinutes / 6,
    lidShare: oneOf([0, 0.05, 0.3]),
    lidMinutes: visitMinutes / 3,
    politeShare: oneOf([0.5, 0.9, 1]),
  };
  const presence = drawPresence(random, userCount, habits, 1);
  const begins = presence[0]?.at ?? 0;
  const end = begins + (hours * hourMs) / 1_000;
  const drawn = drawPlan(seed, { members: 1, faults: [], chaosMs: hours * hourMs, clients: 2 });
  return {
    ...drawn,
    presenceChanges: presence.filter(({ at }) => at < end),
    endsAlone: false,
    thinkMs: 10_000,
    patienceMs: 20_000,
    // Use many keys: a key with many unknown outcomes is slow to check for linearizability.
    keys: 100,
    options: {
      ...drawn.options,
      tickMs,
      raft: { ...drawn.options.raft, preVote: true, checkQuorum: true },
      autopilot: {
        voters: oneOf([3, 5]),
        votersOfTwo: oneOf([2, 2, 1]),
        stableMs: 2_000,
        vanishedMs: 20 * tickMs,
        hiddenMs: 60_000,
      },
    },
    // Let the sessions of users who do not return expire.
    sessions: { ...defaultSessionLimits, silentEntries: 200, silentMs: hourMs, sessions: oneOf([10, 1_000]) },
  };
}
