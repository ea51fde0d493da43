/**
 * The final phase of a run: all faults end, and the group must recover and then become idle. The order of the checks
 * matters, because each depends on the earlier ones.
 */
import { untilExceptBacklog } from '../checkers/backlog.ts';
import {
  checkAgreement,
  checkCaughtUp,
  checkLeader,
  checkRepaired,
  checkReturn,
  checkTerms,
  highestTerm,
  type LivenessGroup,
} from '../checkers/liveness.ts';
import { checkIdleTraffic, checkTraffic, type ClientLoad } from '../checkers/traffic-checker.ts';
import { lateMs } from '../cluster/delivery.ts';
import { checkVoters } from '../checkers/steady-voters.ts';
import type { AnyGroup } from './fault-context.ts';
import type { Faults } from './faults.ts';

/** The part of a workload that does not depend on the machine. */
export interface WorkloadClients extends ClientLoad {
  readonly acknowledged: number;
  readonly openOperations: number;
  stop(): void;
}

export function heal(
  healed: LivenessGroup,
  clients: WorkloadClients,
  faults: Faults,
  digest: (state: never) => string,
): void {
  const { group, operator, plan } = healed;
  group.watcher.note('all faults end');
  operator.heal();
  faults.heal();
  // The deadlines of the checks below allow for latency, but not for limited bandwidth.
  if (group.network.slowLinks !== null) group.network.slowLinks.isLimited = false;
  const healedAt = group.queue.now;
  const term = highestTerm(group);
  const { departures } = group.watcher.leadership;
  const { committed } = group.watcher.invariants;
  checkLeader(healed);
  checkCaughtUp(healed, committed);
  crashLeader(group);
  checkRepaired(healed);
  checkLeader(healed);
  checkCommits(group, clients);
  // After this time, messages that were delayed by faults count as late.
  group.pass(Math.max(0, healedAt + lateMs + group.network.latencyMs - group.queue.now));
  checkTraffic(healed, clients);
  clients.stop();
  // L3: every operation terminates.
  if (!group.until(() => clients.openOperations === 0, plan.patienceMs + 4 * group.electionMs)) {
    group.fail('L3', `${clients.openOperations} operations never complete`);
  }
  checkAgreement(healed, digest);
  checkVoters(healed);
  checkIdleTraffic(healed);
  if (plan.endsAlone) checkReturn(healed);
  // Without PreVote, a candidate that cannot win may start any number of terms.
  if (group.limits.raft.preVote) checkTerms(healed, { at: healedAt, term, departures });
}

/** Crashes and restarts the leader if there has been no leader change yet, so that every run tests a failover. */
function crashLeader(group: AnyGroup): void {
  if (group.watcher.invariants.leaderChanges > 1) return;
  const { leader } = group;
  leader?.crash({ reached: (pending) => pending, isAnnounced: false });
  group.until(() => group.leader !== null, 4 * group.electionMs);
  leader?.start();
}

/** Checks L4: client operations are acknowledged again after the faults have ended. */
function checkCommits(group: AnyGroup, clients: WorkloadClients): void {
  const before = clients.acknowledged;
  const wanted = 10;
  if (!untilExceptBacklog(group, () => clients.acknowledged >= before + wanted, 40 * group.electionMs)) {
    group.fail(
      'L4',
      `${clients.acknowledged - before} of ${wanted} operations are acknowledged after the faults ended`,
    );
  }
}
