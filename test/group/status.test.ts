/** `group.status()`: links, quorum and durability, each on its own, and why there is no leader. */
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { list, Tabs } from '../host/tabs.ts';
import { Groups } from './groups.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state, add: number) => ({ state: state + add, result: state + add }),
});

const groups = () => new Groups(counter);

describe('links', () => {
  test('are listed as connected and missing members', () => {
    const world = groups();
    world.gather();
    expect(world.group('a').status().link).toEqual({ connected: ['b', 'c'], missing: [] });
    world.close('c');
    world.clock.settle();
    expect(world.group('a').status().link).toEqual({ connected: ['b'], missing: ['c'] });
    world.reopen('c');
    world.clock.settle();
    expect(world.group('a').status().link).toEqual({ connected: ['b', 'c'], missing: [] });
  });
});

describe('the quorum', () => {
  test('is reached while there is a leader with a majority, even if a member is missing', () => {
    const world = groups();
    const before = world.clock.wallTime();
    expect(world.group('a').status().quorum).toEqual({ reached: false, since: before, missing: [] });
    const { leader, followers } = world.gather();
    const { reached, since, missing } = world.group(leader).status().quorum;
    expect([reached, missing]).toEqual([true, []]);
    expect(since).toBeGreaterThan(before);
    const [gone = '', other = ''] = followers;
    world.close(gone);
    world.clock.settle();
    for (const name of [leader, other]) {
      expect(world.group(name).status()).toMatchObject({ quorum: { reached: true, missing: [gone] }, noLeader: null });
    }
    expect(world.group(leader).status().quorum.since).toBe(since);
  });

  test('is reported as lost when the leader loses its links and as reached when a voter returns, with timestamps', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    world.clock.pass(5000);
    for (const name of followers) world.close(name);
    world.clock.settle();
    const lostAt = world.clock.wallTime();
    const { quorum, noLeader } = world.group(leader).status();
    expect(quorum).toEqual({ reached: false, since: lostAt, missing: followers });
    expect(noLeader).toMatch(/^waiting for one more person to open this page/);
    world.clock.pass(10_000);
    expect(world.group(leader).status().quorum.since).toBe(lostAt);

    const [back = '', gone = ''] = followers;
    world.reopen(back);
    await world.until(() => world.group(back).status().quorum.reached, 'a quorum');
    const found = world.group(back).status();
    expect(found).toMatchObject({ noLeader: null, quorum: { missing: [gone] } });
    expect(found.quorum.since).toBeGreaterThan(lostAt);
  });

  test('has the time of its last change, even if the status was not read then', () => {
    const world = groups();
    const { leader, followers } = world.gather();
    world.clock.pass(1000);
    for (const name of followers) world.close(name);
    world.clock.settle();
    const lostAt = world.clock.wallTime();
    world.clock.pass(60_000);
    expect(world.group(leader).status().quorum).toMatchObject({ reached: false, since: lostAt });
  });
});

describe('the noLeader message', () => {
  test('is shown during an election', async () => {
    const world = groups();
    expect(world.group('a').status().noLeader).toBe('reconnecting');
    world.loses = ({ kind }) => kind === 'RequestPreVoteResponse';
    const isCandidate = (name: string): boolean => world.group(name).status().member.role === 'pre-candidate';
    await world.until(() => ['a', 'b', 'c'].some(isCandidate), 'a candidate');
    const candidate = ['a', 'b', 'c'].find(isCandidate) ?? '';
    expect(world.group(candidate).status().noLeader).toBe('reconnecting');
  });

  test('is shown while this tab waits to join', async () => {
    const tabs = new Tabs();
    const { group } = await tabs.waitToJoin(list);
    expect(group.status().noLeader).toBe('connecting to the server');
    await tabs.until(() => group.status().signaling === 'connected', 'the signaling server');
    expect(group.status()).toMatchObject({
      noLeader: 'joining: waiting for someone who already has access to open this page',
      quorum: { reached: false, missing: [] },
      link: { connected: [], missing: [] },
    });
  });

  test('explains that a single-browser invite needs another tab of the same browser', async () => {
    const tabs = new Tabs();
    const { group } = await tabs.waitToJoin(list, {}, null);
    await tabs.until(() => group.status().signaling === 'none', 'the links to other tabs');
    expect(group.status().noLeader).toBe(
      'joining: this link only works while the page is open in another tab of this browser',
    );
  });

  test('reports missing WebRTC support only when other browsers are needed', () => {
    const world = groups();
    const { leader, followers } = world.gather();
    world.signaling = 'no-webrtc';
    expect(world.group(leader).status().noLeader).toBeNull();
    for (const name of followers) world.close(name);
    world.clock.settle();
    expect(world.group(leader).status().noLeader).toMatch(/^this browser cannot connect to the others: enable WebRTC/);
    expect(world.group(leader).status().cause).toEqual({ kind: 'no-webrtc' });
  });

  test('is shown for a stopped member', async () => {
    const tabs = new Tabs();
    const { groups: all } = await tabs.gather(1);
    const [group] = all;
    expect(group?.status()).toMatchObject({ noLeader: null, quorum: { reached: true } });
    group?.close();
    expect(group?.status().noLeader).toBe('this page is no longer connected. Reload it to continue');
    expect(group?.status().quorum.reached).toBe(false);
  });
});

describe('the problem', () => {
  test('is absent from a healthy status, and follows a lost quorum, its return and a close in status events', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const group = world.group(leader);
    expect(group.status()).not.toHaveProperty('problem');
    let shown: string | undefined;
    group.on('status', ({ problem }) => (shown = problem));
    for (const name of followers) world.close(name);
    await world.until(() => shown === group.status().noLeader, 'the problem');
    for (const name of followers) world.reopen(name);
    await world.until(() => shown === undefined, 'the quorum');
    group.close();
    world.clock.settle();
    expect(shown).toBe('This page is no longer connected. Reload it to continue.');
  });

  test.each([
    ['no-webrtc', 'enable WebRTC'],
    ['not-loaded', 'failed to load'],
  ] as const)('reports the signaling state %s although commands commit', (signaling, sentence) => {
    const world = groups();
    world.signaling = signaling;
    const { noLeader, problem } = world.group(world.gather().leader).status();
    expect(noLeader).toBeNull();
    expect(problem).toContain(sentence);
  });
});

test('D12 status().durability reports the durability of the store while the tab waits to join', async () => {
  const tabs = new Tabs();
  const { group } = await tabs.waitToJoin(list);
  expect(group.status().durability).toBe('memory');
});
