/** The trace events of `src/core/trace.ts`: their content and order, and that none is built without a listener. */
import { expect, test } from 'vitest';
import { peerProtocol } from '../../src/core/peer-protocol.ts';
import { campaign } from '../../src/core/elections.ts';
import { proposeMembership } from '../../src/core/membership-proposals.ts';
import { raftOptions } from '../../src/core/options.ts';
import { applied, persisted, takeReady } from '../../src/core/ready.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { propose } from '../../src/core/commitment.ts';
import { seededRandom } from '../../src/core/random.ts';
import { requestRead } from '../../src/core/read-index.ts';
import { RaftState } from '../../src/core/raft-state.ts';
import { standardRules } from '../../src/core/safety-rules.ts';
import { compact, snapshotTaken } from '../../src/core/compaction.ts';
import { step } from '../../src/core/message-dispatch.ts';
import type { TraceEvent } from '../../src/core/trace.ts';
import { Cluster, ledBy, node, sent } from './cluster.ts';

const details: readonly TraceEvent['name'][] = ['Decision', 'Progress', 'TakeEntries', 'Applied'];

/** Returns the trace events of one member, without the kinds in `details`. */
const told = (cluster: Cluster, by: string): TraceEvent[] =>
  cluster.trace.filter((event) => event.node === node(by) && !details.includes(event.name));

const names = (events: readonly TraceEvent[]): string[] => events.map(({ name }) => name);

test('an election emits the expected sequence of trace events on the candidate and on the voter', () => {
  const cluster = ledBy('a', { members: ['a', 'b'], options: { preVote: false } });
  expect(names(told(cluster, 'a'))).toEqual([
    'InitState',
    'BecomeCandidate',
    // Its own vote is a message to itself, which it receives when the vote is durable.
    'SendRequestVoteResponse',
    'Persisted',
    'ReceiveRequestVoteResponse',
    'SendRequestVote',
    'ReceiveRequestVoteResponse',
    'BecomeLeader',
    'Replicate',
    'SendSelfAppend',
    'SendAppendEntries',
    'Persisted',
    'ReceiveSelfAppend',
    'ReceiveAppendEntriesResponse',
    'Commit',
    'SendAppendEntries',
  ]);
  expect(names(told(cluster, 'b'))).toEqual([
    'InitState',
    'ReceiveRequestVote',
    'BecomeFollower',
    'Persisted',
    'SendRequestVoteResponse',
    'ReceiveAppendEntries',
    'BecomeFollower',
    'Persisted',
    'SendAppendEntriesResponse',
    'ReceiveAppendEntries',
    'Commit',
  ]);
});

test('a receive event shows the state before the message takes effect, and a role event the state after', () => {
  const cluster = ledBy('a', { members: ['a', 'b'], options: { preVote: false } });
  const [, received, become, , sent] = told(cluster, 'b');
  expect(received).toMatchObject({ state: { term: 0, vote: null, commit: 0 }, role: 'follower', last: 0 });
  expect(received).toMatchObject({ message: { kind: 'RequestVote', from: 'a', to: 'b', term: 1, lastIndex: 0 } });
  expect(become).toMatchObject({ state: { term: 1, vote: null } });
  expect(sent).toMatchObject({ state: { term: 1, vote: 'a' }, conf: [['a', 'b'], []], learners: [] });
  expect(told(cluster, 'a').find(({ name }) => name === 'BecomeLeader')).toMatchObject({ role: 'leader', last: 0 });
  const commit = told(cluster, 'a').find(({ name }) => name === 'Commit');
  expect(commit).toMatchObject({ state: { commit: 1 } });
});

test('a leader emits one `Replicate` event per entry of a batch', () => {
  const cluster = ledBy('a');
  cluster.trace.length = 0;
  cluster.replicate('a', 'x', 'y', 'z');
  const replicated = cluster.trace.flatMap((event) => (event.name === 'Replicate' ? [event.entry.index] : []));
  expect(replicated).toEqual([2, 3, 4]);
  expect(told(cluster, 'a').filter(({ name }) => name === 'SendSelfAppend')).toMatchObject([{ ackIndex: 4 }]);
});

test('a `Persisted` event matches what is on disk', () => {
  const cluster = ledBy('a');
  cluster.replicate('a', 'x');
  const last = told(cluster, 'b').findLast(({ name }) => name === 'Persisted');
  expect(last).toMatchObject({ durable: 2, hardState: { term: 1, vote: 'a' } });
  expect(cluster.member('b').disk.state.entries).toHaveLength(2);
});

test('a restart emits `InitState` with the loaded state', () => {
  const cluster = ledBy('a');
  cluster.trace.length = 0;
  cluster.member('b').restart();
  expect(cluster.trace).toMatchObject([{ node: 'b', name: 'InitState', state: { term: 1, vote: 'a' }, last: 1 }]);
});

test('becoming a pre-candidate and becoming a candidate are separate events', () => {
  const cluster = ledBy('a');
  const become = names(told(cluster, 'a')).filter((name) => name.startsWith('Become'));
  expect(become).toEqual(['BecomePreCandidate', 'BecomeCandidate', 'BecomeLeader']);
});

test('membership changes, reads, transfers and snapshots emit events on the members involved', () => {
  const cluster = ledBy('a', {
    members: ['a', 'b', 'c', 'd'],
    configuration: { voters: ['a', 'b', 'c'].map(node) },
    options: { trailingEntries: 0 },
  });
  cluster.isolate('d');
  const { raft } = cluster.member('a');
  raft.proposeMembership([{ kind: 'add-learner', id: node('d') }]);
  cluster.settle();
  expect(told(cluster, 'a').filter(({ name }) => name === 'ChangeConf')).toMatchObject([
    { change: { kind: 'simple', steps: [{ kind: 'add-learner', id: 'd' }] }, last: 2, learners: [] },
  ]);
  expect(told(cluster, 'b').filter(({ name }) => name === 'ApplyConfChange')).toMatchObject([
    { configuration: { learners: ['d'] }, learners: ['d'] },
  ]);

  const context = cluster.read('a');
  cluster.settle();
  expect(told(cluster, 'a').filter(({ name }) => name.startsWith('Read'))).toMatchObject([
    { name: 'ReadStart', context },
    { name: 'ReadReady', context, index: 2 },
  ]);

  const snapshot = cluster.compact('a');
  expect(told(cluster, 'a').filter(({ name }) => name === 'SnapshotTaken')).toMatchObject([{ snapshot }]);
  cluster.heal();
  cluster.tick(4);
  expect(told(cluster, 'd').filter(({ name }) => name === 'SnapshotInstalled')).toMatchObject([
    { snapshot, state: { commit: 2 }, last: 2, learners: ['d'] },
  ]);

  raft.transferLeadership(node('b'));
  cluster.settle();
  expect(told(cluster, 'a').filter(({ name }) => name === 'TransferStart')).toMatchObject([{ target: 'b' }]);
  expect(names(told(cluster, 'b'))).toContain('ReceiveTimeoutNow');
});

test('a `Decision` event names its rule, operands and verdict', () => {
  const cluster = ledBy('a', { disks: { b: { log: '1:x', term: 1 } } });
  const decisions = cluster.trace.flatMap((event) =>
    event.name === 'Decision' && event.node === node('b') ? [event.decision] : [],
  );
  // The event explains why the vote was refused.
  expect(decisions).toContainEqual({
    rule: 'isUpToDate',
    operands: { lastTerm: 1, lastIndex: 1, candidateLastTerm: 0, candidateLastIndex: 0 },
    verdict: false,
  });
});

test('every traced rule emits a `Decision` event in some scenario', () => {
  const asked: Set<string> = new Set();
  const cluster = new Cluster({
    members: ['a', 'b', 'c', 'd'],
    configuration: { voters: ['a', 'b', 'c'].map(node) },
    options: { trailingEntries: 0, electionTicks: 5 },
  });
  cluster.tick(5);
  cluster.campaign('a');
  cluster.isolate('c');
  const { raft } = cluster.member('a');
  raft.proposeMembership([{ kind: 'add-learner', id: node('d') }]);
  cluster.settle();
  cluster.propose('a', 'x');
  cluster.read('a');
  cluster.read('b');
  cluster.tick(6);
  cluster.compact('a');
  cluster.heal();
  cluster.tick(4);
  raft.proposeMembership([{ kind: 'add-voter', id: node('d') }]);
  cluster.tick(2);
  raft.transferLeadership(node('b'));
  cluster.settle();
  cluster.join('e').raft.fetchFrom(node('b'));
  cluster.settle();
  const late = sent('b>c', 'AppendEntries', cluster.member('b').raft.term);
  cluster.deliver({ ...late, prevIndex: 0, prevTerm: 0, entries: cluster.member('c').entries, commit: 0 });
  const unknown = { from: node('b'), to: node('c'), term: cluster.member('b').raft.term, commit: 99 } as const;
  expect(() => cluster.deliver({ ...unknown, kind: 'Heartbeat', roundTrip: 0, round: 1 })).toThrow('R7');
  const pair = new Cluster({
    members: ['a', 'b', 'c'],
    configuration: { voters: ['a', 'b'].map(node), learners: ['c'].map(node) },
    options: { electionTicks: 5 },
  });
  pair.campaign('a');
  pair.isolate('b');
  pair.propose('a', 'x');
  pair.tick(12);
  pair.heal();
  pair.tick(2);
  pair.change('a', 'voter c');
  pair.work('a');
  pair.deliver(...pair.take(({ kind }) => kind === 'AppendEntries'));
  pair.member('a').raft.leave();
  pair.settle();
  for (const event of [...cluster.trace, ...pair.trace]) {
    if (event.name === 'Decision') asked.add(event.decision.rule);
  }
  // These rules are evaluated on every access to the log or the hard state, so they are not traced.
  asked.add('applicable').add('mayLeadAlone');
  expect(Object.keys(standardRules).filter((rule) => !asked.has(rule))).toEqual([]);
});

test('no trace event is built without a listener', () => {
  class Quiet extends RaftState {
    override emit(): void {
      throw new Error('an event was built although nobody listens');
    }
  }
  const replica = new Quiet({
    id: node('a'),
    persistent: emptyState([node('a')]),
    random: seededRandom(1),
    options: raftOptions({ trailingEntries: 0 }),
    rules: standardRules,
    drawElectionTimeout: undefined,
  });
  expect(replica.rules).toBe(standardRules);
  const work = (): void => {
    for (let ready = takeReady(replica, peerProtocol); ready !== null; ready = takeReady(replica, peerProtocol)) {
      if (ready.write !== null) persisted(replica, ready.write);
      const last = ready.committed.at(-1);
      if (last !== undefined) applied(replica, last.index, peerProtocol);
    }
  };
  campaign(replica);
  work();
  propose(replica, [Uint8Array.of(1)]);
  requestRead(replica);
  proposeMembership(replica, [{ kind: 'add-learner', id: node('b') }], {});
  work();
  const { index, term, configuration } = { index: 3, term: 1, configuration: replica.configuration };
  snapshotTaken(replica, { index, term, configuration, id: 'x', bytes: 0, checksum: 0 });
  work();
  expect(compact(replica, 3, true)).toBe(3);
  work();
  step(replica, sent('b>a', 'Heartbeat', 2));
  const snapshot = { index: 9, term: 2, configuration, id: 'y', bytes: 0, checksum: 0 };
  step(replica, sent('b>a', 'InstallSnapshot', 2, { snapshot }));
  expect(replica.role.name).toBe('follower');
  expect(takeReady(replica, peerProtocol)?.snapshotParts).toHaveLength(1);
});
