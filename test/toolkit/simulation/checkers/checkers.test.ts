/** Tests that each safety checker catches a constructed violation and accepts correct behaviour. */
import { beforeEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import type { Configuration, NodeId } from '../../../../src/core/types.ts';
import { AgreedState } from '../../../../toolkit/simulation/checkers/agreed-state.ts';
import { PullChecker } from '../../../../toolkit/simulation/checkers/pull-checker.ts';
import { Invariants } from '../../../../toolkit/simulation/checkers/invariants.ts';
import { TimeChecker } from '../../../../toolkit/simulation/checkers/time-checker.ts';
import type { MemberRun } from '../../../../toolkit/simulation/cluster/member-run.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import type { DiskView } from '../../../../toolkit/world/sim-disk.ts';
import { diskOf, entryOf, eventOf, noMembers, runOf, threeVoters } from './handmade-members.ts';

const [n1, n2, n3, n4] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId];

const fail = (invariant: string, message: string): never => {
  throw new Error(`${invariant}: ${message}`);
};

let disks: Map<NodeId, DiskView>;
let invariants: Invariants;

beforeEach(() => {
  disks = new Map();
  invariants = new Invariants(fail, (id) => disks.get(id) ?? null);
});

/** Reports a vote to the checkers, with a disk on which that vote is persisted. */
function vote(voter: NodeId, candidate: NodeId, term: number): void {
  const disk = diskOf([], { term, vote: candidate });
  if (voter === candidate) invariants.votedForItself(voter, disk, term);
  else {
    invariants.sending(voter, disk, {
      kind: 'RequestVoteResponse',
      from: voter,
      to: candidate,
      term,
      granted: true,
      removed: false,
    });
  }
}

function elect(run: MemberRun, term: number, voters: readonly NodeId[]): void {
  for (const voter of voters) vote(voter, run.id, term);
  invariants.traced(run, eventOf(run, { name: 'BecomeLeader' }, term));
}

/** The leader of term 1 commits one entry, which is on two disks. */
function commitOne(): MemberRun {
  disks.set(n1, diskOf([1]));
  disks.set(n2, diskOf([1]));
  const leader = runOf('n1', { terms: [1], commit: 1 });
  elect(leader, 1, [n1, n2]);
  invariants.traced(leader, eventOf(leader, { name: 'Commit' }, 1));
  return leader;
}

const nothingWritten = { hardState: null, truncateFrom: null, entries: [] };

describe('the safety checkers', () => {
  it('invariant S1 catches two leaders of one term', () => {
    elect(runOf('n1', {}), 4, [n1, n2]);
    expect(() => invariants.traced(runOf('n2', {}), eventOf(runOf('n2', {}), { name: 'BecomeLeader' }, 4))).toThrow(
      'S1',
    );
  });

  it('invariant S2 catches a leader that truncates its log', () => {
    const run = runOf('n1', { terms: [1, 1] });
    elect(run, 1, [n1, n2]);
    const grown = eventOf(run, { name: 'Replicate' }, 1);
    expect(() => invariants.traced(run, grown)).not.toThrow();
    expect(() => invariants.traced(run, { ...grown, last: 1 })).toThrow('S2');
  });

  it('invariant S3 catches two different entries with the same index and term, and different entries before them', () => {
    invariants.writing(n1, diskOf([]), { ...nothingWritten, entries: [entryOf(1, 1, 'a'), entryOf(2, 1, 'b')] });
    expect(() =>
      invariants.writing(n2, diskOf([]), { ...nothingWritten, entries: [entryOf(1, 1, 'a')] }),
    ).not.toThrow();
    expect(() => invariants.writing(n2, diskOf([1]), { ...nothingWritten, entries: [entryOf(2, 1, 'c')] })).toThrow(
      'S3',
    );
    invariants.writing(n1, diskOf([1, 1]), { ...nothingWritten, entries: [entryOf(3, 3, 'd')] });
    expect(() => invariants.writing(n3, diskOf([1, 2]), { ...nothingWritten, entries: [entryOf(3, 3, 'd')] })).toThrow(
      'S3',
    );
  });

  it('invariant S3 catches a follower that commits an entry which no leader has committed', () => {
    commitOne();
    const ahead = runOf('n2', { terms: [1, 1], commit: 2 });
    expect(() => invariants.traced(ahead, eventOf(ahead, { name: 'Commit' }, 1, 'follower'))).toThrow('S3');
    const other = runOf('n3', { terms: [2], commit: 1 });
    expect(() => invariants.traced(other, eventOf(other, { name: 'Commit' }, 2, 'follower'))).toThrow('S3');
  });

  it('invariant S4 catches a leader without all committed entries', () => {
    commitOne();
    const complete = runOf('n2', { terms: [1] });
    expect(() => elect(complete, 2, [n2, n3])).not.toThrow();
    expect(() => elect(runOf('n3', { terms: [] }), 3, [n2, n3])).toThrow('S4');
  });

  it('invariant S4 accepts a late leader that lacks only what a later term has committed', () => {
    for (const id of [n1, n2]) disks.set(id, diskOf([2]));
    for (const voter of [n2, n3]) vote(voter, n3, 1);
    const leader = runOf('n1', { terms: [2], commit: 1 });
    elect(leader, 2, [n1, n2]);
    invariants.traced(leader, eventOf(leader, { name: 'Commit' }, 2));
    expect(invariants.committed).toBe(1);
    expect(() => elect(runOf('n3', { terms: [] }), 1, [])).not.toThrow();
  });

  it('invariants S5 and S13 catch a different command, a different state, and a different snapshot', () => {
    const agreedState = new AgreedState('start');
    const one = runOf('n1', {});
    const other = runOf('n2', {});
    const third = runOf('n3', {});
    for (const index of [1, 2])
      expect(agreedState.applied(one, { index, command: `c${index}`, digest: `d${index}` })).toBeNull();
    expect(agreedState.applied(other, { index: 1, command: 'c1', digest: 'd1' })).toBeNull();
    expect(agreedState.applied(other, { index: 2, command: 'c3', digest: 'd2' })?.invariant).toBe('S5');
    expect(agreedState.restored(third, 1, 'd1')).toBeNull();
    expect(agreedState.applied(third, { index: 2, command: 'c2', digest: 'd4' })?.invariant).toBe('S5');
    expect(agreedState.restored(third, 2, 'd1')?.invariant).toBe('S13');
    expect(agreedState.restored(third, 0, 'start')).toBeNull();
  });

  it('invariant S20 catches group time that decreases, runs ahead of real time, or differs between members', () => {
    const start = { time: 5000, wallTime: 0 };
    const told = (second: { readonly time: number; readonly wallTime?: number }, by = n1) => {
      let now = 0;
      const checker = new TimeChecker(fail, () => now);
      const leader = runOf('n1', {});
      for (const index of [1, 2]) {
        checker.traced(eventOf(leader, { name: 'Replicate', entry: entryOf(index, 1) }, 1));
        now += 1000;
      }
      const place = { term: 1, proposer: n1, version: 1 };
      checker.applied(n1, { ...place, ...start, index: 1 });
      checker.applied(n1, { ...place, ...start, index: 2, time: 6000 });
      if (by === n2) checker.applied(n2, { ...place, ...start, index: 2, ...second });
      const third = { ...place, ...start, index: 3, ...second };
      checker.traced(eventOf(leader, { name: 'Replicate', entry: entryOf(3, 1) }, 1));
      if (by === n1) checker.applied(n1, third);
    };
    for (const time of [6000, 7000]) expect(() => told({ time })).not.toThrow();
    expect(() => told({ time: 5999 })).toThrow('S20');
    expect(() => told({ time: 7200 })).toThrow('S20');
    expect(() => told({ time: 6000 }, n2)).not.toThrow();
    expect(() => told({ time: 6001 }, n2)).toThrow('S20');
    expect(() => told({ time: 6000, wallTime: 1 }, n2)).toThrow('S20');
  });

  it('invariant S6 catches a commit that is not on the disks of a quorum', () => {
    disks.set(n1, diskOf([1]));
    disks.set(n2, diskOf([2]));
    const leader = runOf('n1', { terms: [1], commit: 1 });
    elect(leader, 1, [n1, n2]);
    expect(() => invariants.traced(leader, eventOf(leader, { name: 'Commit' }, 1))).toThrow('S6');
  });

  it('invariant S7 catches a decreasing term, a changed or withdrawn vote, and a truncated committed entry', () => {
    const disk = diskOf([1], { term: 3, vote: n2 });
    const write = (term: number, who: NodeId | null) => () =>
      invariants.writing(n1, disk, { ...nothingWritten, hardState: { term, vote: who, commit: 0 } });
    expect(write(4, null)).not.toThrow();
    expect(write(2, null)).toThrow('S7');
    expect(write(3, n3)).toThrow('S7');
    expect(write(3, null)).toThrow('S7');
    commitOne();
    expect(() => invariants.writing(n2, diskOf([1, 1]), { ...nothingWritten, truncateFrom: 2 })).not.toThrow();
    const cutAll = (term: number) => () =>
      invariants.writing(n2, diskOf([1, 1], { term }), { ...nothingWritten, truncateFrom: 1 });
    expect(cutAll(1)).toThrow('S7');
    // An earlier leader may do so before this member reaches the term in which the entries were committed.
    expect(cutAll(0)).not.toThrow();
  });

  it('invariant S8 catches votes and acknowledgements that are sent before they are on disk', () => {
    const base = { from: n1, to: n2, term: 5 };
    const send = (disk: DiskView, message: Parameters<Invariants['sending']>[2]) => () =>
      invariants.sending(n1, disk, message);
    const granted = { ...base, kind: 'RequestVoteResponse', granted: true, removed: false } as const;
    expect(send(diskOf([], { term: 4 }), granted)).toThrow('S8');
    expect(send(diskOf([], { term: 5, vote: null }), granted)).toThrow('S8');
    expect(send(diskOf([], { term: 5, vote: n2 }), granted)).not.toThrow();
    const request = { ...base, kind: 'RequestVote', roundTrip: 0, lastIndex: 0, lastTerm: 0, transfer: false } as const;
    expect(send(diskOf([], { term: 5, vote: null }), request)).toThrow('S8');
    const appended = { ...base, kind: 'AppendEntriesResponse', index: 2, conflict: null } as const;
    expect(send(diskOf([5], { term: 5 }), appended)).toThrow('S8');
    expect(send(diskOf([5, 5], { term: 4 }), appended)).toThrow('S8');
    expect(send(diskOf([5, 5], { term: 5 }), appended)).not.toThrow();
    expect(send(diskOf([], { term: 4 }), { ...base, kind: 'HeartbeatResponse', round: 1 })).toThrow('S8');
  });

  it('invariant S8 catches an acknowledgement of an entry that the leader of the term does not have', () => {
    const leader = runOf('n1', { terms: [1, 3] });
    elect(leader, 3, [n1, n2]);
    const acknowledge = (terms: readonly number[]) => () =>
      invariants.sending(n2, diskOf(terms, { term: 3 }), {
        ...{ kind: 'AppendEntriesResponse', from: n2, to: n1, term: 3, index: 2, conflict: null },
      });
    expect(acknowledge([1, 3])).not.toThrow();
    expect(acknowledge([1, 2])).toThrow('S8');
    leader.leading = null;
    expect(acknowledge([1, 2])).not.toThrow();
  });

  it('invariant S9 catches two votes in a term, also across a restart', () => {
    vote(n3, n1, 2);
    vote(n3, n1, 2);
    vote(n3, n2, 3);
    expect(() => vote(n3, n2, 2)).toThrow('S9');
  });

  it('invariant S10 catches a decreasing commit index, and violations of applied <= commit <= last index', () => {
    const run = runOf('n1', { terms: [1, 1, 1], commit: 2, applied: 1 });
    expect(() => invariants.settled(run)).not.toThrow();
    run.commit = 3;
    expect(() => invariants.settled(run)).toThrow('S10');
    for (const picture of [
      { terms: [1, 1], commit: 1, applied: 2 },
      { terms: [1], commit: 2, applied: 1 },
    ]) {
      expect(() => invariants.settled(runOf('n1', picture))).toThrow('S10');
    }
  });

  it('invariant S10 catches an entry that is applied before it is on the disk of its member', () => {
    disks.set(n1, diskOf([1]));
    const picture = { terms: [1, 1], commit: 2 };
    const run = runOf('n1', picture);
    const after = (applied: number) => () => {
      Object.assign(run.raft, { appliedIndex: applied });
      invariants.settled(run);
    };
    expect(after(1)).not.toThrow();
    expect(after(2)).toThrow('S10: n1 has applied 2, and has 1 on disk');
  });

  describe('invariant S21', () => {
    let checker: PullChecker;
    beforeEach(() => {
      checker = new PullChecker(fail);
    });
    const start = (name: string): MemberRun => runOf(name, { raft: { leader: null, upstream: null, contact: null } });
    const pull = (run: MemberRun, source: MemberRun) => () => {
      const contact = { leader: n4, term: 1, round: 1, hops: 1 };
      checker.answered(source, { to: run.id, contact });
      Object.assign(run.raft, { upstream: source.id, contact: { ...contact, hops: 2 } });
      checker.settled(run);
    };

    it('catches members that pull log entries from each other in a cycle', () => {
      const a = start('n1');
      const b = start('n2');
      const c = start('n3');
      expect(pull(a, b)).not.toThrow();
      expect(pull(b, c)).not.toThrow();
      expect(pull(c, a)).toThrow('S21');
    });

    it('accepts a restarted member that pulls from a member that pulled from it before the restart', () => {
      const a = start('n1');
      const before = start('n2');
      const after = start('n2');
      checker.crashed(before);
      expect(pull(a, before)).not.toThrow();
      expect(pull(after, a)).not.toThrow();
      expect(pull(a, after)).toThrow('S21');
    });

    it('distinguishes two processes that run the same member', () => {
      const a = start('n1');
      const stale = start('n2');
      const current = start('n2');
      expect(pull(stale, a)).not.toThrow();
      expect(pull(a, current)).not.toThrow();
      expect(() => checker.settled(stale)).not.toThrow();
      expect(pull(current, a)).toThrow('S21');
    });
  });

  it('invariant S11 catches two unapplied changes of membership, and quorums that do not overlap', () => {
    const kinds = ['configuration', 'configuration'] as const;
    const busy = runOf('n1', { terms: [1, 1], kinds });
    expect(() => invariants.traced(busy, eventOf(busy, { name: 'ChangeConf' }, 1))).toThrow('S11');
    const half = runOf('n1', { terms: [1, 1], kinds, applied: 1, commit: 1 });
    expect(() => invariants.traced(half, eventOf(half, { name: 'ChangeConf' }, 1))).not.toThrow();

    const run = runOf('n1', { terms: [1] });
    const apply = (configuration: Configuration) => () => {
      invariants.traced(run, eventOf(run, { name: 'ApplyConfChange', configuration }, 1));
    };
    expect(apply(threeVoters)).not.toThrow();
    const four = { ...noMembers, version: 3, voters: ['n1', 'n2', 'n3', 'n4'].map(nodeId) };
    expect(apply(four)).not.toThrow();
    expect(apply({ ...four, voters: [n1, n2, n3] })).toThrow('S11');
    expect(apply({ ...noMembers, version: 5, voters: ['n4', 'n5', 'n6'].map(nodeId) })).toThrow('S11');
  });

  it.each<[string, Partial<Configuration>, Partial<Configuration>]>([
    ['a removed member that is missing from the list of removed members', { voters: [n1, n2] }, { voters: [n1, n2] }],
    ['a removed member that is added again', { voters: [n1, n2], removed: [n3] }, { voters: [n1, n2], learners: [n3] }],
    [
      'a banned host that is still a member',
      { voters: [n1, n2, n3], banned: ['n3'] },
      { voters: [n1, n2, n3], banned: ['n3'] },
    ],
    ['a reader that becomes a voter', { voters: [n1, n2], learners: [n3], readers: [n3] }, { voters: [n1, n2, n3] }],
  ])('invariant S19 catches %s', (_, second, third) => {
    const run = runOf('n1', { terms: [1] });
    const apply = (version: number, configuration: Partial<Configuration>) => {
      const whole = { ...noMembers, ...configuration, version };
      invariants.traced(run, eventOf(run, { name: 'ApplyConfChange', configuration: whole }, 1));
    };
    expect(() => {
      apply(1, threeVoters);
      apply(2, second);
      apply(3, third);
    }).toThrow('S19');
  });

  it('invariant S19 accepts correct configurations', () => {
    const run = runOf('n1', { terms: [1] });
    const stories: Partial<Configuration>[] = [
      threeVoters,
      { voters: [n1, n2], removed: [n3] },
      { voters: [n1, n2], learners: [n4], readers: [n4], removed: [n3] },
      { voters: [n1, n2], learners: [n4], removed: [n3], banned: ['x'] },
      { voters: [n1, n2, n4], removed: [n3], banned: ['x'] },
      { voters: [n1, n4], outgoing: [n1, n2, n4], removed: [n3], banned: ['n2'] },
      { voters: [n1, n4], removed: [n3, n2], banned: ['n2'] },
    ];
    for (const [version, configuration] of stories.entries()) {
      const whole = { ...noMembers, ...configuration, version };
      expect(() => {
        invariants.traced(run, eventOf(run, { name: 'ApplyConfChange', configuration: whole }, 1));
      }).not.toThrow();
    }
  });

  it('invariant S11 catches a member whose configuration is not the last one applied', () => {
    const four = { ...threeVoters, version: 5, voters: ['n1', 'n2', 'n3', 'n4'].map(nodeId) };
    const first = runOf('n1', {});
    for (const configuration of [threeVoters, four]) {
      invariants.traced(first, eventOf(first, { name: 'ApplyConfChange', configuration }, 1));
    }
    const settle = (configuration: Configuration, applied: number) => () => {
      const terms = [1, 1, 1, 1, 1, 1];
      invariants.settled(runOf('n2', { terms, commit: applied, applied, configuration }));
    };
    expect(settle(four, 6)).not.toThrow();
    expect(settle(threeVoters, 4)).not.toThrow();
    expect(settle(threeVoters, 5)).toThrow('S11');
  });

  it('invariant S12 catches a leader without the votes of a quorum of members', () => {
    expect(() => elect(runOf('n1', {}), 1, [n1])).toThrow('S12');
    expect(() => elect(runOf('n1', {}), 2, [n1, nodeId('stranger')])).toThrow('S12');
    expect(() => elect(runOf('n1', {}), 3, [n1, n3])).not.toThrow();
  });

  it('accept repeated elections of leaders that have all committed entries', () => {
    const random = seededRandom(1);
    commitOne();
    for (let term = 2; term < 20; term++) {
      const leader = runOf(`n${1 + random.below(2)}`, { terms: [1], commit: 1 });
      expect(() => elect(leader, term, [n1, n2])).not.toThrow();
    }
  });
});
