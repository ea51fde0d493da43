/**
 * Tests the browser features that a group relies on in Firefox. Between tabs, with WebRTC disabled: release of Web
 * Locks when a tab closes, BroadcastChannel and `pagehide`. Between browsers: delivery of messages sent by a closing
 * page.
 */
import type { Page } from 'playwright/test';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import type { LimitedPage } from './pages/limited.ts';
import { append } from './registers.ts';

declare const opened: LimitedPage['opened'];

/** Appends a value through the tab's group. Returns the resulting list, or the error text if the group did not open. */
function write(tab: FirefoxTab, value: number): Promise<unknown> {
  return tab.evaluate(async (command) => {
    const group = await opened;
    return typeof group === 'string' ? group : group.propose(command, { timeoutMs: 30_000 });
  }, append(value));
}

const memberId = (tab: FirefoxTab): Promise<string> =>
  tab.evaluate(async () => {
    const group = await opened;
    return typeof group === 'string' ? group : group.memberId;
  });

test('Firefox: tabs share one member, and another tab takes over when the primary tab closes or navigates away @long', async ({
  profile,
  harness,
}) => {
  const firefox = await Firefox.launch(profile, { 'media.peerconnection.enabled': false });
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  try {
    const first = await firefox.open(`${harness}limited.html`);
    expect(await first.evaluate(() => typeof RTCPeerConnection)).toBe('undefined');
    expect(await write(first, 1)).toEqual([1]);
    const member = await memberId(first);
    const second = await firefox.open(`${harness}limited.html?stored`);
    const third = await firefox.open(`${harness}limited.html?stored`);
    expect(await write(second, 2)).toEqual([1, 2]);

    await first.close();
    expect(await write(third, 3)).toEqual([1, 2, 3]);
    const [runs, follows] = (await memberId(second)) === member ? [second, third] : [third, second];
    expect(await memberId(runs)).toBe(member);

    await runs.go(`${harness}links.html`);
    expect(await write(follows, 4)).toEqual([1, 2, 3, 4]);
    expect(await memberId(follows)).toBe(member);
    // Firefox does not put a page that holds a lock into the back-forward cache, so it reloads this page.
    await runs.back();
    await expect.poll(() => runs.evaluate(() => 'opened' in globalThis)).toBe(true);
    expect(await write(runs, 5)).toEqual([1, 2, 3, 4, 5]);
  } finally {
    await firefox.close();
  }
});

/**
 * Force-recovers the group if the page is left without a leader. Firefox cancels scripts when it quits, possibly before
 * the closing leader has granted its vote in advance. The remaining page then reports that it is waiting, and the user
 * has to decide (docs/guides/multi-tab.md).
 */
async function recoverIfAlone(page: Page, stored: string): Promise<void> {
  const isAlone = await page.evaluate(async () => {
    const group = await opened;
    if (typeof group === 'string') return false;
    const hasLeader = await group
      .read(() => null, { timeoutMs: 10_000 })
      .then(
        () => true,
        () => false,
      );
    if (hasLeader || group.status().noLeader?.startsWith('waiting for ') !== true) return false;
    await group.recover({ acceptDataLoss: true });
    return true;
  });
  if (!isAlone) return;
  test.info().annotations.push({ type: 'quit', description: 'the vote was lost' });
  await page.goto(stored);
}

const endings: Readonly<Record<string, (tab: FirefoxTab, firefox: Firefox, elsewhere: string) => Promise<void>>> = {
  'its tab is closed': (tab) => tab.close(),
  'its window is closed': (tab) => tab.close(),
  'it is loaded again': (tab) => tab.reload(),
  'it shows another page': (tab, _, elsewhere) => tab.go(elsewhere),
  'it is quit': (_, firefox) => firefox.quit(),
};

for (const [how, end] of Object.entries(endings)) {
  test(
    `Chromium can still commit after Firefox, the leader of a group of two, leaves (${how})`,
    { tag: '@long' },
    async ({ profile, harness, signaling, browserContext }) => {
      const firefox = await Firefox.launch(profile);
      test.skip(firefox === null, 'Firefox is not installed');
      if (firefox === null) return;
      try {
        const address = `${harness}limited.html?signaling=${encodeURIComponent(signaling.url)}`;
        const leader = await firefox.open(address, how.includes('window') ? 'window' : 'tab');
        expect(await write(leader, 1)).toEqual([1]);
        const invite = await leader.evaluate(async () => {
          const group = await opened;
          return typeof group === 'string' ? group : group.invite;
        });
        const other = await browserContext.newPage();
        await other.goto(`${harness}limited.html#${invite.split('#')[1]}`);
        const writeThere = (value: number): Promise<unknown> =>
          other.evaluate(async (command) => {
            const group = await opened;
            return typeof group === 'string' ? group : group.propose(command, { timeoutMs: 30_000 });
          }, append(value));
        expect(await writeThere(2)).toEqual([1, 2]);
        const voters = (): Promise<unknown> =>
          other.evaluate(async () => {
            const group = await opened;
            return typeof group === 'string' ? group : group.members.list.filter(({ kind }) => kind === 'voter').length;
          });
        await expect.poll(voters).toBe(2);
        await end(leader, firefox, `${harness}links.html`);
        if (how === 'it is quit') await recoverIfAlone(other, `${harness}limited.html?stored`);
        expect(await writeThere(3)).toEqual([1, 2, 3]);
      } finally {
        await firefox.close();
      }
    },
  );
}
