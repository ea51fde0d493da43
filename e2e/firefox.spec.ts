/**
 * What a group needs of Firefox. In the tabs of one browser: Web Locks that are freed when a tab is closed,
 * BroadcastChannel and `pagehide`, with WebRTC switched off, as some people have it. With another browser: messages
 * that arrive although the page is being closed.
 */
import type { Page } from 'playwright/test';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import type { LimitedPage } from './pages/limited.ts';
import { append } from './registers.ts';

declare const opened: LimitedPage['opened'];

/** Writes into the group of a tab, and returns the list there; or why it has no group. */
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

test('Firefox: the tabs are one member, which moves when its tab goes away @long', async ({ profile, harness }) => {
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
    // Firefox caches no page that holds a lock when it is left: it loads this one again.
    await runs.back();
    await expect.poll(() => runs.evaluate(() => 'opened' in globalThis)).toBe(true);
    expect(await write(runs, 5)).toEqual([1, 2, 3, 4, 5]);
  } finally {
    await firefox.close();
  }
});

/**
 * Firefox cancels scripts when it quits, and may do so before a page has left its vote. Then the other page says that
 * it waits, and people decide (docs/guides/multi-tab.md).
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
    `Firefox leads a group of two, ${how}, and Chromium goes on`,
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
