/** What users and their browsers do. */
import type { Page } from '../page.ts';
import { dayMs, hourMs } from '../plan.ts';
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

function makeRoom(stage: Stage, site: Site): void {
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
  stage.open(site, browser, link, site.deployed === 2 && dice.chance(0.15) ? 1 : site.deployed);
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

function upload(page: Page, { server }: Stage): boolean {
  const { site } = page;
  if (!server.isNearLimit(Infinity) || site.bytes > 4 * fileBytes) return false;
  site.bytes += fileBytes;
  if (server.isNearLimit(site.bytes)) site.isIndependent = false;
  void page.write('x'.repeat(fileBytes));
  return true;
}

function setClock(stage: Stage): boolean {
  const { dice, browsers, server, report, sites } = stage;
  const browser = dice.chance(0.7) ? dice.pick(browsers) : undefined;
  const errorMs = dice.pick([hourMs, 3 * dayMs, 400 * dayMs]) * dice.pick([-1, 1]);
  report.tell(`the clock of ${browser?.name ?? 'the server'} is off by ${errorMs / hourMs} hours`);
  (browser ?? server).computer.clockErrorMs = errorMs;
  for (const site of sites) site.rights.areClocksTrusted = false;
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
      browser.computer.offlineUntil = scheduler.now + durationMs;
    }),
  },
  { name: 'wrong clock', weight: 1.5, take: setClock },
  {
    name: 'deploy version 2',
    weight: 3,
    take: (stage, site) => {
      if (site.deployed === 2) return false;
      stage.report.tell(`version 2 of ${site.name} is deployed`);
      site.deployed = 2;
      return true;
    },
  },
];
