/** What a new browser writes and sends between opening an invite and its first state. */
import type { Page } from 'playwright/test';
import type * as library from '../src/index.ts';
import type { PageAddress } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

declare const flotilla: typeof library;

/** Opens a counter, and returns its synced writes and signaling messages in order. */
const open = (page: Page, address: PageAddress): Promise<string[]> =>
  page.evaluate(async ({ signaling, invite }) => {
    const events: string[] = [];
    const begin = Reflect.get<IDBDatabase, 'transaction'>(IDBDatabase.prototype, 'transaction');
    IDBDatabase.prototype.transaction = function (tables, mode, options) {
      const transaction = begin.call(this, tables, mode, options);
      const isSynced = mode === 'readwrite' && transaction.durability === 'strict';
      if (isSynced) events.push('write');
      return transaction;
    };
    const send = Reflect.get<WebSocket, 'send'>(WebSocket.prototype, 'send');
    WebSocket.prototype.send = function (data) {
      events.push('send');
      send.call(this, data);
    };
    const machine = flotilla.defineMachine({
      name: 'counter',
      initial: 0,
      apply: (count) => ({ state: count + 1, result: null }),
    });
    const options = { machine, iceServers: [] };
    const group = await (invite === null
      ? flotilla.createGroup({ ...options, signaling })
      : flotilla.joinGroup({ ...options, invite }));
    if (invite === null) await group.propose(null);
    if (group.state !== 1) throw new Error('the group has opened without its state');
    return [...events];
  }, address);

test('I1 a first visit takes three synced writes before its first message', async ({ cluster, harness }) => {
  let events: string[] = [];
  const group = await cluster({
    members: 2,
    url: `${harness}library.html?%7B%7D`,
    enter: async (page, address) => {
      events = await open(page, address);
    },
  });
  await group.join();
  // The host's key, the member, and the claim of its store.
  expect(events.indexOf('send')).toBe(3);
  // How the log, the admission and the peers' watermarks (I2) are batched depends on timing.
  expect(events.filter((event) => event === 'write').length).toBeLessThanOrEqual(10);
});
