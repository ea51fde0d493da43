/**
 * Tests the Raft visualizer (the lab) through its user interface: the simulated cluster, fault injection, lessons and
 * shareable links.
 */
import type { Locator, Page } from 'playwright/test';
import { packRun } from '../demo/lab/address.ts';
import { defaultClusterSetup } from '../toolkit/simulation/cluster-actions.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test as base } from './fixtures.ts';

const test = base.extend<{ lab: (address?: string) => Promise<Page> }>({
  lab: async ({ browserContext, demo }, use) => {
    const errors: string[] = [];
    await use(async (address = '') => {
      const page = await browserContext.newPage();
      page.on('pageerror', (error) => errors.push(String(error)));
      await page.goto(`${demo}lab/${address}`);
      return page;
    });
    expect(errors).toEqual([]);
  },
});

const leader = (page: Page) => page.locator('[data-role="leader"]');
const press = (page: Page, name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();
const fromMore = async (page: Page, name: string): Promise<void> => {
  await press(page, 'More');
  await page.getByRole('menuitem', { name }).click();
};
const story = (page: Page, text: string) => page.getByRole('region', { name: 'Events' }).getByText(text);

test('a visitor can crash the leader, watch the next election, rewind, and continue without the crash @smoke', async ({
  lab,
}) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  await expect(story(page, 'becomes leader in term 1')).toBeVisible();
  const first = await leader(page).getAttribute('data-member');

  await leader(page).click();
  await press(page, 'Write');
  await expect(page.getByRole('cell', { name: 'x = 1' })).toHaveCount(5);
  await press(page, 'Crash');
  await expect(page.locator(`[data-member="${first}"]`)).toHaveAttribute('data-role', 'gone');
  await expect(leader(page)).toHaveCount(1);
  const second = await leader(page).getAttribute('data-member');
  expect(second).not.toBe(first);

  // Rewinds to when the first leader was elected, and continues from there without the crash.
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: /becomes leader in term 1/ }).click();
  await expect(leader(page)).toHaveAttribute('data-member', first ?? '');
  await press(page, 'Cluster');
  await press(page, 'Add a member');
  await press(page, 'Play');
  await expect(page.locator('[data-member="n6"]').getByRole('button')).toHaveAccessibleName(/Learner/);
  await expect(leader(page)).toHaveAttribute('data-member', first ?? '');
});

test('keyboard shortcuts freeze, crash and isolate members and step time, and a message can be dropped @long', async ({
  lab,
}) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  const keys = async (text: string): Promise<void> => {
    for (const key of text) await page.keyboard.press(key);
  };
  const second = page.locator('[data-member="n2"]');
  await keys('2f');
  await expect(second).toHaveAttribute('data-role', 'frozen');
  await keys('f');
  await expect(second).not.toHaveAttribute('data-role', 'frozen');
  await keys('k');
  await expect(second).toHaveAttribute('data-role', 'gone');
  await keys('k');
  await expect(second).not.toHaveAttribute('data-role', 'gone');
  await keys('3c');
  await expect(page.locator('.links .cut')).toHaveCount(4);
  await keys('h');
  await expect(page.locator('.links .cut')).toHaveCount(0);
  await keys('1w');
  await expect(page.getByText('Linearizable')).toBeVisible();
  await keys(' ');
  await expect(page.getByRole('button', { name: 'Play', exact: true })).toBeVisible();
  const clock = page.locator('.clock');
  const before = await clock.textContent();
  await page.keyboard.press('ArrowRight');
  await expect(clock).not.toHaveText(before ?? '');
  await page.keyboard.press('Shift+?');
  await expect(page.getByRole('dialog')).toContainText('How to read this page');
  await page.keyboard.press('Escape');

  // Drops a message that is in flight.
  await page.keyboard.press('Escape');
  await page.keyboard.press('End');
  const message = page.getByRole('region', { name: 'Message' });
  await expect
    .poll(async () => {
      await keys('m');
      if ((await message.count()) === 0) await page.keyboard.press('ArrowRight');
      return message.count();
    })
    .toBe(1);

  // Selects the same message with the mouse. It lies on the line between its sender and its receiver.
  const [from, to] = ((await message.getByRole('heading').textContent()) ?? '').match(/[A-E]/g) ?? [];
  await page.keyboard.press('Escape');
  await expect(message).toHaveCount(0);
  const middleOf = async (name = ''): Promise<readonly [x: number, y: number]> => {
    const box = await page
      .getByRole('button', { name: new RegExp(`^${name}: `) })
      .locator('.body')
      .boundingBox();
    return [(box?.x ?? 0) + (box?.width ?? 0) / 2, (box?.y ?? 0) + (box?.height ?? 0) / 2];
  };
  // The layout may still change after the panel has closed, so the search can start again.
  await expect(async () => {
    const [x1, y1] = await middleOf(from);
    const [x2, y2] = await middleOf(to);
    for (let step = 0; step <= 50; step++) {
      // A click has whole coordinates, so a fractional position could hover over the message's edge and miss it.
      await page.mouse.move(Math.round(x1 + ((x2 - x1) * step) / 50), Math.round(y1 + ((y2 - y1) * step) / 50));
      if ((await page.locator('.at-message').count()) > 0) break;
    }
    await expect(page.locator('.at-message')).toHaveCount(1, { timeout: 1000 });
    await page.mouse.down();
    await page.mouse.up();
    await expect(message).toHaveCount(1, { timeout: 1000 });
  }).toPass({ timeout: 60_000 });
  await press(page, 'Drop');
  await expect(message).toHaveCount(0);
});

test('a shared link reproduces the simulation in another tab, and an invalid link shows an error @long', async ({
  lab,
}) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  await leader(page).click();
  await press(page, 'Write');
  await press(page, 'Partition');
  await page.getByRole('menuitem', { name: 'Isolate the leader' }).click();
  await expect(page.locator('.links .cut')).toHaveCount(4);
  await press(page, 'Copy a link');
  await expect.poll(() => new URL(page.url()).hash).toMatch(/^#run=/);
  const { hash } = new URL(page.url());
  expect(hash.length).toBeLessThan(300);

  // The link opens the simulation paused, at the time when it was copied.
  const other = await lab(hash);
  await expect(other.locator('.clock')).toHaveText(/^[1-9]/);
  await expect(other.getByRole('button', { name: 'Play', exact: true })).toBeVisible();
  await expect(other.getByRole('region', { name: /^Member/ })).toBeVisible();
  await expect(other.locator('.links .cut')).toHaveCount(4);
  const [one, same] = await Promise.all([page, other].map((each) => each.getByRole('cell', { name: 'x = 1' }).count()));
  expect(same).toBe(one);
  // Older links have no time parameter, and start playing.
  const earlier = await lab(hash.replace(/&.*/, ''));
  await expect(earlier.getByRole('button', { name: 'Pause', exact: true })).toBeVisible();
  const wrong = await lab('#run=nonsense');
  await expect(wrong.getByText('This link does not contain a valid run')).toBeVisible();
  await expect(leader(wrong)).toHaveCount(1);
});

test('actions can be undone and redone, and acting after a rewind keeps the original run available @long', async ({
  lab,
}) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  const gone = page.locator('[data-role="gone"]');
  const first = (await leader(page).getAttribute('data-member')) ?? '';
  await leader(page).click();
  await press(page, 'Crash');
  await expect(gone).toHaveAttribute('data-member', first);
  await page.keyboard.press('Control+z');
  await expect(gone).toHaveCount(0);
  await page.keyboard.press('Control+Shift+Z');
  await expect(gone).toHaveAttribute('data-member', first);

  // Rewinds to before the crash, and crashes a different member instead.
  await page.getByRole('button', { name: /becomes leader in term 1/ }).click();
  const second = first === 'n1' ? 'n2' : 'n1';
  await page.locator(`[data-member="${second}"]`).click();
  await press(page, 'Crash');
  await expect(gone).toHaveAttribute('data-member', second);
  await press(page, 'Other runs');
  await page.getByRole('menuitem', { name: /crashes/ }).click();
  await expect(gone).toHaveAttribute('data-member', first);
});

/** Returns the URL fragment of a simulation with `members` members, one of which is selected. */
const runOf = async (members: number): Promise<string> =>
  `#run=${await packRun({ setup: { ...defaultClusterSetup, members }, actions: [] })}&at=9000&look=member.n2`;

for (const [place, sizes] of [
  [
    '',
    [
      [1920, 1080],
      [1024, 768],
    ],
  ],
  ['?embed=1', [[900, 700]]],
] as const) {
  test(`the logs, the cluster and the main controls of lab/${place} are visible without scrolling @long`, async ({
    lab,
  }) => {
    for (const shown of ['#lesson=replication', '#task=two-leaders', await runOf(3), await runOf(7)]) {
      const page = await lab(place + shown);
      await expect(page.locator('[data-member]').first()).toBeVisible();
      if (!shown.startsWith('#run')) await page.getByLabel('All details').check();
      const parts = [
        page.getByRole('region', { name: 'Logs', exact: true }),
        page.locator('.ring'),
        page.getByRole('button', { name: /^(Play|Pause)$/ }),
        shown.startsWith('#run') ? page.getByRole('button', { name: 'Crash' }) : page.locator('.lesson .button-row'),
      ];
      for (const [width, height] of sizes) {
        await page.setViewportSize({ width, height });
        for (const part of parts) await expect(part).toBeInViewport({ ratio: 0.99 });
      }
      await page.close();
    }
  });
}

test('the safety violation notices do not overlap the cluster diagram in a small frame @long', async ({ lab }) => {
  const page = await lab('?embed=1#figure=10&step=99');
  await page.setViewportSize({ width: 900, height: 700 });
  await expect(page.getByText('Safety violated')).toBeInViewport({ ratio: 1 });
  const edges = (selector: string): Promise<DOMRect> =>
    page.locator(selector).evaluate((element) => element.getBoundingClientRect().toJSON() as DOMRect);
  const [above, ring, below] = await Promise.all([edges('.broken-rule'), edges('.ring'), edges('.violation')]);
  expect(above.bottom).toBeLessThanOrEqual(ring.top);
  expect(ring.bottom).toBeLessThanOrEqual(below.top);
  expect(ring.height).toBeGreaterThan(200);
});

test('on a phone, the cluster diagram and the actions for the tapped member are visible together @long', async ({
  lab,
}) => {
  const page = await lab('?embed=1#task=lost-entry');
  await page.setViewportSize({ width: 390, height: 578 });
  await page.getByLabel('All details').check();
  await leader(page).click();
  const last = page.getByRole('button', { name: 'Remove' });
  const time = page.locator('.time-controls');
  const topOf = async (part: Locator): Promise<number> => (await part.boundingBox())?.y ?? Number.NaN;
  await expect.poll(async () => (await topOf(time)) - (await topOf(last))).toBeGreaterThan(30);
  await expect(page.locator('.ring')).toBeInViewport({ ratio: 0.99 });
});

test('disabling a Raft rule shows a safety violation, and replaying with the rule enabled shows none @long', async ({
  lab,
}) => {
  const page = await lab();
  // Fixes the seed of the search, which takes over ten times as long for some seeds as for others.
  await page.evaluate(() => {
    Object.assign(crypto, { getRandomValues: (seed: Uint32Array) => seed.fill(71_276) });
  });
  await press(page, 'Break a rule');
  await page.getByRole('menuitem', { name: 'A member votes for every candidate' }).click();
  await expect(page.getByRole('button', { name: 'Replay with the rule intact' })).toBeVisible();
  // Skips the playback, which is in slow motion.
  await expect
    .poll(async () => {
      await page.keyboard.press('End');
      return page.getByText('Safety violated').count();
    })
    .toBe(1);
  await press(page, 'Replay with the rule intact');
  await expect(page.getByText('Safety violated')).toHaveCount(0);
  await expect(leader(page)).toHaveCount(1);
});

test('a lesson asks for a prediction, shows the result, and can be stepped forward and back @long', async ({ lab }) => {
  const page = await lab('#lesson=election');
  await page.getByLabel('All details').check();
  const lesson = page.getByRole('region', { name: 'Lesson' });
  await expect(lesson.getByRole('button', { name: 'Show me' })).toBeDisabled();
  await lesson.getByRole('radio').first().check();
  await press(page, 'Show me');
  const verdict = lesson.getByText(/^(Correct|Not quite)\./);
  await expect(verdict).toBeVisible();
  await press(page, 'Continue');
  await expect(lesson).toContainText('2 of');

  const clock = page.locator('.clock');
  const begin = (await clock.textContent()) ?? '';

  // A presentation remote has only two keys, so the lecturer advances without choosing an answer.
  await page.keyboard.press('PageDown');
  await page.keyboard.press('PageDown');
  await expect(lesson.locator('.answer.right')).toBeVisible();
  await expect(clock).not.toHaveText(begin);
  await page.keyboard.press('PageUp');
  await expect(clock).toHaveText(begin);
  await page.keyboard.press('PageUp');
  await expect(lesson).toContainText('1 of');
  await expect(verdict).toBeVisible();
  await expect(clock).toHaveText(begin);
  await page.keyboard.press('PageDown');
  await expect(lesson).toContainText('2 of');

  await page.reload();
  await expect(lesson).toContainText('2 of');
});

test('the visualizer has no accessibility violations in light or dark mode @long', async ({ lab }) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  await leader(page).click();
  await press(page, 'Pause');
  expect(await accessibilityViolations(page)).toEqual([]);
});

for (const [address, text] of [
  ['#lesson=basics&step=2', 'What is the state afterwards?'],
  ['#lesson=election&step=2', 'heartbeats'],
  ['#lesson=partition&step=99', 'no result'],
  ['#figure=8&step=99', 'S5 gets only two of five'],
  ['#figure=2&step=99', 'in memory'],
  ['#figure=10&step=99', 'Safety violated'],
  ['#task=lost-entry', 'Click a member'],
] as const) {
  test(`lab/${address} has no accessibility violations in light or dark mode @long`, async ({ lab }) => {
    const page = await lab(address);
    await expect(page.getByText(text).first()).toBeVisible();
    await expect(leader(page).or(page.locator('[data-role="gone"], [data-role="server"]')).first()).toBeVisible();
    expect(await accessibilityViolations(page)).toEqual([]);
  });
}

test('a first visitor is told to click a member, and sees a write reach the state of every member', async ({ lab }) => {
  const page = await lab();
  const hint = page.getByText('Click a member');
  await expect(hint).toBeInViewport();
  await expect(page.getByRole('heading', { name: 'Logs' })).toBeVisible();
  await expect(page.getByRole('list', { name: 'Legend of the logs' })).toContainText('not known to be committed');
  await expect(page.getByRole('cell', { name: 'empty' })).toHaveCount(5);
  await leader(page).click();
  await press(page, 'Write');
  await expect(page.getByRole('cell', { name: 'x: 1' })).toHaveCount(5);
  await page.keyboard.press('Escape');
  await expect(page.getByRole('region', { name: /^Member/ })).toHaveCount(0);
  await expect(hint).toHaveCount(0);
});

test('a selected AppendEntries lists the arguments of figure 2 @long', async ({ lab }) => {
  const page = await lab('#figure=7&step=3');
  await page.getByText('All details').click();
  await page.getByRole('heading', { name: 'Figure 7' }).click();
  await expect(leader(page)).toHaveCount(1);
  const message = page.getByRole('region', { name: 'Message' });
  await expect(async () => {
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('m');
    await expect(message).toContainText('prevLogIndex10prevLogTerm6', { timeout: 500 });
  }).toPass({ intervals: [0] });
  const names = ['term', 'leaderId', 'prevLogIndex', 'prevLogTerm', 'entries[]', 'leaderCommit'];
  await expect(message.getByRole('term')).toHaveText(names);
  await expect(message.getByRole('button', { name: 'Drop' })).toBeInViewport({ ratio: 1 });
  expect(await accessibilityViolations(page)).toEqual([]);
});

test('the Back buttons of the browser and of a lesson both return to the previous lesson @long', async ({ lab }) => {
  const page = await lab('#lesson=basics&step=99');
  const lesson = page.getByRole('region', { name: 'Lesson' });
  await press(page, 'Next: Leader election');
  await expect(lesson).toContainText('Leader election 1 of 6');
  await page.goBack();
  await expect(lesson).toContainText('Why replicate? 5 of 5');
  await page.goForward();
  await expect(lesson).toContainText('Leader election 1 of 6');
  await press(page, 'Back');
  await expect(lesson).toContainText('Why replicate? 5 of 5');
});

test('a link can be cut in one direction, slowed down, and made lossy @long', async ({ lab }) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  const cut = page.getByRole('button', { name: 'Cut A to B', exact: true });
  // Retries, because a click selects a passing message instead of the link.
  await expect
    .poll(async () => {
      await page.locator('.links .reach').first().click();
      return cut.count();
    })
    .toBe(1);
  await cut.click();
  await expect(page.locator('.links .half-cut')).toHaveCount(1);
  await page
    .getByLabel(/^Latency/)
    .last()
    .fill('1000');
  await page.getByLabel(/^Loss/).last().fill('50');
  await expect(page.getByText('Latency 1000 ms', { exact: true })).toBeVisible();
  await expect(page.getByText('Loss 50 %', { exact: true })).toBeVisible();
  await expect(page.locator('.links text')).toHaveText('1000 ms, 50 % lost');
});

test('a seed of the simulator and the trace of a browser test open as recordings @long', async ({ lab, cluster }) => {
  const page = await lab('#seed=3');
  await expect(page.getByText('Simulator seed 3')).toBeVisible();
  await expect(leader(page)).not.toHaveCount(0);

  const group = await cluster({ members: 2 });
  await group.untilConverged();
  const buffer = Buffer.from(await group.trace());
  const chosen = page.waitForEvent('filechooser');
  await fromMore(page, 'Open a trace');
  await (await chosen).setFiles({ name: 'trace.jsonl', mimeType: 'text/plain', buffer });
  await expect(page.getByText('trace.jsonl')).toBeVisible();
  await expect(leader(page)).toHaveCount(1);
  await leader(page).click();
  await press(page, 'Crash');
  await expect(page.getByText('This is a recording.')).toBeVisible();
});

test('trace files from another Raft implementation are merged, and their safety violation is shown and shareable @long', async ({
  lab,
}) => {
  const page = await lab();
  const leads = (process: string): object => ({ process, event: 'leads', clock: {}, term: 1, role: 'leader' });
  const files = ['Ada', 'n1'].map((process) => ({
    name: `${process}.jsonl`,
    mimeType: 'text/plain',
    buffer: Buffer.from(JSON.stringify(leads(process))),
  }));
  const chosen = page.waitForEvent('filechooser');
  await fromMore(page, 'Open a trace');
  await (await chosen).setFiles(files);
  await press(page, 'Jump to the violation');
  await expect(page.getByRole('alert')).toContainText('No two servers win the election of the same term');
  for (const process of ['Ada', 'n1']) await expect(page.locator(`[data-member="${process}"]`)).toBeVisible();

  await press(page, 'Copy a link to submit');
  await expect.poll(() => new URL(page.url()).hash).toMatch(/^#trace=/);
  const { hash } = new URL(page.url());
  await expect((await lab(`?embed=1${hash}`)).getByRole('alert')).toContainText('both lead term 1');
  // Opens several links one after another in the same tab, as a lecturer would.
  const other = await lab('#figure=7');
  await other.goto(other.url().replace(/#.*/, hash));
  await expect(other.getByRole('alert')).toContainText('both lead term 1');
  await other.goto(other.url().replace(/#.*/, '#figure=8'));
  await expect(other.getByRole('heading', { name: 'Figure 8' })).toBeVisible();
  await other.goto(other.url().replace(/#.*/, hash.slice(0, -20)));
  await expect(other.getByText('It may have been truncated.')).toBeVisible();
});

test('after the first visit, the visualizer reloads offline @long', async ({ lab }) => {
  const page = await lab();
  await expect(leader(page)).toHaveCount(1);
  await expect
    .poll(() => page.evaluate(async () => (await (await caches.open('lab')).keys()).length))
    .toBeGreaterThan(3);
  const session = await page.context().newCDPSession(page);
  await session.send('Network.enable');
  await session.send('Network.emulateNetworkConditions', {
    offline: true,
    latency: 0,
    downloadThroughput: -1,
    uploadThroughput: -1,
  });
  await page.reload();
  await expect(leader(page)).toHaveCount(1);
});

test('a phone used as a remote control advances the lesson @long', async ({ lab, signaling }) => {
  const page = await lab(`?signaling=${encodeURIComponent(signaling.url)}#lesson=replication`);
  await page.getByLabel('All details').check();
  await fromMore(page, 'Remote control');
  const opened = page.waitForEvent('popup');
  await page.getByRole('link', { name: 'Or open it in another tab' }).click();
  const phone = await opened;
  await page.getByRole('button', { name: 'Close' }).click();
  await phone.getByRole('button', { name: 'Next' }).click();
  await expect(page.getByRole('button', { name: 'Continue' })).toBeVisible();
  await phone.getByRole('button', { name: 'Next' }).click();
  await expect(page.getByRole('region', { name: 'Lesson' })).toContainText('2 of 5');
});

test('with `?wall=1` the visualizer hides its toolbar and plays writes and crashes automatically @long', async ({
  lab,
}) => {
  const page = await lab('?wall=1');
  await expect(page.getByRole('toolbar')).toHaveCount(0);
  await expect(page.getByRole('cell', { name: 'x = hello' })).not.toHaveCount(0);
  await expect(page.locator('[data-role="gone"]')).toHaveCount(1);
});
