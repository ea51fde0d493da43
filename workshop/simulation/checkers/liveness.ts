/**
 * What a group must do once all faults have ended: elect a leader soon, reach equal states soon after, not hold
 * elections for ever, and not stay in a joint configuration (docs/internals/simulation.md, L1, L2, L5 and L8).
 */
import { isVoter } from '../../../src/core/configuration.ts';
import type { Index } from '../../../src/core/types.ts';
import type { SimGroup } from '../cluster/sim-group.ts';
import type { AnyProcess } from '../faults/fault-context.ts';
import { healedDelayMs } from '../faults/faults.ts';
import type { Operator } from '../faults/operator.ts';
import type { Plan } from '../plan.ts';

/** In multiples of the longest election timeout that may be drawn. */
const leaderWithin = 10;
/** In multiples of the shortest election timeout. */
const equalWithin = 20;
/**
 * In multiples of the shortest election timeout: repairs take a few rounds of the operator, each with elections and
 * snapshots in between.
 */
const repairedWithin = 60;
const maxTermsAfterHealing = 2;

export interface LivenessGroup {
  readonly group: SimGroup<unknown, unknown, unknown>;
  readonly operator: Operator;
  readonly plan: Plan;
}

/** The members of the newest configuration that any member has applied. */
export function members({ group }: LivenessGroup): readonly AnyProcess[] {
  const { configuration } = group.watcher.invariants;
  if (configuration === null) return [];
  const ids = [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
  return group.processes.filter(({ id, isGone, isAway }) => ids.includes(id) && !isGone && !isAway);
}

/** Processes that are in no configuration, and never were: other replicas feed them. */
export function audience({ group }: LivenessGroup): readonly AnyProcess[] {
  const { everMembers } = group.watcher.invariants;
  return group.processes.filter(({ id, isRunning, isGone }) => isRunning && !isGone && !everMembers.has(id));
}

function hasLeader(healed: LivenessGroup): boolean {
  const { leader } = healed.group;
  const term = leader?.raft?.term;
  if (leader === null || term === undefined) return false;
  return members(healed).every(({ raft }) => raft?.leader === leader.id && raft.term === term);
}

/** Milliseconds of the longest election timeout that may be drawn. */
export function longestElectionMs({ group, plan }: LivenessGroup): number {
  const { campaignDelayTicks = 0, electionTicks = 1 } = plan.options.raft ?? {};
  return (2 + campaignDelayTicks / electionTicks) * group.electionMs;
}

/** L1: there is one leader, and all members follow it. */
export function checkLeader(healed: LivenessGroup): void {
  const { group } = healed;
  if (group.until(() => hasLeader(healed), leaderWithin * longestElectionMs(healed))) return;
  const picture = members(healed).map(({ id, raft }) => `${id} ${raft?.role ?? 'down'} of ${raft?.term ?? 0}`);
  group.fail(
    'L1',
    `no leader that all members follow ${leaderWithin} election timeouts after the healing: ${picture.join(', ')}`,
  );
}

/**
 * L8, and the operator's repairs: lost stores are replaced, and joint configurations that do not end by themselves are
 * left.
 */
export function checkRepaired({ group, operator }: LivenessGroup): void {
  if (group.until(() => operator.isRepaired, repairedWithin * group.electionMs)) return;
  const { configuration } = group.watcher.invariants;
  group.fail('L8', `the configuration still needs repairs: ${JSON.stringify(configuration)}`);
}

/** The state of the group when the faults ended. */
export interface AtHealing {
  /** Milliseconds. */
  readonly at: number;
  readonly term: number;
  /** Leaders that had died, or been removed, until then. */
  readonly departures: number;
}

/**
 * L5: after the faults have ended, terms do not go on growing. Each leader that goes meanwhile costs one term, and so
 * does each rival that began a term before it could know of another candidate.
 */
export function checkTerms(healed: LivenessGroup, before: AtHealing): void {
  const { group } = healed;
  const terms = highestTerm(group) - before.term;
  const departures = group.watcher.leadership.departures - before.departures;
  const rivals = rivalsSince(healed, before.at);
  if (terms <= maxTermsAfterHealing + departures + rivals) return;
  group.fail('L5', `${terms} terms since the healing, with ${departures} departed leaders and ${rivals} rivals`);
}

/** Election timeouts for which a member is isolated: long enough to begin terms if nothing prevents it. */
const timeoutsAlone = 2;

/**
 * L1 and L5 once more: an isolated member comes back, and follows the leader. With pre-votes its term has not grown
 * meanwhile; with CheckQuorum as well, its return causes no new term either.
 */
export function checkReturn(healed: LivenessGroup): void {
  const { group } = healed;
  const { preVote, checkQuorum } = group.limits.raft;
  const { leader } = group;
  const { configuration } = group.watcher.invariants;
  // The other members must be a quorum without it.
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
  if (preVote && apart > term) group.fail('L5', `${apart - term} terms were begun while ${alone.name} was isolated`);
  checkLeader(healed);
  const back = highestTerm(group);
  if (preVote && checkQuorum && back > term) {
    group.fail('L5', `${back - term} terms were begun when ${alone.name} came back`);
  }
}

/**
 * Candidates that began a term before the one before them could be elected and tell them: within two writes and three
 * messages.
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

/** L2: entries that were committed when the faults ended are applied everywhere, under load. */
export function checkCaughtUp(healed: LivenessGroup, committed: Index): void {
  const isThere = ({ raft }: AnyProcess): boolean => (raft?.appliedIndex ?? -1) >= committed;
  const areThere = (): boolean => members(healed).every(isThere);
  if (untilInTime(healed, areThere)) return;
  healed.group.fail('L2', `${committed} was committed ${equalWithin} election timeouts ago: ${appliedBy(healed)}`);
}

/** L2: all members have applied the same entries, and have the same state. So have those that they feed. */
export function checkAgreement(healed: LivenessGroup, digest: (state: never) => string): void {
  const isSame = (): boolean => {
    const all = [...members(healed), ...audience(healed)];
    const states = new Set(all.map(({ member }) => (member === null ? 'down' : digest(member.state as never))));
    const applied = new Set(all.map(({ raft }) => raft?.appliedIndex ?? -1));
    return states.size === 1 && applied.size === 1 && !states.has('down');
  };
  if (untilInTime(healed, isSame)) return;
  healed.group.fail('L2', `the states are not equal ${equalWithin} election timeouts later: ${appliedBy(healed)}`);
}

function appliedBy(healed: LivenessGroup): string {
  return [...members(healed), ...audience(healed)]
    .map(({ id, raft }) => `${id} applied ${raft?.appliedIndex ?? 0}`)
    .join(', ');
}

/**
 * Waits for twenty election timeouts, and then for as long as the snapshots that are being sent take, each of them
 * counted once.
 */
function untilInTime(healed: LivenessGroup, holds: () => boolean): boolean {
  const { group } = healed;
  const known = new Set<string>();
  let milliseconds = equalWithin * group.electionMs;
  while (milliseconds > 0) {
    if (group.until(holds, milliseconds)) return true;
    milliseconds = transfersMs(healed, known);
  }
  return false;
}

/** How long the snapshots take that are being sent and not in `known`, one after the other. */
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
