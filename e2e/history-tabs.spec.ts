/** Tests that real tabs keep one history in IndexedDB, whichever release and options the primary tab has. */
import type { Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const notes: Group<string[], string, null>;

/** Opens the stored group, or creates one. */
const open = (page: Page, history: boolean): Promise<void> =>
  page.evaluate(async (hasHistory) => {
    const machine = flotilla.defineMachine({
      name: 'notes',
      initial: [] as string[],
      apply: (state, note: string) => ({ state: note === 'delete all' ? [] : [...state, note], result: null }),
    });
    const options = { machine, iceServers: [], ...(hasHistory && { history: true }) };
    const [stored] = await flotilla.listGroups();
    const group = await (stored ? flotilla.openGroup({ ...options, id: stored.id }) : flotilla.createGroup(options));
    Object.assign(globalThis, { notes: group });
  }, history);

const propose = (page: Page, note: string): Promise<null> => page.evaluate((text) => notes.propose(text), note);

/** Reads the kept states, oldest first. */
const textsOf = (page: Page): Promise<string[]> =>
  page.evaluate(async () => {
    const entries = await notes.history.list();
    const states = await Promise.all(entries.map((entry) => notes.history.read(entry)));
    return states.map(String).reverse();
  });

/** Counts the stored states without `list`, which would store one. */
const countStates = (page: Page): Promise<number> =>
  page.evaluate(async () => {
    const resultOf = <Value>(request: IDBRequest<Value>): Promise<Value> =>
      new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await resultOf(indexedDB.open('flotilla-stores'));
    const keys = await resultOf(database.transaction('chunks').objectStore('chunks').getAllKeys());
    database.close();
    return keys.filter((key) => Array.isArray(key) && key[1] === 'history').length;
  });

for (const [what, name, history] of [
  ['without the option', 'library', false],
  ['of the previous release', 'released-b11e9923', false],
  ['of the previous release with the option', 'released-b11e9923', true],
] as const) {
  test(`K22 two tabs keep one history beside a primary tab ${what} @long`, async ({ browserContext, harness }) => {
    async function openTab(pageName: string, hasHistory: boolean): Promise<Page> {
      const page = await browserContext.newPage();
      await page.goto(`${harness}${pageName}.html?${JSON.stringify({ isShared: name !== 'library' })}`);
      await open(page, hasHistory);
      return page;
    }
    const primary = await openTab(name, history);
    const second = await openTab('library', true);
    const third = await openTab('library', true);
    for (const [i, note] of ['milk', 'eggs', 'delete all'].entries()) {
      await propose(second, note);
      await expect.poll(() => countStates(third)).toBe(i + 1);
    }
    for (const page of [second, third]) await expect.poll(() => textsOf(page)).toEqual(['milk', 'milk,eggs', '']);

    await second.close();
    await propose(primary, 'tea');
    await expect.poll(() => textsOf(third)).toEqual(['milk', 'milk,eggs', '', 'tea']);
    await primary.close();
    await propose(third, 'rice');
    await expect.poll(() => textsOf(third)).toEqual(['milk', 'milk,eggs', '', 'tea', 'tea,rice']);
    await third.evaluate(() => notes.history.clear());
    expect(await textsOf(third)).toEqual(['tea,rice']);
  });
}
