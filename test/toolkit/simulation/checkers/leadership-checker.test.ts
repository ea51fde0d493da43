/** Tests that the leadership checker (invariant L5) catches constructed violations and accepts correct behaviour. */
import { describe, expect, it } from 'vitest';
import { defaultRaftOptions, type RaftOptions } from '../../../../src/core/options.ts';
import type { TraceEvent } from '../../../../src/core/trace.ts';
import type { NodeId, Term } from '../../../../src/core/types.ts';
import { LeadershipChecker } from '../../../../toolkit/simulation/checkers/leadership-checker.ts';
import type { MemberRun } from '../../../../toolkit/simulation/cluster/member-run.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import type { DiskView } from '../../../../toolkit/world/sim-disk.ts';
import { diskOf, eventOf, runOf, threeVoters } from './handmade-members.ts';

const [n1, n2, n3] = ['n1', 'n2', 'n3'].map(nodeId) as [NodeId, NodeId, NodeId];

function checkerWith(
  options: Partial<RaftOptions> = {},
  disks: ReadonlyMap<NodeId, DiskView> = new Map(),
): LeadershipChecker {
  return new LeadershipChecker(
    (invariant, message) => {
      throw new Error(`${invariant}: ${message}`);
    },
    { ...defaultRaftOptions, ...options },
    (id) => disks.get(id) ?? null,
    () => 0,
  );
}

/** Passes a member's events in one term to the checker, in order. */
function tell(
  checker: LeadershipChecker,
  run: MemberRun,
  term: Term,
  ...events: readonly ({ readonly name: TraceEvent['name'] } & Readonly<Record<string, unknown>>)[]
): void {
  for (const event of events) checker.traced(run, eventOf(run, event, term));
}

const grant = (from: NodeId, term: Term, granted = true) => ({
  name: 'ReceiveRequestPreVoteResponse' as const,
  message: { kind: 'RequestPreVoteResponse', time: 0, from, to: n1, term, granted, removed: false },
});

describe('the leadership checker', () => {
  it('invariant L5 catches a term without the pre-votes of a quorum', () => {
    const campaign =
      (...events: Parameters<typeof tell>[3][]) =>
      () => {
        const run = runOf('n1', {});
        const checker = checkerWith();
        tell(checker, run, 4, { name: 'BecomePreCandidate' }, ...events);
        tell(checker, run, 5, { name: 'BecomeCandidate' });
      };
    expect(campaign(grant(n2, 5))).not.toThrow();
    expect(campaign()).toThrow('L5: n1 begins term 5');
    expect(campaign(grant(n2, 5, false))).toThrow('L5');
    // A grant for another campaign than this one.
    expect(campaign(grant(n2, 4))).toThrow('L5');
    expect(campaign(grant(nodeId('stranger'), 5))).toThrow('L5');
  });

  it('invariant L5 accepts one campaign without pre-votes after TimeoutNow, but not a second one', () => {
    const checker = checkerWith();
    const run = runOf('n1', {});
    const ask = {
      name: 'ReceiveTimeoutNow',
      message: { kind: 'TimeoutNow', from: n2, to: n1, term: 4, commit: 0, needs: null, vote: null },
    } as const;
    tell(checker, run, 4, ask);
    expect(() => tell(checker, run, 5, { name: 'BecomeCandidate' })).not.toThrow();
    expect(() => tell(checker, run, 6, { name: 'BecomeCandidate' })).toThrow('L5');
  });

  it('invariant L5 does not require pre-votes when PreVote is disabled', () => {
    expect(() => tell(checkerWith({ preVote: false }), runOf('n1', {}), 5, { name: 'BecomeCandidate' })).not.toThrow();
  });

  it('invariant L5 catches a leader that sends TimeoutNow to a lagging member or a non-voter', () => {
    const disks = new Map([
      [n2, diskOf([1, 1])],
      [n3, diskOf([1])],
    ]);
    const run = runOf('n1', { terms: [1, 1], configuration: { ...threeVoters, voters: [n1, n2, n3] } });
    const ask = (to: NodeId) => () => {
      const message = { kind: 'TimeoutNow', from: n1, to, term: 1, commit: 0, needs: null, vote: null };
      tell(checkerWith({}, disks), run, 1, { name: 'SendTimeoutNow', message });
    };
    expect(ask(n2)).not.toThrow();
    expect(ask(n3)).toThrow('L5: n1 asks n3');
    expect(ask(nodeId('n4'))).toThrow('L5');
  });

  /** Returns a new leader with an election timeout of three ticks, and functions that report its events. */
  function leaderWith(checkQuorum = true) {
    const checker = checkerWith({ electionTicks: 3, heartbeatTicks: 1, checkQuorum });
    const run = runOf('n1', {
      raft: { term: 1, electionTicks: 3, ticks: 0, timing: { electionTicks: 3, heartbeatTicks: 1 } },
    });
    tell(checker, run, 1, { name: 'BecomeLeader' });
    return {
      setTicks: (ticks: number) => Object.assign(run.raft, { ticks }),
      sendHeartbeat: (round: number) =>
        tell(checker, run, 1, {
          name: 'SendHeartbeat',
          message: { kind: 'Heartbeat', roundTrip: 0, from: n1, to: n2, term: 1, commit: 0, round },
        }),
      receiveResponse: () =>
        tell(checker, run, 1, {
          name: 'ReceiveHeartbeatResponse',
          message: { kind: 'HeartbeatResponse', from: n2, to: n1, term: 1, round: 1 },
        }),
    };
  }

  it('invariant L5 catches a leader that does not step down without responses from a quorum', () => {
    const lead =
      (ticks: number, isAnswered: boolean, checkQuorum = true) =>
      () => {
        const leader = leaderWith(checkQuorum);
        for (let tick = 1; tick <= ticks; tick++) {
          leader.setTicks(tick);
          leader.sendHeartbeat(tick);
          if (isAnswered) leader.receiveResponse();
        }
      };
    // Two election timeouts are six ticks. The first heartbeat counts as acknowledged, and two more are tolerated.
    expect(lead(9, false)).not.toThrow();
    expect(lead(10, false)).toThrow('L5: n1 still leads in term 1');
    expect(lead(100, true)).not.toThrow();
    expect(lead(100, false, false)).not.toThrow();
  });

  it('invariant L5 does not count the rounds that a leader started while it had no peers', () => {
    const leader = leaderWith();
    leader.sendHeartbeat(1);
    leader.setTicks(100);
    leader.receiveResponse();
    leader.setTicks(101);
    leader.sendHeartbeat(101);
    leader.setTicks(109);
    expect(() => leader.sendHeartbeat(102)).toThrow('L5');
  });

  it('invariant L5 does not count extra heartbeat rounds as elapsed time', () => {
    const leader = leaderWith();
    for (let round = 1; round <= 20; round++) leader.sendHeartbeat(round);
    leader.setTicks(9);
    expect(() => leader.sendHeartbeat(21)).toThrow('L5');
  });

  it('records candidacies, and counts leaders that crash or are removed', () => {
    const checker = checkerWith({ preVote: false });
    const run = runOf('n1', {});
    tell(checker, run, 1, { name: 'BecomeCandidate' });
    expect(checker.candidacies).toEqual([{ id: n1, at: 0 }]);
    checker.crashed(run);
    expect(checker.departures).toBe(0);
    run.leading = { term: 1, last: 0 };
    tell(checker, run, 1, { name: 'ApplyConfChange', configuration: { ...threeVoters, voters: [n2, n3] } });
    checker.crashed(run);
    expect(checker.departures).toBe(2);
  });
});
