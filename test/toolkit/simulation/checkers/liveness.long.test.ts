/**
 * Tests the liveness checks L2 and L8: they must accept a correct group, and still fail a group that is stuck.
 *
 * @module-tag full
 */
import { describe, expect, it } from 'vitest';
import type { RaftOptions } from '../../../../src/core/options.ts';
import { proposeOperation } from '../../../../src/features/access-control/member/access-policy.ts';
import type { Operation } from '../../../../src/features/access-control/table/operations.ts';
import { type HostId, hostOf } from '../../../../src/ids.ts';
import { untilExceptBacklog } from '../../../../toolkit/simulation/checkers/backlog.ts';
import { checkAgreement, checkRepaired } from '../../../../toolkit/simulation/checkers/liveness.ts';
import {
  registers,
  accessControlledRegisters,
  type Registers,
} from '../../../../toolkit/simulation/clients/register-machine.ts';
import { SimGroup } from '../../../../toolkit/simulation/cluster/sim-group.ts';
import type { AnyGroup, FaultContext } from '../../../../toolkit/simulation/faults/fault-context.ts';
import { Operator } from '../../../../toolkit/simulation/faults/operator.ts';
import { inviteOf } from '../../../../toolkit/simulation/faults/access-control-faults.ts';
import { drawPlan } from '../../../../toolkit/simulation/plan.ts';

const digest = (state: Registers): string => state.digest;

/** Creates a fault-free group of three voters without an autopilot, and waits for its leader. */
function healthyGroup(raft: Partial<RaftOptions> = {}, latencyMs = 0, machine = registers) {
  const drawn = drawPlan(5, { members: 3, faults: [] });
  const network = { ...drawn.network, latencyMs, faults: { ...drawn.network.faults, reorders: false } };
  const plan = { ...drawn, network, options: { tickMs: 100, raft: { electionTicks: 10, ...raft }, autopilot: null } };
  const typed = new SimGroup({ ...plan, machine, digest, describe: ({ id }) => String(id) });
  const group = typed as unknown as AnyGroup;
  const operator = new Operator(group, { forgetsIncarnation: false, hasAutopilot: false, learners: 0 });
  group.pass(10_000);
  const { leader } = typed;
  const member = leader?.member ?? null;
  if (leader === null || member === null) throw new Error('the group has no leader');
  return { group, operator, plan, leader, member };
}

/** Creates a group that replicates one entry per round trip, and queues `entries` commands at its leader. */
function groupWithBacklog(entries: number) {
  const healed = healthyGroup({ maxInflightMessages: 1, maxMessageBytes: 1, heartbeatTicks: 5 }, 200);
  const { group, leader, member } = healed;
  leader.run(() => {
    for (let id = 1; id <= entries; id++) {
      member.propose({ id, key: 'key', input: { operation: 'put', value: id } }, () => undefined);
    }
  });
  group.pass(5_000);
  return healed;
}

/** Creates a group with an observer that has begun to fetch a long log, at one entry per round trip. */
function groupWithFetchingObserver() {
  const healed = healthyGroup({ maxMessageBytes: 1, heartbeatTicks: 5 }, 200);
  const { group, leader, member } = healed;
  leader.run(() => {
    for (let id = 1; id <= 140; id++) {
      member.propose({ id, key: 'key', input: { operation: 'put', value: id } }, () => undefined);
    }
  });
  group.pass(5_000);
  const observer = group.addProcess('observer');
  observer.start();
  expect(group.until(() => (observer.raft?.appliedIndex ?? 0) > 0, 10_000)).toBe(true);
  return { ...healed, observer };
}

describe('invariant L2', () => {
  it('accepts an observer that takes longer than the deadline to fetch its backlog', () => {
    const healed = groupWithFetchingObserver();
    const { group } = healed;
    const start = group.queue.now;
    checkAgreement(healed, digest);
    expect(group.queue.now - start).toBeGreaterThan(20 * group.electionMs);
  });

  it('catches an observer that stops advancing during a backlog', () => {
    const healed = groupWithFetchingObserver();
    healed.group.network.isolate(healed.observer.name);
    expect(() => checkAgreement(healed, digest)).toThrow(/the states are not equal/);
  });

  it('accepts a backlog that takes longer than the deadline to replicate through a small window', () => {
    const healed = groupWithBacklog(140);
    const { group } = healed;
    const start = group.queue.now;
    const isApplied = (): boolean => group.processes.every(({ raft }) => (raft?.appliedIndex ?? 0) > 140);
    // The digests differ until the whole backlog is applied.
    let calls = 0;
    checkAgreement(healed, () => (isApplied() ? 'equal' : String(calls++)));
    expect(group.queue.now - start).toBeGreaterThan(20 * group.electionMs);
  });

  it('catches a member that stops advancing during a backlog', () => {
    const healed = groupWithBacklog(60);
    const { group, leader } = healed;
    for (const { name } of group.processes.filter(({ id }) => id !== leader.id).slice(1)) group.network.isolate(name);
    group.pass(5_000);
    expect(() => checkAgreement(healed, digest)).toThrow(/the states are not equal/);
  });

  it('limits the extra time for a backlog', () => {
    const { group, leader } = groupWithBacklog(60);
    const start = group.queue.now;
    expect(untilExceptBacklog(group, () => false, 1_000, 3)).toBe(false);
    expect(group.queue.now - start).toBe(4_000);
    expect(leader.raft?.commit).toBeLessThan(60);
  });
});

describe('invariant L8', () => {
  it('accepts a group whose only learner is a reader, which cannot replace a lost voter', () => {
    const healed = healthyGroup();
    const { group, operator, leader, member } = healed;
    const reader = group.addProcess('reader');
    reader.start();
    leader.run(() => member.proposeMembership([{ kind: 'add-reader', id: reader.id }]));
    group.pass(2_000);
    const lost = group.processes.find(({ id }) => id !== leader.id);
    if (lost === undefined) throw new Error('the group has no follower');
    lost.crash({ reached: (pending) => pending, isAnnounced: true });
    lost.disk.isEvicted = true;
    operator.lost(lost);
    operator.heal();
    checkRepaired(healed);
    expect(leader.raft?.configuration).toMatchObject({ readers: [reader.id], removed: [lost.id] });
  });

  it('admits a device with an ordinary invite, not with the device link of a user who has left', () => {
    const healed = healthyGroup({}, 0, accessControlledRegisters);
    const { group, operator, leader } = healed;
    const leaver = group.processes.find(({ id }) => id !== leader.id) ?? expect.fail('the group has no follower');
    const device = hostOf(leaver.id);
    const user = leader.table?.authorOf(device)?.id ?? expect.fail('the follower has no user');
    const id = inviteOf('link' as HostId);
    const operations: readonly Operation[] = [
      { kind: 'invite', invite: { id, label: 'link', role: 'editor', uses: null, until: null, isForDevice: true } },
      { kind: 'remove', user },
    ];
    leaver.run(() => {
      for (const operation of operations) proposeOperation(leaver.member ?? expect.fail(), operation, () => undefined);
    });
    expect(group.until(() => leader.table?.wasRemoved(device) === true, 5_000)).toBe(true);
    expect(leader.table?.invite(id)).toMatchObject({ endedBy: null });
    const newcomer = group.addProcess('n4.4');
    newcomer.start();
    expect(group.until(() => newcomer.isRunning, 5_000)).toBe(true);
    operator.heal();
    checkRepaired(healed);
    expect(leader.table?.authorOf(hostOf(newcomer.id))?.role).toBe('editor');
  });
});

describe('the simulated operator loses no store that the group needs to stay live', () => {
  function groupWithVictim() {
    const healthy = healthyGroup();
    const [victim, other] = healthy.group.processes.filter(({ id }) => id !== healthy.leader.id);
    if (victim === undefined || other === undefined) throw new Error('the group has no followers');
    expect(healthy.operator.canLose(victim)).toBe(true);
    return { ...healthy, victim, other };
  }

  it('while a busy leader has not handled a request for a membership change', () => {
    const { operator, leader, victim } = groupWithVictim();
    leader.freeze();
    operator.changes.add?.({} as FaultContext);
    expect(operator.canLose(victim)).toBe(false);
  });

  it('while a membership change is in a log and not applied', () => {
    const { operator, leader, member, victim, other } = groupWithVictim();
    leader.run(() => member.proposeMembership([{ kind: 'remove', id: other.id }], {}));
    expect(operator.canLose(victim)).toBe(false);
  });

  it('while a voter of the remaining quorum lacks the newest configuration', () => {
    const { group, operator, leader, member, victim, other } = groupWithVictim();
    other.freeze();
    const { id } = group.addProcess('learner');
    leader.run(() => member.proposeMembership([{ kind: 'add-learner', id }], {}));
    const hasApplied = ({ raft }: Pick<typeof victim, 'raft'>): boolean =>
      raft?.configuration.learners.includes(id) === true;
    expect(group.until(() => [leader, victim].every(hasApplied), 10_000)).toBe(true);
    expect(operator.canLose(victim)).toBe(false);
  });
});
