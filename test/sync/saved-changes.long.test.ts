/** A change that the group has saved stays saved on its author's screen. */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine, trackSync } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, item: string) => ({ state: [...state, item], result: `added ${item}` }),
});

test.each([
  ['the only tab', 1],
  ['a secondary tab', 2],
])('D21 an offline page has a change that was saved in %s just before a crash', async (_, count) => {
  const cluster = await openCluster({ machine: list, members: 3 * count, tabs: count });
  onTestFinished(() => cluster.close());
  const tabs = cluster.members.slice(2 * count);
  const tab = tabs.at(-1) ?? expect.fail();
  for (const afterMs of [0, 50, 120, 250, 500]) {
    await cluster.advance(20_000);
    const item = `after ${afterMs} ms`;
    await cluster.wait(trackSync(tab.group).submit(item).proposed ?? expect.fail());
    await cluster.advance(afterMs);
    await Promise.all(tabs.map((one) => one.crash()));
    await cluster.partition(cluster.members.slice(0, 2 * count), tabs);
    for (const one of tabs) await one.reopen();
    expect(tabs[0]?.group.optimistic.filter((one) => one === item)).toEqual([item]);
    await cluster.heal();
  }
});

test("K24 a change whose result a newcomer's snapshot lacks is saved, and is not offered again", async () => {
  const cluster = await openCluster({ machine: list, members: 2 });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail(), ben = ann] = cluster.members;
  await ann.propose('tea');
  await cluster.advance(5000);
  const cut = await cluster.cut(ann, ben);
  trackSync(ben.group).submit('milk');
  await cluster.advance(100);
  await ben.close();
  await cut.undo();
  await cluster.advance(10_000);
  const cy = await cluster.join();
  await cluster.advance(10_000);
  await ann.close();
  await cluster.advance(10_000);
  await ben.reopen();
  const sync = trackSync(ben.group);
  const [restored = expect.fail()] = ben.group.restored;
  await expect(cluster.wait(restored.settled)).rejects.toMatchObject({ userMessage: 'Your change was saved.' });
  await cluster.advance(10_000);
  expect([sync.getSnapshot().state, cy.group.state]).toEqual(['saved', ['tea', 'milk']]);
});
