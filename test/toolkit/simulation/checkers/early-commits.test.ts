/** Tests that a follower's commit before its leader is accepted only if the disks justify it. */
import { describe, expect, test } from 'vitest';
import type { Configuration, NodeId, Term } from '../../../../src/core/types.ts';
import { Invariants } from '../../../../toolkit/simulation/checkers/invariants.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import { diskOf, eventOf, type Picture, runOf, threeVoters } from './handmade-members.ts';

const [n1, n2, n3] = ['n1', 'n2', 'n3'].map(nodeId) as [NodeId, NodeId, NodeId];

const pair: Configuration = { ...threeVoters, version: 1, voters: [n1, n2], learners: [n3] };

interface Scene {
  /** The members whose disks have entry 2. The others have only entry 1. */
  readonly holders?: readonly NodeId[];
  readonly asks?: 'guest' | 'lasting' | null;
  readonly configurations?: readonly Configuration[];
  readonly isServer?: boolean;
  /** The commit index on the disk of `n2`. */
  readonly knownToVoter?: number;
  readonly entryTerm?: Term;
  readonly kinds?: Picture['kinds'];
}

/** Lets `n3` commit entry 2 in term 2, which `n1` leads. */
function commitEarly(scene: Scene): Invariants {
  const { holders = [n1, n3], asks = 'lasting', configurations = [threeVoters], entryTerm = 2 } = scene;
  const { isServer = false, knownToVoter = 1, kinds = [] } = scene;
  const terms = [1, entryTerm];
  const invariants = new Invariants(
    (invariant, message) => {
      throw new Error(`${invariant}: ${message}`);
    },
    (id) => diskOf(holders.includes(id) ? terms : [1], { commit: id === n2 ? knownToVoter : 1 }),
  );
  const leader = runOf('n1', { terms, home: { isServer } });
  for (const voter of [n1, n2]) {
    const grant = { kind: 'RequestVoteResponse', from: voter, to: n1, term: 2, granted: true, removed: false } as const;
    invariants.sending(voter, diskOf([], { term: 2, vote: n1 }), grant);
  }
  invariants.traced(leader, eventOf(leader, { name: 'BecomeLeader' }, 2));
  for (const configuration of configurations) {
    invariants.traced(leader, eventOf(leader, { name: 'ApplyConfChange', configuration }, 2));
  }
  if (asks !== null) leader.askingPeers.set(n3, asks);
  const follower = runOf('n3', { terms, kinds, commit: 2 });
  invariants.traced(follower, eventOf(follower, { name: 'Commit' }, 2, 'follower'));
  return invariants;
}

describe('an early commit among three voters', () => {
  test('counts as committed if it is on the disks of a quorum', () => {
    const { committed, earlyCommits } = commitEarly({});
    expect(committed).toBe(2);
    expect(earlyCommits.counts).toEqual({ 'early-commit': 1, 'early-commit-by-learner': 0 });
  });

  test.each<[string, string, Scene]>([
    ['S3', 'the follower has not asked', { asks: null }],
    ['S4', 'the entry is of an earlier term', { entryTerm: 1 }],
    ['S6', "the leader's disk lacks it", { holders: [n3] }],
    ['S6', "the follower's disk lacks it", { holders: [n1] }],
    ['S6', 'it is a membership change', { kinds: ['command', 'configuration'] }],
    ['S6', 'it follows an unapplied membership change', { kinds: ['configuration'] }],
  ])('violates %s if %s', (invariant, _, scene) => {
    expect(() => commitEarly(scene)).toThrow(`${invariant}: n3`);
  });
});

describe("a learner's early commit", () => {
  const served: Scene = { isServer: true, configurations: [threeVoters, pair] };

  test.each<[string, Scene]>([
    ['the other voter knows that there are two', {}],
    ['the server was the only voter', { configurations: [{ ...threeVoters, voters: [n1] }, pair], knownToVoter: 0 }],
  ])("counts as committed with a server's copy if %s", (_, scene) => {
    const { committed, earlyCommits } = commitEarly({ ...served, ...scene });
    expect(committed).toBe(2);
    expect(earlyCommits.counts).toEqual({ 'early-commit': 0, 'early-commit-by-learner': 1 });
  });

  test.each<[string, Scene]>([
    ['n1 is no server', { isServer: false }],
    ['not on those of both', { holders: [n1] }],
    ['not on those of both', { holders: [n2, n3] }],
    ['n3 is a guest', { asks: 'guest' }],
    ['n3 is no learner with write access', { configurations: [{ ...pair, readers: [n3] }] }],
    ['n1 is not one of two voters', { configurations: [{ ...pair, voters: [n1, n2, nodeId('n4')] }] }],
    ['the other voter may not know', { knownToVoter: 0 }],
  ])('violates S6 with the reason "%s"', (reason, scene) => {
    expect(() => commitEarly({ ...served, ...scene })).toThrow(new RegExp(`^S6: .*${reason}`));
  });
});
