/** The application's `onOpen`: it mirrors the groups that have a table, and keeps a replica of each of the others. */
import { RaftError } from '../../src/errors.ts';
import { machineOf } from './application.ts';
import { checkOpened } from './backend-requests.ts';
import { FeedWorker } from './feed-worker.ts';
import type { ServerApi } from './server-process.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';

/** The replica closes with the signal, and must not keep its namespace or its group open until then. */
async function replicate({ report, scheduler }: Stage, site: Site, { backend }: ServerApi): Promise<void> {
  const { id, plan, deployed } = site;
  if (id === null) return;
  const startedAt = scheduler.now;
  const machine = (site.backendMachines[deployed] ??= machineOf(plan, { version: deployed, fault: null }, report));
  try {
    const group = await backend.open({ name: plan.serverName, id, machine });
    checkOpened(site, 'onOpen', startedAt, group);
    report.count('group opened in onOpen');
  } catch (error) {
    if (!(error instanceof RaftError)) report.fail('crash', `onOpen fails with ${String(error)}`);
  }
}

export function installOnOpen(stage: Stage): void {
  const { server, scheduler, sites, pages, report } = stage;
  server.onOpen = (api, name, signal) =>
    Promise.all(
      sites
        .filter(({ plan }) => plan.serverName === name)
        .map((site) =>
          site.table === null
            ? replicate(stage, site, api)
            : new FeedWorker(stage, site, site.table, api.process).run(api.feeds, signal),
        ),
    );
  scheduler.director.every(250, () => {
    for (const { site, group } of pages) {
      const hasFeedStarted = (site.table?.cursor ?? null) !== null;
      const isWatched = !site.mayPageLead || (hasFeedStarted && !site.wasLedByBrowser);
      if (!isWatched || group?.status().member.role !== 'leader') continue;
      if (site.mayPageLead) site.wasLedByBrowser = true;
      else report.fail('liveness', `a page leads ${site.name}, which follows the server's clock`);
    }
  });
}
