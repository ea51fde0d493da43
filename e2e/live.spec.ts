/** Tests the demo's live classroom page with real tabs, WebRTC, IndexedDB and a signaling server. */
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';
import { performStory } from './landing-story.ts';
import { stop } from './library.ts';
import { withNpmStart } from './npm-start.ts';

const member = (page: Page, role: string) => page.locator(`[data-role="${role}"]`);

const frames = ['A', 'B', 'C'];

/** Opens the live view, which has three members in frames, and `count` tabs of another device, which join it. */
async function openClass(openTab: (address?: string) => Promise<Page>, count: number): Promise<[Page, ...Page[]]> {
  const first = await openTab();
  await expectMembers(first, frames.length);
  const tabs: [Page, ...Page[]] = [first];
  while (tabs.length <= count) tabs.push(await openTab(onAnotherDevice(first.url())));
  for (const tab of tabs) await expectMembers(tab, frames.length + count);
  return tabs;
}

/** Returns the same address at another origin, which shares no storage or channel with it, like another device. */
const onAnotherDevice = (address: string): string => address.replace('://', '://phone.');

/** Waits until the page shows `count` online members: one leader, and the rest followers. */
async function expectMembers(page: Page, count: number): Promise<void> {
  await expect(member(page, 'leader')).toHaveCount(1);
  await expect(member(page, 'follower')).toHaveCount(count - 1);
}

async function propose(page: Page, command: string): Promise<void> {
  await page.getByLabel('Command').fill(command);
  await page.getByLabel('Command').press('Enter');
  // On a busy machine the page may report a timeout first. It still shows the final outcome.
  await expect(page.locator('.outcome').first()).toHaveText(/^Committed in \d+ ms/);
}

async function expectState(page: Page, key: string, value: string): Promise<void> {
  await expect(page.locator('.state tr', { hasText: key }).locator('td').nth(1)).toHaveText(value);
}

/** Sets the member's display name through the page's form. */
async function rename(page: Page, name: string): Promise<void> {
  await page.getByLabel('Your name').fill(name);
  await page.getByLabel('Your name').press('Enter');
}

/** Waits until each page shows all of these names, and marks its own name with "(you)". */
async function expectNames(shown: ReadonlyMap<Page, string>): Promise<void> {
  for (const [page, own] of shown) {
    const expected = [...frames, ...shown.values()].map((name) => (name === own ? `${name} (you)` : name)).sort();
    const here = page.locator('[data-role="leader"], [data-role="follower"]');
    await expect
      .poll(async () =>
        (await here.evaluateAll((all) => all.map((each) => each.getAttribute('data-member') ?? ''))).sort(),
      )
      .toEqual(expected);
    await expect(page.getByLabel('Your name')).toHaveValue(own);
  }
}

async function choose(page: Page, item: string): Promise<void> {
  await page.getByRole('button', { name: 'More', exact: true }).click();
  await page.getByRole('menuitem', { name: item }).click();
}

const tabsPanel = (page: Page) => page.getByRole('region', { name: 'Tabs' });

/** Adds a tab to the page's own cluster, and waits until it runs a member. */
async function addTab(page: Page, role = /Follower|Leader/): Promise<Page> {
  const [tab] = await Promise.all([page.context().waitForEvent('page'), press(page, 'Add a tab')]);
  await expect(tab.locator('.window .role')).toHaveText([role]);
  return tab;
}

async function leaderTerm(page: Page): Promise<number> {
  const labels = await member(page, 'leader')
    .getByRole('button')
    .evaluateAll((all) => all.map(({ ariaLabel }) => ariaLabel));
  return Number(/term (\d+)/.exec(labels.join())?.[1] ?? 0);
}

/** Returns the log of the member in a tab's only frame. */
const logOf = (page: Page): Promise<string> =>
  page.evaluate(`JSON.stringify(frames[0].group.log(100).map(({ index, term, command }) => [index, term, command]))`);

test('each of three tabs closes in turn while it leads, and the other two elect a leader', async ({ openTab }) => {
  const [first] = await openClass(openTab, 0);
  const second = await addTab(first);
  await expect(tabsPanel(second)).toContainText(/Tab 1 holds .* commits stop.*Tab 2 .* commits continue/);
  const tabs = [first, second, await addTab(first)];
  for (let round = 1; round <= 3; round++) {
    const [closing, one, other] = tabs as [Page, Page, Page];
    await expectMembers(closing, 3);
    const name = await closing.locator('.window').getAttribute('data-name');
    await closing.locator(`[data-member="${name}"]`).click();
    const lead = closing.getByRole('button', { name: 'Make leader' });
    if (await lead.isVisible()) await lead.click();
    await expect(tabsPanel(closing)).toContainText('Close this tab, which has the leader');
    const term = await leaderTerm(closing);
    await closing.close();
    for (const page of [one, other]) await expect.poll(() => leaderTerm(page)).toBeGreaterThan(term);
    await propose(one, 'add boats 1');
    for (const page of [one, other]) await expectState(page, 'boats', String(round));
    if (round < 3) tabs.splice(0, 3, one, other, await addTab(one));
    await expect.poll(async () => (await logOf(one)) === (await logOf(other))).toBe(true);
  }
});

test('tabs at the plain address share a cluster, and each can bring back the others’ members @long', async ({
  openTab,
}) => {
  const tabs = await Promise.all([openTab(), openTab(), openTab()]);
  const [first, second, third] = tabs;
  for (const tab of tabs) await expect(tab.locator('.window .role')).toHaveText([/Follower|Leader/]);
  await propose(first, 'set x 1');
  for (const tab of tabs) await expectState(tab, 'x', '1');
  for (const tab of [second, third]) {
    await tab.getByRole('button', { name: /^Close [ABC]$/ }).click();
    await expect(tab.getByRole('region', { name: 'State' })).toContainText('No member is running in this tab');
  }
  await press(first, 'Start over');
  await expect(first.getByRole('alertdialog')).toContainText('Delete this cluster?');
  await press(first, 'Keep it');
  await choose(first, 'Start over');
  await press(first, 'Keep it');
  await first.getByRole('button', { name: /^Bring back [ABC] and [ABC]$/ }).click();
  await expectMembers(first, 3);
  await propose(first, 'add x 1');
  for (const tab of tabs) await expectState(tab, 'x', '2');
});

test('a tab that is one too many for its own cluster points to the other tabs @long', async ({ openTab }) => {
  const [first] = await openClass(openTab, 0);
  const voters = [await addTab(first), await addTab(first)];
  const learners = [await addTab(first, /Learner/), await addTab(first, /Learner/)];
  const surplus = await openTab();
  await expect(surplus.getByRole('region', { name: 'You' })).toContainText('You are a learner');
  // A learner that stayed would get a closed member's vote.
  for (const tab of [...learners, ...voters]) await tab.getByRole('button', { name: /^Close [A-E]$/ }).click();
  await expect(notice(surplus)).toContainText('other tabs run the cluster');
  await expect(notice(surplus).getByRole('button')).toHaveCount(0);
});

test('the members of closed tabs return to the last tab, and to a later visit @long', async ({ openTab }) => {
  const [first] = await openClass(openTab, 0);
  const second = await addTab(first);
  await propose(second, 'set x 1');
  await first.close();
  await expect(notice(second)).toContainText('2 of the 3 voters');
  await expect(second.locator('.window')).toHaveCount(3);
  await propose(second, 'add x 1');
  const third = await addTab(second);
  await Promise.all([second.close(), third.close()]);
  const [later] = await openClass(openTab, 0);
  await expectState(later, 'x', '2');
});

test('the live view starts with three real members, and shows them as it shows simulated ones @long', async ({
  openTab,
}) => {
  const [page] = await openClass(openTab, 0);
  await expect(page.locator('.links .transport')).toHaveText(['WebRTC', 'WebRTC', 'WebRTC']);
  await page.getByLabel('Member that proposes').selectOption('C');
  await propose(page, 'set x 1');
  for (const name of frames)
    await expect(page.frameLocator(`[title="Member ${name}"]`).getByText('x = 1')).toBeVisible();
  await expect(page.getByRole('cell', { name: 'set x 1' })).toHaveCount(3);
  await expect(page.locator('.logs td.match')).toHaveCount(2);
  await page.getByRole('button', { name: 'Add a member' }).click();
  await expectMembers(page, 4);
  const events = page.getByRole('region', { name: 'Events' });
  await expect(events).toContainText('is committed');
  await expect(events).toContainText(/Voters: [ABC ]+; learners: D/);
  await page.reload();
  await expectMembers(page, 4);
  await expectState(page, 'x', '1');
});

test('a member that is added while another is closed gets its own store @long', async ({ openTab }) => {
  const [page] = await openClass(openTab, 0);
  const storeOf = async (name: string): Promise<string | null> => {
    const address = await page.locator(`iframe[data-name="${name}"]`).getAttribute('src');
    return new URL(address ?? '', page.url()).searchParams.get('store');
  };
  const closed = await storeOf('C');
  await page.getByRole('button', { name: 'Close C' }).click();
  await page.getByRole('button', { name: 'Add a member' }).click();
  await expect.poll(() => storeOf('D')).not.toBeNull();
  expect(await storeOf('D')).not.toBe(closed);
  await page.getByRole('button', { name: 'Reopen C' }).click();
  await expectMembers(page, 4);
  expect(await storeOf('C')).toBe(closed);
});

test('two tabs of another device show all members, commands and unique names, and a tab that left can rejoin @long', async ({
  openTab,
}) => {
  const tabs = await openClass(openTab, 2);
  const [first, second, third] = tabs as [Page, Page, Page];
  for (const tab of tabs) await propose(tab, 'add boats 1');
  for (const tab of tabs) await expectState(tab, 'boats', '3');
  // A command that was retried after a leader change appears twice, but is applied once.
  await expect.poll(() => second.getByRole('cell', { name: 'add boats 1' }).count()).toBeGreaterThanOrEqual(15);
  await first.getByLabel('Command').fill('sail away');
  await first.getByLabel('Command').press('Enter');
  await expect(first.locator('.outcome').first()).toContainText('Unknown command');
  const invite = second.url();
  await choose(second, 'Leave the class');
  await expect(member(first, 'gone')).toHaveCount(1);
  await expect(second.getByRole('button', { name: 'Add a member' })).toBeEnabled();
  await second.goto(invite);
  await expectState(second, 'boats', '3');
  await expectMembers(first, 5);

  await test.step('names stay unique and stable when tabs reload or close', async () => {
    await rename(second, 'Ann');
    await expect(third.locator('[data-member="Ann"]')).toHaveCount(1);
    await rename(third, 'ann');
    const all = new Map([
      [second, 'Ann'],
      [third, 'ann 2'],
    ]);
    await expectNames(all);
    await second.reload();
    await expectNames(all);
    await second.close();
    all.delete(second);
    await expectNames(all);
  });
});

test('an isolated member of this browser is shown as it is, and one on another device as unreachable @alone', async ({
  openTab,
  demo,
}) => {
  const [first] = await openClass(openTab, 0);
  const tab = await addTab(first);
  const phone = await openTab(onAnotherDevice(first.url()));
  const tabs = [first, tab, phone];
  await rename(phone, 'Grace');
  const grace = first.locator('[data-member="Grace"]');

  await test.step('a command from each reaches all, and every log has its text', async () => {
    for (const page of tabs) await expectMembers(page, 4);
    for (const page of tabs) await propose(page, 'add boats 1');
    for (const page of tabs) {
      await expectState(page, 'boats', '3');
      await expect.poll(() => page.getByRole('cell', { name: 'add boats 1' }).count()).toBeGreaterThanOrEqual(12);
    }
  });

  await test.step('the leader is cut off: it steps down, the others elect another, and it comes back', async () => {
    const name = await member(tab, 'leader').getAttribute('data-member');
    await member(tab, 'leader').click();
    await tab.getByRole('button', { name: 'Isolate for 10 s' }).click();
    await expect(tab.locator('.links .cut')).toHaveCount(3);
    await expect(tab.locator(`[data-member="${name}"]`)).toHaveAttribute('data-role', /follower|candidate/);
    await expect(member(tab, 'leader')).toHaveCount(1);
    await propose(phone, 'add boats 1');
    for (const page of tabs) {
      await expectState(page, 'boats', '4');
      await expectMembers(page, 4);
    }
    await expect(tab.getByRole('region', { name: 'Events' })).not.toContainText(`${name} is down`);
  });

  await test.step('the other device is cut off', async () => {
    await grace.click();
    await first.getByRole('button', { name: 'Isolate for 10 s' }).click();
    await expect(grace.getByRole('button')).toHaveAccessibleName(/^Grace: Unreachable/);
    await expectMembers(first, 4);
  });

  await test.step('the run of the class is saved, and opens in the lab', async () => {
    const saved = tab.waitForEvent('download');
    await choose(tab, 'Save the run');
    const lab = await openTab(`${demo}lab/#check`);
    await lab
      .locator('input[type=file]')
      .first()
      .setInputFiles(await (await saved).path());
    await lab.keyboard.press('End');
    await expect(lab.locator('[data-member="Grace"]')).toHaveCount(1);
    await expect(member(lab, 'leader')).toHaveCount(1);
    await expect(lab.locator('.violation:not(.remark)')).toHaveCount(0);
    await lab.close();
  });

  await test.step('a tab closes: the others keep committing', async () => {
    await tab.close();
    await expect(member(first, 'gone').getByRole('button')).toHaveAccessibleName(/: Down/);
    await propose(phone, 'add boats 1');
    await expectState(first, 'boats', '5');
  });
});

test('the classroom page has no accessibility violations in light or dark mode, and shows an invite dialog @long', async ({
  openTab,
}) => {
  const [start, tab] = (await openClass(openTab, 1)) as [Page, Page];
  for (const page of [start, tab]) expect(await accessibilityViolations(page)).toEqual([]);
  await start.getByRole('button', { name: 'Why no phones?' }).click();
  await expect(start.getByRole('dialog')).toContainText('Join this class');
  await expect(start.getByRole('dialog').getByRole('alert')).toContainText('The link only works on this computer');
});

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const notice = (page: Page) => page.locator('.cluster-notice');
const learners = (page: Page) => page.getByRole('button', { name: /: Learner/ });

async function joinAs(name: string, openTab: (address: string) => Promise<Page>, address: string): Promise<Page> {
  const device = await openTab(address.replace('://', `://${name}.`));
  await rename(device, name);
  return device;
}

test('visitors get no vote, and a cluster without a majority names its absent voters and can start over @long', async ({
  openTab,
}) => {
  const [page] = await openClass(openTab, 0);
  await expect(learners(page)).toHaveCount(0);
  await propose(page, 'set x 1');
  await page.reload();
  const ann = await joinAs('Ann', openTab, page.url());
  const bob = await joinAs('Bob', openTab, page.url());
  await expectMembers(page, 5);
  await press(page, 'Close A');
  await propose(ann, 'set y 1');
  await bob.close();
  await press(page, 'Close B');
  for (const each of [page, ann]) await expect(notice(each)).toContainText('2 of the 3 voters, but A and B are absent');
  await ann.close();
  expect(await accessibilityViolations(page)).toEqual([]);
  const invite = page.url();
  await press(page, 'Start over');
  await press(page, 'Delete and start over');
  await expect(page).not.toHaveURL(invite);
  await expectMembers(page, 3);
  await expect(page.getByText('Nothing is set yet')).toBeVisible();
  await expect(page.getByText('You started over')).toBeVisible();
  await expect(notice(page)).toHaveCount(0);
});

/** Lets three phones take votes and leave with them. Returns a later visit to the page, and the cluster's invite. */
async function loseVotes(openTab: (address?: string) => Promise<Page>): Promise<{ page: Page; invite: string }> {
  const [first] = await openClass(openTab, 0);
  await expect(learners(first)).toHaveCount(0);
  const invite = first.url();
  await press(first, 'Why no phones?');
  await first.getByLabel('Let phones vote').check();
  const voting = await first.getByLabel('Link', { exact: true }).inputValue();
  await press(first, 'Close');
  const devices: Page[] = [];
  for (const name of ['Ann', 'Bob', 'Cyd']) devices.push(await joinAs(name, openTab, voting));
  await expectMembers(first, 6);
  await press(first, 'Close C');
  await expect(first.getByRole('button', { name: /^(Ann|Bob|Cyd): (Follower|Leader)/ })).toHaveCount(3);
  await press(first, 'Reopen C');
  await expect(learners(first)).toHaveCount(1);
  await propose(first, 'set x 1');
  // Stopped pages cannot hand their votes over.
  for (const page of devices) await stop({ page });
  for (const page of [first, ...devices]) await page.close();

  const page = await openTab();
  await expect(notice(page)).toContainText('Ann, Bob and Cyd are absent');
  return { page, invite };
}

test('a cluster whose votes went home with visitors recovers with its data @long', async ({ openTab }) => {
  const { page } = await loseVotes(openTab);
  await press(page, 'Recover');
  await expect(page.getByRole('button', { name: /^[ABC]: (Follower|Leader)/ })).toHaveCount(3);
  await propose(page, 'add x 1');
  await expectState(page, 'x', '2');
  await expect(notice(page)).toHaveCount(0);
});

test('votes that visitors took home are shown by name, and return to the page with a majority @long', async ({
  openTab,
}) => {
  const { page, invite } = await loseVotes(openTab);
  await expect(page.getByRole('button', { name: /^(Ann|Bob|Cyd): Unreachable/ })).toHaveCount(3);
  await expect(notice(page).getByRole('button', { name: 'Start over' })).toBeInViewport();
  const ann = await joinAs('Ann', openTab, invite);
  await expect(page.getByRole('region', { name: 'Events' })).toContainText('Voters: A B C;');
  await ann.close();
  await propose(page, 'add x 1');
  await expectState(page, 'x', '2');
});

test('on a phone, the role and command field are above the fold, and an http address shows an https error @long', async ({
  openTab,
  profile,
}) => {
  const [teacher] = await openClass(openTab, 0);
  // Uses a host name other than localhost, like the address at which phones reach a teacher's computer.
  const browser = await openBrowser(profile);
  try {
    const phone = await browser.newPage();
    await phone.setViewportSize({ width: 390, height: 800 });
    await phone.goto(teacher.url());
    await expect(phone.getByText(/You follow [ABC], the leader in term/)).toBeInViewport();
    await expect(phone.getByLabel('Command')).toBeInViewport();
    await expect(member(phone, 'leader')).toBeInViewport();
    await expect(phone.getByRole('button', { name: 'Why no phones?' })).not.toBeInViewport();
    await phone.goto(Object.assign(new URL(phone.url()), { hostname: 'phone.test' }).href);
    await expect(phone.getByRole('alert')).toContainText('its browser requires an https address');
  } finally {
    await browser.close();
  }
});

test('under `npm start`, the landing page’s story runs over WebRTC @long', async ({ openTab }) => {
  await withNpmStart(async (address) => {
    const landing = await openTab(address);
    await performStory(landing, 'WebRTC');
    await landing.close();
  });
});

test('under `npm start`, tabs join the live view @long', async ({ openTab, demo }) => {
  await withNpmStart(async (address) => {
    const first = await openTab(`${address}live/`);
    await expectMembers(first, 3);
    // At another origin, the page is like another device.
    const second = await openTab(`${demo}live/${new URL(first.url()).hash}`);
    await first.getByRole('button', { name: 'Why no phones?' }).click();
    const link = await first.getByLabel('Link', { exact: true }).inputValue();
    await first.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    expect(new URL(link).hostname).toBe('127.0.0.2');
    // `/join` is the short address for students who cannot scan the QR code.
    const third = await openTab(`${new URL(link).origin}/join`);
    await propose(third, 'set color teal');
    for (const tab of [first, second, third]) await expectState(tab, 'color', 'teal');
  });
});
