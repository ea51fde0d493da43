/** Steps for a server that hibernates. */
import type { RaftError } from '../../../src/errors.ts';
import { holdTimeouts } from '../../../src/member/commands/upgrade-wait.ts';
import { idsIn } from '../application.ts';
import { writeInBackend } from '../backend-requests.ts';
import type { Write } from '../model/ledger.ts';
import type { Page } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import type { Step } from './step.ts';

/** Far longer than a wake-up, and shorter than the time after which a page reconnects by itself. */
const wakeWithinMs = 9000;

const isHibernating = (page: Page): boolean => page.group?.status().server?.isHibernating === true;

/** Waits for the namespace to hibernate. Resolves with the pages that it has told, or with none if it stays awake. */
async function hibernate(
  { scheduler, server, plan }: Stage,
  pages: () => readonly Page[],
  site: Site,
): Promise<Page[]> {
  const isClosed = (): boolean => server.serving?.namespaces?.find(site.plan.serverName) === null;
  const limitMs = 6000 + 2 * (plan.server.hibernateAfterMs ?? 0);
  const hasClosed = await scheduler.until(() => isClosed() && pages().some(isHibernating), limitMs);
  return hasClosed ? pages().filter(isHibernating) : [];
}

/** Resolves when a call is late. Once the server is awake, a command of a later version still waits for an upgrade. */
async function untilLate({ scheduler, plan }: Stage, page: Page): Promise<'late'> {
  await scheduler.sleep(wakeWithinMs);
  const member = page.group?.status().member;
  const awaitsUpgrade = member?.versionProblem !== undefined && member.pending > 0 && !isHibernating(page);
  const timeouts = [page.browser, plan.server].map(({ timing }) => timing?.electionTimeoutMs ?? 0);
  if (awaitsUpgrade) await scheduler.sleep(holdTimeouts * Math.max(...timeouts));
  return 'late';
}

/** A call wakes the server in time, and every page then receives a write without doing anything. */
function wakeBy(
  call: (page: Page, stage: Stage) => Promise<Write | readonly number[] | RaftError | boolean | null>,
): Step['take'] {
  return async (stage, site) => {
    const { scheduler, server, report, dice } = stage;
    const pages = await hibernate(stage, () => stage.pagesOf(site), site);
    const page = dice.pick(pages);
    if (page === undefined) return false;
    await scheduler.sleep(dice.duration(1, 8000));
    const since = scheduler.now;
    const isUndisturbed = (each: Page): boolean =>
      stage.pages.has(each) && each.undisturbedSince < since && server.healthySince < since && isRunning(each);
    const asleep = pages.filter((each) => isUndisturbed(each) && isHibernating(each));
    const result = await Promise.race([call(page, stage), untilLate(stage, page)]);
    if (server.isBusy || !asleep.includes(page) || !isUndisturbed(page)) return true;
    if (result === 'late') report.fail('liveness', `a call does not wake the server: ${page.describe()}`);
    else if (typeof result === 'object' && result !== null && 'id' in result) {
      const lags = (each: Page): boolean =>
        isUndisturbed(each) && each.group !== null && !idsIn(each.group.state).includes(result.id);
      if (await scheduler.until(() => !asleep.some(lags), wakeWithinMs)) report.count('write seen after hibernation');
      else report.fail('liveness', `${asleep.find(lags)?.name} does not receive the write that woke the server`);
    }
    return true;
  };
}

function isRunning({ group }: Page): boolean {
  const status = group?.status();
  return status?.phase === 'running' && status.member.halted === null;
}

export const hibernationSteps: readonly Step[] = [
  {
    name: 'hibernate',
    weight: 5,
    isInEveryRun: true,
    take: async (stage, site) => (await hibernate(stage, () => stage.pagesOf(site), site)).length > 0,
  },
  { name: 'wake by a write', weight: 2, take: wakeBy((page) => page.write()) },
  { name: 'wake by a read', weight: 1, take: wakeBy((page) => page.read(true)) },
  { name: 'wake by the backend', weight: 1, take: wakeBy((page, stage) => writeInBackend(stage, page.site)) },
];
