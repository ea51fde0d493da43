/** Gives the members of a plan different `timing` options (E24), for `npm run simulate -- --mixed-timing`. */
import { seededRandom } from '../../src/core/random.ts';
import { type TimingOptions, validateTiming } from '../../src/member/timing-option.ts';
import { defaultMemberOptions, type MemberOptions } from '../../src/member/member-options.ts';

const timingStream = 41;

/** Returns a plan whose members have the baseline of real groups. Each is fast, slow or has the defaults. */
export function withMixedTiming<Plan extends { readonly seed: number; readonly options: Partial<MemberOptions> }>(
  plan: Plan,
): Plan & { readonly timings: readonly (TimingOptions | null)[] } {
  const random = seededRandom(plan.seed, timingStream);
  const between = (min: number, max: number): number => min + random.below(max - min + 1);
  const draw = (): TimingOptions | null => {
    const kind = random.below(4);
    if (kind === 0) return null;
    const heartbeatIntervalMs = kind === 1 ? between(50, 150) : between(50, kind === 2 ? 500 : 2500);
    const shortest = Math.max(300, 2 * heartbeatIntervalMs);
    const electionTimeoutMs = between(shortest, kind === 1 ? 400 : shortest + 2000);
    return validateTiming({ heartbeatIntervalMs, electionTimeoutMs }, 'timing');
  };
  const { tickMs, raft: baseline } = defaultMemberOptions;
  // Real members always use PreVote and CheckQuorum, and have no campaign delay.
  const raft = { ...plan.options.raft, ...baseline, preVote: true, checkQuorum: true, campaignDelayTicks: 0 };
  return { ...plan, options: { ...plan.options, tickMs, raft }, timings: Array.from({ length: 7 }, draw) };
}
