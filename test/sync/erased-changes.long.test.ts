/** Kept changes are the group's data, so an erasure deletes them. */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { VirtualPages } from './virtual-page.ts';

const machine = defineMachine({
  name: 'notes',
  initial: [] as string[],
  may: 'editor',
  apply(notes: string[], note: string) {
    if (note.startsWith('bad')) throw new Error('a bad note');
    return { state: [...notes, note], result: null };
  },
});

test('an erasure deletes the earlier kept changes and says so, but leaves later ones', async () => {
  const cluster = await openCluster({ machine, members: 1, server: true });
  onTestFinished(() => cluster.close());
  const [member = expect.fail()] = cluster.members;
  const pageClock = new VirtualClock();
  const sync = trackerOf(
    member.group as SomeGroup,
    { describe: String, invert: String },
    new VirtualPages().open(pageClock),
  );
  async function shown(): Promise<string[]> {
    for (let i = 0; i < 5; i++) {
      await cluster.advance(1000);
      pageClock.pass(1000);
    }
    const [, ...notices] = sync.getSnapshot().notices;
    return notices.map(({ quote, text }) => quote ?? text);
  }

  await expect(member.propose('bad before')).rejects.toThrow('a bad note');
  expect(await shown()).toEqual(['bad before']);
  sync.submit('undone before');
  sync.undo();
  expect(sync.getSnapshot().canRedo).toBe(true);
  await shown();
  await cluster.server.run(async (flotilla) => {
    await using group = await flotilla.open({ name: 'test', machine });
    await group.users.erase('eve');
  });
  expect(await shown()).toEqual([expect.stringContaining('was erased')]);
  expect(sync.getSnapshot().canRedo).toBe(false);
  await expect(member.propose('bad after')).rejects.toThrow('a bad note');
  expect(await shown()).toContain('bad after');
});
