/** The baseline of `npm run bench -- application opening`: the same cards in Yjs, stored by y-indexeddb. */
import { IndexeddbPersistence, storeState } from 'y-indexeddb';
import { Doc } from 'yjs';
import type { OpeningBench } from './page.ts';

async function load(id: string): Promise<IndexeddbPersistence> {
  const stored = new IndexeddbPersistence(id, new Doc());
  await stored.whenSynced;
  return stored;
}

const bench: OpeningBench = {
  async store(cards) {
    const stored = await load(crypto.randomUUID());
    // Importing `cardOf` would add Flotilla and Zod to this page.
    for (let i = 0; i < cards; i++) stored.doc.getArray('cards').push([{ id: crypto.randomUUID(), text: `Card ${i}` }]);
    await storeState(stored);
    await stored.destroy();
    return stored.name;
  },
  open: async (id) => (await load(id)).doc.getArray('cards').toArray().length,
};

Object.assign(globalThis, { bench });
