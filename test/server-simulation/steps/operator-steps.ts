/** The procedures that docs/guides/recovery.md gives to an operator. Pages and faults go on meanwhile. */
import type { RestoreResult } from '../../../src/server/hosting/procedures/restore.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import type { MemoryFiles } from '../memory-files.ts';
import type { Step } from './step.ts';

/** One procedure at a time. None overlaps a browser's recovery, because only a person can choose between two. */
export function procedure(start: (stage: Stage, site: Site) => Promise<void> | null): Step['take'] {
  return (stage, site) => {
    const { server } = stage;
    if (stage.sites.some(({ hasUnseenRecovery }) => hasUnseenRecovery)) return false;
    const running = server.isBusy || server.serving === null ? null : start(stage, site);
    if (running === null) return false;
    server.isBusy = true;
    void running.finally(() => (server.isBusy = false));
    return true;
  };
}

export const outcomeOf = (result: string | Error | undefined): string =>
  result instanceof Error ? `fails: ${result.message}` : `prints: ${result?.replaceAll('\n', '. ')}`;

/** The backup files of a group, oldest first. */
export const backupsOf = ({ server }: Stage, site: Site): ReturnType<MemoryFiles['find']> =>
  server.files.find(new RegExp(`^${site.id}\\..*\\.flotilla$`)).toSorted((a, b) => a.createdAt - b.createdAt);

/**
 * `--restore FILE` rolls one group back to one of its backups. Its rights stay as they are.
 * @param choice which of the group's backups to use. The newest one is a remedy, which excuses no loss.
 */
export function restoreFile(stage: Stage, site: Site, choice: 'any' | 'newest' = 'any'): Promise<void> | null {
  const { server, scheduler, dice, report } = stage;
  const files = backupsOf(stage, site);
  const file = choice === 'any' ? dice.pick(files) : files.at(-1);
  if (file === undefined) return null;
  report.tell(
    `the operator restores ${site.name} from a file that is ${Math.round(scheduler.now - file.createdAt)} ms old`,
  );
  const stored = site.ledger.needsMarker ? [] : site.ledger.stored;
  site.rollBack(file.createdAt, ({ storedAt }) => storedAt !== null);
  const restore = async (): Promise<void> => {
    site.isRestoring = choice === 'any';
    site.isRollbackIntended ||= site.isRestoring;
    const result = await server.serving?.command(
      async (operations) => (await operations.restore({ path: file.path })).report,
    );
    site.isRestoring = false;
    report.tell(`--restore ${outcomeOf(result)}`);
    if (typeof result !== 'string') return;
    report.count('group restored');
    site.losses.expectInLog(stored);
  };
  return restore();
}

/** `--recover GROUP`, which the server refuses while the group has a quorum. */
export function recover({ server, scheduler, report }: Stage, site: Site): Promise<void> | null {
  const { id } = site;
  // An operator only has a reason to run it if the server does not lead the group.
  if (id === null || site.isIndependent) return null;
  report.tell(`the operator recovers ${site.name}`);
  site.rollBack(scheduler.now, ({ storedAt }) => storedAt !== null);
  const run = async (): Promise<void> => {
    const result = await server.serving?.command((operations) => operations.recover({ id }));
    report.tell(`--recover ${outcomeOf(result)}`);
    if (typeof result === 'string') report.count('group recovered');
  };
  return run();
}

/**
 * The server gets an empty disk. `--restore FOLDER` runs before the server starts, or after pages may have reached it,
 * and is repeated until it succeeds.
 */
export async function loseDisk(stage: Stage): Promise<void> {
  const { server, scheduler, dice, report, sites } = stage;
  report.tell("the server's disk is lost");
  for (const watch of stage.watches.values()) watch.expect('lost');
  server.storeCopy = null;
  for (const site of sites) {
    site.loseDisk(server.backedUpUntil);
    // Without a backup, nothing stops a visitor who is still looking for the room from founding it again.
    const searching = stage.pagesOf(site).filter(({ group }) => group === null && site.kept === null);
    for (const page of searching) stage.close(page);
  }
  // The server may have known a group without having joined it. The command then reports that it has no backup.
  const unsaved = sites.filter(({ kept }) => kept === null).map(({ id }) => `group ${id}: it has no intact backup`);
  const isRestored = ({ isComplete, report: text }: RestoreResult): boolean =>
    isComplete || text.includes(`failed: ${unsaved.filter((line) => text.includes(line)).length}\n`);
  server.replaceDisk();
  await scheduler.sleep(dice.duration(100, 3000));
  if (dice.chance(0.4)) {
    const result = await server.restoreOffline();
    report.tell(`--restore without a running server ${outcomeOf(result instanceof Error ? result : result.report)}`);
    if (!(result instanceof Error) && result.isComplete) {
      report.count('server restored offline');
      return server.untilServing();
    }
  }
  server.start();
  await scheduler.sleep(dice.duration(100, 10_000));
  for (let attempts = 1; ; attempts++) {
    await server.untilServing();
    const wasHealthy = server.healthySince <= scheduler.now;
    const result = await server.serving?.command((operations) => operations.restore({ path: server.files.folder }));
    report.tell(`--restore ${outcomeOf(result instanceof Error ? result : result?.report)}`);
    if (result !== undefined && !(result instanceof Error) && isRestored(result)) break;
    if (wasHealthy && attempts >= 5) report.fail('liveness', 'the server cannot be restored from its backup folder');
    await scheduler.sleep(3000);
  }
  report.count('server restored');
}

export const operatorSteps: readonly Step[] = [
  { name: 'restore a group', weight: 2, take: procedure(restoreFile) },
  { name: 'recover a group', weight: 1.5, take: procedure(recover) },
  {
    name: 'lose the disk',
    weight: 1.5,
    take: procedure((stage) => (stage.server.hasBackedUpKeys ? loseDisk(stage) : null)),
  },
];
