/** Scripted runs of processes that share a database. They need a seed that has several processes and a feed. */
import { writeInBackend } from '../backend-requests.ts';
import { type Scenario, waitFor } from '../scenarios/scenarios.ts';
import type { Stage } from '../stage.ts';

const silenceMs = 30_000;
/** The lease of 3 s, and the page's reconnection. */
const releasedWithinMs = 8000;

/** Closes all pages, and waits until the database could suspend (H10). */
export function untilSilent(stage: Stage): Promise<void> {
  const { scheduler, server } = stage;
  const isSilent = (): boolean => scheduler.now - (server.database?.queriedAt ?? 0) > silenceMs;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  return waitFor(stage, 'no process sends a query', isSilent);
}

const orphanAfterPause: Scenario = async (stage, site) => {
  const { server, scheduler } = stage;
  const { table } = site;
  if (table === null) throw new Error('the group has no feed');
  await waitFor(stage, 'the feed runs', () => table.cursor !== null);
  await untilSilent(stage);

  const rows = table.rows.length;
  site.tableStalledUntil = scheduler.now + 10_000;
  site.cursorLockedUntil = site.tableStalledUntil;
  if ((await writeInBackend(stage, site, server.run)) !== true) throw new Error('the backend cannot write');
  if (table.rows.length > rows) throw new Error('the feed has no backlog');
  server.run?.process.exit();
  server.trouble(0);
  await waitFor(stage, 'another process delivers the write', () => table.rows.length > rows);
  await untilSilent(stage);
};

const loseDatabase: Scenario = async (stage, site) => {
  const { server, scheduler, report, dice } = stage;
  const { serverName } = site.plan;
  const [page] = stage.pagesOf(site);
  await waitFor(stage, 'the group is quiet', () => stage.isQuiet(site));
  const owner = server.ownerOf(serverName);
  const named = owner?.run?.namespaces?.find(serverName);
  if (page === undefined || !owner || !named) throw new Error('the name has no page or no owner');

  server.trouble(60_000);
  server.database?.restart(7000);
  await scheduler.sleep(15_000);
  if (named.ended.aborted) report.fail('liveness', 'the owner has lost its name in a restart of the database');

  server.database?.cutOff.set(owner.computer, { until: Infinity, isSilent: dice.chance(0.5) });
  let isWritten = false;
  void page.write().then(() => (isWritten = true));
  if (await scheduler.until(() => named.ended.aborted && isWritten, releasedWithinMs)) return;
  report.fail('liveness', `${page.name} waits for an owner without a database`);
};

/** By name. */
export const clusterScenarios: Readonly<Record<string, Scenario>> = {
  'idle processes send no query, and take over from one that is woken and crashes': orphanAfterPause,
  'an owner keeps its pages while the database restarts, and releases them if it alone is cut off': loseDatabase,
};
