/** Scripted runs in which `--forget-after` deletes a group. They need a seed whose server has that option. */
import { dayMs } from '../plan.ts';
import type { Scenario } from './scenarios.ts';
import { backupsOf, recover, restoreFile } from '../steps/operator-steps.ts';
import { diskOf, hasConfiguration, writesOn } from '../stored-writes.ts';

interface Variant {
  /** Whether the browser stores the start of the new generation's log before it closes. */
  readonly startsToRejoin?: boolean;
  /** What the operator has. An `old` backup precedes the recovery. */
  readonly backup?: 'newest' | 'old' | 'none';
}

/** The only browser learns of a recovery and closes before it has rejoined, so the server deletes the only copy. */
function expireAfterRecovery({ startsToRejoin = false, backup = 'newest' }: Variant): Scenario {
  return async (stage, site) => {
    const { server, scheduler, report } = stage;
    const waitFor = async (goal: string, holds: () => boolean): Promise<void> => {
      if (await scheduler.until(holds, 100_000)) return;
      for (const each of stage.pagesOf(site)) report.tell(`  ${each.name}: ${each.describe()}`);
      report.fail('liveness', `timed out until ${goal}`);
    };
    const [page] = stage.pagesOf(site);
    const { id } = site;
    if (page === undefined || id === null) throw new Error('the group was not founded');
    await waitFor('the server leads', () => page.isHosted);
    // The log must not fit into one message.
    for (let i = 0; startsToRejoin && i < 4; i++) await page.write('x'.repeat(300_000));
    let expected = String(await page.read(true));
    await scheduler.sleep(10_000);
    const files = server.files.open(scheduler.director);
    const oldPath = backupsOf(stage, site).at(-1)?.path ?? '';
    const oldBackup = new Uint8Array((await (await files.open(oldPath))?.arrayBuffer()) ?? new ArrayBuffer(0));
    await restoreFile(stage, site, 'newest');
    await waitFor('the page has stopped', () => page.group === null);
    let { browser } = page;
    if (backup === 'old') {
      // A returning browser stores all commands at once, but a newcomer stores them as they arrive.
      stage.close(page, 'crashes');
      browser = await stage.newBrowser();
      stage.open(site, browser, site.entrance?.link ?? null);
    }
    const isReadyToClose = async (): Promise<boolean> => {
      if (!startsToRejoin) return true;
      const disk = diskOf(browser, id);
      return !(await hasConfiguration(disk)) && (await writesOn(disk)).logged.length > 0;
    };
    for (let waitedMs = 0; !(await isReadyToClose()); waitedMs++) {
      if (waitedMs > 10_000) throw new Error('the browser has never had only the start of the log');
      await scheduler.sleep(1);
    }
    for (const each of stage.pagesOf(site)) stage.close(each, 'crashes');
    await waitFor('the group is unloaded', () => server.serving?.core?.groups.length === 0);
    // The server records the time of the last use after the group has closed. That must precede the jump.
    await scheduler.sleep(2000);

    report.tell('45 days pass');
    scheduler.queue.skipTo(scheduler.now + 45 * dayMs);
    await waitFor('the group is deleted', () => server.serving?.core?.readiness().groups === 0);
    site.expire();

    stage.reopen(site, browser);
    const isAdvised = (): boolean => server.advice.get(`group ${id}`)?.includes('--restore BACKUP_FILE') === true;
    await waitFor('the log advises --restore', isAdvised);
    if (backup === 'old') {
      for (const { path } of backupsOf(stage, site)) await files.remove(path);
      await files.write(oldPath, [oldBackup]);
      // A folder starts no generation, so the server receives the start of the log again.
      await server.serving?.command((operations) => operations.restore({ path: server.files.folder }));
      await scheduler.sleep(60_000);
      await waitFor('the log advises --restore again', isAdvised);
    }
    if (backup === 'none') expected = String((await writesOn(diskOf(browser, id))).logged);
    await (backup === 'none' ? recover(stage, site) : restoreFile(stage, site, 'newest'));
    await waitFor('the page has rejoined the group', () => stage.pagesOf(site).some(({ isHosted }) => isHosted));
    const ids = await stage.pagesOf(site)[0]?.read(true);
    if (!Array.isArray(ids) || ids.length === 0 || String(ids) !== expected)
      report.fail('durability', `the group has ${String(ids)} instead of ${expected}`);
  };
}

/** By name. */
export const expiryScenarios: Readonly<Record<string, Scenario>> = {
  'a browser that has not rejoined since a recovery registers an expired group, which a backup then restores':
    expireAfterRecovery({}),
  'a backup restores an expired group whose only browser has just the start of the log': expireAfterRecovery({
    startsToRejoin: true,
  }),
  "a backup of the previous generation replaces a newcomer's partial log": expireAfterRecovery({
    startsToRejoin: true,
    backup: 'old',
  }),
  'a page joins a group that was recovered from the start of its log': expireAfterRecovery({
    startsToRejoin: true,
    backup: 'none',
  }),
};
