/** Tests a replica before `enablePeers` is called, which `flotilla/core` allows. */
import { expect, test } from 'vitest';
import { peerProtocol } from '../../src/core/peer-protocol.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { Raft } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Message } from '../../src/core/types.ts';
import { bytes, node } from './cluster.ts';

function start(...voters: string[]): Raft {
  return new Raft({ id: node('a'), persistent: emptyState(voters.map(node)), random: seededRandom(1) });
}

/** Processes every `Ready` and returns the outgoing messages. */
function work(raft: Raft): Message[] {
  const sent: Message[] = [];
  for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
    sent.push(...ready.messages);
    raft.advance(ready);
  }
  return sent;
}

test('E11 Q1 the only voter elects itself, commits, and confirms reads', () => {
  const raft = start('a');
  raft.campaign();
  work(raft);
  expect(raft.propose(bytes('x'))).toMatchObject({ accepted: true, lastIndex: 2 });
  work(raft);
  expect(raft.status()).toMatchObject({ role: 'leader', commit: 2, applied: 2 });
  expect(raft.readIndex()).toMatchObject({ accepted: true });
  const reads = [];
  for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
    reads.push(...ready.reads);
    raft.advance(ready);
  }
  expect(reads).toMatchObject([{ index: 2 }]);
});

test('one of three voters stays a pre-candidate alone, and continues its campaign after `enablePeers`', () => {
  const raft = start('a', 'b', 'c');
  for (let i = 0; i < 100; i++) {
    raft.tick();
    work(raft);
  }
  expect(raft.status()).toMatchObject({ role: 'pre-candidate', term: 0, commit: 0 });
  const answer = { from: node('b'), to: node('a'), term: 1, time: 0, granted: true, removed: false } as const;
  expect(() => raft.step({ kind: 'RequestPreVoteResponse', ...answer })).toThrow('call `enablePeers` first');

  raft.enablePeers(peerProtocol);
  raft.step({ kind: 'RequestPreVoteResponse', ...answer });
  expect(work(raft).map(({ kind, to }) => `${kind} ${to}`)).toEqual(['RequestVote b', 'RequestVote c']);
});

test('a sole voter starts replicating to a learner that is added later', () => {
  const raft = start('a');
  raft.campaign();
  work(raft);
  raft.propose(bytes('x'));
  work(raft);
  raft.enablePeers(peerProtocol);
  raft.proposeMembership([{ kind: 'add-learner', id: node('b') }]);
  const appends = work(raft).filter((message) => message.kind === 'AppendEntries');
  expect(appends).toMatchObject([{ to: node('b'), prevIndex: 3 }]);
});
