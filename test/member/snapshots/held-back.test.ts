/** A log-only member retains the log that a change feed needs. */
import { expect, test, vi } from 'vitest';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { list } from '../../host/tabs.ts';
import { World } from '../world.ts';

test('retains the log for a feed that starts while a snapshot is being written, until the next snapshot', () => {
  const isHeldBack = vi.fn(() => false);
  const snapshots = { entries: 1e9, bytes: 1e9, isHeldBack };
  const world = new World(list, ['a', 'b', 'c'], { snapshots, raft: { trailingEntries: 0 } });
  world.code.set('a', statelessMachine as unknown as typeof list);
  world.close('a');
  world.reopen('a');
  world.elect();
  const { driver, raft, snapshots: own } = world.member('a').components;
  const adopt = vi.spyOn(raft, 'snapshotTaken');
  const startWriting = (): void => {
    const proposal = world.propose('b', 'item');
    world.clock.until(() => proposal.outcome?.kind === 'applied', 'the outcome');
    adopt.mockClear();
    world.clock.until(() => {
      driver.guard(() => own.take());
      return adopt.mock.calls.length > 0;
    }, 'a copied snapshot');
  };

  startWriting();
  expect(raft.snapshot).toBeNull();
  isHeldBack.mockReturnValue(true);
  world.clock.until(() => raft.snapshot !== null, 'the write');
  expect(raft.startIndex).toBe(0);

  isHeldBack.mockReturnValue(false);
  startWriting();
  world.clock.until(() => raft.startIndex > 0, 'the compaction');
});
