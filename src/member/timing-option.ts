/** The `timing` option: its validator, and its conversion to the ticks of the Raft core. */
import { callOptions, integerInRange, invalid, type Validator } from '../arguments.ts';
import type { RaftOptions } from '../core/options.ts';
import { defaultMemberOptions } from './member-options.ts';

/** The heartbeat interval and election timeout of one member. The members of a group may use different values. */
export interface TimingOptions {
  /**
   * The interval between this member's heartbeats while it is the leader, in milliseconds. From 50 to 5,000, and
   * rounded down to a multiple of 50. Default: 200.
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * The minimum time without contact, over a link that is open, before this member starts an election, or steps down as
   * the leader, in milliseconds. From 300 to 60,000, at least twice `heartbeatIntervalMs`, and rounded up to a multiple
   * of 50. Default: 1,000. A value above 5,000 causes a warning, because the links of a silent leader close first.
   */
  readonly electionTimeoutMs?: number | undefined;
}

// The shortest timeout exceeds the default interval, because a default leader does not adapt to its followers.
// The longest interval is half of the longest timeout that a leader can ask of its followers (E21).
const validateRanges = callOptions<TimingOptions>({
  heartbeatIntervalMs: integerInRange(50, 5000),
  electionTimeoutMs: integerInRange(300, 60_000),
});

/** Validates the option, and returns it with the defaults filled in. */
export const validateTiming: Validator = <Value>(given: Value, name?: string): Value => {
  const timing = { heartbeatIntervalMs: 200, electionTimeoutMs: 1000, ...validateRanges(given, name) };
  const { heartbeatIntervalMs, electionTimeoutMs } = timing;
  if (electionTimeoutMs >= 2 * heartbeatIntervalMs) return timing;
  throw invalid(
    `${name}.electionTimeoutMs (${electionTimeoutMs}) must be at least twice heartbeatIntervalMs (${heartbeatIntervalMs})`,
  );
};

export function timingInTicks({
  heartbeatIntervalMs = 200,
  electionTimeoutMs = 1000,
}: TimingOptions): Pick<RaftOptions, 'electionTicks' | 'heartbeatTicks'> {
  const { tickMs } = defaultMemberOptions;
  return {
    heartbeatTicks: Math.floor(heartbeatIntervalMs / tickMs),
    electionTicks: Math.ceil(electionTimeoutMs / tickMs),
  };
}
