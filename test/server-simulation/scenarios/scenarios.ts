/** Scripted runs, for faults that need an exact order of events. A seed only varies their settings and latencies. */
import { RaftError } from '../../../src/errors.ts';
import { LogSource } from '../../../src/features/recovery/log-source.ts';
import { awaitReports } from '../checkpoint.ts';
import type { Page } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';

/** Plays the part of a run after the groups were founded. */
export type Scenario = (stage: Stage, site: Site) => Promise<void>;

export async function waitFor({ scheduler, report }: Stage, goal: string, holds: () => boolean): Promise<void> {
  if (!(await scheduler.until(holds, 200_000))) report.fail('liveness', `timed out until ${goal}`);
}

interface Disturbances {
  /** Called when the server has started with the rolled-back directory. */
  readonly afterStart?: (stage: Stage, page: Page) => Promise<void>;
  /** Called when `--recover` starts. */
  readonly duringRecovery?: (stage: Stage, page: Page) => Promise<void>;
  /** Whether the rolled-back server accepts a write. Both that one and the page's must survive. */
  readonly isForked?: boolean;
  /** Whether the directory is copied while the server runs, and restored before the server has reported the write. */
  readonly isRecent?: boolean;
  /** Whether the page writes as soon as the server has restarted, and the server crashes as soon as that is done. */
  readonly isRushed?: boolean;
}

/** Rolls the data directory back to before a write, and runs `--recover` when the server's log advises it. */
function rollBackVolume(disturbances: Disturbances): Scenario {
  const { afterStart, duringRecovery, isForked = false, isRecent = false, isRushed = false } = disturbances;
  return async (stage, site) => {
    const { server, scheduler, report } = stage;
    const [page] = stage.pagesOf(site);
    const { id } = site;
    if (page === undefined || id === null) throw new Error('the group was not founded');
    const restart = async (whileDown: () => void): Promise<void> => {
      server.run?.process.exit();
      server.trouble(0);
      whileDown();
      await server.untilServing();
    };
    await waitFor(stage, 'the server leads', () => page.isHosted);
    await scheduler.sleep(2000);
    const copiedAt = scheduler.now;
    let volume = server.disk;
    await restart(() => (volume = server.disk.copy()));
    if (isRushed && isRecent) {
      while (server.serving?.core?.groups.length === 0) await scheduler.sleep(1);
      volume = server.disk.copy();
    }
    if (!isRushed) await scheduler.sleep(10_000);
    if (isRecent && !isRushed) {
      // A crash before the commit index is persisted is no rollback.
      await page.write();
      await restart(() => undefined);
      await scheduler.sleep(10_000);
      await waitFor(stage, 'the server leads after its crash', () => page.isHosted);
      volume = server.disk.copy();
    }
    const write = await page.write();
    if (write === null || write instanceof RaftError) throw new Error('the page cannot write');
    if (!isRushed) await scheduler.sleep(isRecent ? 100 : 1000);

    report.tell('the data directory is rolled back');
    await restart(() => {
      server.disk = volume;
      // A manifest would reveal the rollback before the page does.
      server.files.delete(/\.manifest$/);
    });
    if (isForked) site.rollBack(copiedAt, () => false);
    await afterStart?.(stage, page);
    const isAdvised = (): boolean => [...server.advice.values()].some((advice) => advice.includes('--recover'));
    await waitFor(stage, 'the log advises --recover', isAdvised);
    const recovery = server.serving?.command((operations) => operations.recover({ id }));
    const [result] = await Promise.all([recovery, duringRecovery?.(stage, page)]);
    report.tell(`--recover: ${String(result)}`);
    const current = (): Page | undefined => stage.pagesOf(site).find(({ isHosted }) => isHosted);
    await waitFor(stage, 'the page has rejoined the group', () => current() !== undefined);
    const ids = await current()?.read(true);
    if (!Array.isArray(ids) || !ids.includes(write.id) || (isForked && !ids.includes(write.id + 1))) {
      report.fail('durability', `the recovered group lacks a write: ${String(ids)}`);
    } else await awaitReports(stage, site, page.browser, ids);
    if (isForked) await checkReruns(stage, site, String(result));
  };
}

/** The authors of the merged writes return. They, the log and the `result` of `--recover` must have the ids. */
async function checkReruns(stage: Stage, site: Site, result: string): Promise<void> {
  const { reruns } = site.losses;
  if (reruns.all.length === 0) throw new Error('no write has run again');
  const missing = [...reruns.missingIn([result]), ...reruns.missingIn(stage.server.journal)].join(' ');
  if (missing !== '') stage.report.fail('durability', `the operator has no report of the rerun writes ${missing}`);
  for (const browser of site.visitors.keys()) {
    const isReported = (): boolean => reruns.unreportedTo(browser.name).length === 0;
    if (isReported()) continue;
    stage.reopen(site, browser);
    await waitFor(stage, `${browser.name} has the ids of its rerun writes`, isReported);
  }
}

/** The page's visit loads the group, and the server leads alone until the page connects. */
async function connectLate({ server, scheduler }: Stage, page: Page, delayMs: number): Promise<void> {
  while (server.serving?.core?.groups.length === 0) await scheduler.sleep(2);
  page.process.stall(delayMs);
}

/** The operator runs `--recover` as soon as the server has started from its backups, long before the page is back. */
const recoverAtStartup: Scenario = async (stage, site) => {
  const { server, scheduler, report } = stage;
  const [page] = stage.pagesOf(site);
  if (page === undefined) throw new Error('the group was not founded');
  await waitFor(stage, 'the server leads', () => page.isHosted);
  await scheduler.sleep(10_000);
  const write = await page.write();
  if (write === null || write instanceof RaftError) throw new Error('the page cannot write');
  await scheduler.sleep(200);
  server.replaceDisk();
  page.process.stall(5000);
  await server.restoreOffline();
  await server.untilServing();
  const result = await server.serving?.command((operations) => operations.recover({ id: site.id ?? '' }));
  report.tell(`--recover: ${String(result)}`);
  await scheduler.sleep(20_000);
  const ids = await stage.pagesOf(site)[0]?.read(true);
  if (!Array.isArray(ids) || !ids.includes(write.id)) report.fail('durability', `the group has ${String(ids)}`);
};

/** By name. */
export const scenarios: Readonly<Record<string, Scenario>> = {
  'the server leads alone before the page connects': rollBackVolume({
    afterStart: (stage, page) => connectLate(stage, page, 3000),
  }),
  'it is restored and recovered before the page reconnects': recoverAtStartup,
  'the page returns after a minute': rollBackVolume({ afterStart: (stage, page) => connectLate(stage, page, 60_000) }),
  'it lacks only a write that the server has not reported yet': rollBackVolume({ isRecent: true }),
  'it lacks only the first write after a restart': rollBackVolume({ isRushed: true }),
  'it lacks only the first write after the group was loaded': rollBackVolume({ isRushed: true, isRecent: true }),
  'the page stalls during the recovery': rollBackVolume({
    async duringRecovery({ scheduler }, page) {
      await scheduler.sleep(100);
      page.process.stall(15_000);
    },
  }),
  'the page waits in the queue during the recovery': rollBackVolume({
    async afterStart(stage, page) {
      const { server, scheduler } = stage;
      const isDetected = (): boolean => [...server.advice.values()].some((advice) => advice.includes('rolled back'));
      await waitFor(stage, 'the log reports the rollback', isDetected);
      server.run?.addCrowd(1900);
      stage.reload(page);
      await scheduler.sleep(700);
    },
  }),
  'the server stalls during the recovery': rollBackVolume({
    async duringRecovery(stage) {
      await stage.scheduler.sleep(505);
      stage.server.run?.process.stall(15_000);
    },
  }),
  'the server restarts after it has detected the rollback': rollBackVolume({
    async afterStart(stage) {
      const { server } = stage;
      const isDetected = (): boolean => [...server.advice.values()].some((advice) => advice.includes('rolled back'));
      await waitFor(stage, 'the log reports the rollback', isDetected);
      server.run?.process.exit();
      server.trouble(0);
      await server.untilServing();
    },
  }),
  'the page stays connected and does not send its log for a while': rollBackVolume({
    async afterStart({ server, scheduler, report }, { site }) {
      const onMessage = Reflect.get(LogSource.prototype, 'onMessage');
      LogSource.prototype.onMessage = () => true;
      await scheduler.sleep(40_000);
      const result = await server.serving?.command((operations) => operations.recover({ id: site.id ?? '' }));
      LogSource.prototype.onMessage = onMessage;
      if (!String(result).includes('have not sent their logs'))
        report.fail('durability', `--recover: ${String(result)}`);
    },
  }),
  'a newcomer writes before the page connects': rollBackVolume({
    isForked: true,
    async afterStart(stage, page) {
      await connectLate(stage, page, 20_000);
      const newcomer = stage.open(page.site, await stage.newBrowser(), page.site.entrance?.link ?? null);
      await waitFor(stage, 'the newcomer has joined', () => newcomer.group !== null);
      await newcomer.write();
      stage.close(newcomer, 'leaves');
    },
  }),
};
