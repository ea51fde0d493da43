/** The history code of the previous release beside today's. */
import { expect, test } from 'vitest';
import { openTabs, type TabCode, today, withoutOption } from '../features/history/browser-tabs.ts';
import { type Page, statesOf } from '../features/history/notes.ts';
import { previous } from './archives.ts';
import { importChunks } from './released-package.ts';

const { createHistory: released } = await importChunks<{ createHistory: TabCode }>(previous, 'history-feature');

const textsOf = async ({ group }: Page): Promise<string[]> => (await statesOf(group)).map(String);

test.each([0, 1])('K22 both releases have each state once if the writes of tab %i are slow', async (slowTab) => {
  const { cluster, a, b, disk, edit } = await openTabs([released, today]);
  disk.beforeState = (tab) => (tab === slowTab ? cluster.advance(50) : undefined);
  await edit(a, 'a', 'b', [], 'c');
  await cluster.advance(3000);
  expect(await disk.records()).toHaveLength(4);
  for (const page of [a, b]) expect(await textsOf(page)).toEqual(['a', 'a,b', '', 'c']);
  expect((await a.group.history.list()).map(({ isBeforeLoss }) => isBeforeLoss)).toEqual([false, false, true, false]);
  await a.close();
  await edit(b, 'd');
  expect(await textsOf(b)).toEqual(['a', 'a,b', '', 'c', 'c,d']);
});

test('K22 simultaneous writes of both releases leave 50 states', async () => {
  const { cluster, a, b, disk } = await openTabs([released, today]);
  for (let i = 0; i < 55; i++) {
    await b.propose('a');
    await Promise.all([a, b].map(({ group }) => group.history.list()));
    expect((await disk.records()).length).toBeLessThanOrEqual(51);
  }
  await cluster.advance(3000);
  expect(await disk.records()).toHaveLength(50);
  expect(new Set(await textsOf(a)).size).toBe(50);
});

test('K22 a tab that was frozen repeats none of the states of the previous release', async () => {
  const { cluster, a, b, edit } = await openTabs([released, today]);
  await edit(a, 'a');
  const frozen = await b.freeze();
  await edit(a, 'b', [], 'c');
  await frozen.undo();
  await cluster.advance(5000);
  expect(await textsOf(b)).toEqual(['a', 'a,b', '', 'c']);
});

test('K22 a tab of the previous release continues the history when it takes over', async () => {
  const { a, b, edit } = await openTabs([today, released]);
  await edit(a, 'a', 'b');
  await a.close();
  await edit(b, 'c');
  expect(await textsOf(b)).toEqual(['a', 'a,b', 'a,b,c']);
});

/** The `clear` of 0.9.0 has stored its time, but no position in the log. */
const clearsWithoutPosition: TabCode = (context, generation) => {
  const { history, ...feature } = withoutOption(context, generation);
  const { database, clock } = context.platform;
  const store = typeof database.history === 'function' ? database.history(context.record.group) : expect.fail();
  return { ...feature, history: { ...history, clear: () => store.clear(clock.wallTime()) } };
};

test.each([
  ['the previous release', released],
  ['0.9.0', clearsWithoutPosition],
])('K23 a tab that lags writes no state back after a `clear` of %s', async (_, code) => {
  const { cluster, a, b, c, edit } = await openTabs([withoutOption, code, today]);
  await a.propose('secret');
  await cluster.advance(100);
  const frozen = await c.freeze();
  await edit(a, 'another secret', ['x']);
  await b.group.history.clear();
  await frozen.undo();
  await cluster.advance(5000);
  expect(await textsOf(c)).toEqual(['x']);
});
