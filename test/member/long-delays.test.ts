/** Responses that take longer than the requester's timeout, in virtual time. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import type { MemberOptions } from '../../src/member/member-options.ts';
import type { MembershipOutcome } from '../../src/member/membership/membership-requests.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { World } from './world.ts';

const sum = defineMachine<number, number, null>({
  name: 'sum',
  initial: 0,
  apply: (state, amount) => ({ state: state + amount, result: null }),
});

type Sum = World<number, number, null>;

const compacting = { snapshots: { entries: 5, bytes: 1e9 }, raft: { electionTicks: 20, trailingEntries: 0 } };

function group(options: Partial<MemberOptions> = {}) {
  const world: Sum = new World(sum, ['a', 'b', 'c'], options);
  const leader = world.elect();
  return { world, leader, follower: world.followers()[0] ?? '' };
}

/** Creates a group with the replica `tab`, whose sync source is a follower. */
function relayed() {
  const { world, leader, follower } = group();
  world.join('tab');
  world.member('tab').fetchFrom(follower as NodeId);
  world.clock.pass(500);
  return { world, leader, follower };
}

function delay<State>(
  world: World<State, number, null>,
  ms: number,
  matches: (message: MemberMessage) => boolean,
): void {
  world.networkDelay = () => (world.sent.slice(-1).some(matches) ? ms : 5);
}

/** Starts a read, and returns a function that tells whether it has succeeded. */
function read(world: Sum, name: string): () => boolean {
  let isReady = false;
  world.member(name).read(({ kind }) => (isReady = kind === 'ready'));
  return () => isReady;
}

function write<State>(world: World<State, number, null>, name: string, count: number): void {
  for (let i = 0; i < count; i++) {
    const proposal = world.propose(name, 1);
    world.clock.until(() => proposal.outcome !== null, 'an outcome');
  }
}

const isReadResponse = ({ kind }: MemberMessage): boolean => kind === 'ReadIndexResponse';

describe('Q11 a read', () => {
  test('accepts the late response of a leader whose heartbeats are fast', () => {
    const { world, follower } = group();
    delay(world, 8000, isReadResponse);
    const isReady = read(world, follower);
    world.clock.pass(8500);
    expect(isReady()).toBe(true);
  });

  test('is forwarded as one request, however often the subscriber repeats it', () => {
    const { world, follower } = relayed();
    delay(world, 5000, isReadResponse);
    world.clock.until(read(world, 'tab'), 'the read', 10_500);
    const requests = world.sent.filter((message) => message.kind === 'ReadIndex');
    const contexts = requests.filter(({ from }) => from === follower).map(({ context }) => context);
    // The second covers the repetitions that have crossed the response.
    expect(new Set(contexts).size).toBeLessThanOrEqual(2);
  });

  test('is reported as stalled while its responses are lost, and then succeeds', () => {
    const { world } = relayed();
    world.loses = isReadResponse;
    const isReady = read(world, 'tab');
    world.clock.pass(2500);
    expect(world.member('tab').stallProblem).toBeNull();
    // An idle member checks once per second.
    world.clock.pass(2000);
    expect(world.member('tab').stallProblem).toBe('replication');
    world.loses = () => false;
    world.clock.until(isReady, 'the read', 5000);
    expect(world.member('tab').stallProblem).toBeNull();
  });

  test('moves to another sync source after one timeout', () => {
    const { world, leader, follower } = relayed();
    world.isolate(follower);
    const isReady = read(world, 'tab');
    world.clock.pass(100);
    world.member('tab').fetchFrom(leader as NodeId);
    world.clock.pass(1200);
    expect(isReady()).toBe(true);
  });
});

test.each([
  ['the log', {}],
  ['a snapshot', compacting],
])('F8 a replica fetches %s and reads although every source responds late', (_, options) => {
  const { world, leader } = group(options);
  write(world, leader, 20);
  for (const name of ['d', 'e', 'f']) {
    world.join(name);
    world.member(leader).proposeMembership([{ kind: 'add-learner', id: name as NodeId }]);
    world.clock.pass(500);
  }
  delay(world, 3000, ({ from, to }) => from === 'tab' || to === 'tab');
  world.join('tab');
  world.clock.until(read(world, 'tab'), 'the read', 40_000);
  expect(world.member('tab').state).toBe(20);
});

test('F8 a source whose link is always delivering other data still responds', () => {
  const { world, follower } = relayed();
  world.limit(follower, 'tab', 1e6);
  world.networkDelay = () => 100;
  const filler = { kind: 'Stalled', from: follower as NodeId, to: 'tab' as NodeId, cause: 'none' } as const;
  for (let i = 0; i < 300; i++) {
    world.member(follower).components.transport.send(filler.to, filler, 'bulk');
    world.clock.pass(50);
    expect(world.member('tab').hasQuorum).toBe(true);
  }
});

test('a membership request fails with the reason of a late refusal', () => {
  const { world } = relayed();
  delay(world, 2000, ({ kind }) => kind === 'ChangeRefused');
  const outcomes: MembershipOutcome[] = [];
  const { membershipRequests } = world.member('tab').components.peerServices;
  membershipRequests.add({ kind: 'transfer', id: 'nobody' as NodeId }, null, (outcome) => outcomes.push(outcome));
  world.clock.pass(10_000);
  expect(outcomes).toMatchObject([{ kind: 'failed', error: { outcome: 'not-done' } }]);
});

test('a log-only member copies a snapshot whose chunks all arrive late', () => {
  const chunks = 10;
  const large = defineMachine<Uint8Array, number, null>({
    name: 'large',
    initial: new Uint8Array(chunks * 60_000),
    apply: (state) => ({ state, result: null }),
  });
  const world = new World(large, ['a', 'b', 'c'], compacting);
  const leader = world.elect();
  world.code.set('server', statelessMachine as unknown as typeof large);
  world.join('server');
  world.member(leader).proposeMembership([{ kind: 'add-learner', id: 'server' as NodeId }]);
  world.clock.pass(500);
  delay(world, 5000, ({ kind }) => kind === 'SnapshotCopy');
  write(world, leader, 20);
  const { raft } = world.member('server').components;
  world.clock.until(() => raft.snapshot !== null, 'the copy', 600_000);
  // The start is repeated while the sources replace their snapshots. After it, no request times out.
  const offsets = world.sent.flatMap((message) => (message.kind === 'CopySnapshot' ? (message.held?.offset ?? 0) : []));
  expect(offsets.filter((offset) => offset > 100_000)).toHaveLength(chunks - 2);
});
