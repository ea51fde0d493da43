/** What developers deploy: a new version, and builds with the mistakes that the library must report or repair. */
import { isDeepStrictEqual } from 'node:util';
import type { Page } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import type { Step } from './step.ts';

const repairMs = 40_000;

/** Closes the tabs that run a faulty build. */
export function withdrawFaultyBuilds(stage: Stage, site: Site): void {
  for (const page of stage.pagesOf(site)) if (page.build.fault !== null) stage.close(page);
}

function deploy(stage: Stage, site: Site): boolean {
  if (site.deployed === 2) return false;
  withdrawFaultyBuilds(stage, site);
  stage.report.tell(`version 2 of ${site.name} is deployed`);
  site.deployed = 2;
  site.ledger.excuseOutboxes();
  return true;
}

/** A preview of version 2 runs beside version 1. It never upgrades the group. */
async function loadFailingMigration(stage: Stage, site: Site): Promise<boolean> {
  const link = site.entrance?.link;
  if (site.deployed === 2 || link === undefined) return false;
  stage.open(site, await stage.newBrowser(), link, { version: 2, fault: 'failing migration' });
  return true;
}

/**
 * A newcomer has another `apply` under the same version. All tabs must arrive at one state. If somebody writes
 * meanwhile, the newcomer may instead halt after a second mismatch, and must report that.
 */
async function loadChangedReducer(stage: Stage, site: Site): Promise<boolean> {
  const { scheduler, report } = stage;
  const link = site.entrance?.link;
  const others = stage.pagesOf(site);
  const isPlain = ({ build }: Page): boolean => build.fault === null && build.version === 1;
  if (link === undefined || site.deployed === 2 || site.hasChangedReducer || site.ledger.needsMarker) return false;
  if (!others.every(isPlain) || !stage.isQuiet(site) || site.bytes > 0) return false;
  site.hasChangedReducer = true;
  const page = stage.open(site, await stage.newBrowser(), link, { version: 1, fault: 'changed reducer' });
  const pages = [page, ...others];
  const { proposals } = site.ledger;
  // By default, a newcomer receives the state instead of the log. Its reducer then differs only at the next command.
  if (site.plan.newcomersSkipLog !== false && (await scheduler.until(() => page.group !== null, 5000))) {
    await Promise.race([others.find(({ isWriter }) => isWriter)?.write(), scheduler.sleep(3000)]);
  }
  // A newcomer that starts from a snapshot has the group's state, so its first mismatch proves that its code differs.
  const mayStartFromSnapshot = (stage.plan.server.compaction?.entries ?? Infinity) < 100;
  const hasHalted = (each: Page): boolean => {
    const mayHalt = each === page && (site.ledger.proposals > proposals || mayStartFromSnapshot);
    const halted = mayHalt ? each.group?.status().member.halted : null;
    return halted?.code === 'DIVERGED' && halted.message.includes('reload the page');
  };
  const agrees = (each: Page): boolean => {
    const { group } = each;
    if (group === null || hasHalted(each)) return true;
    const { id, members, halted } = group.status().member;
    if (halted === null) return isDeepStrictEqual(group.state, pages.find((one) => !hasHalted(one))?.group?.state);
    // A reader may not request a snapshot, so it can only report the divergence: a known exception in the guarantees.
    const isReader = group.me?.role === 'reader' || members.some((one) => one.id === id && one.kind === 'reader');
    // A secondary tab is not in `members`. Without access control, its invites show what access it has.
    const isReadersTab = group.me === null && group.invite === group.readOnlyInvite;
    return (isReader || isReadersTab) && halted.code === 'DIVERGED';
  };
  if (await scheduler.until(() => page.isRefused || (page.group !== null && pages.every(agrees)), repairMs)) {
    stage.close(page);
    return true;
  }
  for (const each of pages) report.tell(`  ${each.name}: ${each.describe()}`);
  report.fail('liveness', `the tabs of ${site.name} do not arrive at one state after a change of \`apply\``);
  return true;
}

export const buildSteps: readonly Step[] = [
  { name: 'deploy version 2', weight: 3, take: deploy },
  { name: 'load a failing migration', weight: 1, take: loadFailingMigration },
  { name: 'load a changed reducer', weight: 1, take: loadChangedReducer },
];
