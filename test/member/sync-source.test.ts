/**
 * Chained replication: observers and members without a link to the leader pull entries from other members, which also
 * relay their commands.
 */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { ReadOutcome } from '../../src/member/reads.ts';
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import type { Raft } from '../../src/core/raft.ts';
import type { NodeId } from '../../src/core/types.ts';
import { SyncSource } from '../../src/member/sync-source.ts';
import { World } from './world.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, item: string) => ({ state: [...state, item], result: state.length + 1 }),
});

test('F5 a member whose only missing link is the one to the leader keeps up, proposes and reads', () => {
  const group = new World(list);
  const leader = group.elect();
  const [far = '', near = ''] = group.followers();
  group.refuses = ({ from, to }) => [leader, far].every((name) => name === from || name === to);
  const before = group.propose(far, 'before');
  group.clock.until(() => before.outcome !== null, 'the outcome of a command that was on its way');
  const proposals = Array.from({ length: 20 }, (_, i) => group.propose(i % 2 === 0 ? far : near, String(i)));
  group.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'the outcomes');
  const reads: ReadOutcome[] = [];
  group.member(far).read((outcome) => reads.push(outcome));
  group.clock.until(() => reads.length === 1, 'a read');
  expect(reads).toMatchObject([{ kind: 'ready' }]);
  expect(group.member(far).hasQuorum).toBe(true);
  expect(group.member(far).state).toHaveLength(21);
  expect(new Set(group.member(far).state).size).toBe(21);
  expect(group.member(far).state).toEqual(group.member(near).state);
  expect(group.leader).toBe(leader);
});

test('F5 observers replicate, propose and read, and the leader serves at most maxSubscribers of them', () => {
  const group = new World(list, ['a'], { raft: { electionTicks: 20, heartbeatTicks: 2, maxSubscribers: 2 } });
  const visitors = ['d', 'e', 'f', 'g', 'h', 'i'];
  group.elect();
  for (const name of visitors) group.join(name);
  const proposals = visitors.map((name) => group.propose(name, name));
  group.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'the outcomes');
  group.clock.until(() => visitors.every((name) => group.member(name).state.length === 6), 'all that was proposed');
  expect(group.member('a').configuration).toMatchObject({ voters: ['a'], learners: [] });
  const sources = new Set(
    group.sent.flatMap(({ kind, from, to }) => (kind === 'CommittedEntries' && from === 'a' ? [to] : [])),
  );
  expect(sources.size).toBeLessThanOrEqual(2);
});

test('F5 a sync source that just failed to respond is retried immediately when it gets a new link', () => {
  const [member, visitor, another] = ['a', 'b', 'd'] as NodeId[] as [NodeId, NodeId, NodeId];
  const links = new Map<NodeId, object>([
    [member, {}],
    [visitor, {}],
    [another, {}],
  ]);
  const asked: NodeId[] = [];
  const raft = { configuration: bootstrapConfiguration([member]), contact: null, leader: null, source: null };
  const source = new SyncSource({
    isReadOnly: () => false,
    id: 'c' as NodeId,
    raft: Object.assign(raft, { suggestedSource: null, fetchFrom: (id: NodeId) => asked.push(id) }) as unknown as Raft,
    random: { below: () => 0 },
    linked: () => [...links.keys()],
    linkTo: (peer) => links.get(peer) ?? null,
  });
  source.tick(1);
  source.tick(1);
  links.set(member, {});
  source.tick(1);
  expect(asked).toEqual([member, visitor, member]);
});
