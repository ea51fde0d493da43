/** Performs the landing page's story, and compares what the page shows with the real status of its members. */
import type { Frame, FrameLocator, Page } from 'playwright/test';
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
  /** The index and term of each entry, its command, and whether it is committed. */
  readonly log: readonly string[];
}

async function realView(page: Page, name: string): Promise<View | undefined> {
  return frameNamed(page, name)?.evaluate(() => {
    const { role, term } = group.status().member;
    const log = group.log(40).map(({ index, term, committed, command }) => {
      return `${index} ${term} ${command === null ? '-' : `${command.boat} ${command.place}`} ${committed}`;
    });
    return { role, term, log };
  });
}

function shownView(page: Page, name: string): Promise<View> {
  return page.evaluate((shown) => {
    const member = document.querySelector<SVGElement>(`[data-member="${shown}"]`);
    const row = document.querySelector(`.logs th[title="${shown}"]`)?.parentElement;
    const log = [...(row?.querySelectorAll<HTMLElement>('td.entry') ?? [])].map(({ title, classList }) => {
      const [, index, term, text = ''] = /^entry (\d+) of term (\d+): (.*)/.exec(title) ?? [];
      return `${index} ${term} ${/^\w+ \d+$/.test(text) ? text : '-'} ${!classList.contains('open')}`;
    });
    return { role: member?.dataset.role ?? '', term: Number(/term (\d+)/.exec(member?.ariaLabel ?? '')?.[1]), log };
  }, name);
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

function leaderIn(views: ReadonlyMap<string, View>): { readonly name: string; readonly term: number } {
  const [name = '', view] = [...views].find(([, { role }]) => role === 'leader') ?? [];
  return { name, term: view?.term ?? 0 };
}

export const memberIds = (page: Page): Promise<(string | undefined)[]> =>
  Promise.all(names.map(async (name) => frameNamed(page, name)?.evaluate(() => group.memberId)));

export async function expectBoats(page: Page, count: number, shown: readonly string[] = names): Promise<void> {
  for (const name of shown) await expect(frameOf(page, name).getByRole('button', { name: /boat$/ })).toHaveCount(count);
}

export async function performStory(page: Page, transport: string): Promise<void> {
  const story = page.locator('#story');
  const follow = (name: string): Promise<void> => page.locator('.prompt').getByRole('button', { name }).click();
  await expect(story).toContainText('three real members, each with its own store and vote');
  await expect(page.locator('.links .transport')).toHaveText([transport, transport, transport]);

  await test.step('a write in any member reaches all', async () => {
    await frameOf(page, 'C').getByRole('button', { name: 'Place 3, free' }).click();
    await expectBoats(page, 3);
    await expectTruth(page);
    await expect(page.locator('.logs td.match')).toHaveCount(2);
    await expect(page.locator('.quorum .enough')).toHaveCount(1);
  });

  await test.step('of two members that claim one place, one is refused', async () => {
    await follow('Claim one place twice');
    await expect(story).toContainText('was refused');
    await expectBoats(page, 4);
  });

  await test.step('an isolated leader is replaced, and its log is repaired', async () => {
    const old = leaderIn(await expectTruth(page));
    const others = names.filter((name) => name !== old.name);
    await follow('Isolate the leader');
    await expect(story).toContainText('now conflicts with the leader’s log');
    await expect(page.locator('.links .cut')).toHaveCount(2);
    await expect(page.locator('.logs td.conflict')).toHaveCount(1);
    const views = await expectTruth(page);
    expect(views.get(old.name)?.term).toBe(old.term);
    expect(leaderIn(await expectTruth(page, others)).term).toBeGreaterThan(old.term);
    await expectBoats(page, 4);
    await follow(`Reconnect ${old.name}`);
    await expect(story).toContainText(`${old.name}’s log is repaired`);
    await expectBoats(page, 5);
    await expect(page.locator('.logs td.conflict')).toHaveCount(0);
  });

  await test.step('a closed leader is replaced, and returns as the same member', async () => {
    const ids = await memberIds(page);
    const old = leaderIn(await expectTruth(page));
    const others = names.filter((name) => name !== old.name);
    await follow('Close the leader');
    await expect(story).toContainText('won the election');
    await expect(page.locator(`[data-member="${old.name}"]`)).toHaveAttribute('data-role', 'gone');
    expect(leaderIn(await expectTruth(page, others)).term).toBeGreaterThan(old.term);
    await follow(`Reopen ${old.name}`);
    await expect(story).toContainText(`${old.name} is back`);
    await expectTruth(page);
    await Promise.all([page.waitForEvent('load'), follow('Reload the page')]);
    await expect(story).toContainText('three real members, each');
    expect(await memberIds(page)).toEqual(ids);
    await expectBoats(page, 5);
    await expectTruth(page);
  });
}
