/**
 * Scripted runs in which a change feed is behind while nobody visits its namespace. They need a seed that has a feed.
 */
import { RaftError } from '../../../src/errors.ts';
import { type Scenario, waitFor } from './scenarios.ts';

/** After a restart, the query for the cursor takes longer than the namespace would stay open. */
const startSlowly: Scenario = async (stage, site) => {
  const { server, scheduler, plan } = stage;
  const { table } = site;
  const [page] = stage.pagesOf(site);
  if (page === undefined || table === null) throw new Error('the group has no page or no feed');
  await waitFor(stage, 'the server leads', () => page.isHosted);
  await page.write();
  await waitFor(stage, 'the feed runs', () => table.cursor !== null);

  site.tableStalledUntil = scheduler.now + 10_000;
  site.cursorLockedUntil = scheduler.now + plan.server.closeAfterMs + 80_000;
  await page.write();
  const write = await page.write();
  if (write === null || write instanceof RaftError) throw new Error('the page cannot write');
  for (const each of [...stage.pages]) stage.close(each, 'crashes');
  for (const { run } of server.machines) run?.process.exit();
  server.trouble(0);
  await server.untilServing();

  const isReported = (): boolean => [...server.advice.values()].some((advice) => advice.includes('removeFeed'));
  await waitFor(stage, 'the log reports the feed', isReported);
  await waitFor(stage, 'the feed delivers the write', () => table.rows.includes(write.id));
  await waitFor(stage, 'the name is idle', () => server.areNamespacesIdle && !isReported());
};

/** By name. */
export const feedScenarios: Readonly<Record<string, Scenario>> = {
  'a feed that starts slowly after a crash is reported, and delivers its backlog without a visitor': startSlowly,
};
