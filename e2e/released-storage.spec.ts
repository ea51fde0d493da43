/** The current build reads what a page of release 0.5.0 or later has left in Web Storage and IndexedDB. */
import type { Page } from 'playwright/test';
import type { GroupId } from '../src/index.ts';
import { releasesSince } from '../test/released/archives.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';
import { resumeScene } from './recorded-storage.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const today = 'library.html?{}';

const open = (page: Page): Promise<string> => page.evaluate(async () => (await flotilla.openInApp(options)).id);

async function besides(page: Page): Promise<Page> {
  const tab = await page.context().newPage();
  await tab.goto(page.url());
  return tab;
}

for (const release of releasesSince('29316d1d')) {
  test(`openInApp finds the group of a tab, and the last group, of ${release} @long`, async ({ page, harness }) => {
    // Without the keys, a third and most recent group would be chosen.
    const { own, last } = await resumeScene(page, harness + today, release, 'opened');
    expect(await open(await besides(page))).toBe(last);
    expect(await open(page)).toBe(own);
  });

  test(`an invite that ${release} has captured is still pending @long`, async ({ page, harness }) => {
    const { invited } = await resumeScene(page, harness + today, release, 'captured');
    expect(await page.evaluate(() => flotilla.captureInvite())).toMatchObject({ group: invited });
    expect(await open(page)).toBe(invited);
  });

  test(`a join that was declined on ${release} is not resumed @long`, async ({ page, harness }) => {
    await resumeScene(page, harness + today, release, 'declined');
    await expect(open(page)).rejects.toThrow('neither the group nor an invite');
  });

  test(`openFromUrl reopens the group of ${release} after a reload without the invite @long`, async ({
    page,
    harness,
  }) => {
    const { own } = await resumeScene(page, harness + today, release, 'fromUrl');
    expect(await page.evaluate(async () => (await flotilla.openFromUrl(options)).id)).toBe(own);
  });

  for (const [machine, initial] of [
    ['the same', 0],
    ['an edited', 10],
  ] as const) {
    test(`a digest of ${release} in IndexedDB is compared with ${machine} machine @long`, async ({ page, harness }) => {
      await resumeScene(page, harness + today, release, 'digest');
      const replayed = await page.evaluate(async (start) => {
        const apply = (sum: number, add: number) => ({ state: sum + add, result: null });
        const group = await flotilla.openInApp({
          machine: flotilla.defineMachine({ name: 'sum', initial: start, apply }),
        });
        await group.propose(1);
        return { state: group.state, differs: group.status().member.replayDifference !== undefined };
      }, initial);
      expect(replayed).toEqual({ state: initial + 2, differs: initial !== 0 });
    });
  }
}

/** Returns the group that a tab opens once its clock has skipped some hours. */
async function chosenAfter(hours: number, tab: Page): Promise<string> {
  await tab.evaluate(`{ const { now } = Date; Date.now = () => now() + ${hours * 3_600_000}; }`);
  return tab.evaluate(async () => (await flotilla.openInApp({ ...options, immediate: true })).id);
}

async function visitAfter(hours: number, page: Page): Promise<string> {
  await using tab = await besides(page);
  return await chosenAfter(hours, tab);
}

test('a join attempt of fece9267 keeps its start time and its tab @long', async ({ page, harness }) => {
  // The join has begun five hours after the invite was captured. Only its tab's mark keeps it alive.
  const { own, invited } = await resumeScene(page, harness + today, 'fece9267', 'joining');
  expect(await visitAfter(5.5, page)).toBe(own);
  expect(await chosenAfter(5.5, page)).toBe(invited);
  expect(await visitAfter(5.5, page)).toBe(invited);
  expect(await visitAfter(6.5, page)).toBe(own);
});

test('a join attempt of fece9267 keeps its renewal @long', async ({ page, harness }) => {
  const { invited } = await resumeScene(page, harness + today, 'fece9267', 'renewed');
  expect(await visitAfter(6.5, page)).toBe(invited);
});

test('the group time that b5a8a54a saved at an unload continues @long', async ({ page, harness }) => {
  // Ten minutes have passed just before the unload, so only `localStorage` has them.
  const { own } = await resumeScene(page, harness + today, 'b5a8a54a', 'unloaded');
  const elapsedMs = await page.evaluate(async (id) => {
    const machine = flotilla.defineMachine({
      name: 'stopwatch',
      initial: 0,
      apply: (last: number, _: null, { time }) => ({ state: time, result: time - last }),
    });
    return (await flotilla.openGroup({ machine, id })).propose(null);
  }, own as GroupId);
  expect(elapsedMs).toBeGreaterThan(590_000);
});
