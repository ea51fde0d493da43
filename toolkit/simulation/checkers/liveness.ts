/**
 * Liveness checks for the period after all faults have ended. The group must elect a leader promptly (L1), converge
 * (L2), stop holding elections (L5), and leave any joint configuration (L8). See docs/internals/simulation.md.
 */
import { isVoter } from '../../../src/core/configuration.ts';
import type { Index } from '../../../src/core/types.ts';
import type { SimGroup } from '../cluster/sim-group.ts';
import type { AnyProcess } from '../faults/fault-context.ts';
import { healedDelayMs } from '../faults/faults.ts';
import type { Operator } from '../faults/operator.ts';
import type { Plan } from '../plan.ts';
import { untilExceptBacklog } from './backlog.ts';

/** The deadline for electing a leader, in maximum election timeouts. */
const leaderWithin = 10;
/** The deadline for all members to converge, in minimum election timeouts. */
const equalWithin = 20;
/**
 * The deadline for membership repairs, in minimum election timeouts. Repairs take several rounds of the operator, with
 * elections and snapshots in between.
 */
const repairedWithin = 60;
const maxTermsAfterHealing = 2;

export interface LivenessGroup {
  readonly group: SimGroup<unknown, unknown, unknown>;
  readonly operator: Operator;
  readonly plan: Plan;
}

/** Returns the processes of the newest applied configuration, except those that are lost or whose page is closed. */
export function members({ group }: LivenessGroup): readonly AnyProcess[] {
  const { configuration } = group.watcher.invariants;
  if (configuration === null) return [];
  const ids = [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
  return group.processes.filter(({ id, isGone, isAway }) => ids.includes(id) && !isGone && !isAway);
}

/**
 * Returns the observers: running processes that were never in a configuration, and pull entries from other replicas.
 */
export function observerProcesses({ group }: LivenessGroup): readonly AnyProcess[] {
  const { everMembers } = group.watcher.invariants;
  return group.processes.filter(({ id, isRunning, isGone }) => isRunning && !isGone && !everMembers.has(id));
}

function hasLeader(healed: LivenessGroup): boolean {
  const { leader } = healed.group;
  const term = leader?.raft?.term;
  if (leader === null || term === undefined) return false;
  return members(healed).every(({ raft }) => raft?.leader === leader.id && raft.term === term);
}

/** Returns the maximum randomized election timeout, in milliseconds. */
export function longestElectionMs({ group, plan }: LivenessGroup): number {
  const { campaignDelayTicks = 0, electionTicks = 1 } = plan.options.raft ?? {};
  return (2 + campaignDelayTicks / electionTicks) * group.electionMs;
}

/** Checks L1: within the deadline, there is one leader and all members follow it. */
export function checkLeader(healed: LivenessGroup): void {
  const { group } = healed;
  if (group.until(() => hasLeader(healed), leaderWithin * longestElectionMs(healed))) return;
  const picture = members(healed).map(({ id, raft }) => `${id} ${raft?.role ?? 'down'} of ${raft?.term ?? 0}`);
  group.fail(
    'L1',
    `no leader that all members follow ${leaderWithin} election timeouts after the faults ended: ${picture.join(', ')}`,
  );
}

/**
 * Checks L8: within the deadline, the operator has replaced members with lost stores and left any joint configuration.
 */
export function checkRepaired({ group, operator }: LivenessGroup): void {
  if (untilExceptBacklog(group, () => operator.isRepaired, repairedWithin * group.electionMs)) return;
  const { configuration } = group.watcher.invariants;
  group.fail('L8', `the configuration still needs repairs: ${JSON.stringify(configuration)}`);
}

/** The state of the group when the faults ended. */
export interface AtHealing {
  /** The virtual time, in milliseconds. */
  readonly at: number;
  readonly term: number;
  /** The number of leaders that had crashed or been removed by then. */
  readonly departures: number;
}

/**
 * Checks L5: terms stop growing after the faults have ended. One extra term is allowed for each departing leader, and
 * for each rival that campaigned before it could learn of another candidate.
 */
export function checkTerms(healed: LivenessGroup, before: AtHealing): void {
  const { group } = healed;
  const terms = highestTerm(group) - before.term;
  const departures = group.watcher.leadership.departures - before.departures;
  const rivals = rivalsSince(healed, before.at);
  if (terms <= maxTermsAfterHealing + departures + rivals) return;
  group.fail('L5', `${terms} terms since the faults ended, with ${departures} departed leaders and ${rivals} rivals`);
}

/**
 * How long `checkReturn` isolates a member, in election timeouts: long enough to start elections unless PreVote
 * prevents it.
 */
const timeoutsAlone = 2;

/**
 * Isolates a follower, reconnects it, and checks that it follows the leader again (L1). With PreVote its term must not
 * grow while it is isolated; with CheckQuorum as well, its return must not cause an election (L5).
 */
export function checkReturn(healed: LivenessGroup): void {
  const { group } = healed;
  const { preVote, checkQuorum } = group.limits.raft;
  const { leader } = group;
  const { configuration } = group.watcher.invariants;
  // The remaining voters must form a quorum without the isolated member.
  if (configuration === null || configuration.voters.length < 3) return;
  const alone = members(healed).find(({ id }) => id !== leader?.id && isVoter(configuration, id));
  if (alone === undefined) return;
  group.watcher.note(`${alone.name} is isolated`);
  const term = highestTerm(group);
  const paths = group.network.isolate(alone.name);
  group.pass(timeoutsAlone * longestElectionMs(healed));
  const apart = highestTerm(group);
  for (const path of paths) path.isCut = false;
  group.network.healed();
  if (preVote && apart > term) group.fail('L5', `${apart - term} terms were started while ${alone.name} was isolated`);
  checkLeader(healed);
  const back = highestTerm(group);
  if (preVote && checkQuorum && back > term) {
    group.fail('L5', `${back - term} terms were started when ${alone.name} reconnected`);
  }
}

/**
 * Counts the candidates that campaigned before the previous candidate could win and notify them: within two disk writes
 * and three message delays.
 */
function rivalsSince({ group, plan }: LivenessGroup, healedAt: number): number {
  const soon = 2 * plan.disk.maxDelay + 3 * healedDelayMs(group);
  const since = group.watcher.leadership.candidacies.filter(({ at }) => at >= healedAt);
  return since.filter(({ id, at }, i) => {
    const before = since[i - 1];
    return before !== undefined && before.id !== id && at - before.at <= soon;
  }).length;
}

export function highestTerm(group: SimGroup<unknown, unknown, unknown>): number {
  return Math.max(0, ...group.processes.map(({ raft, disk }) => Math.max(raft?.term ?? 0, disk.hardState.term)));
}

/** Checks L2 under load: every member applies the entries that were committed when the faults ended. */
export function checkCaughtUp(healed: LivenessGroup, committed: Index): void {
  const isThere = ({ raft }: AnyProcess): boolean => (raft?.appliedIndex ?? -1) >= committed;
  const areThere = (): boolean => members(healed).every(isThere);
  if (untilInTime(healed, areThere)) return;
  healed.group.fail('L2', `${committed} was committed ${equalWithin} election timeouts ago: ${appliedBy(healed)}`);
}

/** Checks L2: all members and observers reach the same applied index and the same state. */
export function checkAgreement(healed: LivenessGroup, digest: (state: never) => string): void {
  const isSame = (): boolean => {
    const all = [...members(healed), ...observerProcesses(healed)];
    const states = new Set(all.map(({ member }) => (member === null ? 'down' : digest(member.state as never))));
    const applied = new Set(all.map(({ raft }) => raft?.appliedIndex ?? -1));
    return states.size === 1 && applied.size === 1 && !states.has('down');
  };
  if (untilInTime(healed, isSame, observerProcesses(healed))) return;
  healed.group.fail('L2', `the states are not equal ${equalWithin} election timeouts later: ${appliedBy(healed)}`);
}

function appliedBy(healed: LivenessGroup): string {
  return [...members(healed), ...observerProcesses(healed)]
    .map(({ id, raft }) => `${id} applied ${raft?.appliedIndex ?? 0}`)
    .join(', ');
}

/**
 * Waits until `holds` returns true, for at most 20 election timeouts plus the duration of any snapshot transfers (each
 * counted once) and backlogs. Returns false on timeout.
 */
function untilInTime(healed: LivenessGroup, holds: () => boolean, observers: readonly AnyProcess[] = []): boolean {
  const { group } = healed;
  const known = new Set<string>();
  let milliseconds = equalWithin * group.electionMs;
  while (milliseconds > 0) {
    if (untilExceptBacklog(group, holds, milliseconds, undefined, observers)) return true;
    milliseconds = transfersMs(healed, known);
  }
  return false;
}

/**
 * Estimates the total duration, in milliseconds, of the snapshot transfers not yet in `known`, and adds them to
 * `known`.
 */
function transfersMs({ group, plan }: LivenessGroup, known: Set<string>): number {
  const { leader } = group;
  const { snapshotPartBytes, snapshotWindowBytes } = group.limits.raft;
  const bytesPerTrip = Math.max(snapshotPartBytes, snapshotWindowBytes - snapshotPartBytes);
  const tripMs = 2 * (healedDelayMs(group) + plan.disk.maxDelay);
  let milliseconds = 0;
  for (const [id, { pendingSnapshot }] of leader?.raft?.status().progress ?? []) {
    const name = `${id} ${pendingSnapshot}`;
    if (pendingSnapshot === null || known.has(name)) continue;
    known.add(name);
    milliseconds += Math.ceil((leader?.raft?.snapshot?.bytes ?? 0) / bytesPerTrip + 1) * tripMs;
  }
  return milliseconds;
}
