/** Large commands on links with limited bandwidth, in virtual time. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { defaultVoterPolicy, type MemberOptions } from '../../src/member/member-options.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { messageBytes } from '../../toolkit/simulation/cluster/delivery.ts';
import { fullTier } from '../cases.ts';
import { type Proposal, World } from './world.ts';

const sums = defineMachine<number, Uint8Array, number>({
  name: 'sums',
  initial: 0,
  apply: (state, bytes) => ({ state: state + bytes.byteLength * (bytes.at(-1) ?? 0), result: bytes.byteLength }),
});

type Sums = World<number, Uint8Array, number>;

/** 128 kbit/s. */
const rate = 16_000;
const size = 200_000;
const command = (bytes = size): Uint8Array => new Uint8Array(bytes).fill(1);

function group(names = ['a', 'b', 'c'], options: Partial<MemberOptions> = {}) {
  const world: Sums = new World(sums, names, options);
  const leader = world.elect();
  const [slow = '', other = ''] = world.followers();
  commit(world, world.propose(slow, command(0)));
  return { world, leader, slow, other };
}

function limit(world: Sums, name: string, up: number, down = up): void {
  for (const { to } of world.pathsFrom(name)) {
    world.limit(name, to.name, up);
    world.limit(to.name, name, down);
  }
}

/** Waits for a proposal to be applied, and returns the virtual time that this took, in milliseconds. */
function commit(world: Sums, proposal: Proposal<number>): number {
  const start = world.clock.now();
  world.clock.until(() => proposal.outcome !== null, 'an outcome', 600_000);
  expect(proposal.outcome?.kind).toBe('applied');
  return world.clock.now() - start;
}

/** Returns the bytes of the large messages that the links from one member to another have accepted. */
function bytesSent(world: Sums, from: string, to: string): number {
  const sizes = world.sent.filter((message) => message.from === from && message.to === to).map(messageBytes);
  return sizes.filter((bytes) => bytes > 1000).reduce((sum, bytes) => sum + bytes, 0);
}

/** Makes the network lose the first message that matches. */
function loseFirst(world: Sums, matches: (message: MemberMessage) => boolean): void {
  world.loses = (message) => {
    if (matches(message)) world.loses = () => false;
    return matches(message);
  };
}

const isLargePropose = (message: MemberMessage): boolean => message.kind === 'Propose' && messageBytes(message) > 1000;

function expectEverywhere(world: Sums, state: number): void {
  const members = [...world.processes.values()].map(({ member }) => member);
  world.clock.until(() => members.every((member) => member.state === state), 'equal states', 600_000);
}

describe('R25 a large command on a slow link', () => {
  test.each([
    [200_000, 16_000],
    [20_000, 8000],
    [1_000_000, 64_000],
  ])('of %i bytes at %i bytes/s is uploaded once, and is not sent back', (bytes, bytesPerSecond) => {
    const { world, leader, slow } = group();
    limit(world, slow, bytesPerSecond);
    const ms = commit(world, world.propose(slow, command(bytes)));
    expect(ms).toBeLessThan((1100 * bytes) / bytesPerSecond);
    expect(bytesSent(world, slow, leader)).toBeLessThan(1.05 * bytes);
    expect(bytesSent(world, leader, slow)).toBe(0);
    expectEverywhere(world, bytes);
  });

  test('is not resent while the leader waits for a slow quorum', () => {
    const { world, leader, slow: proposer, other } = group(['a', 'b', 'c', 'd', 'e']);
    for (const name of world.followers()) if (name !== proposer) world.limit(leader, name, rate);
    commit(world, world.propose(proposer, command()));
    expect(bytesSent(world, proposer, leader)).toBeLessThan(1.05 * size);
    expect(bytesSent(world, leader, other)).toBeLessThan(1.05 * size);
  });

  test('is uploaded once if it passes through a sync source on a fast link', () => {
    const { world, leader, slow } = group();
    world.join('tab');
    for (const path of world.around('tab')) path.isFull = path.from.name !== slow && path.to.name !== slow;
    world.member('tab').fetchFrom(slow as NodeId);
    commit(world, world.propose('tab', command(0)));
    world.limit(slow, leader, rate);
    commit(world, world.propose('tab', command()));
    expect(bytesSent(world, slow, leader)).toBeLessThan(1.05 * size);
    expect(bytesSent(world, leader, slow) + bytesSent(world, slow, 'tab')).toBe(0);
  });

  describe('from a replica that has no link to the leader', () => {
    function relayed() {
      const { world, ...names } = group();
      world.join('tab');
      world.clock.pass(100);
      for (const path of world.around('tab')) path.isFull = [path.from.name, path.to.name].includes(names.leader);
      world.member('tab').peerDisconnected(names.leader as NodeId);
      world.member('tab').fetchFrom(names.slow as NodeId);
      commit(world, world.propose('tab', command(0)));
      return { world, ...names };
    }

    test('is relayed once, although the proposer repeats it', () => {
      const { world, leader, slow } = relayed();
      world.limit(slow, leader, 2000);
      commit(world, world.propose('tab', command(20_000)));
      expect(bytesSent(world, 'tab', slow)).toBeGreaterThan(40_000);
      expect(bytesSent(world, slow, leader)).toBeLessThan(21_000);
    });

    test('is uploaded once to a sync source to which the proposer returns', () => {
      const { world, slow, other } = relayed();
      world.limit('tab', slow, rate);
      world.loses = ({ kind, to }) => kind === 'Propose' && to === other;
      const proposal = world.propose('tab', command());
      for (const source of [other, slow]) {
        world.clock.pass(500);
        world.member('tab').fetchFrom(source as NodeId);
      }
      commit(world, proposal);
      expect(bytesSent(world, 'tab', other)).toBeGreaterThan(size);
      expect(bytesSent(world, 'tab', slow)).toBeLessThan(1.05 * size);
    });
  });

  test('is resent after one election timeout if it was lost', () => {
    const { world, slow } = group();
    loseFirst(world, isLargePropose);
    expect(commit(world, world.propose(slow, command()))).toBeLessThan(1200);
    expectEverywhere(world, size);
  });

  test('is resent at once if its link is replaced during the upload', () => {
    const { world, leader, slow } = group();
    limit(world, slow, rate);
    const proposal = world.propose(slow, command());
    world.clock.pass(5000);
    world.replaceLink(slow, leader);
    expect(commit(world, proposal)).toBeLessThan((1100 * size) / rate);
    expect(bytesSent(world, slow, leader)).toBeLessThan(2.05 * size);
  });

  test('is resent if another link, which has sent fewer bytes, takes over during the upload', () => {
    const { world, leader, slow } = group();
    limit(world, slow, rate);
    const proposal = world.propose(slow, command());
    world.clock.pass(5000);
    world.switchLink(slow, leader);
    commit(world, proposal);
    expectEverywhere(world, size);
  });

  test('is resent once, although the leader refuses each of the batches behind a lost one', () => {
    const { world, leader, slow } = group();
    limit(world, slow, rate);
    loseFirst(world, isLargePropose);
    const proposals = Array.from({ length: 5 }, () => world.propose(slow, command(40_000)));
    for (const proposal of proposals) commit(world, proposal);
    expect(bytesSent(world, slow, leader)).toBeLessThan(2.05 * size);
    expectEverywhere(world, size);
  });
});

describe('R26 an entry whose payload is omitted', () => {
  const omits = (message: MemberMessage): boolean => message.kind === 'AppendEntries' && message.omitted !== undefined;

  test('is retransmitted complete after a loss', () => {
    const { world, leader, slow } = group();
    loseFirst(world, omits);
    commit(world, world.propose(slow, command()));
    expect(bytesSent(world, leader, slow)).toBeGreaterThan(size);
    expectEverywhere(world, size);
  });

  test('is not accepted if the retained payload differs from the one in the log', () => {
    const { world, leader, slow } = group();
    loseFirst(world, isLargePropose);
    const proposal = world.propose(slow, command());
    world.clock.until(() => world.sent.some(isLargePropose), 'the upload');
    const sent = world.sent.find(isLargePropose);
    if (sent?.kind !== 'Propose') throw new Error('nothing was proposed');
    world.member(leader).receive({ ...sent, payloads: sent.payloads.map((payload) => payload.slice().fill(2, -1)) });
    commit(world, proposal);
    expect(world.sent.some(omits)).toBe(true);
    expectEverywhere(world, 2 * size);
  });
});

describe('R24 a member with a slow downlink', () => {
  test('receives a large entry once, and does not delay the other members', () => {
    const { world, leader, slow, other } = group();
    limit(world, slow, Infinity, rate);
    const { term } = world.member(leader);
    expect(commit(world, world.propose(other, command()))).toBeLessThan(100);
    expect(commit(world, world.propose(other, command(1)))).toBeLessThan(100);
    expectEverywhere(world, size + 1);
    expect(bytesSent(world, leader, slow)).toBeLessThan(1.05 * size);
    expect(world.member(leader).term).toBe(term);
  });

  test.each(['returns', 'joins'])('receives a large entry once when it %s and is probed', (how) => {
    const { world, leader, slow } = group();
    const name = how === 'joins' ? 'd' : slow;
    if (how === 'returns') world.close(slow);
    commit(world, world.propose(leader, command()));
    if (how === 'returns') world.reopen(slow);
    else world.join(name);
    limit(world, name, rate);
    if (how === 'joins') world.member(leader).proposeMembership([{ kind: 'add-learner', id: name as NodeId }]);
    const before = bytesSent(world, leader, name);
    world.clock.pass((1200 * size) / rate);
    expect(world.member(name).state).toBe(size);
    expect(bytesSent(world, leader, name) - before).toBeLessThan(1.05 * size);
  });
});

test('R27 a fast writer waits for a slow quorum, and the leader refuses none of its commands', () => {
  const { world, leader, slow: writer } = group(['a', 'b', 'c', 'd', 'e']);
  for (const name of world.followers()) if (name !== writer) world.limit(leader, name, 1_000_000);
  const proposals = Array.from({ length: 15 }, () => world.propose(writer, command(1_000_000)));
  for (const proposal of proposals) commit(world, proposal);
  expect(world.sent.filter(({ kind }) => kind === 'ProposeRefused')).toEqual([]);
  expect(bytesSent(world, writer, leader)).toBeLessThan(15_100_000);
});

describe('E23 heartbeats that wait four seconds behind a large message', () => {
  test.each([
    ['the leader', 'leader', 'leader'],
    ['a follower that proposes', 'slow', 'slow'],
    ['a follower that receives', 'slow', 'other'],
  ] as const)('on the links of %s cause no election and no demotion', (_, limited, proposer) => {
    const { world, ...names } = group(['a', 'b', 'c'], { autopilot: { ...defaultVoterPolicy, vanishedMs: 1000 } });
    world.fragmentBytes = 4 * rate;
    limit(world, names[limited], rate);
    const { term, configuration } = world.member(names.leader);
    world.sent.length = 0;
    commit(world, world.propose(names[proposer], command()));
    expectEverywhere(world, size);
    expect(world.sent.filter(({ kind }) => kind === 'RequestPreVote')).toEqual([]);
    expect(world.member(names.leader)).toMatchObject({ role: 'leader', term, configuration });
  });

  test('do not delay the failover if the leader stops in the middle of that message', () => {
    const { world, leader } = group();
    limit(world, leader, rate);
    world.propose(leader, command());
    world.clock.pass(3000);
    world.isolate(leader);
    limit(world, leader, 0.001);
    world.clock.pass(2500);
    expect([null, leader]).not.toContain(world.leader);
    expect(world.member(leader).role).not.toBe('leader');
  });
});

describe('E23 a follower that uploads a large command to an idle leader', () => {
  function uploading() {
    const { world, leader, slow } = group();
    for (const name of world.processes.keys()) world.hidden.add(name);
    world.clock.pass(20_000);
    limit(world, slow, rate);
    world.sent.length = 0;
    return { world, leader, slow, proposal: world.propose(slow, command()) };
  }

  const campaigns = ({ sent }: Sums): boolean => sent.some(({ kind }) => kind === 'RequestPreVote');

  test('does not campaign if the slow heartbeats are late', () => {
    const { world, slow, proposal } = uploading();
    world.loses = ({ kind, to }) => kind === 'Heartbeat' && to === slow;
    world.clock.pass(2500);
    world.loses = () => false;
    commit(world, proposal);
    expect(campaigns(world)).toBe(false);
  });

  test('campaigns after the normal timeout if the leader has stopped', () => {
    const { world, leader } = uploading();
    world.isolate(leader);
    limit(world, leader, 0.001);
    world.clock.pass(2500);
    expect(campaigns(world)).toBe(true);
  });
});

/** Creates a group of two voters that the log-only member `server` leads. */
function withServer<State>(
  machine: MachineDefinition<State, Uint8Array, number>,
  options: Partial<MemberOptions> = {},
): World<State, Uint8Array, number> {
  const world = new World(machine, ['page', 'server'], options);
  world.code.set('server', statelessMachine as unknown as typeof machine);
  world.close('server');
  world.reopen('server');
  if (world.elect() === 'page') world.member('page').transferLeadership('server' as NodeId);
  world.clock.until(() => world.leader === 'server', 'the server to lead');
  return world;
}

test('W7 a server does not make other members wait for a voter with a slow link', () => {
  const world = withServer(sums);
  commit(world, world.propose('page', command(0)));
  world.join('fast');
  world.member('server').proposeMembership([{ kind: 'add-learner', id: 'fast' as NodeId }]);
  commit(world, world.propose('fast', command(0)));
  limit(world, 'page', rate);
  expect(commit(world, world.propose('fast', command()))).toBeLessThan(1500);
  expect(commit(world, world.propose('fast', command(1)))).toBeLessThan(100);
  world.clock.until(() => world.member('page').state === size + 1, 'the slow voter to catch up');
  world.clock.pass(3000);
  // The server waits for both disks again.
  world.process('page').faults.delay = () => 300;
  expect(commit(world, world.propose('fast', command(1)))).toBeGreaterThan(300);
});

test(
  'R27 a fast writer waits while a server with a full log copies a snapshot, and small commands still commit',
  fullTier,
  () => {
    const large = defineMachine<Uint8Array, Uint8Array, number>({
      name: 'large',
      initial: command(2_000_000),
      apply: (state, bytes) => ({ state, result: bytes.byteLength }),
    });
    const maxLogBytes = 200_000;
    const world = withServer(large, { maxLogBytes, snapshots: { entries: 1e9, bytes: 100_000 } });
    world.propose('page', command(0));
    world.limit('page', 'server', 100_000);
    world.join('fast');
    world.clock.pass(1000);
    world.member('server').proposeMembership([{ kind: 'add-learner', id: 'fast' as NodeId }]);
    world.clock.pass(1000);
    world.limit('fast', 'server', 100_000);
    const proposals = Array.from({ length: 40 }, () => world.propose('fast', command(50_000)));
    const isRefused = ({ kind }: MemberMessage): boolean => kind === 'ProposeRefused';
    world.clock.until(() => world.sent.some(isRefused), 'a refusal');
    const small = world.propose('page', command(1));
    world.clock.until(() => small.outcome !== null, 'the small command');
    expect(world.process('server').disk.state?.snapshot ?? null).toBeNull();
    world.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'all commands', 300_000);
    expect(world.member('server').stopped).toBeNull();
  },
);
