/** A form of five fields and two steps keeps its input, whatever happens to its page. See `sync-apps/long-form`. */
import assert from 'node:assert';
import type { Group } from '../src/index.ts';
import { Firefox } from './firefox.ts';
import { test as base, expect } from './fixtures.ts';
import { chromiumTab, firefoxTab, LongFormUser, type Shift, type Tab } from './long-form-user.ts';
import { RotaSite } from './rota-site.ts';

declare const rota: Group<unknown, unknown, unknown>;

const packages = ['codemirror', 'react', 'react-aria-components', 'react-dom', 'react-hook-form'];

const test = base.extend<{ site: RotaSite; openFirefox: (link: string) => Promise<Tab> }>({
  async site({}, use) {
    const site = await RotaSite.create('long-form', packages);
    await use(site);
    await site.remove();
  },
  async openFirefox({ profile }, use, info) {
    const launched: Firefox[] = [];
    await use(async (link) => {
      const firefox = await Firefox.launch(profile);
      info.skip(firefox === null, 'Firefox is not installed');
      assert.ok(firefox);
      launched.push(firefox);
      return firefoxTab(firefox, link);
    });
    for (const firefox of launched) await firefox.close();
  },
});
test.describe.configure({ mode: 'parallel' });
test.use({ viewport: { width: 375, height: 700 } });

interface Story {
  readonly site: RotaSite;
  readonly ann: LongFormUser;
  readonly ben: LongFormUser;
  readonly kind: 'voter' | 'learner';
}

async function expectSaved(users: readonly LongFormUser[], ...saved: readonly Shift[]): Promise<void> {
  const shifts = saved.map((shift) => Object.values(shift).join(', ')).toSorted();
  for (const user of users) await user.sees({ shifts, notices: 'All changes are saved' });
}

async function untilBenHasHisKind({ ben, kind }: Story): Promise<void> {
  await expect
    .poll(() => ben.evaluate(() => rota.members.list.find(({ id }) => id === rota.memberId)?.kind))
    .toBe(kind);
}

async function reloadAndCrash({ ben }: Story, shift: Shift): Promise<void> {
  await ben.reload();
  await ben.seesForm(shift);
  await ben.crashAndReturn();
  await ben.seesForm(shift);
}

/** Ben submits his form offline, after Ann has taken his day. */
async function loseRace(story: Story): Promise<void> {
  const { site, ann, ben } = story;
  await ben.untilCached();
  // A read waits for the connection, which Ben needs to give up his vote as he leaves.
  await ben.evaluate(() => rota.read(() => null));
  await untilBenHasHisKind(story);
  await ben.tab.close();
  await ann.fill('Monday');
  await ann.submit();
  await expectSaved([ann], ann.shift('Monday'));

  await site.stop();
  await ben.tab.reopen();
  await ben.seesForm(ben.shift('Monday'));
  await ben.submit();
  await site.start();
  await ben.reads(/Ben on Monday.*Monday is full/);
}

async function editOverOtherInput({ ben }: Story): Promise<void> {
  await ben.type('name', 'Cy');
  await ben.click('Edit');
  await ben.click('Close');
  await ben.sees({ name: 'Cy' });
  await ben.click('Edit');
  await ben.click('Replace');
  await ben.seesForm(ben.shift('Monday'));
  await ben.choose('Tuesday');
}

/** A voter's page reloads so that the upgrade can begin. A learner's page is halted by it. */
async function deploy(story: Story): Promise<void> {
  const { site, ann, ben, kind } = story;
  site.edit('src/rules.js', 'is full', 'is taken');
  site.keepCommands();
  await site.release('second');
  await untilBenHasHisKind(story);
  const loadedAt = await ben.loadedAt();
  await site.deploy('second');
  await ann.reload();
  if (kind === 'voter') await ben.hide();
  await ben.untilReloaded(loadedAt);
  await ben.seesForm(ben.shift('Tuesday'));
}

for (const [form, browser, kind] of [
  ['hook-form.jsx', 'Chromium', 'voter'],
  ['hook-form.jsx', 'Chromium', 'learner'],
  ['hook-form.jsx', 'Firefox', 'voter'],
  ['hook-form.jsx', 'Firefox', 'learner'],
  ['v-model.js', 'Chromium', 'learner'],
  ['plain-form.js', 'Firefox', 'learner'],
] as const) {
  const title = `${form} of a ${kind} in ${browser} survives a lost race, reloads, crashes and a deployment @long`;
  test(title, async ({ site, cluster, openFirefox }) => {
    site.edit('src/main.js', 'hook-form.jsx', form);
    if (kind === 'learner') site.edit('src/main.js', 'autopilot: true', 'autopilot: { voters: 1 }');
    await site.release('first');
    await site.deploy('first');
    let link = site.address;
    const group = await cluster<0, unknown, unknown, unknown>({
      members: 0,
      isolation: 'browser',
      url: () => link,
      failOnPageErrors: true,
    });
    const ann = new LongFormUser(chromiumTab(await group.join()), 'Ann');
    await expectSaved([ann]);
    link = await ann.evaluate(() => location.href);
    const tab = browser === 'Firefox' ? await openFirefox(link) : chromiumTab(await group.join());
    const ben = new LongFormUser(tab, 'Ben');
    const story: Story = { site, ann, ben, kind };
    await expectSaved([ben]);

    await ben.fill('Monday');
    await test.step('the half-typed form survives', () => reloadAndCrash(story, ben.shift('Monday')));
    await test.step('Ben loses the race', () => loseRace(story));
    await test.step('Edit asks before it replaces other input', () => editOverOtherInput(story));
    await test.step('the correction survives', () => reloadAndCrash(story, ben.shift('Tuesday')));
    await test.step('a deployment reloads the page', () => deploy(story));

    await ben.submit();
    await expectSaved([ann, ben], ann.shift('Monday'), ben.shift('Tuesday'));
    await ben.crashAndReturn();
    await expectSaved([ann, ben], ann.shift('Monday'), ben.shift('Tuesday'));
    await ben.seesEmptyForm();
  });
}
