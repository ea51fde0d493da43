/** Tests the lifecycle of a small group: one tab creates it, another joins, and the state survives a reload. */
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

test('a single tab can write immediately, shares its state with a second tab, and keeps it across a reload', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  let atOnce: unknown;
  const first = await group.join({
    enter: async (page, { signaling: server }) => {
      // The creator is the leader as soon as `createGroup` resolves, without any other tab.
      atOnce = await page.evaluate(async (signaling) => {
        const created = await flotilla.createGroup({ ...options, signaling });
        const { phase, noLeader, member } = created.status();
        return { phase, noLeader, role: member.role };
      }, server);
    },
  });
  expect(atOnce).toEqual({ phase: 'running', noLeader: null, role: 'leader' });
  expect(await first.propose('alone')).toBe(1);

  const second = await group.join();
  await expect.poll(() => second.state()).toEqual(['alone']);
  expect(await second.propose('together')).toBe(2);
  await expect.poll(() => first.state()).toEqual(['alone', 'together']);

  await second.close();
  expect(await first.propose('alone again')).toBe(3);
  first.entry = {};
  await first.reload();
  expect(await first.state()).toEqual(['alone', 'together', 'alone again']);
  expect(await first.propose('and on')).toBe(4);
});

test('persistent storage is requested only once, on the first command @long', async ({ cluster, lists }) => {
  const { enter, ...tabs } = lists({ member: 'tab', hasServer: false });
  const group = await cluster({
    members: 1,
    isolation: 'none',
    ...tabs,
    enter: async (page, to) => {
      await page.evaluate(() => {
        const persist = navigator.storage.persist.bind(navigator.storage);
        navigator.storage.persist = () => {
          localStorage.setItem('asked', `${localStorage.getItem('asked') ?? ''}x`);
          return persist();
        };
      });
      await enter(page, to);
    },
  });
  const [first] = group.members;
  const asked = () => first.page.evaluate(() => localStorage.getItem('asked'));
  expect(await first.status()).toMatchObject({ copies: 1 });
  expect(await asked()).toBeNull();
  await first.propose('one');
  await first.propose('two');
  expect(await asked()).toBe('x');

  // A second tab uses the same disk, so it does not count as another copy.
  const second = await group.join();
  await expect.poll(async () => (await second.status()).member.members.length).toBe(2);
  expect(await second.status()).toMatchObject({ copies: 1 });
  await second.propose('three');
  expect(await asked()).toBe('x');
});
