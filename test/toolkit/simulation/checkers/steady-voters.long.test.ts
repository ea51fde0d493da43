/** Tests that the check of steady voters tells the effects of a refused sign-out from changes without a cause. */
import { expect, test } from 'vitest';
import { defaultVoterPolicy } from '../../../../src/member/member-options.ts';
import { resignationMs } from '../../../../src/member/membership/resignations.ts';
import { checkVoters } from '../../../../toolkit/simulation/checkers/steady-voters.ts';
import { registers } from '../../../../toolkit/simulation/clients/register-machine.ts';
import { SimGroup } from '../../../../toolkit/simulation/cluster/sim-group.ts';
import type { AnyGroup } from '../../../../toolkit/simulation/faults/fault-context.ts';
import { Operator } from '../../../../toolkit/simulation/faults/operator.ts';
import { mutantNamed } from '../../../../toolkit/simulation/mutants/all.ts';
import type { Mutant } from '../../../../toolkit/simulation/mutants/mutant.ts';
import { drawPlan } from '../../../../toolkit/simulation/plan.ts';

/** Creates a fault-free group with an autopilot. `resign` starts a follower's sign-out, which never completes. */
function healthyGroup(members: number, mutant: Mutant | null = null) {
  const autopilot = { ...defaultVoterPolicy, stableMs: 0 };
  const options = { tickMs: 100, raft: { electionTicks: 10, heartbeatTicks: 3 }, autopilot };
  const plan = { ...drawPlan(5, { members, faults: [] }), options };
  const typed = new SimGroup({ ...plan, mutant, machine: registers, digest: ({ digest }) => digest, describe: String });
  const group = typed as unknown as AnyGroup;
  const operator = new Operator(group, { forgetsIncarnation: false, hasAutopilot: true, learners: 0 });
  group.network.endFaults(40);
  group.pass(3_000);
  const leader = group.leader ?? expect.fail('the group has no leader');
  const follower = group.processes.find(({ id }) => id !== leader.id) ?? expect.fail('the group has no follower');
  const resign = (): void => {
    group.watcher.voters.resigned.add(follower.id);
    follower.run(() => follower.member?.resign());
  };
  return { group, operator, plan, resign };
}

test.each([
  ['expires', 0],
  ['arrives late', resignationMs],
])('V1 the checker accepts the changes of voters when a resignation %s', (_, delayMs) => {
  const healed = healthyGroup(3);
  const { group, resign } = healed;
  group.queue.after(delayMs, resign);
  group.pass(resignationMs / 2);
  checkVoters(healed);
  expect(group.watcher.voters.changes).toBe(2);
  expect(group.leader?.raft?.configuration.voters).toHaveLength(3);
});

test('V1 the checker catches voters that keep changing after a resignation has expired', () => {
  const healed = healthyGroup(4, mutantNamed('equals-take-votes'));
  healed.resign();
  healed.group.pass(1_000);
  expect(() => checkVoters(healed)).toThrow(/changes of voters while nothing else changes/);
});
