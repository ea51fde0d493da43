/** Performs the landing page's story, and compares what the page shows with the real status of its members. */
import type { Frame, FrameLocator, Locator, Page } from 'playwright/test';
import type { Boats, Move } from '../demo/live-example/view.ts';
import type { Group } from '../src/group/group.ts';
import { expect, test } from './fixtures.ts';

declare const group: Group<Boats, Move, string>;

export const names = ['A', 'B', 'C'] as const;

export const frameOf = (page: Page, name: string): FrameLocator => page.frameLocator(`iframe[data-name="${name}"]`);

const frameNamed = (page: Page, name: string): Frame | undefined =>
  page.frames().find((frame) => frame.name() === `member ${name}` && !frame.isDetached());

interface View {
  readonly role: string;
  readonly term: number;
  /** The label of each boat in the log. */
  readonly log: readonly string[];
  /** The places that have a boat. */
  readonly places: readonly string[];
}

async function realView(page: Page, name: string): Promise<View | undefined> {
  return frameNamed(page, name)?.evaluate(() => {
    const { role, term } = group.status().member;
    const log = group.log(60).flatMap(({ index, term, committed, command }, i, all) => {
      if (command === null || all.findIndex((entry) => entry.command?.boat === command.boat) < i) return [];
      const outcome = group.state[command.place] === command.boat ? 'committed' : 'refused';
      return `Boat ${command.place}, ${committed ? outcome : 'not known to be committed'}: entry ${index} of term ${term}`;
    });
    return { role, term, log: log.slice(-7), places: Object.keys(group.state) };
  });
}

const seaOf = (page: Page, name: string): Locator => page.locator(`.sea[data-name="${name}"]`);

function shownView(page: Page, name: string): Promise<View> {
  return seaOf(page, name).evaluate((sea) => {
    const texts = (selector: string, root: ParentNode | null = sea): string[] =>
      [...(root?.querySelectorAll(selector) ?? [])].map(({ textContent }) => textContent);
    return {
      role: texts('.role').join().toLowerCase(),
      term: Number(texts('.term').join().replace('term ', '')),
      log: texts('.boat-log .for-readers'),
      places: texts('[data-state="committed"] text', sea.querySelector('iframe')?.contentDocument ?? null),
    };
  });
}

/** Waits until the page shows each of these members as it really is, and returns what it shows. */
export async function expectTruth(page: Page, shown: readonly string[] = names): Promise<Map<string, View>> {
  const views = new Map<string, View>();
  await expect(async () => {
    for (const name of shown) {
      views.set(name, await shownView(page, name));
      expect(views.get(name), name).toEqual(await realView(page, name));
    }
  }).toPass({ timeout: 60_000 });
  return views;
}

/** Expects these counts of boats, and as many elections as the members' committed logs have changes of term. */
export async function expectScore(page: Page, acknowledged: number, lost = 0): Promise<void> {
  await expect(async () => {
    const logs = await Promise.all(names.map(async (name) => frameNamed(page, name)?.evaluate(() => group.log(60))));
    const entries = logs.flatMap((log) => log ?? []).filter(({ committed, term }) => committed && term > 0);
    const elections = new Set(entries.map(({ term }) => term)).size - 1;
    expect((await page.locator('#score dd').allTextContents()).map(Number)).toEqual([elections, acknowledged, lost]);
  }).toPass({ timeout: 60_000 });
}

/** Removes a boat from the replicated state, which no click can do. */
export async function sinkBoat(page: Page, place: number): Promise<void> {
  await frameNamed(page, 'A')?.evaluate((at) => group.propose({ place: at, boat: group.state[at] ?? '' }), place);
}

export function leaderIn(views: ReadonlyMap<string, View>): { readonly name: string; readonly term: number } {
  const [name = '', view] = [...views].find(([, { role }]) => role === 'leader') ?? [];
  return { name, term: view?.term ?? 0 };
}

export const memberIds = (page: Page): Promise<(string | undefined)[]> =>
  Promise.all(names.map(async (name) => frameNamed(page, name)?.evaluate(() => group.memberId)));

export async function expectBoats(page: Page, count: number, shown: readonly string[] = names): Promise<void> {
  for (const name of shown) await expect(frameOf(page, name).getByRole('button', { name: /boat$/ })).toHaveCount(count);
}

async function openGuestTab(page: Page): Promise<Page> {
  const opened = page.context().waitForEvent('page');
  await page.getByRole('button', { name: 'Add a tab' }).click();
  return opened;
}

export async function performStory(page: Page, transport: string): Promise<void> {
  const story = page.locator('#story');
  const follow = (name: string): Promise<void> => page.locator('.prompt').getByRole('button', { name }).click();
  await expect(story).toContainText('Each sea is a real Raft member');
  await expectScore(page, 0);
  await expect(page.locator('.ring, .boat-legend li, .boat-log li')).toHaveCount(0);

  await test.step('the ring and the events appear on request', async () => {
    await page.getByRole('button', { name: 'Show messages' }).click();
    await expect(page.locator('.links .transport')).toHaveText([transport, transport, transport]);
    await expect(page.locator('.internals li').first()).toBeVisible();
    for (const [name, { role }] of await expectTruth(page)) {
      await expect(page.locator(`.ring [data-member="${name}"]`)).toHaveAttribute('data-role', role);
    }
    await page.getByRole('button', { name: 'Hide messages' }).click();
  });

  await test.step('a write in any member reaches all', async () => {
    await frameOf(page, 'C').getByRole('button', { name: 'Place 3, free' }).click();
    await expectBoats(page, 3);
    await expectTruth(page);
    await expectScore(page, 1);
  });

  await test.step('of two members that claim one place, one is refused', async () => {
    await follow('Claim one place twice');
    await expect(story).toContainText('was refused');
    await expectBoats(page, 4);
    await expect(page.locator('.boat-log [data-state="refused"]')).toHaveCount(3);
    await expect(page.locator('.boat-legend li')).toHaveText(['committed', 'refused']);
    await expectTruth(page);
  });

  await test.step('an isolated leader is replaced, and its log is repaired', async () => {
    const old = leaderIn(await expectTruth(page));
    const others = names.filter((name) => name !== old.name);
    await follow('Cut off the leader');
    await expect(story).toContainText('never reached a majority');
    await expect(page.getByRole('button', { name: new RegExp(`^Repair cable .*${old.name}`) })).toHaveCount(2);
    await expect(seaOf(page, old.name).locator('[data-state="pending"]')).toHaveCount(1);
    await expectScore(page, 2);
    const views = await expectTruth(page);
    expect(views.get(old.name)?.term).toBe(old.term);
    expect(leaderIn(await expectTruth(page, others)).term).toBeGreaterThan(old.term);
    await expectBoats(page, 4);
    await follow(`Reconnect ${old.name}`);
    await expect(story).toContainText(`${old.name}’s log is repaired`);
    await expectBoats(page, 5);
    await expectScore(page, 3);
  });

  await test.step('a closed leader is replaced, and returns as the same member', async () => {
    const ids = await memberIds(page);
    const old = leaderIn(await expectTruth(page));
    const others = names.filter((name) => name !== old.name);
    await follow('Close the leader');
    await expect(story).toContainText('won the election');
    await expect(seaOf(page, old.name).locator('.role')).toHaveText('Closed');
    expect(leaderIn(await expectTruth(page, others)).term).toBeGreaterThan(old.term);
    await follow(`Reopen ${old.name}`);
    await expect(story).toContainText(`${old.name} is back`);
    await expectTruth(page);
    expect(await memberIds(page)).toEqual(ids);
  });

  await test.step('the story ends with what to do next, and a guest can add a boat', async () => {
    await expect(page.locator('.prompt').getByRole('link')).toHaveText(['Build this']);
    await expect(page.locator('.prompt').getByRole('button')).toHaveText(['Break a rule', 'Add a tab']);
    const guest = await openGuestTab(page);
    await guest.getByRole('button', { name: 'Place 3, boat' }).waitFor();
    await guest.getByRole('button', { name: 'Place 1, free' }).click();
    await guest.getByRole('button', { name: 'Place 1, boat' }).waitFor();
    await guest.close();
    await expectBoats(page, 6);
    await expect(page.locator('.latest-note')).toContainText('Boat 1 was added by another tab or phone');
  });

  await test.step('the members and the score survive a reload', async () => {
    const ids = await memberIds(page);
    await page.reload();
    await expect(story).toContainText('Each sea is a real Raft member');
    expect(await memberIds(page)).toEqual(ids);
    await expectBoats(page, 6);
    await expectTruth(page);
    await expectScore(page, 3);
  });
}
