/** Faults of voters after which the group must continue, although the voter that has failed stays away. */
import { isJoint } from '../../../src/core/configuration.ts';
import { defaultMemberOptions } from '../../../src/member/member-options.ts';
import type { Party } from './party.ts';
import type { Person } from './person.ts';

/** Covers the replacement of dead links, and several elections with the timeouts of an idle group. */
export const recoveryMs = 45_000;
/** Longer than the autopilot takes to notice and demote a silent voter in a busy group. */
const settleMs = 6000;
/** A visible group rests after a minute (E25). */
const restWithinMs = 70_000;

/** A resting leader extends the election timeout, which the latencies of this plan are too short to do. */
function isResting({ member }: Person): boolean {
  const { electionTicks = 0 } = defaultMemberOptions.raft;
  return member?.role === 'leader' && member.components.raft.baselineTicks > 1.5 * electionTicks;
}

function countIfResting({ report }: Party, person: Person, fault: string): void {
  if (isResting(person)) report.count(`resting leader ${fault}`);
}

/** Returns the reachable voters if they are all connected, and a majority even without one of them. Otherwise none. */
function dispensableVoters({ leader, reachable }: Party): readonly Person[] {
  if (!leader?.member || isJoint(leader.member.configuration)) return [];
  const { version, voters: all } = leader.member.configuration;
  const voters = reachable.filter((person) => leader.hasVoter(person));
  const isCurrent = (voter: Person): boolean =>
    voter.member?.configuration.version === version &&
    voters.every((other) => other === voter || voter.isLinkedTo(other));
  return voters.every(isCurrent) && 2 * (voters.length - 1) > all.length ? voters : [];
}

/** Waits until the autopilot has reacted to earlier steps, and until the leader rests if `mustRest` is set. */
async function settle(party: Party, mustRest: boolean): Promise<void> {
  const { scheduler } = party;
  const version = (): number | undefined => party.leader?.member?.configuration.version;
  let before: number | undefined;
  do {
    before = version();
    await scheduler.sleep(settleMs);
    if (mustRest && dispensableVoters(party).length > 0) {
      await scheduler.until(() => party.reachable.some(isResting), restWithinMs);
      await scheduler.sleep(party.dice.between(0, 3000));
    }
  } while (version() !== before);
}

function silence(party: Party, person: Person): void {
  const fault = party.dice.pick(['freezes', 'crashes', 'loses the network']);
  countIfResting(party, person, fault);
  if (fault === 'freezes') person.freeze();
  else if (fault === 'crashes') person.crash();
  else person.loseNetwork();
}

export function failAsStopped(party: Party, when: string): void {
  for (const person of party.remaining) party.report.tell(party.describe(person));
  party.report.fail('liveness', `the group cannot write ${when}`);
}

/** Checks that a voter that reloads while another has been silent for over two round trips does not stop the group. */
export async function reloadBesideSilentVoter(party: Party): Promise<void> {
  const { dice, scheduler, report } = party;
  await settle(party, dice.chance(0.2));
  const voters = dispensableVoters(party);
  const silent = dice.pick(voters);
  // A page in memory returns as another member.
  const reloading = dice.pick(voters.filter((voter) => voter !== silent && voter.traits.store !== 'memory'));
  if (silent === undefined || reloading === undefined) return;
  silence(party, silent);
  const gapMs = 2 * party.roundTripMs + dice.duration(10, 6000);
  await scheduler.sleep(gapMs);
  countIfResting(party, reloading, 'reloads');
  await reloading.reload(dice.duration(100, 3000));
  if (await party.write(reloading, recoveryMs)) report.count('reload beside a silent voter checked');
  else failAsStopped(party, `after ${reloading.name} reloaded while ${silent.name} had been silent for ${gapMs} ms`);
}

/** Checks that the other voters replace a leader that fails while it rests. */
export async function failRestingLeader(party: Party): Promise<void> {
  const { dice, scheduler, report } = party;
  await settle(party, true);
  const { leader } = party;
  const writer = dice.pick(dispensableVoters(party).filter((voter) => voter !== leader));
  if (leader === undefined || writer === undefined) return;
  silence(party, leader);
  await scheduler.sleep(dice.duration(10, 6000));
  if (await party.write(writer, recoveryMs)) report.count('failover checked');
  else failAsStopped(party, `after its resting leader ${leader.name} failed`);
}
