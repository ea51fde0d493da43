/** A removed member keeps running while the group may need it, and no longer (M20). */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { World } from '../world.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state, step: number) => ({ state: state + step, result: state + step }),
});

test.each([
  ['a learner', true],
  ['unknown to it', false],
])('M20 a removed member may stop when its last voter is replaced by a member that was %s', (_, isKnown) => {
  const world = new World(counter, ['a', 'b']);
  const leader = world.elect();
  const [removed = ''] = world.followers();
  const change = (kind: 'remove' | 'add-learner' | 'add-voter', name: string): void => {
    world.clock.pass(2_000);
    expect(world.member(leader).proposeMembership([{ kind, id: name as NodeId }]).accepted).toBe(true);
    world.clock.pass(2_000);
  };
  world.join('c');
  if (isKnown) change('add-learner', 'c');
  // The only remaining voter never confirms that it has persisted the removal.
  world.loses = ({ kind, from, to }) => kind === 'Report' && from === leader && to === removed;
  change('remove', removed);
  if (!isKnown) change('add-learner', 'c');
  expect(world.member(removed).exclusion).toBe('removed');
  expect(world.member(removed).mayShutDown).toBe(false);

  const process = world.process(removed);
  let wasNotified = false;
  process.changed = () => (wasNotified ||= process.member.mayShutDown);
  change('add-voter', 'c');
  change('remove', leader);
  expect(world.member('c').configuration.voters).toEqual(['c']);
  expect(wasNotified).toBe(true);
});
