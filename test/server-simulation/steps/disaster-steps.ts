/** A rolled-back store on the server, a browser that loses its storage, and a recovery that a user forces. */
import { writeInBackend } from '../backend-requests.ts';
import { userPrefix } from '../model/accounts.ts';
import type { Page, SimGroup } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { diskOf, writesOn } from '../stored-writes.ts';
import { loseDisk, procedure } from './operator-steps.ts';
import type { Step } from './step.ts';

/** Takes a snapshot of the volume, or a dump of the database. */
export function copyStore({ server, sites, report }: Stage): boolean {
  if (server.isBusy || sites.some(({ kept, ledger }) => kept === null || ledger.needsMarker)) return false;
  report.tell("the server's store is copied");
  server.copyStore();
  return true;
}

/** The server restarts on the last copy of its store, and is not told. Its backup folder stays as it is. */
function rollStoreBack(stage: Stage): Promise<void> | null {
  const { server, scheduler, report, dice } = stage;
  const copy = server.storeCopy;
  if (copy === null) return null;
  report.tell(`the server's store is rolled back by ${Math.round(scheduler.now - copy.at)} ms`);
  report.count(server.database === null ? 'volume rolled back' : 'database rolled back');
  for (const [site, watch] of stage.watches) {
    watch.expect('rolled back');
    site.rollStoreBack(copy.at);
  }
  return server.whileDown(async () => {
    await scheduler.sleep(dice.duration(100, 3000));
    copy.restore();
  });
}

/** The server loses a write right after its acknowledgement, so that a browser may not know it to be committed. */
async function loseFreshWrite(stage: Stage, site: Site): Promise<boolean> {
  const { server, scheduler, dice, plan } = stage;
  const page = dice.pick(stage.pagesOf(site).filter(({ isHosted }) => isHosted));
  if (page === undefined || !server.hasBackedUpKeys || !copyStore(stage)) return false;
  const isFromBackend = plan.hasBackend && dice.chance(0.5);
  await Promise.race([isFromBackend ? writeInBackend(stage, site) : page.write(), scheduler.sleep(3000)]);
  // This leaves the writer's process, which may be the server.
  await scheduler.sleep(0);
  if (dice.chance(0.6)) stage.close(page, 'crashes');
  const isLost = server.database === null && dice.chance(0.4);
  await procedure(isLost ? loseDisk : rollStoreBack)(stage, site);
  if (!stage.pages.has(page)) stage.reopen(site, page.browser);
  return true;
}

/** A browser loses its identity and its stores, and its user follows the same link again. */
async function clearBrowser(stage: Stage, site: Site): Promise<boolean> {
  const { dice, sites, report } = stage;
  // A checkpoint needs an owner, and some copy of each group.
  const isDispensable = ({ browser }: Page): boolean =>
    sites.every((each) => {
      const mayBeOwner = each.plan.accessControlFrom !== null && each.ceilingOf(browser, 0) === 'owner';
      const isSafe = each.kept?.isCopied === true && each.entrance !== null && !mayBeOwner && !each.hasUnseenRecovery;
      return !each.visitors.has(browser) || (isSafe && each === site);
    });
  const pages = stage.pagesOf(site).filter(isDispensable);
  const { browser } = dice.pick(pages.filter(({ isVoter }) => isVoter)) ?? dice.pick(pages) ?? {};
  if (browser === undefined) return false;
  const link = site.visitors.get(browser)?.link ?? site.entrance?.link ?? null;
  report.tell(`${browser.name} loses its storage`);
  for (const page of stage.pagesOf(site)) if (page.browser === browser) stage.close(page, 'crashes');
  stage.browsers.splice(stage.browsers.indexOf(browser), 1);
  site.loseBrowser(browser);
  const successor = await stage.newBrowser();
  if (browser.user !== null) stage.signIn(successor, browser.user);
  stage.open(site, successor, link);
  return true;
}

/** The server is down, and a user gives up on it. The recovery must keep all that this browser has stored. */
function recoverInBrowser(stage: Stage, site: Site): Promise<void> | null {
  const { server, scheduler, report, dice } = stage;
  const { id, ledger, losses } = site;
  const page = dice.pick(stage.pagesOf(site).filter(({ isHosted, isWriter }) => isHosted && isWriter));
  if (id === null || page === undefined || ledger.needsMarker || site.unsettledChanges.size > 0) return null;
  // A page that has not learned of the accounts yet cannot know that the others will reject its recovery (P24).
  if (site.accounts !== null && page.group?.users.list.some((user) => user.id.startsWith(userPrefix)) !== true)
    return null;
  // A known exception: the server may have enabled access control already, and this page would do so separately.
  if (site.plan.accessControlFrom === 2 && site.deployed === 2 && !page.browser.stores.groups.get(id)?.keys)
    return null;
  site.isRecoveryImminent = true;
  report.tell('the server crashes, and stays down');
  server.trouble(0);
  const recover = async (group: SimGroup): Promise<void> => {
    const { logged, compacted } = await writesOn(diskOf(page.browser, id));
    await group.recover({ acceptDataLoss: true });
    report.tell(`${page.name} has recovered ${site.name}`);
    report.count('group recovered in a browser');
    site.recoverInBrowser();
    const recovery = page.browser.stores.groups.get(id)?.generation?.at(-1)?.id ?? null;
    const kept = new Set([...logged, ...compacted]);
    losses.resume({ recovery, kept, reachable: new Map(), excuse: 'deliberate rollback' });
    if (recovery !== null) site.recoveries.add(recovery);
  };
  return server.whileDown(async () => {
    await scheduler.sleep(dice.between(2000, 6000));
    const { isStalled } = page.process;
    const result = isStalled ? null : await Promise.race([page.call(recover), scheduler.sleep(5000)]);
    site.isRecoveryImminent = false;
    if (isStalled) return;
    if (result instanceof Error) report.tell(`${page.name} cannot recover ${site.name}: ${result.message}`);
    await scheduler.sleep(dice.duration(10, 4000));
  });
}

export const disasterSteps: readonly Step[] = [
  { name: 'copy the store', weight: 1, take: copyStore },
  { name: 'roll the store back', weight: 2, take: procedure(rollStoreBack) },
  { name: 'lose a fresh write', weight: 1, take: loseFreshWrite },
  { name: 'clear a browser', weight: 2, take: clearBrowser },
  { name: 'recover in a browser', weight: 1.5, take: procedure(recoverInBrowser) },
];
