/** The history code of 0.9.0, which writes as the primary tab and knows of no other writer, beside today's. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { openTabs, type TabCode, today, withoutOption } from '../features/history/browser-tabs.ts';
import { type Page, statesOf } from '../features/history/notes.ts';
import { unpackModules } from './released-package.ts';

const chunk = pathToFileURL(join(unpackModules('0f70c17e'), '../chunks/history-feature.js'));
const { createHistory: released } = (await import(chunk.href)) as { createHistory: TabCode };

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

test('K22 a tab that was frozen repeats none of the states of 0.9.0', async () => {
  const { cluster, a, b, edit } = await openTabs([released, today]);
  await edit(a, 'a');
  const frozen = await b.freeze();
  await edit(a, 'b', [], 'c');
  await frozen.undo();
  await cluster.advance(5000);
  expect(await textsOf(b)).toEqual(['a', 'a,b', '', 'c']);
});

test('K22 a tab of 0.9.0 continues the history when it takes over', async () => {
  const { a, b, edit } = await openTabs([today, released]);
  await edit(a, 'a', 'b');
  await a.close();
  await edit(b, 'c');
  expect(await textsOf(b)).toEqual(['a', 'a,b', 'a,b,c']);
});

test('K23 a tab that lags writes no state back after a `clear` of 0.9.0', async () => {
  const { cluster, a, b, c, edit } = await openTabs([withoutOption, released, today]);
  await a.propose('secret');
  await cluster.advance(100);
  const frozen = await c.freeze();
  await edit(a, 'another secret', ['x']);
  await b.group.history.clear();
  await frozen.undo();
  await cluster.advance(5000);
  expect(await textsOf(c)).toEqual(['x']);
});
