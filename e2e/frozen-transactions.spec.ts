/**
 * Tests that a page frozen in the middle of a transaction on the shared IndexedDB database does not block other tabs.
 */
import { expect, type TabMember, test } from '../toolkit/playwright/index.ts';
import { append } from './registers.ts';

/**
 * Arranges for the debugger to pause the page at the first successful request of its next read-write transaction.
 * @returns `stopped`, which resolves when the page has paused, and `goOn`, which resumes the page
 */
async function stopInTransaction({ page }: Pick<TabMember<never, never, never>, 'page'>): Promise<{
  readonly stopped: Promise<unknown>;
  readonly goOn: () => Promise<void>;
}> {
  const session = await page.context().newCDPSession(page);
  await session.send('Debugger.enable');
  const stopped = new Promise((resolve) => session.once('Debugger.paused', resolve));
  await page.evaluate(() => {
    const begin = Reflect.get<IDBDatabase, 'transaction'>(IDBDatabase.prototype, 'transaction');
    IDBDatabase.prototype.transaction = function (tables, mode, options) {
      const transaction = begin.call(this, tables, mode, options);
      const stop = (): void => {
        // eslint-disable-next-line no-debugger
        debugger;
      };
      if (mode === 'readwrite') transaction.addEventListener('success', stop, { capture: true, once: true });
      return transaction;
    };
  });
  return {
    stopped,
    goOn: async () => {
      await session.send('Debugger.disable');
    },
  };
}

test('a tab that freezes in a transaction while taking over the store does not block other tabs @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2, isolation: 'none' });
  const [a, b] = group.members;
  // The tab that has waited longest for the lock, `b`, becomes the next primary tab.
  const c = await group.join();
  await a.propose(append(1));
  const { stopped, goOn } = await stopInTransaction(b);
  await a.close();
  await stopped;
  expect(await c.propose(append(2))).toEqual([1, 2]);
  await goOn();
  expect(await b.propose(append(3))).toEqual([1, 2, 3]);
});

test('a tab that freezes in a transaction while renaming the group does not block other tabs @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2, isolation: 'none' });
  const [a, b] = group.members;
  await a.propose(append(1));
  const { stopped, goOn } = await stopInTransaction(a);
  const renamed = a.evaluate((opened) => opened.rename('Shopping'));
  await stopped;
  expect(await b.propose(append(2))).toEqual([1, 2]);
  await goOn();
  await renamed;
  expect(await a.propose(append(3))).toEqual([1, 2, 3]);
});
