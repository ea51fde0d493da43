/** Idle members do less periodic work and send fewer heartbeats. */
import { describe, expect, test, vi } from 'vitest';
import { counter } from '../../src/machines/counter.ts';
import type { NodeId } from '../../src/core/types.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { defaultVoterPolicy, type MemberOptions } from '../../src/member/member-options.ts';
import { World } from './world.ts';

const day = 86_400_000;

test('an idle member runs its periodic work far less often than a member with a recent command', () => {
  const world = new World(counter());
  const leader = world.elect();
  world.clock.pass(10_000);
  const wallClock = vi.spyOn(world.wallOffsets, 'get');
  const looksInSecond = (): number => {
    wallClock.mockClear();
    world.clock.pass(1000);
    return wallClock.mock.calls.length;
  };
  const atRest = looksInSecond();
  const { outcome } = world.propose(leader, { add: 1 });
  expect(outcome).toBeNull();
  expect(atRest).toBeGreaterThan(0);
  expect(looksInSecond()).toBeGreaterThan(5 * atRest);
});

test('an idle member detects a wall clock change within an election timeout', () => {
  const world = new World(counter());
  world.wallOffsets.set('a', day);
  world.elect();
  world.clock.pass(10_000);
  expect(world.member('a').status().clockOffsetMs).toBeGreaterThan(day - 1000);
  world.wallOffsets.set('a', 0);
  world.clock.pass(1100);
  expect(world.member('a').status().clockOffsetMs).toBeNull();
});

/** Idle durations in milliseconds, chosen so that each ends at a different phase of the periodic work. */
const rests = Array.from({ length: 10 }, (_, i) => 10_000 + 100 * i);

test('a command that wakes an idle member is sent only once', () => {
  for (const rest of rests) {
    const world = new World(counter());
    world.elect();
    world.clock.pass(rest);
    // The outcome comes some ticks later.
    world.networkDelay = () => 80;
    world.sent.length = 0;
    const proposal = world.propose(world.followers()[0] ?? '', { add: 1 });
    world.clock.until(() => proposal.outcome !== null, 'the outcome');
    expect(world.sent.filter(({ kind }) => kind === 'Propose')).toHaveLength(1);
  }
});

test('V5 an idle group demotes a disconnected voter after vanishedMs, without extra delay', () => {
  for (const rest of rests) {
    const world = new World(counter(), ['a', 'b', 'c'], { autopilot: defaultVoterPolicy });
    const leader = world.member(world.elect());
    world.clock.pass(rest);
    const [gone = ''] = world.followers();
    world.isolate(gone);
    leader.peerDisconnected(gone as NodeId);
    world.clock.pass(defaultVoterPolicy.vanishedMs + 100);
    expect(leader.configuration.voters).toHaveLength(2);
  }
});

describe('a group whose pages are all hidden', () => {
  function hiddenGroup(): { readonly world: World<number, { readonly add: number }, number>; readonly leader: string } {
    const world = new World(counter());
    for (const name of ['a', 'b', 'c']) world.hidden.add(name);
    const leader = world.elect();
    world.clock.pass(10_000);
    return { world, leader };
  }

  /** Returns the number of heartbeat rounds in the next second. */
  function beatsInSecond(world: World<number, { readonly add: number }, number>): number {
    const moments = new Set<number>();
    world.loses = ({ kind }) => kind === 'Heartbeat' && !moments.add(world.clock.now());
    world.clock.pass(1000);
    return moments.size;
  }

  test('E21 sends one heartbeat a second, keeps its leader, and commits without extra delay', () => {
    const { world, leader } = hiddenGroup();
    const { term } = world.member(leader).status();
    world.clock.pass(60_000);
    expect(beatsInSecond(world)).toBe(1);
    const [follower = ''] = world.followers();
    const proposal = world.propose(follower, { add: 1 });
    world.clock.pass(50);
    expect(proposal.outcome).toMatchObject({ kind: 'applied', result: 1 });
    expect(world.member(leader).status().term).toBe(term);
  });

  test('returns to the normal heartbeat rate while any page is visible', () => {
    for (const whose of ['leader', 'follower']) {
      const { world, leader } = hiddenGroup();
      expect(beatsInSecond(world)).toBe(1);
      world.hidden.delete(whose === 'leader' ? leader : (world.followers()[0] ?? ''));
      world.clock.pass(100);
      expect(beatsInSecond(world)).toBe(5);
      world.clock.pass(20_000);
      expect(beatsInSecond(world)).toBe(5);
    }
  });

  test('fails over promptly when a page becomes visible just after the leader freezes', () => {
    const { world, leader } = hiddenGroup();
    world.isolate(leader);
    const [follower = ''] = world.followers();
    world.hidden.delete(follower);
    const proposal = world.propose(follower, { add: 1 });
    world.clock.until(() => proposal.outcome !== null, 'an outcome', 3000);
    expect(proposal.outcome).toMatchObject({ kind: 'applied' });
  });

  test('fails over quickly when the leader closes, and within ten seconds when it freezes', () => {
    const { world, leader } = hiddenGroup();
    world.close(leader);
    world.clock.pass(1500);
    expect(world.leader).not.toBeNull();
    const other = hiddenGroup();
    other.world.isolate(other.leader);
    other.world.clock.pass(10_000);
    const led = other.world.followers().map((name) => other.world.member(name).status().leader);
    expect(led).not.toContain(other.leader);
  });
});

describe('E25 a visible group', () => {
  const restAfterTicks = 1200;
  const timing = { electionTicks: 20, heartbeatTicks: 4 };

  function start(options: Partial<MemberOptions> = {}) {
    const world = new World(counter(), ['a', 'b', 'c'], { restAfterTicks, ...options });
    const leader = world.elect();
    const [follower = ''] = world.followers();
    const beats = (): number => {
      world.sent.length = 0;
      world.clock.pass(1000);
      return world.sent.filter(({ kind, to }) => kind === 'Heartbeat' && to === follower).length;
    };
    return { world, leader, follower, beats };
  }

  test('rests after a minute, and keeps its leader', () => {
    const { world, leader, beats } = start();
    const { term } = world.member(leader).status();
    world.clock.pass(57_000);
    expect(beats()).toBe(5);
    world.clock.pass(5000);
    expect(beats()).toBe(1);
    world.clock.pass(120_000);
    expect(world.sent.filter(({ kind }) => kind === 'RequestPreVote')).toEqual([]);
    expect(world.member(leader).status()).toMatchObject({ role: 'leader', term });
  });

  test.each(['command', 'read'])('stays awake for another minute after a %s', (use) => {
    const { world, follower, beats } = start();
    world.clock.pass(65_000);
    if (use === 'command') world.propose(follower, { add: 1 });
    else world.member(follower).read(() => undefined);
    world.clock.pass(200);
    expect(beats()).toBe(5);
    world.clock.pass(50_000);
    expect(beats()).toBe(5);
  });

  test.each(['voter', 'learner'])("commits a %s's command within 4 s after an unnoticed crash", (kind) => {
    for (const rest of rests) {
      const { world, leader, follower } = start({ restAfterTicks: 100 });
      world.join('d');
      world.member(leader).admit('d' as NodeId, 'learner');
      world.clock.pass(rest);
      world.isolate(leader);
      const proposal = world.propose(kind === 'voter' ? follower : 'd', { add: 1 });
      world.clock.until(() => proposal.outcome !== null, 'an outcome', 4000);
      expect(proposal.outcome).toMatchObject({ kind: 'applied' });
    }
  });

  test('does not rest with its own timing, and tells the leader so once', () => {
    const { world, follower, beats } = start({ raft: { ...timing, timing } });
    world.clock.pass(70_000);
    expect(world.sent.filter(({ kind, from }) => kind === 'OwnTiming' && from === follower)).toHaveLength(1);
    expect(beats()).toBe(5);
  });

  test('does not rest while a voter has its own timing', () => {
    const { world, leader, follower, beats } = start();
    const from = follower as NodeId;
    world.member(leader).receive({ kind: 'OwnTiming', from, to: leader as NodeId });
    world.clock.pass(70_000);
    expect(beats()).toBe(5);
  });

  test('does not rest under a leader that alone has its own timing', () => {
    const { world, beats } = start({ raft: { ...timing, timing } });
    world.loses = ({ kind }) => kind === 'OwnTiming';
    for (const name of world.followers()) world.replaceLink(name, world.leader ?? '');
    world.clock.pass(70_000);
    expect(beats()).toBe(5);
  });

  test('rests although a learner has its own timing', () => {
    const { world, leader, beats } = start();
    world.join('d');
    world.member(leader).admit('d' as NodeId, 'learner');
    world.member(leader).receive({ kind: 'OwnTiming', from: 'd' as NodeId, to: leader as NodeId });
    world.clock.pass(70_000);
    expect(beats()).toBe(1);
  });

  test('wakes before a scheduled command is due', () => {
    const machine = defineMachine({
      name: 'alarm',
      initial: 0,
      apply: (at: number, _: null, { time }) => ({ state: at === 0 ? time + 90_000 : -1, result: null }),
      due: (at) => (at > 0 ? { at, command: null } : null),
    });
    const world = new World(machine, ['a', 'b', 'c'], { restAfterTicks });
    world.propose(world.elect(), null);
    const beatsAfter = (milliseconds: number): number => {
      world.clock.pass(milliseconds);
      world.sent.length = 0;
      world.clock.pass(1000);
      return world.sent.filter(({ kind }) => kind === 'Heartbeat').length / 2;
    };
    expect([beatsAfter(80_000), beatsAfter(7500)]).toEqual([1, 5]);
  });
});
