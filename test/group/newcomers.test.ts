/** What the calls that open a group wait for. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups } from './groups.ts';

const adding = (step: number) =>
  defineMachine({ name: 'sum', initial: 0, apply: (sum: number, _: null) => ({ state: sum + step, result: null }) });

test('opening a group completes for a new member that diverges before its first read is answered', async () => {
  const world = new Groups(adding(1));
  const {
    leader,
    followers: [name = ''],
  } = world.gather();
  world.close(name);
  await world.value(world.group(leader).propose(null));
  world.code.set(name, adding(2));
  world.hasState = false;
  world.loses = ({ kind }) => kind === 'ReadIndexResponse';
  const newcomer = world.reopen(name);
  await world.value(newcomer.control.whenLoaded(() => undefined));
  expect(newcomer.status().member.halted).toMatchObject({ code: 'DIVERGED' });
});
