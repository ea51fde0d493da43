/**
 * The availability model for a team that meets regularly. Each user attends independently, and at the end they close
 * their tabs one after another, in random order. The autopilot's own policy chooses the voters.
 */
import type { NodeId } from '../src/core/types.ts';
import { defaultVoterPolicy, type VoterPolicy } from '../src/member/member-options.ts';
import type { MemberFacts } from '../src/member/membership/member-facts.ts';
import { nextVoterChange } from '../src/member/membership/voter-policy.ts';

interface Habits {
  readonly team: number;
  /** The probability that a user attends a meeting. */
  readonly attendance: number;
  readonly minVoters: number | undefined;
}

/** Returns the percentage of meetings that lack a majority of the voters. Everybody has attended the first. */
export function blockedMeetings(
  { team, attendance, minVoters }: Habits,
  meetings: number,
  random: () => number,
): number {
  const policy = { ...defaultVoterPolicy, minVoters };
  const users = Array.from({ length: team }, (_, i) => String(i) as NodeId);
  const voters = new Set(users.slice(0, 1));
  let blocked = 0;
  for (let meeting = 0; meeting <= meetings; meeting++) {
    const present = users.filter(() => meeting === 0 || random() < attendance);
    if (2 * present.filter((id) => voters.has(id)).length <= voters.size) {
      blocked++;
      continue;
    }
    while (present.length > 0) {
      settle(voters, present, policy);
      present.splice(Math.floor(random() * present.length), 1);
    }
  }
  return (100 * blocked) / meetings;
}

/** Changes `voters` until the autopilot has nothing more to do. */
function settle(voters: Set<NodeId>, present: readonly NodeId[], policy: VoterPolicy): void {
  const leader = present.find((id) => voters.has(id));
  const factsOf = (id: NodeId): MemberFacts => ({
    id,
    browser: id,
    isVoter: voters.has(id),
    isLeader: id === leader,
    mayVote: true,
    liveness: { kind: present.includes(id) ? 'here' : 'left', forMs: 60_000 },
    hiddenMs: 0,
    isPhone: false,
    isAlwaysOn: false,
    isCaughtUp: true,
    isRestoring: false,
  });
  for (;;) {
    const change = nextVoterChange([...new Set([...voters, ...present])].map(factsOf), policy);
    if (change.kind === 'none') return;
    if (change.kind === 'promote') voters.add(change.id);
    else voters.delete(change.id);
    if (change.kind === 'replace') voters.add(change.successor);
  }
}
