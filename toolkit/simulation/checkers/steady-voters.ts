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
  // One last change may still be in flight.
  group.pass(policy.stableMs + 2 * group.electionMs);
  const { voters } = group.watcher;
  const before = voters.changes;
  group.pass(calmFor * group.electionMs);
  if (voters.changes > before)
    group.fail('V1', `${voters.changes - before} changes of voters while nothing else changes`);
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
