/** The operator deletes a group, which must stay deleted, and later undoes that from its last backup. */
import { RaftError } from '../../../src/errors.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { backupsOf, loseDisk, outcomeOf, procedure } from './operator-steps.ts';
import type { Step } from './step.ts';

const retryMs = 3000;

/** Repeats `--delete` until the group is gone. Returns the report, or null if the deleting attempt printed none. */
async function deleteGroup({ server, scheduler, report }: Stage, site: Site, id: GroupId): Promise<string | null> {
  for (;;) {
    await server.untilServing();
    const result = await server.serving?.command((operations) => operations.delete({ name: site.plan.serverName, id }));
    const printed = result instanceof Error ? result : result?.report;
    report.tell(`--delete ${outcomeOf(printed)}`);
    if (typeof printed === 'string') return printed;
    if (result instanceof RaftError && result.code === 'NO_SUCH_GROUP') return null;
    await scheduler.sleep(retryMs);
  }
}

/** Checks for a while that the server neither loads nor lists the group, whatever its pages do. */
async function watchAbsence({ server, scheduler, report, dice }: Stage, site: Site): Promise<void> {
  const isLoaded = (): boolean => server.groups.some(({ id }) => id === site.id);
  const wasLoaded = await scheduler.until(isLoaded, dice.duration(1000, 15_000));
  const listed = await server.serving?.command((operations) => operations.groups());
  if (wasLoaded || (listed !== undefined && !(listed instanceof Error) && listed.some(({ id }) => id === site.id))) {
    report.fail('durability', `the deleted group ${site.name} is back on the server`);
  }
}

/** @param promised the backup that `--delete` has named, which has all that the server had stored */
async function undo(stage: Stage, site: Site, promised: string | undefined): Promise<void> {
  const { server, scheduler, report } = stage;
  const backups = backupsOf(stage, site);
  const file = promised === undefined ? backups.at(-1) : backups.find(({ path }) => path === promised);
  if (file === undefined) {
    report.fail('durability', `the deleted group ${site.name} has no backup`);
    return;
  }
  if (promised === undefined) site.rollBack(file.createdAt, ({ storedAt }) => storedAt !== null);
  for (;;) {
    await server.untilServing();
    const result = await server.serving?.command(
      async (operations) => (await operations.restore({ path: file.path })).report,
    );
    report.tell(`--restore ${outcomeOf(result)}`);
    if (typeof result === 'string') break;
    await scheduler.sleep(retryMs);
  }
  report.count('deletion undone');
}

async function deleteAndUndo(stage: Stage, site: Site, id: GroupId): Promise<void> {
  const { server, scheduler, report, dice } = stage;
  report.tell(`the operator deletes ${site.name}`);
  stage.watches.get(site)?.expect('lost');
  server.storeCopy = null;
  site.delete(scheduler.now);
  server.trouble(0);
  // The room is free, so a visitor who is still looking for it would create its group again.
  for (const page of stage.pagesOf(site)) if (page.group === null) stage.close(page);
  const printed = await deleteGroup(stage, site, id);
  report.count('group deleted');
  await watchAbsence(stage, site);
  const promised = /--restore (\S+)/.exec(printed ?? '')?.[1];
  if (promised !== undefined && server.database === null && server.hasBackedUpKeys && dice.chance(0.3)) {
    await loseDisk(stage);
    await watchAbsence(stage, site);
    report.count('deletion outlasted the disk');
  }
  await undo(stage, site, promised);
}

export const deletionSteps: readonly Step[] = [
  {
    name: 'delete a group',
    weight: 1.5,
    take: procedure((stage, site) => {
      const isHosted = site.isIndependent && !site.ledger.needsMarker && backupsOf(stage, site).length > 0;
      // An `open` by name would create a new group after the deletion.
      return site.id !== null && isHosted && site.opensByName === 0 ? deleteAndUndo(stage, site, site.id) : null;
    }),
  },
];
