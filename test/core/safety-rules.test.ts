/**
 * Shows why each rule is needed. With exactly one rule replaced by a wrong version, a short scenario violates a safety
 * property. With the correct rule it does not.
 */
import { describe, expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import { InvariantViolation } from '../../src/core/invariant-violation.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { AppendEntries, Entry, Message } from '../../src/core/types.ts';
import { Cluster, type ClusterInit, entries, node, steps, ofKind, sent } from './cluster.ts';

/** A scenario. Returns the safety violation that it ends in, or null if there is none. */
type Story = (start: (init?: ClusterInit) => Cluster) => string | null;

/** Delivers the queued messages of the given kinds, in the order of `kinds`. */
function deliver(cluster: Cluster, ...kinds: readonly Message['kind'][]): void {
  for (const kind of kinds) cluster.deliver(...cluster.take(ofKind(kind)));
}

function violation(action: () => void): string | null {
  try {
    action();
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation) return error.rule;
    throw error;
  }
}

const append = (from: string, to: string, term: number, prevIndex: number, log: Entry[], commit = 0): AppendEntries =>
  sent(`${from}>${to}`, 'AppendEntries', term, { prevIndex, prevTerm: 1, entries: log, commit });

const stories: readonly [string, Partial<Rules>, string, Story][] = [
  [
    'E3 voting for any log elects a leader that lacks committed entries',
    { isUpToDate: () => true },
    'R3',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      cluster.isolate('c');
      cluster.replicate('a', 'x');
      cluster.heal();
      cluster.isolate('a');
      cluster.tick(10, 'b');
      return violation(() => {
        cluster.campaign('c');
      });
    },
  ],
  [
    'E4 voting twice in a term elects two leaders in that term',
    { mayVoteInTerm: () => true },
    'two leaders of term 1',
    (start) => {
      const cluster = start({ options: { preVote: false } });
      for (const name of ['a', 'c']) {
        cluster.member(name).raft.campaign();
        cluster.work(name);
      }
      cluster.cut('a', 'c');
      deliver(cluster, 'RequestVote', 'RequestVoteResponse');
      const leaders = ['a', 'b', 'c'].filter((name) => cluster.member(name).status.role === 'leader');
      return leaders.length > 1 ? `two leaders of term ${cluster.member('a').status.term}` : null;
    },
  ],
  [
    'E13 accepting a second leader in one term makes the first leader rewrite its log',
    { isLeaderOfTerm: () => true },
    'a leader rewrote its log',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      cluster.isolate('a');
      cluster.replicate('a', 'x');
      const rule = violation(() => {
        cluster.heal();
        cluster.deliver(append('b', 'a', 1, 1, [{ index: 2, term: 1, kind: 'empty', data: new Uint8Array(0) }]));
      });
      return rule === null && cluster.member('a').status.role !== 'leader' ? 'a leader rewrote its log' : null;
    },
  ],
  [
    'R5 a heartbeat with a commit index beyond the follower log makes the follower report data loss',
    { heartbeatCommit: ({ commit }) => commit },
    'R7',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      cluster.isolate('c');
      cluster.replicate('a', 'x', 'y');
      cluster.heal();
      return violation(() => {
        cluster.tick(1);
      });
    },
  ],
  [
    'R6 an entry of an earlier term that is committed by counting is overwritten (paper, figure 8)',
    { mayCommitByCounting: () => true },
    'R3',
    (start) => {
      const cluster = start({
        options: { maxMessageBytes: 1 },
        disks: { a: { log: '1:x 2:y', term: 3 }, b: { log: '1:x', term: 3 }, c: { log: '1:x 3:z', term: 3 } },
      });
      const a = cluster.member('a');
      cluster.isolate('c');
      a.raft.campaign();
      cluster.work('a');
      deliver(cluster, 'RequestPreVote', 'RequestPreVoteResponse', 'RequestVote', 'RequestVoteResponse');
      // `b` rejects the first append and accepts `y` with the next. The entries that `a` adds in its own term are lost.
      const { raft: b } = cluster.member('b');
      const mayArrive = (message: Message): message is AppendEntries =>
        message.kind === 'AppendEntries' &&
        message.to === b.status().id &&
        (message.prevIndex > b.lastIndex || message.entries.every(({ term }) => term < 4));
      for (let i = 0; i < 6; i++) {
        cluster.deliver(...cluster.take(mayArrive));
        cluster.take(ofKind('AppendEntries'));
        deliver(cluster, 'AppendEntriesResponse');
      }
      cluster.take();
      cluster.heal();
      cluster.isolate('a');
      cluster.tick(10, 'b');
      // c learns of the term with the first campaign, and wins with the second.
      cluster.campaign('c');
      cluster.campaign('c');
      cluster.heal();
      return violation(() => {
        cluster.tick(2);
      });
    },
  ],
  [
    'R10 accepting an acknowledgement of unsent entries commits without a majority',
    { isPossibleAcknowledgement: () => true },
    'committed on one disk',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      const { raft } = cluster.member('a');
      cluster.isolate('a');
      const from = node('b');
      raft.step({ kind: 'AppendEntriesResponse', from, to: node('a'), term: 1, index: 9, conflict: null });
      cluster.replicate('a', 'x');
      return cluster.member('a').commands.length > 0 ? 'committed on one disk' : null;
    },
  ],
  [
    'M10 a removed member can be added again under its old id',
    { mayComeIn: () => true },
    'c is back',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      for (const change of ['remove c', 'learner c']) {
        const [step] = steps(change);
        if (step !== undefined) cluster.member('a').raft.proposeMembership([step]);
        cluster.settle();
      }
      return cluster.shape('b').includes('c') ? 'c is back' : null;
    },
  ],
  [
    'R4 adopting an unverified commit index makes a follower apply a stale entry',
    { followerCommit: ({ leaderCommit }) => leaderCommit },
    'applied another entry',
    (start) => {
      const cluster = start({ disks: { b: { log: '1:x 1:stale', term: 1 } } });
      cluster.deliver(append('a', 'b', 2, 1, [], 2));
      return cluster.member('b').commands.includes('stale') ? 'applied another entry' : null;
    },
  ],
  [
    'R1 appending without the consistency check breaks the Log Matching property',
    { extendsLog: () => true },
    'logs differ at 1',
    (start) => {
      const cluster = start({ disks: { b: { log: '1:x', term: 1 } } });
      cluster.deliver({ ...append('a', 'b', 2, 1, entries('2:z', 2)), prevTerm: 2 });
      return cluster.member('b').log === '1:x 2:z' ? 'logs differ at 1' : null;
    },
  ],
  [
    'Q5 a read that does not wait for its index to be applied returns stale state',
    { mayServeRead: () => true },
    'read at 2 from a state at 1',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      const b = cluster.withSlowDisk('b');
      cluster.replicate('a', 'x');
      cluster.read('b');
      cluster.settle();
      const [read] = b.reads;
      return read === undefined ? null : `read at ${read.index} from a state at ${b.status.applied}`;
    },
  ],
  [
    'K3 installing a stale snapshot moves the commit index backwards',
    { isSnapshotNews: () => true },
    'commit went back from 4 to 2',
    (start) => {
      const cluster = start({
        options: { trailingEntries: 0 },
        disks: { b: { log: '1:p 1:q 1:r 1:s', term: 1, commit: 4 } },
      });
      const b = cluster.member('b');
      cluster.work('b');
      cluster.compact('b');
      const before = b.status.commit;
      const configuration = bootstrapConfiguration(['a', 'b', 'c'].map(node));
      const snapshot = { index: 2, term: 1, configuration, id: 'old', bytes: 0, checksum: 0 };
      cluster.deliver(sent('a>b', 'InstallSnapshot', 1, { snapshot }));
      const { commit } = b.status;
      return commit < before ? `commit went back from ${before} to ${commit}` : null;
    },
  ],
  [
    'W1 a two-voter leader that commits alone too early conflicts with another leader',
    { mayDecideAlone: ({ isOtherSilent }) => isOtherSilent },
    'two entries are committed at 3',
    (start) => {
      const cluster = start();
      cluster.campaign('a');
      cluster.change('a', 'remove c');
      cluster.work('a');
      deliver(cluster, 'AppendEntries', 'AppendEntriesResponse');
      // The followers have the change, but do not know that it is committed.
      cluster.take();
      cluster.isolate('a');
      cluster.tick(30, 'a');
      cluster.tick(60, 'b', 'c');
      const a = cluster.member('a');
      const b = cluster.member('b');
      const areCommitted = a.status.commit >= 3 && b.status.commit >= 3;
      return areCommitted && a.entries[2]?.term !== b.entries[2]?.term ? 'two entries are committed at 3' : null;
    },
  ],
  [
    'W2 a two-voter leader that commits alone past a membership change loses a committed entry',
    { commitAlone: ({ match }) => match },
    'x is lost',
    (start) => {
      const cluster = start({ configuration: { voters: ['a', 'b'], learners: ['c'] } });
      cluster.campaign('a');
      cluster.tick(30);
      cluster.cut('a', 'b');
      cluster.cut('b', 'c');
      cluster.tick(30, 'a', 'c');
      const a = cluster.member('a');
      a.slowMachine = true;
      cluster.change('a', 'voter c');
      cluster.tick(2, 'a', 'c');
      cluster.isolate('a');
      cluster.replicate('a', 'x');
      a.apply();
      if (!a.commands.includes('x')) return null;
      cluster.heal();
      cluster.isolate('a');
      cluster.tick(60, 'b', 'c');
      return cluster.member('c').status.role === 'leader' && !cluster.member('c').log.includes('x')
        ? 'x is lost'
        : null;
    },
  ],
  [
    'W4 counting the vote of a departing leader for any log elects a leader that lacks committed entries',
    { maySucceed: () => true },
    'x is lost',
    (start) => {
      const cluster = start({ members: ['a', 'b'] });
      cluster.campaign('a');
      cluster.isolate('b');
      cluster.tick(30, 'a');
      cluster.replicate('a', 'x');
      cluster.heal();
      // The response from `b` ends the right of `a` to commit alone, while `x` is still in flight.
      cluster.member('a').raft.tick();
      cluster.work('a');
      cluster.deliver(...cluster.take(ofKind('Heartbeat')));
      cluster.deliver(...cluster.take(ofKind('HeartbeatResponse')));
      cluster.take(ofKind('AppendEntries'));
      cluster.member('a').raft.leave();
      cluster.settle();
      const { role } = cluster.member('b').status;
      return role === 'leader' && !cluster.member('b').log.includes('x') ? 'x is lost' : null;
    },
  ],
  [
    'W5 a leader that hands over its vote but can still re-elect itself causes two leaders in one term',
    { mayLeaveVote: () => true },
    'two lead term 2',
    (start) => {
      const cluster = start({ members: ['a', 'b'] });
      cluster.campaign('a');
      cluster.isolate('b');
      cluster.tick(30, 'a');
      cluster.heal();
      const a = cluster.member('a');
      // The next response from `b` ends the right of `a` to re-elect itself, but `a` has not persisted that yet.
      a.slowDisk = true;
      cluster.tick(3);
      a.raft.leave();
      cluster.settle();
      cluster.isolate('a');
      return rivals(cluster);
    },
  ],
  [
    'W6 a two-voter leader that re-elects itself despite a pending change causes two leaders in one term',
    { mayLeadAlone: () => true },
    'two lead term 2',
    (start) => {
      const cluster = start({ configuration: { voters: ['a', 'b'], learners: ['c'] } });
      cluster.campaign('a');
      cluster.tick(30);
      cluster.isolate('b');
      cluster.tick(30, 'a', 'c');
      cluster.member('a').slowMachine = true;
      cluster.change('a', 'voter c');
      cluster.tick(3, 'a', 'c');
      cluster.heal();
      cluster.isolate('a');
      cluster.tick(60, 'b', 'c');
      return rivals(cluster);
    },
  ],
  [
    'W8 a leader that hands over its vote while its store shows it as the sole voter causes two leaders in one term',
    { mayLeaveVote: ({ mayLeadAlone }) => !mayLeadAlone },
    'two lead term 4',
    (start) => {
      const cluster = start({ members: ['a', 'b'], configuration: { voters: ['a'], learners: ['b'] } });
      const a = cluster.member('a');
      cluster.campaign('a');
      cluster.tick(3);
      // `a` is deposed before its driver calls `ready`, so it stores the promotion without the commit index.
      const promotion = cluster.change('a', 'voter b');
      a.raft.step(sent('b>a', 'RequestVote', 2, { transfer: true }));
      cluster.work('a');
      a.slowDisk = true;
      a.raft.campaign();
      cluster.work('a');
      while (a.raft.configuration.version < promotion) {
        a.flush();
        cluster.work('a');
      }
      cluster.tick(3);
      a.raft.leave();
      cluster.settle();
      cluster.isolate('a');
      return rivals(cluster);
    },
  ],
];

/**
 * Restarts the partitioned member `a`. Returns a description if two members are then leaders of one term, else null.
 */
function rivals(cluster: Cluster): string | null {
  const a = cluster.member('a');
  a.slowDisk = false;
  a.slowMachine = false;
  a.restart();
  cluster.tick(30, 'a');
  const leaders = [...cluster.members.values()].map(({ status }) => status).filter(({ role }) => role === 'leader');
  const [one, other] = leaders;
  return one !== undefined && one.term === other?.term ? `two lead term ${one.term}` : null;
}

describe('with one safety rule disabled', () => {
  test.each(stories)('%s', (_, broken, promise, story) => {
    const start =
      (rules: Rules) =>
      (init: ClusterInit = {}): Cluster =>
        new Cluster({ ...init, rules });
    expect(Object.keys(broken)).toHaveLength(1);
    expect(story(start({ ...standardRules, ...broken }))).toBe(promise);
    expect(story(start(standardRules))).not.toBe(promise);
  });
});
