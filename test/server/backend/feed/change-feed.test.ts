import { expect, test } from 'vitest';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import { count, counter, name, openPage, Table } from './feed-fixture.ts';
import { mount, polling } from '../../mounted.ts';

test('yields each applied command once with its cursor, and ends when the server closes', async () => {
  const server = await mount();
  const page = await openPage(server);
  const table = new Table();
  await page.propose('one');
  await expect(page.propose('bad')).rejects.toMatchObject({ code: 'REJECTED' });
  await page.propose('two');
  await table.consume(server, 1);
  const consumed = table.consume(server, Infinity);
  await table.until(2);
  await page.propose('three');
  await table.until(3);
  const foreign = table.cursor?.replace(page.id, 'A'.repeat(22)) ?? null;
  await expect(table.consume(server, 4, { after: foreign })).rejects.toThrow('is a cursor of group AAA');
  // The same index and term with another command, as after a store was rolled back.
  const replaced = table.cursor?.replace(/\d+$/, '1') ?? null;
  await expect(table.consume(server, 4, { after: replaced })).rejects.toMatchObject({ code: 'RECOVERED' });
  const waiting = server.flotilla.changes({ name, machine: counter, feed: 'other', after: table.cursor });
  const [next] = await Promise.all([waiting.next(), waiting.return?.()]);
  expect(next.done).toBe(true);
  await server.flotilla.close();
  await consumed;
});

test('validates its options', async () => {
  const { flotilla } = await mount();
  const valid = { name, machine: counter, feed: 'sql', after: null };
  for (const wrong of [{ after: undefined }, { after: '17' }, { feed: '' }, { machine: {} }, { from: 1 }]) {
    expect(() => flotilla.changes({ ...valid, ...wrong } as typeof valid)).toThrow(Object.keys(wrong)[0]);
  }
  await expect(mount({ maxFeedBytes: 60, maxGroupBytes: 100 })).rejects.toThrow('maxFeedBytes');
});

test('creates its group like open, and ends with it', async () => {
  const server = await mount();
  const { flotilla } = server;
  const table = new Table();
  await expect(table.consume(server, 1, { create: false })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  const consumed = table.consume(server, Infinity).catch((error: unknown) => error);
  await expect.poll(() => flotilla.groups(), polling).toHaveLength(1);
  await (await flotilla.open({ name, machine: counter })).propose('one');
  await table.until(1);
  const other = defineMachine({ name: 'other', initial: 0, apply: count });
  await expect(table.consume(server, 1, { machine: other })).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  await flotilla.delete({ name });
  expect(await consumed).toMatchObject({ code: 'NO_SUCH_GROUP' });
  await expect(table.consume(server, 2)).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  expect(await flotilla.removeFeed({ name, feed: 'sql' })).toBe(false);
});
