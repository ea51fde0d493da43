/** Tests the demo's live classroom page with real tabs, WebRTC, IndexedDB and a signaling server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

const member = (page: Page, role: string) => page.locator(`[data-role="${role}"]`);

/** Starts a classroom cluster and opens it in `count` tabs. Each tab is a separate member. */
async function openClass(openTab: (address?: string) => Promise<Page>, count: number): Promise<Page[]> {
  const first = await openTab();
  await first.getByRole('button', { name: 'Start a cluster' }).click();
  await expect(member(first, 'leader')).toHaveCount(1);
  const tabs = [first];
  while (tabs.length < count) tabs.push(await openTab(first.url()));
  for (const tab of tabs) await expectMembers(tab, count);
  return tabs;
}

/** Waits until the page shows `count` online members: one leader, and the rest followers. */
async function expectMembers(page: Page, count: number): Promise<void> {
  await expect(member(page, 'leader')).toHaveCount(1);
  await expect(member(page, 'follower')).toHaveCount(count - 1);
}

async function propose(page: Page, command: string): Promise<void> {
  await page.getByLabel('Command').fill(command);
  await page.getByLabel('Command').press('Enter');
  // On a busy machine the page may report a timeout first. It still shows the final outcome.
  await expect(page.locator('.outcome')).toHaveText(/^Committed in \d+ ms/);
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
    const expected = [...shown.values()].map((name) => (name === own ? `${name} (you)` : name)).sort();
    const here = page.locator('[data-role="leader"], [data-role="follower"]');
    await expect
      .poll(async () => (await here.evaluateAll((all) => all.map((each) => each.getAttribute('data-member')))).sort())
      .toEqual(expected);
    await expect(page.getByLabel('Your name')).toHaveValue(own);
  }
}

async function choose(page: Page, item: string): Promise<void> {
  await page.getByRole('button', { name: 'More', exact: true }).click();
  await page.getByRole('menuitem', { name: item }).click();
}

/** Waits until exactly one tab's title shows that it is the leader, and returns that tab. */
async function leading(tabs: readonly Page[]): Promise<Page> {
  const titles = () => Promise.all(tabs.map((tab) => tab.title()));
  await expect.poll(async () => (await titles()).filter((title) => title.startsWith('★')).length).toBe(1);
  const tab = tabs[(await titles()).findIndex((title) => title.startsWith('★'))];
  if (tab === undefined) throw new Error('the leader changed during the check');
  return tab;
}

test('three classroom tabs show all members, commands and unique names, and a tab that left can rejoin @long', async ({
  openTab,
}) => {
  const tabs = await openClass(openTab, 3);
  const [first, second, third] = tabs as [Page, Page, Page];
  for (const tab of tabs) await propose(tab, 'add boats 1');
  for (const tab of tabs) await expectState(tab, 'boats', '3');
  await expect(second.getByRole('cell', { name: 'add boats 1' })).toHaveCount(9);
  await choose(second, 'Leave the class');
  await expect(member(first, 'gone')).toHaveCount(1);
  await second.getByRole('button', { name: /^Group/ }).click();
  await expectState(second, 'boats', '3');
  await expectMembers(first, 3);

  await test.step('names stay unique and stable when tabs reload or close', async () => {
    await rename(first, 'Grace');
    await rename(second, 'Ann');
    await expect(third.locator('[data-member="Ann"]')).toHaveCount(1);
    await rename(third, 'ann');
    const all = new Map([
      [first, 'Grace'],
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

test('five classroom tabs keep committing when the leader is isolated and when the leader closes its tab @alone', async ({
  openTab,
  demo,
}) => {
  const tabs = await openClass(openTab, 5);
  const [first, second] = tabs as [Page, Page];

  await test.step('a command from each reaches all', async () => {
    for (const tab of tabs) await propose(tab, 'add boats 1');
    for (const tab of tabs) await expectState(tab, 'boats', '5');
    // All five logs contain all five commands. A command that was retried after a leader change appears twice, but is
    // applied once.
    const entries = second.getByRole('cell', { name: 'add boats 1' });
    await expect.poll(() => entries.count()).toBeGreaterThanOrEqual(25);
    await first.getByLabel('Command').fill('sail away');
    await first.getByLabel('Command').press('Enter');
    await expect(first.locator('.outcome')).toContainText('Unknown command');
  });

  await test.step('a name shows on the other screens', async () => {
    await rename(first, 'Grace');
    for (const tab of tabs) await expect(tab.locator('[data-member^="Grace"]')).toHaveCount(1);
    for (const tab of tabs) await expectMembers(tab, 5);
    for (const tab of tabs) await expect(member(tab, 'gone')).toHaveCount(0);
  });

  await test.step('the leader is cut off: the others elect another, and it comes back by itself', async () => {
    const leader = await leading(tabs);
    const others = tabs.filter((tab) => tab !== leader);
    const [watcher] = others as [Page];
    const led = await member(watcher, 'leader').getAttribute('data-member');
    await member(watcher, 'leader').click();
    await watcher.getByRole('button', { name: 'Isolate for 10 s' }).click();
    await expect(watcher.locator('.links .cut, .links .half-cut')).not.toHaveCount(0);
    // The old leader may still consider itself leader, because it receives no message of the new term.
    const other = watcher.locator(`:not([data-member="${led}"])`);
    await expect(member(watcher, 'leader').and(other)).toHaveCount(1);
    await propose(watcher, 'add boats 1');
    // The links have to reconnect first, with backoff between attempts.
    for (const tab of tabs) {
      await expect(tab.locator('.state td').last()).toHaveText('6');
      await expectMembers(tab, 5);
    }
  });

  await test.step('the run of the class is saved, and opens in the lab', async () => {
    const saved = second.waitForEvent('download');
    await choose(second, 'Save the run');
    const lab = await openTab(`${demo}lab/`);
    const chosen = lab.waitForEvent('filechooser');
    await choose(lab, 'Open a trace');
    await (await chosen).setFiles(await (await saved).path());
    await lab.keyboard.press('End');
    await expect(member(lab, 'leader')).toHaveCount(1);
    await lab.close();
  });

  await test.step('the leader closes its tab: the others keep committing', async () => {
    const leader = await leading(tabs);
    const others = tabs.filter((tab) => tab !== leader);
    await leader.close();
    for (const tab of others) await expect(member(tab, 'gone')).toHaveCount(1);
    await leading(others);
    const [watcher] = others as [Page];
    await propose(watcher, 'add boats 1');
    for (const tab of others) await expectState(tab, 'boats', '7');
  });
});

test('the classroom page has no accessibility violations in light or dark mode, and shows an invite dialog @long', async ({
  openTab,
}) => {
  const start = await openTab();
  await expectAccessible(start);
  await start.getByRole('button', { name: 'Start a cluster' }).click();
  await expect(member(start, 'leader')).toHaveCount(1);
  await expectAccessible(start);
  await start.getByRole('button', { name: 'Invite' }).click();
  await expect(start.getByRole('dialog')).toContainText('Join this class');
  await expect(start.getByRole('dialog').getByRole('alert')).toContainText('The link only works on this computer');
});

async function expectAccessible(page: Page): Promise<void> {
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    // Without legacy mode, axe opens an extra page for each analysis, which only pages with frames need.
    const axe = new AxeBuilder({ page }).setLegacyMode();
    // Only the colors differ between the schemes.
    if (colorScheme === 'dark') axe.withRules(['color-contrast', 'link-in-text-block']);
    const { violations } = await axe.analyze();
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`)).toEqual([]);
  }
}

test('on a phone, the role and command field are above the fold, and an http address shows an https error @long', async ({
  demo,
  signaling,
  profile,
}) => {
  // Uses a host name other than localhost, like the address at which phones reach a teacher's computer.
  const browser = await openBrowser(profile, { more: ['--host-resolver-rules=MAP phone.test 127.0.0.1'] });
  try {
    const phone = await browser.newPage();
    await phone.setViewportSize({ width: 390, height: 800 });
    await phone.goto(`${demo}live/?signaling=${encodeURIComponent(signaling.url)}`);
    await phone.getByRole('button', { name: 'Start a cluster' }).click();
    await expect(phone.getByText('You are the leader in term 1')).toBeInViewport();
    await expect(phone.getByLabel('Command')).toBeInViewport();
    await expect(member(phone, 'leader')).toBeInViewport();
    await expect(phone.getByRole('button', { name: 'Invite' })).not.toBeInViewport();
    await phone.goto(Object.assign(new URL(phone.url()), { hostname: 'phone.test' }).href);
    await expect(phone.getByRole('alert')).toContainText('its browser requires an https address');
  } finally {
    await browser.close();
  }
});

test('the demo served by `npm start` forms a cluster without any configuration', async ({ openTab, demo }) => {
  const ports = ['--port', '0', '--signaling-port', '0'];
  const command = ['--import', 'tsx', 'scripts/start.ts', '--host', '127.0.0.2', ...ports];
  const started = spawn(process.execPath, command, { cwd: at('.'), stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const address = await addressIn(started.stdout);
    const first = await openTab(address);
    await first.getByRole('button', { name: 'Start a cluster' }).click();
    await expect(member(first, 'leader')).toHaveCount(1);
    const second = await openTab(`${demo}live/${new URL(first.url()).hash}`);
    await first.getByRole('button', { name: 'Invite' }).click();
    const link = await first.getByLabel('Link', { exact: true }).inputValue();
    await first.getByRole('button', { name: 'Close' }).click();
    expect(new URL(link).hostname).toBe('127.0.0.2');
    // `/join` is the short address for students who cannot scan the QR code.
    const third = await openTab(`${new URL(link).origin}/join`);
    await propose(third, 'set color teal');
    for (const tab of [first, second, third]) await expectState(tab, 'color', 'teal');
  } finally {
    started.kill();
    await once(started, 'close');
  }
});

/** Waits until the process prints the address of the live page, and returns it. */
async function addressIn(output: Readable): Promise<string> {
  let text = '';
  for await (const chunk of output.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    const [, address] = /live\s+(http\S+)\n/.exec(text) ?? [];
    if (address !== undefined) return address;
  }
  throw new Error(`npm start has ended with this output: ${text}`);
}
