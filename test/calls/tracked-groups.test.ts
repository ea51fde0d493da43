/** `trackSync` together with the calls that open and list a page's groups. */
import { openPage } from './page.ts';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { createGroup, defineMachine, listGroups, trackSync } from '../../src/index.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

beforeEach(() => {
  openPage();
  vi.stubGlobal('window', new EventTarget());
  vi.stubGlobal('history', { state: null });
  Object.assign(document, { querySelectorAll: () => [] });
  resetIndexedDb();
});
afterEach(() => {
  vi.restoreAllMocks();
});

const machine = defineMachine({
  name: 'seat',
  initial: '',
  apply(holder: string, name: string) {
    if (holder !== '') throw new Error('The seat is taken.');
    return { state: name, result: null };
  },
});

async function create(options: { readonly outbox?: boolean }) {
  const group = await createGroup({ machine, ...options });
  onTestFinished(() => group.close());
  return group;
}

test('`listGroups` counts kept changes only with `countKept`, and never results', async () => {
  const group = await create({ outbox: true });
  const sync = trackSync(group, { onResult: () => 'You have the seat.' });
  await Promise.allSettled(['Ann', 'Ben', 'Cy'].map((name) => group.propose(name)));
  await expect.poll(() => sync.getSnapshot().notices.filter(({ actions }) => actions.length > 0)).toHaveLength(3);
  await expect.poll(() => listGroups()).toMatchObject([{ waiting: 0 }]);
  expect(await listGroups({ countKept: true })).toMatchObject([{ waiting: 2 }]);
});

test('an immediate refusal quotes the change, unless `describe` cannot read it', async () => {
  const sync = trackSync(await create({ outbox: true }), { describe: (name) => name.trim() });
  const reported = () => sync.getSnapshot().notices.find(({ kind }) => kind === 'error');
  await sync.submit('Ann').proposed;
  sync.submit('Ben');
  expect(reported()).toMatchObject({ quote: 'Ben', text: 'The seat is taken.' });
  sync.submit(7 as unknown as string);
  expect(reported()).not.toHaveProperty('quote');
});
