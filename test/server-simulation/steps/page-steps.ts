/** What users and their browsers do. */
import type { Page } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import type { Step } from './step.ts';

const maxPages = 4;
const fileBytes = 25_000;

/** Applies an action to a random page that has the group open. */
export function withPage(action: (page: Page, stage: Stage) => unknown): Step['take'] {
  return (stage, site) => {
    const page = stage.dice.pick(stage.pagesOf(site).filter(({ group }) => group !== null));
    return page !== undefined && action(page, stage) !== false;
  };
}

function withAnyPage(action: (page: Page, stage: Stage) => void): Step['take'] {
  return (stage, site) => {
    const page = stage.dice.pick(stage.pagesOf(site));
    if (page !== undefined) action(page, stage);
    return page !== undefined;
  };
}

export function makeRoom(stage: Stage, site: Site): void {
  const pages = stage.pagesOf(site);
  for (const page of pages) if (page.isRefused) stage.close(page, 'leaves');
  const page = stage.dice.pick(stage.pagesOf(site));
  if (page !== undefined && stage.pagesOf(site).length >= maxPages) stage.close(page);
}

/** Any browser follows any link, also one that has ended. */
async function followLink(stage: Stage, site: Site): Promise<boolean> {
  const { dice, browsers, plan } = stage;
  const links = site.rights.links.filter(({ text }) => text !== null || site.kept !== null);
  const link = dice.pick(dice.chance(0.5) ? links.slice(-2) : links);
  if (link === undefined) return false;
  const isNew = browsers.length < plan.browsers || (browsers.length < plan.browsers + 3 && dice.chance(0.4));
  const browser = isNew ? await stage.newBrowser() : dice.pick(browsers);
  if (browser === undefined) return false;
  makeRoom(stage, site);
  stage.open(site, browser, link, { version: dice.chance(0.15) ? 1 : site.deployed, fault: null });
  return true;
}

function comeBack(stage: Stage, site: Site): boolean {
  const browser = stage.dice.pick([...site.visitors.keys()]);
  if (browser === undefined) return false;
  makeRoom(stage, site);
  if (stage.pagesOf(site).some((page) => page.browser === browser)) stage.report.count('second tab');
  stage.reopen(site, browser);
  return true;
}

/** The founder is usually an owner, and can do most. Its tab is only opened if it has none. */
function founderReturns(stage: Stage, site: Site): boolean {
  const [founder] = site.visitors.keys();
  if (founder === undefined || stage.pagesOf(site).some(({ browser }) => browser === founder)) return false;
  makeRoom(stage, site);
  stage.reopen(site, founder);
  return true;
}

function upload(page: Page, { server }: Stage): boolean {
  const { site } = page;
  if (!server.isNearLimit(Infinity) || site.bytes > 4 * fileBytes) return false;
  site.bytes += fileBytes;
  if (server.isNearLimit(site.bytes)) site.isIndependent = false;
  void page.write('x'.repeat(fileBytes));
  return true;
}

/** A browser that the group has never seen arrives by the room's name, or by a link that should work. */
async function newcomer(stage: Stage, site: Site): Promise<boolean> {
  const { links } = site.rights;
  const name = site.kept === null ? undefined : links.find(({ text }) => text === null);
  const link =
    name ?? site.entrance?.link ?? links.findLast(({ text, endings }) => text !== null && endings.length === 0);
  if (link === undefined) return false;
  makeRoom(stage, site);
  stage.open(site, await stage.newBrowser(), link);
  return true;
}

/** Writes in the background for a few seconds, as a user who types. */
async function keepWriting(page: Page, { scheduler, dice }: Stage): Promise<void> {
  for (let left = dice.between(3, 8); left > 0 && page.process.isAlive; left--) {
    void page.write();
    await scheduler.sleep(dice.between(200, 1000));
  }
}

function reloadVoter(stage: Stage, site: Site): boolean {
  const page = stage.dice.pick(stage.pagesOf(site).filter(({ isVoter }) => isVoter));
  if (page !== undefined) stage.reload(page);
  return page !== undefined;
}

/** Gives the group some time to get over what has happened. */
async function settle(stage: Stage, site: Site): Promise<boolean> {
  await stage.scheduler.until(() => stage.isQuiet(site), 25_000);
  await stage.scheduler.sleep(stage.dice.between(600, 3000));
  return true;
}

function setClock(stage: Stage): boolean {
  const { dice, browsers } = stage;
  stage.setWrongClock(dice.chance(0.7) ? (dice.pick(browsers) ?? null) : null);
  return true;
}

export const pageSteps: readonly Step[] = [
  { name: 'write', weight: 24, isInEveryRun: true, take: withPage((page) => page.write()) },
  { name: 'read', weight: 8, isInEveryRun: true, take: withPage((page) => page.read()) },
  { name: 'follow a link', weight: 10, isInEveryRun: true, take: followLink },
  { name: 'come back', weight: 8, isInEveryRun: true, take: comeBack },
  { name: 'close a tab', weight: 6, isInEveryRun: true, take: withAnyPage((page, stage) => stage.close(page)) },
  { name: 'upload', weight: 10, isInEveryRun: true, take: withPage(upload) },
  { name: 'reload', weight: 4, take: withAnyPage((page, stage) => stage.reload(page)) },
  { name: 'reload a voter', weight: 1, take: reloadVoter },
  { name: 'founder returns', weight: 1, take: founderReturns },
  { name: 'newcomer', weight: 1, take: newcomer },
  { name: 'keep writing', weight: 1, take: withPage(keepWriting) },
  { name: 'settle', weight: 1, take: settle },
  {
    name: 'read everywhere',
    weight: 1,
    take: withPage(({ site }, stage) => stage.pagesOf(site).map((page) => page.read())),
  },
  {
    name: 'write and close',
    weight: 4,
    take: withPage(async (page, stage) => {
      await Promise.race([page.write(), stage.scheduler.sleep(stage.dice.duration(1, 300))]);
      stage.close(page);
    }),
  },
  {
    name: 'close all tabs',
    weight: 3,
    take: withAnyPage(({ site }, stage) => {
      for (const page of stage.pagesOf(site)) stage.close(page);
    }),
  },
  {
    name: 'freeze a tab',
    weight: 2,
    take: withAnyPage(({ process, name }, { dice, report }) => {
      const durationMs = dice.duration(300, 12_000);
      report.tell(`${name} freezes for ${durationMs} ms`);
      process.stall(durationMs);
    }),
  },
  {
    name: 'go offline',
    weight: 3,
    take: withAnyPage(({ browser }, { dice, report, scheduler }) => {
      const durationMs = dice.duration(300, 20_000);
      report.tell(`${browser.name} is offline for ${durationMs} ms`);
      // An earlier outage cannot be shortened, because the network holds its messages until it ends.
      browser.computer.offlineUntil = Math.max(browser.computer.offlineUntil, scheduler.now + durationMs);
    }),
  },
  { name: 'wrong clock', weight: 1.5, take: setClock },
];
