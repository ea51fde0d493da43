/**
 * Checks the steady state that the autopilot must reach once faults have ended and clients are idle: no voter is
 * offline (V5), no browser has two votes while another has none (V3), `votersToSpare` is correct (V6), and the voters
 * stop changing (V1).
 */
import { neededToCommit } from '../../../src/core/two-voters.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { type LivenessGroup, members } from './liveness.ts';

/** The deadline for reaching the steady state, in minimum election timeouts, in addition to the policy's own delays. */
const settledWithin = 60;
const calmFor = 10;

export function checkVoters(healed: LivenessGroup): void {
  const { group, plan } = healed;
  const policy = plan.options.autopilot ?? null;
  if (policy === null) return;
  const timeoutMs = 2 * (policy.vanishedMs + policy.stableMs) + settledWithin * group.electionMs;
  if (!group.until(() => faultOf(healed) === null, timeoutMs)) {
    const fault = faultOf(healed);
    if (fault !== null) group.fail(...fault);
  }
  const resignedLists = new Set([resignedIds(healed)]);
  const watchResignations = (): boolean => {
    resignedLists.add(resignedIds(healed));
    return false;
  };
  // One last change may still be in flight.
  group.until(watchResignations, policy.stableMs + 2 * group.electionMs);
  const { voters } = group.watcher;
  const before = voters.changes;
  group.until(watchResignations, calmFor * group.electionMs);
  if (voters.changes === before) return;
  // A refused sign-out outlasts the faults: its resignation expires after `resignationMs`, and the network can replay
  // it. Both change who may vote (V10), so the group must settle again.
  if (resignedLists.size > 1) checkVoters(healed);
  else group.fail('V1', `${voters.changes - before} changes of voters while nothing else changes`);
}

/** Lists the members that have really resigned, and that the leader currently counts as signing out. */
function resignedIds({ group }: LivenessGroup): string {
  const resignations = group.leader?.member?.components.peerServices.autopilot.resignations;
  return [...group.watcher.voters.resigned].filter((id) => resignations?.has(id)).join(' ');
}

function faultOf(healed: LivenessGroup): readonly [string, string] | null {
  const { leader } = healed.group;
  const configuration = leader?.raft?.configuration;
  if (configuration === undefined || configuration.outgoing.length > 0) return ['V5', 'no leader with a configuration'];
  const { voters } = configuration;
  const present = new Set(members(healed).map(({ id }) => id));
  const gone = voters.filter((id) => !present.has(id));
  if (gone.length > 0) return ['V5', `${gone.join(' ')} is offline, but is still a voter`];
  const most = Math.min(voters.length, browsersOf([...present]));
  if (browsersOf(voters) < most)
    return ['V3', `voters ${voters.join(' ')} span too few browsers of ${[...present].join(' ')}`];
  const spare = leader?.member?.status().votersToSpare;
  const truth = voters.length - neededToCommit(voters.length);
  return spare === truth ? null : ['V6', `votersToSpare is ${spare}, but should be ${truth}`];
}

function browsersOf(ids: readonly NodeId[]): number {
  return new Set(ids.map((id) => id.split('.', 1)[0])).size;
}
