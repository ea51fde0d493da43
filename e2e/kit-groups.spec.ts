/** Tests how the `cluster` fixture finds the group under test in a page, and how long it waits for a page. */
import type { Frame } from 'playwright/test';
import type { Enter, PageAddress } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

/** Creates or joins the shared group, and returns its id. */
const openList = (frame: Frame, to: PageAddress): Promise<string> =>
  frame.evaluate(async ({ invite, signaling }) => {
    const opening =
      invite === null ? flotilla.createGroup({ ...options, signaling }) : flotilla.joinGroup({ ...options, invite });
    return (await opening).id;
  }, to);

/** Creates a group that only this browser uses. */
const openPrivate = (frame: Frame, name?: string): Promise<void> =>
  frame.evaluate(async (given) => {
    const other = flotilla.defineMachine({
      name: given ?? 'unused',
      initial: 0,
      apply: (state) => ({ state, result: null }),
    });
    await (given === undefined ? flotilla.createGroup(options) : flotilla.createGroup({ machine: other }));
  }, name);

const layouts: Readonly<Record<string, { readonly enter: Enter; readonly group?: object }>> = {
  'opens it before another one': {
    enter: async (page, to) => {
      await openList(page.mainFrame(), to);
      await openPrivate(page.mainFrame());
    },
  },
  'opens it after one of another machine': {
    enter: async (page, to) => {
      await openPrivate(page.mainFrame(), 'settings');
      await openList(page.mainFrame(), to);
    },
  },
  'opens it after one of the same machine': {
    group: { index: 1 },
    enter: async (page, to) => {
      await openPrivate(page.mainFrame());
      await openList(page.mainFrame(), to);
    },
  },
  'opens it in a frame': {
    group: { frame: 'board' },
    enter: async (page, to) => {
      await openPrivate(page.mainFrame());
      await page.evaluate(async () => {
        const frame = Object.assign(document.createElement('iframe'), { name: 'board', src: location.href });
        await new Promise((resolve) => document.body.appendChild(frame).addEventListener('load', resolve));
      });
      await openList(page.frame('board') ?? page.mainFrame(), to);
    },
  },
};

for (const [layout, given] of Object.entries(layouts)) {
  test(`calls and faults reach the shared group of a page that ${layout} @long`, async ({ cluster, lists }) => {
    const group = await cluster({ ...lists(), members: 2, ...given });
    const [a, b] = group.members;
    await a.propose('milk');
    expect(await b.read()).toEqual(['milk']);
    expect(await b.evaluate(({ state }) => state)).toEqual(['milk']);
    await (await b.freeze()).undo();
    await group.isolate(b);
    await expect(b.read({ timeoutMs: 1000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  });
}

test('a timeout names the step of opening that has not finished @long', async ({ cluster, lists }) => {
  const group = await cluster({ ...lists(), members: 1, group: { machine: lists().machine.name } });
  group.timeoutMs = 5000;
  await expect(group.join({ enter: () => new Promise(() => undefined) })).rejects.toThrow(
    'timed out after 5000 ms waiting until `enter` has finished for b',
  );
  await expect(group.join({ enter: (page) => openPrivate(page.mainFrame(), 'settings') })).rejects.toThrow(
    /waiting until c has opened the group {"machine":.*\n\nThe page has opened groups of these machines: "settings"/,
  );
});

test('matchers and calls time out on a page that is frozen or hung @long', async ({ cluster, lists }) => {
  const group = await cluster({ ...lists(), members: 1 });
  const [a] = group.members;
  const { timeoutMs } = group;
  const frozen = await a.freeze();
  group.timeoutMs = 100;
  await expect(a.propose('milk')).rejects.toThrow('waiting until a is no longer frozen');
  group.timeoutMs = timeoutMs;
  await frozen.undo();

  const session = await a.page.context().newCDPSession(a.page);
  await session.send('Debugger.enable');
  await Promise.all([
    new Promise((resolve) => session.once('Debugger.paused', resolve)),
    session.send('Debugger.pause'),
  ]);
  await expect(expect(group).toAgree({ timeout: 200 })).rejects.toThrow('timed out after 200 ms');
  await expect(expect(group).toHaveOneLeader({ timeout: 300 })).rejects.toThrow('timed out after 300 ms');
  group.timeoutMs = 100;
  await expect(a.propose('milk')).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
});
