/** From whom a server, which has no state of its own, asks for a snapshot. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { World } from '../world.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state: number, _: null) => ({ state: state + 1, result: null }),
});

test('C44 a server prefers its backend to a voter, for as long as that backend is open', () => {
  const world = new World(counter, ['S.1', 'A.1']);
  world.code.set('S.1', statelessMachine as unknown as typeof counter);
  world.close('S.1');
  world.reopen('S.1');
  world.elect();
  const server = world.member('S.1');
  const sources = (): readonly NodeId[] => server.components.peerServices.snapshotSources(0);
  expect(sources()).toEqual(['A.1']);
  server.peerConnected('S.2' as NodeId, counter.version);
  expect(sources()).toEqual(['S.2']);
  server.peerDisconnected('S.2' as NodeId);
  expect(sources()).toEqual(['A.1']);
});
