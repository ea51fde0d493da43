/**
 * A week in the life of an application that is no board: the rota in `sync-apps/vue-form`, which leaves all protection
 * of its users' work to `useSyncStatus`. It has real releases, and is built with `offline()`. Fay uses Firefox.
 * The test's output folder gets a screenshot of each notice.
 */
import type { TabCluster } from '../toolkit/playwright/index.ts';
import { Firefox } from './firefox.ts';
import { test as base, expect } from './fixtures.ts';
import { RotaSite } from './rota-site.ts';
import { ChromiumRotaUser, FirefoxRotaUser, type RotaUser } from './rota-user.ts';

const test = base.extend<{ fay: FirefoxRotaUser; site: RotaSite }>({
  async site({}, use) {
    const site = await RotaSite.create();
    await use(site);
    await site.remove();
  },
  async fay({ profile }, use, info) {
    const firefox = await Firefox.launch(profile);
    info.skip(firefox === null, 'Firefox is not installed');
    if (firefox === null) return;
    await use(new FirefoxRotaUser(firefox, 'Fay'));
    await firefox.close();
  },
});
test.describe.configure({ mode: 'parallel', timeout: 1_200_000 });
test.use({ viewport: { width: 390, height: 700 }, actionTimeout: 60_000 });

interface Week {
  readonly site: RotaSite;
  readonly group: TabCluster<unknown, unknown, unknown>;
  readonly isHosted: boolean;
  readonly link: string;
  readonly ann: ChromiumRotaUser;
  readonly ben: ChromiumRotaUser;
  readonly fay: FirefoxRotaUser;
  /** The shifts that the rota has saved, according to the story. */
  readonly saved: string[];
}

async function expectNotice(user: ChromiumRotaUser, name: string, text: RegExp): Promise<void> {
  await user.reads(text);
  await user.page.screenshot({ path: test.info().outputPath(`${name}.png`) });
}

/** Waits until the users see the saved shifts, and no other notice. */
async function allSee({ saved }: Week, ...users: readonly RotaUser[]): Promise<void> {
  for (const user of users) await user.sees({ shifts: saved.toSorted(), notices: 'All changes are saved' });
}

async function closeInTurn({ group }: Week, ...users: readonly ChromiumRotaUser[]): Promise<void> {
  for (const { member } of users) {
    await group.untilConverged();
    await member.close();
  }
}

/** Ben has no network, and Fay cannot reach the site. Both take the day that Ann has just taken. */
async function refuseAfterReload(week: Week): Promise<void> {
  const { site, ann, ben, fay, saved } = week;
  await fay.open(week.link);
  await allSee(week, fay);
  saved.push(await fay.signUp('Sunday'));
  await allSee(week, ann, ben, fay);
  for (const user of [ben, fay]) await user.untilCached();
  await fay.close();
  await closeInTurn(week, ben);
  const known = [...saved];
  saved.push(await ann.signUp('Monday'));
  await allSee(week, ann);

  await site.stop();
  await ben.member.reopen();
  await ben.page.context().setOffline(true);
  await fay.open(week.link);
  for (const user of [ben, fay]) {
    await user.sees({ shifts: known });
    const shift = await user.signUp('Monday');
    await user.reads(/1 unsaved change/);
    await user.reload();
    await user.sees({ shifts: [...known, shift].toSorted() });
  }
  await expectNotice(ben, 'offline', /1 unsaved change/);
  await site.start();
  await ben.page.context().setOffline(false);

  for (const user of [ben, fay]) await user.reads(/on Monday.*Not saved: Monday is full/);
  await ben.reload();
  await expectNotice(ben, 'refused', /1 unsaved change to review.*Ben on Monday/);
  await ben.click('Discard');
  await allSee(week, ann, ben);
}

/** The new rules have three places a day. Fay still has her refused change. */
async function deployUnderForms(week: Week): Promise<void> {
  const { site, ann, ben, fay, saved } = week;
  for (const user of [ben, fay]) {
    await user.fill('Tuesday');
    await user.hide();
  }
  const loads = [await ben.loadedAt(), await fay.loadedAt()] as const;
  site.edit('src/rules.js', 'places = 1', 'places = 3');
  await site.release('second');
  await site.deploy('second');
  await ann.reload();
  await ann.sees({ shifts: saved.toSorted() });
  saved.push(await ann.signUp('Sunday'));
  await fay.reads(/newer version is available/);
  await expectNotice(ben, 'update', /newer version is available/);
  // With a server, Ann's page may be enough for the upgrade.
  if (!week.isHosted) await expectNotice(ann, 'waiting', /Ann on Sunday.*when the update is complete/);

  const question = ben.page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
  await ben.click('Reload');
  await question;
  for (const user of [ben, fay]) await user.sees({ name: user.name });
  expect([await ben.loadedAt(), await fay.loadedAt()], 'no page has reloaded').toEqual(loads);

  saved.push(await ben.signUp('Tuesday'));
  await ben.untilReloaded(loads[0]);

  // Two of three voters upgrade the group, which halts Fay's page under her form. A server may need her vote.
  if (!week.isHosted) await fay.sees({ shifts: [], name: 'Fay' });
  saved.push(await fay.signUp('Saturday'));
  await fay.untilReloaded(loads[1]);
  await fay.reads(/Fay on Monday.*Not saved/);
  await fay.sees({ shifts: saved.toSorted() });
  await fay.click('Try again');
  saved.push('Fay on Monday');
  await allSee(week, ann, ben, fay);
}

/** Ben loads the old build with a change in his outbox. His page continues by itself after the next deployment. */
async function rollBack(week: Week): Promise<void> {
  const { site, ann, ben, fay, saved } = week;
  await site.stop();
  await ben.reload();
  await ben.sees({ shifts: saved.toSorted() });
  const shift = await ben.signUp('Wednesday');
  await ben.reads(/1 unsaved change/);
  await ben.page.goto('about:blank');
  await site.deploy('first');
  await ben.page.goto(week.link);
  await expectNotice(ben, 'rollback', /needs a version.*does not offer now/);
  await ben.sees({ shifts: [] });
  saved.push(await fay.signUp('Wednesday'), shift);
  await fay.sees({ status: 'All changes are saved' });

  const loadedAt = await ben.loadedAt();
  await site.deploy('second');
  await ben.untilReloaded(loadedAt);
  await allSee(week, ann, ben, fay);
  await fay.close();
}

/** Gus is the last to leave. Only a server can pass on what he has saved alone. */
async function leaveForGood(week: Week): Promise<void> {
  const { ann, ben, saved } = week;
  const gus = new ChromiumRotaUser(await week.group.join(), 'Gus');
  await allSee(week, ann, ben, gus);
  await closeInTurn(week, ann, ben);
  const shift = await gus.signUp('Thursday');
  await gus.sees({ status: 'All changes are saved' });
  await closeInTurn(week, gus);
  if (!week.isHosted) return;

  saved.push(shift);
  for (const user of [ann, ben]) {
    await user.member.reopen();
    await allSee(week, user);
  }
  saved.push(await ann.signUp('Thursday'));
  await allSee(week, ann, ben);
  await closeInTurn(week, ann, ben);
}

/** Ann and Ben each miss Gus, or else find that the server has lost the rota. */
async function continueSeparately(week: Week): Promise<void> {
  const { site, isHosted, ann, ben, saved } = week;
  for (const user of [ann, ben]) {
    if (isHosted) await site.loseStorage();
    await user.member.reopen();
    await user.sees({ shifts: saved.toSorted() });
    const shift = await user.signUp('Friday');
    await expectNotice(user, 'missing', /1 unsaved change.*Continue/);
    await user.click(isHosted ? 'Continue from this browser' : 'Continue without them');
    await expectNotice(user, 'continue', /loses/);
    await user.click('Continue, and accept the loss');
    await user.sees({ shifts: [...saved, shift].toSorted(), notices: 'All changes are saved' });
    if (user === ann) await ann.member.close();
  }

  await ann.member.reopen();
  for (const user of [ann, ben]) await user.reads(/separate/);
  const [survivor, other] = (await ann.page.getByText('Dismiss').isVisible()) ? [ann, ben] : [ben, ann];
  await expectNotice(survivor, 'split-survivor', /Dismiss/);
  await expectNotice(other, 'split', /Join the shared rota/);
  await other.click('Join the shared rota');
  await other.click('Join');
  await expectNotice(other, 'lost', /changes that the shared rota lacks/);
  await other.page.getByRole('checkbox', { name: `${other.name} on Friday` }).check();
  await other.click('Add to the rota');
  saved.push('Ann on Friday', 'Ben on Friday');
  await allSee(week, ann, ben);
}

async function returnInFirefox(week: Week): Promise<void> {
  const { ann, ben, fay, saved } = week;
  await fay.open(week.link);
  await fay.reads(/recent changes may be missing/);
  await fay.click('Open again');
  await allSee(week, fay);
  saved.push(await fay.signUp('Friday'));
  await allSee(week, ann, ben, fay);
}

for (const isHosted of [false, true]) {
  const title = `a rota lives through a week ${isHosted ? 'with' : 'without'} hosting @long`;
  test(title, async ({ fay, site, cluster }) => {
    if (isHosted) site.edit('src/Rota.vue', 'signaling:', 'server:');
    await site.release('first');
    await site.deploy('first');
    let link = site.address;
    const group = await cluster<0, unknown, unknown, unknown>({
      members: 0,
      isolation: 'browser',
      url: () => link,
      timeoutMs: 120_000,
    });
    const ann = new ChromiumRotaUser(await group.join(), 'Ann');
    await expectNotice(ann, 'saved', /All changes are saved/);
    await expect.poll(async () => (await ann.member.status()).server?.isHosted === true).toBe(isHosted);
    link = ann.page.url();
    const ben = new ChromiumRotaUser(await group.join(), 'Ben');
    const errors: unknown[] = [];
    for (const { page } of [ann, ben]) page.context().on('weberror', (event) => errors.push(event.error().stack));

    const week: Week = { site, group, isHosted, link, ann, ben, fay, saved: [] };
    await test.step('Ben and Fay start offline, and are refused after a reload', () => refuseAfterReload(week));
    await test.step('new rules are deployed under half-typed forms', () => deployUnderForms(week));
    await test.step('the site is rolled back, and deployed again', () => rollBack(week));
    await test.step('Gus never returns', () => leaveForGood(week));
    await test.step('Ann and Ben each continue alone, and meet', () => continueSeparately(week));
    await test.step('Fay returns', () => returnInFirefox(week));
    expect(errors, 'uncaught errors').toEqual([]);
  });
}
