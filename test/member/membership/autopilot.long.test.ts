/** The autopilot: the leader promotes and demotes members automatically, and reports its changes in the status. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { counter } from '../../../src/machines/counter.ts';
import { defaultVoterPolicy, type VoterPolicy } from '../../../src/member/member-options.ts';
import { World } from '../world.ts';

type Group = ReturnType<typeof grown>;

/** Creates a group with the single voter `a`, and admits `names` as learners. */
function grown(names: readonly string[], policy: Partial<VoterPolicy> = {}) {
  const world = new World(counter(), ['a'], { autopilot: { ...defaultVoterPolicy, votersOfTwo: 2, ...policy } });
  world.elect();
  for (const name of names) {
    world.join(name);
    world.member('a').admit(name as NodeId, 'learner');
  }
  return world;
}

const voters = (world: Group): string => world.member(world.leader ?? 'a').configuration.voters.join(' ');

test('V3 a single-member group promotes new members to voters as they join', () => {
  const world = grown(['b', 'c']);
  world.clock.until(() => voters(world) === 'a b c', 'three voters');
  world.clock.until(() => world.member('a').status().votersToSpare === 1, 'one to spare');
  expect(world.member('a').status().autopilot?.lastChange).toMatch(/^[bc] promoted: /);
  world.clock.until(() => world.member('b').status().votersToSpare === 1, 'the others to know');
  expect(world.member('b').status().autopilot).toBeNull();
});

test('V5 a voter whose tab is closed loses its vote at once, and gets it back when it returns', () => {
  const world = grown(['b', 'c']);
  world.clock.until(() => voters(world) === 'a b c', 'three voters');
  world.close('c');
  world.clock.pass(200);
  expect(voters(world)).toBe('a b');
  expect(world.member('a').status().autopilot?.lastChange).toBe('c demoted: its page was closed');
  world.reopen('c');
  world.clock.until(() => voters(world) === 'a b c', 'its vote');
});

test.each([
  ['others', 65],
  ['leaders', 150],
])('V5 the last member can commit after the %s close one by one, every %i ms over 10 ms links', (who, gapMs) => {
  const world = grown(['b', 'c', 'd', 'e']);
  world.clock.until(() => voters(world) === 'a b c d e', 'five voters');
  world.networkDelay = () => 10;
  world.clock.pass(1000);
  let open = ['a', 'b', 'c', 'd', 'e'];
  while (open.length > 1) {
    const next = open.find((name) => (name === world.leader) === (who === 'leaders')) ?? '';
    world.close(next);
    open = open.filter((name) => name !== next);
    world.clock.pass(gapMs);
  }
  const [last = ''] = open;
  const proposal = world.propose(last, { add: 5 });
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
});

test.each([2, 20])(
  'W4 W5 after a change of voters, the leader can close as soon as votersToSpare is 1 (disk delay: %i ms)',
  (diskMs) => {
    for (let offset = 0; offset < 200; offset += 10) {
      const world = grown(['b']);
      world.clock.until(() => voters(world) === 'a b', 'two voters');
      world.networkDelay = () => 10;
      world.diskDelay = () => diskMs;
      world.join('c');
      world.member('a').admit('c' as NodeId, 'learner');
      // `c` is promoted at about this time.
      world.clock.pass(defaultVoterPolicy.stableMs - 50 + offset);
      world.close('b');
      const mayGo = (): boolean => voters(world) === 'a c' && world.member('a').status().votersToSpare === 1;
      world.clock.until(mayGo, 'one that may go');
      world.close('a');
      const proposal = world.propose('c', { add: 5 });
      world.clock.until(() => proposal.outcome !== null, 'an outcome', 3000);
      expect(proposal.outcome).toMatchObject({ kind: 'applied' });
    }
  },
);

test('V6 after a change of voters, a follower can close as soon as its own votersToSpare is 1', () => {
  for (let offset = 0; offset < 100; offset += 10) {
    const world = grown(['b', 'c']);
    world.clock.until(() => voters(world) === 'a b c', 'three voters');
    world.clock.pass(1000 + offset);
    world.close('b');
    const follower = world.member('c');
    const mayGo = (): boolean => follower.configuration.voters.length === 2 && follower.status().votersToSpare === 1;
    world.clock.until(mayGo, 'one that may go');
    world.close('c');
    const proposal = world.propose('a', { add: 5 });
    world.clock.until(() => proposal.outcome !== null, 'an outcome', 3000);
    expect(proposal.outcome).toMatchObject({ kind: 'applied' });
  }
});

test('a group of two regains a leader if the first member crashes at any point during the promotion of the second', () => {
  for (let offset = 0; offset < 200; offset += 5) {
    const world = grown(['b']);
    world.networkDelay = () => 10;
    world.clock.pass(defaultVoterPolicy.stableMs - 50 + offset);
    world.isolate('a');
    world.clock.pass(offset % 30);
    world.reopen('a');
    world.heal();
    const proposal = world.propose('b', { add: 5 });
    world.clock.until(() => proposal.outcome !== null, `an outcome after ${offset} ms`, 10_000);
    expect(proposal.outcome).toMatchObject({ kind: 'applied' });
  }
});

test('V5 an unresponsive voter is demoted after vanishedMs, although its link is still open', () => {
  const world = grown(['b', 'c']);
  world.clock.until(() => voters(world) === 'a b c', 'three voters');
  world.isolate('c');
  world.clock.pass(defaultVoterPolicy.vanishedMs - 1000);
  expect(voters(world)).toBe('a b c');
  world.clock.until(() => voters(world) === 'a b', 'its demotion', 5000);
});

test('V2 the last two of five voters can commit after the leader and two others close in turn', () => {
  const world = grown(['b', 'c', 'd', 'e']);
  world.clock.until(() => voters(world) === 'a b c d e', 'five voters');
  for (const name of ['a', 'd', 'b']) {
    world.close(name);
    world.clock.until(() => world.leader !== null && !voters(world).includes(name), `the end of ${name}`);
    // Let the other members learn that the demotion is committed.
    world.clock.pass(100);
  }
  expect(voters(world)).toBe('c e');
  const proposal = world.propose('e', { add: 5 });
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
});

test('V3 a new member becomes a voter even after more members than maxLearners have joined and left', () => {
  const world = new World(counter(), ['a'], { autopilot: defaultVoterPolicy, maxLearners: 2 });
  world.elect();
  const enter = (name: string): void => {
    world.join(name);
    world.member('a').admit(name as NodeId, 'learner');
    world.clock.until(() => voters(world) === `a ${name}`, 'its vote');
  };
  for (const name of ['b', 'c', 'd', 'e']) {
    enter(name);
    world.close(name);
    world.clock.until(() => voters(world) === 'a', 'its end');
  }
  enter('f');
  world.close('a');
  const proposal = world.propose('f', { add: 5 });
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
});

test('the autopilot is off unless it has a policy', () => {
  const world = new World(counter());
  const leader = world.elect();
  world.close(world.followers()[0] ?? '');
  world.clock.pass(60_000);
  expect(world.member(leader).configuration.voters).toHaveLength(3);
  expect(world.member(leader).status()).toMatchObject({ autopilot: null, votersToSpare: 0 });
});
