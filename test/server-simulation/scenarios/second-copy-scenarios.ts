/**
 * Scripted runs in which the server loses a write that only one page has besides it (W9). That page is a learner with
 * `earlyCommit`, which has its result before the server has committed the write, or the voter without that option.
 */
import { RaftError } from '../../../src/errors.ts';
import { awaitReports } from '../checkpoint.ts';
import type { Page } from '../page.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { openAs } from '../steps/account-steps.ts';
import { backupsOf } from '../steps/operator-steps.ts';
import { diskOf, writesOn } from '../stored-writes.ts';
import { type Scenario, waitFor } from './scenarios.ts';

const disasters = ['lost', 'rolled back', 'restored from a backup'] as const;
type Disaster = (typeof disasters)[number];

interface Script {
  readonly disaster: Disaster;
  /** Which page writes. The other one misses the write. */
  readonly holder: 'learner' | 'voter';
  /** A frozen page is discarded and loaded again. One that is cut off stays open. */
  readonly otherIs: 'frozen' | 'cut off';
  /** When the holder returns. Unless both return together, it has crashed right after its result. */
  readonly returns: 'together' | 'second' | 'after the recovery';
}

/** Within the time for which a server that has started expects its pages. */
const secondAfterMs = 5000;

/** Leaves two pages open, and returns the voter and a new learner. */
async function twoPages(stage: Stage, site: Site, earlyCommit: boolean): Promise<readonly [Page, Page]> {
  const { scheduler } = stage;
  const findVoter = (): Page | undefined => stage.pagesOf(site).find((page) => page.isHosted && page.isVoter);
  await scheduler.sleep(10_000);
  for (const page of stage.pagesOf(site).slice(1)) stage.close(page, 'leaves');
  stage.earlyCommits.share = earlyCommit ? 1 : 0;
  stage.earlyCommits.explicitShare = 1;
  for (const page of stage.pagesOf(site)) stage.reload(page);
  await waitFor(stage, 'a page votes', () => findVoter() !== undefined);
  if (site.accounts === null) stage.open(site, await stage.newBrowser(), site.entrance?.link ?? null);
  else await openAs(stage, site, site.accounts.register('editor'));
  await waitFor(stage, 'both pages have joined', () => stage.pagesOf(site).every(({ isHosted }) => isHosted));
  await scheduler.sleep(10_000);
  const voter = findVoter();
  const learner = stage.pagesOf(site).find(({ isVoter }) => !isVoter);
  if (voter === undefined || learner === undefined) throw new Error('the group lacks a voter or a learner');
  return [voter, learner];
}

/** Ends the server's process before anything else reaches it, and starts it with what the disaster leaves. */
async function strike(stage: Stage, site: Site, disaster: Disaster): Promise<void> {
  const { server, scheduler, report } = stage;
  report.tell(`the server's disk is ${disaster}`);
  server.trouble(0);
  if (disaster === 'rolled back') {
    site.rollStoreBack(server.storeCopy?.at ?? -1);
    return server.whileDown(() => Promise.resolve(server.storeCopy?.restore()));
  }
  server.replaceDisk();
  site.loseDisk(-1);
  // The server's keys remain, without which it would have another address.
  if (disaster === 'lost') server.files.delete(/\.(flotilla|manifest)$/);
  else if (backupsOf(stage, site).length === 0) throw new Error('the group has no backup');
  await scheduler.sleep(100);
  const result = await server.restoreOffline();
  report.tell(`--restore: ${result instanceof Error ? result.message : result.report}`);
  return server.untilServing();
}

/** Waits until a page has a new write of the server's generation. The operator runs `--recover` if the log asks. */
async function writeThroughServer(stage: Stage, site: Site, { browser }: Page): Promise<void> {
  const { server, scheduler, report } = stage;
  const current = (): Page | undefined => stage.pagesOf(site).find((page) => page.browser === browser && page.isHosted);
  const isAdvised = (): boolean => [...server.advice.values()].some((advice) => advice.includes('--recover'));
  for (;;) {
    // A page needs a moment to notice that its leader is gone.
    await scheduler.sleep(10_000);
    await waitFor(stage, `the server leads ${browser.name}`, () => isAdvised() || current() !== undefined);
    if (isAdvised()) {
      const result = await server.serving?.command((operations) => operations.recover({ id: site.id ?? '' }));
      report.tell(`--recover: ${String(result)}`);
      continue;
    }
    const write = await Promise.race([current()?.write(), scheduler.sleep(10_000)]);
    if (write && !(write instanceof RaftError)) return;
  }
}

const loseServerCopy =
  ({ disaster, holder: kind, otherIs, returns }: Script): Scenario =>
  async (stage, site) => {
    const { server, scheduler, report } = stage;
    const [voter, learner] = await twoPages(stage, site, kind === 'learner');
    const holder = kind === 'learner' ? learner : voter;
    const other = kind === 'learner' ? voter : learner;
    const { id } = site;
    if (id === null) throw new Error('the group was not founded');
    await holder.write();
    await scheduler.sleep(5000);
    server.copyStore();

    const { computer } = other.browser;
    computer.network++;
    computer.offlineUntil = scheduler.now + 1000;
    if (otherIs === 'frozen') other.process.suspend();
    const earlyResults = report.counts['early result of a learner'] ?? 0;
    // An outbox that still has the write at the crash would send it again, and leave no loss to report.
    const write = await holder.write('', { maySubmit: false });
    if (write === null || write instanceof RaftError) throw new Error('the page cannot write');
    const isEarly = (report.counts['early result of a learner'] ?? 0) > earlyResults;
    if (isEarly !== (kind === 'learner')) throw new Error(`the result is ${isEarly ? '' : 'not '}early`);
    const otherDisk = diskOf(other.browser, id);
    // This leaves the writer's process.
    await scheduler.sleep(0);
    if (returns !== 'together') stage.close(holder, 'crashes');
    if (otherIs === 'frozen') stage.close(other, 'crashes');
    await strike(stage, site, disaster);
    if ((await writesOn(otherDisk)).logged.includes(write.id)) throw new Error('the other page has the write');

    if (otherIs === 'frozen') stage.reopen(site, other.browser);
    if (returns === 'second') await scheduler.sleep(secondAfterMs);
    if (returns === 'after the recovery') await writeThroughServer(stage, site, other);
    if (returns !== 'together') stage.reopen(site, holder.browser);
    await writeThroughServer(stage, site, holder);
    await writeThroughServer(stage, site, other);

    const ids = await stage
      .pagesOf(site)
      .find(({ browser }) => browser === other.browser)
      ?.read();
    if (!Array.isArray(ids)) throw new Error(`the page cannot read: ${String(ids)}`);
    // A rolled-back server starts no recovery before the holder has revealed the rollback.
    const isKept = returns !== 'after the recovery' || disaster === 'rolled back';
    if (ids.includes(write.id) !== isKept) report.fail('durability', `the group has ${ids.join(' ')}`);
    await awaitReports(stage, site, holder.browser, ids);
    if (site.losses.unlogged(ids, server.journal).length > 0) report.fail('durability', 'the log lacks the lost write');
  };

const scripts = disasters.flatMap((disaster): Script[] => [
  { disaster, holder: 'learner', otherIs: 'cut off', returns: 'together' },
  { disaster, holder: 'learner', otherIs: 'frozen', returns: 'together' },
  { disaster, holder: 'learner', otherIs: 'frozen', returns: 'second' },
  { disaster, holder: 'learner', otherIs: 'cut off', returns: 'after the recovery' },
  { disaster, holder: 'voter', otherIs: 'cut off', returns: 'after the recovery' },
]);

/** By name. */
export const secondCopyScenarios: Readonly<Record<string, Scenario>> = Object.fromEntries(
  scripts.map((script) => [
    `its disk is ${script.disaster}, the other page is ${script.otherIs}, and the ${script.holder} returns ${script.returns}`,
    loseServerCopy(script),
  ]),
);
