/** Which group `openInApp` opens, and how long a captured invite is stored. */
import type { Page } from 'playwright/test';
import { createSignalingServer } from '../signaling-server/index.ts';
import { bearerToken } from '../signaling-server/operations/tokens.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;

const open = (page: Page, given: { id?: string; create?: boolean } = {}): Promise<string> =>
  page.evaluate((more) => flotilla.openInApp({ ...options, ...more }).then(({ id }) => id, refusal), given);

const create = (page: Page) =>
  page.evaluate(async () => {
    const { id, invite } = await flotilla.createGroup(options);
    return { id, link: flotilla.inviteLink(invite) };
  });

const storedInvites = (page: Page): Promise<number> =>
  page.evaluate(() => JSON.stringify([localStorage, sessionStorage]).split('flotilla=').length - 1);

test('concurrent calls in two tabs create one group, and only if they may', async ({ openTab, harness }) => {
  const address = `${harness}library.html?{}`;
  const one = await openTab(address);
  const other = await openTab(`${address}#flotilla=2.cut`);
  expect(await open(one)).toBe('NO_SUCH_GROUP not-done');
  expect(await open(one, { id: 'mistyped', create: true })).toBe('NO_SUCH_GROUP not-done');
  expect(await open(other, { create: true })).toBe('INVALID_INVITE not-done');
  const start = (page: Page) =>
    page.evaluate(async () => {
      let isNew = false;
      const { id } = await flotilla.openInApp({ ...options, create: true, onCreate: () => (isNew = true) });
      return { id, isNew };
    });
  const results = await Promise.all([one, one, other].map(start));
  expect(results.filter(({ isNew }) => isNew)).toHaveLength(1);
  expect([...new Set(results.map(({ id }) => id))]).toEqual([await open(await openTab(address))]);
  expect(one.url() + other.url()).not.toContain('#');
});

test('each tab keeps the group of its own link, until another is pasted @long', async ({ openTab, harness }) => {
  const host = await openTab(`${harness}library.html?{}#/board`);
  const first = await create(host);
  const second = await create(host);
  const one = await openTab(first.link);
  const other = await openTab(second.link);
  for (const page of [one, other]) await page.evaluate(() => flotilla.captureInvite());
  expect(await storedInvites(host)).toBe(2);
  for (let round = 0; round < 2; round++) {
    await one.reload();
    expect([await open(one), await open(other)]).toEqual([first.id, second.id]);
  }
  await expect.poll(() => storedInvites(host)).toBe(0);
  await Promise.all([one.waitForEvent('load'), one.evaluate((link) => location.assign(link), second.link)]);
  await expect(one).toHaveURL(host.url());
  expect(await open(one)).toBe(second.id);
});

test('signOut and discardInvites delete the pending invites of other tabs', async ({ openTab, harness }) => {
  const host = await openTab(`${harness}library.html?{}`);
  const first = await create(host);
  for (const { link } of [first, await create(host)]) {
    await (await openTab(link)).evaluate(() => flotilla.captureInvite());
  }
  await host.evaluate(({ id }) => flotilla.signOut({ id, discard: true }), first);
  expect(await storedInvites(host)).toBe(1);
  await host.evaluate(() => flotilla.discardInvites());
  expect(await storedInvites(host)).toBe(0);
});

test('a join that the user has cancelled and declined is not resumed @long', async ({ openTab, page, harness }) => {
  const { link } = await create(await openTab(`${harness}library.html?{}`));
  await page.goto(link);
  await page.evaluate(async () => {
    (await flotilla.openInApp({ ...options, immediate: true })).close();
    flotilla.discardInvites();
  });
  const reopen = () => flotilla.openInApp({ ...options, immediate: true }).then(({ id }) => id, refusal);
  expect(await page.evaluate(reopen)).toBe('NO_SUCH_GROUP not-done');
});

test('a captured invite expires after seven days @long', async ({ openTab, page, harness }) => {
  const { id, link } = await create(await openTab(`${harness}library.html?{}`));
  const start = Date.now();
  const weekMs = 7 * 86_400_000;
  const pendingAfter = async (ms: number) => {
    await page.clock.setFixedTime(start + ms);
    return page.evaluate(() => flotilla.captureInvite()?.group);
  };
  await page.goto(link);
  expect(await pendingAfter(0)).toBe(id);
  expect(await pendingAfter(weekMs - 1)).toBe(id);
  expect(await pendingAfter(weekMs)).toBeUndefined();
  expect(await storedInvites(page)).toBe(0);
  expect(await open(page, { id })).toBe('NO_SUCH_GROUP not-done');
});

test('a link opens its group although Web Storage refuses writes @long', async ({ openTab, harness }) => {
  const host = await openTab(`${harness}library.html?{}`);
  const { id, link } = await create(host);
  await create(host);
  const page = await openTab(link);
  await page.evaluate(() => {
    Storage.prototype.setItem = () => {
      throw new DOMException('full', 'QuotaExceededError');
    };
    flotilla.captureInvite();
  });
  await expect(page).toHaveURL(host.url());
  expect(await open(page)).toBe(id);
});

test('a revoked invite fails, is deleted, and leaves the previous group in place @long', async ({
  openTab,
  page,
  harness,
  signaling,
}) => {
  const address = `${harness}library.html?${encodeURIComponent(JSON.stringify({ signaling: signaling.url }))}`;
  const guard = `options.machine = flotilla.defineMachine({
    name: 'guarded', initial: 0, may: () => true, apply: (state) => ({ state, result: 0 }) })`;
  const host = await openTab(address);
  await host.evaluate(guard);
  const link = await host.evaluate(async () => {
    const { invites } = await flotilla.createGroup(options);
    const invite = await invites.create();
    for (const { id } of invites.list) await invites.revoke(id);
    return flotilla.inviteLink(invite);
  });
  await page.goto(address);
  await page.evaluate(guard);
  // A browser without a group is not left with the one that has refused it.
  await page.evaluate((url) => history.pushState(null, '', url), link);
  expect(await open(page, { create: true })).toContain('INVITE_ENDED');
  expect(await open(page)).toBe('NO_SUCH_GROUP not-done');
  const own = await open(page, { create: true });
  await page.evaluate((url) => history.pushState(null, '', url), link);
  expect(await open(page, { create: true })).toContain('INVITE_ENDED');
  expect(await storedInvites(page)).toBe(0);
  expect(await open(page)).toBe(own);
});

test('an abandoned join does not hide the own group @long', async ({ openTab, page, harness, signaling }) => {
  const address = `${harness}library.html?${encodeURIComponent(JSON.stringify({ signaling: signaling.url }))}`;
  const chosen = (tab: Page) =>
    tab.evaluate(async () => (await flotilla.openInApp({ ...options, immediate: true })).id);
  const visit = async (afterMs = 0): Promise<string> => {
    const tab = await openTab(address);
    await tab.evaluate(`{ const { now } = Date; Date.now = () => now() + ${afterMs}; }`);
    return chosen(tab).finally(() => tab.close());
  };
  await page.goto(address);
  const { id, link } = await create(page);
  await page.close();
  const own = await open(await openTab(address), { create: true });

  const invited = await openTab(link);
  expect(await chosen(invited)).toBe(id);
  // A sign-in returns to this tab, or ends in a new one.
  await invited.goto(`${harness}library.html?{}`);
  expect(await chosen(invited)).toBe(id);
  expect(await visit()).toBe(id);
  expect(await visit(3_600_000)).toBe(own);
  await invited.close();
  await expect.poll(() => visit()).toBe(own);

  await (await openTab(link)).evaluate(() => flotilla.captureInvite());
  const signedIn = await openTab(address);
  expect(await chosen(signedIn)).toBe(id);
  await signedIn.addInitScript('{ const { now } = Date; Date.now = () => now() + 86_400_000; }');
  await signedIn.reload();
  expect(await chosen(signedIn)).toBe(id);
  await signedIn.goto(`${harness}library.html?{}`);
  expect(await chosen(signedIn)).toBe(own);
});

type SignIn = 'throws' | 'never returns' | 'is refused' | 'is accepted';

for (const signIn of ['throws', 'never returns', 'is refused'] as const) {
  test(`a join whose token ${signIn} outlasts its tab for an hour @long`, async ({ openTab, page, harness }) => {
    let isOpenToAll = true;
    const server = await createSignalingServer({
      port: 0,
      authorize: (request) => isOpenToAll || bearerToken(request) === 'is accepted',
    });
    const address = `${harness}library.html?${encodeURIComponent(JSON.stringify({ signaling: server.url }))}`;
    const visit = async (afterMs = 0): Promise<string> => {
      const tab = await openTab(address);
      await tab.evaluate(`{ const { now } = Date; Date.now = () => now() + ${afterMs}; }`);
      const chosen = tab.evaluate(async () => (await flotilla.openInApp({ ...options, immediate: true })).id);
      return chosen.finally(() => tab.close());
    };
    /** Joins in a new tab, and closes it once the join has stopped. */
    const leaveJoin = async (url: string, how: SignIn): Promise<void> => {
      const tab = await openTab(url);
      const join = (given: SignIn) =>
        new Promise<void>((stopped) => {
          const token = (): string | Promise<string> => {
            if (given === 'throws') throw new Error('not signed in');
            return given === 'never returns' ? new Promise(() => stopped()) : given;
          };
          const expected = given === 'is accepted' ? 'no-members-online' : 'server-refused';
          void flotilla.openInApp({ ...options, token, waiting: (_, { kind }) => kind === expected && stopped() });
        });
      await tab.evaluate(join, how);
      await tab.close();
    };
    try {
      await page.goto(address);
      const { id, link } = await create(page);
      await page.close();
      const home = await openTab(address);
      const own = await open(home, { create: true });
      const hasLock = async (group: string) => JSON.stringify(await navigator.locks.query()).includes(group);
      isOpenToAll = false;

      await leaveJoin(link, signIn);
      await expect.poll(() => home.evaluate(hasLock, id)).toBe(false);
      expect(await visit(3_600_000)).toBe(own);
      expect(await visit()).toBe(id);

      // After the sign-in, the user gives up because no member is online.
      await leaveJoin(address, 'is accepted');
      await expect.poll(() => home.evaluate(hasLock, id)).toBe(false);
      expect(await visit()).toBe(own);
    } finally {
      await server.close();
    }
  });
}
