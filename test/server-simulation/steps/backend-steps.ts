/** What happens to the namespaces of a server, and to the application's backend. */
import { readInBackend, writeInBackend } from '../backend-requests.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { unload } from './server-steps.ts';
import type { Step } from './step.ts';

/** All tabs close, and the server gets the time to release every namespace but the empty one. */
async function releaseNamespaces(stage: Stage): Promise<boolean> {
  const { server, scheduler, plan } = stage;
  await unload(stage);
  await scheduler.until(() => server.serving?.namespaces?.servers.length === 1, plan.server.closeAfterMs + 3000);
  return true;
}

function request(handler: (stage: Stage, site: Site) => Promise<unknown>): Step['take'] {
  return (stage, site) => {
    if (stage.server.serving === null) return false;
    void handler(stage, site);
    return true;
  };
}

export const backendSteps: readonly Step[] = [
  { name: 'write in the backend', weight: 12, isInEveryRun: true, take: request(writeInBackend) },
  { name: 'read in the backend', weight: 5, isInEveryRun: true, take: request(readInBackend) },
  { name: 'release the names', weight: 2, take: releaseNamespaces },
  {
    name: 'stall the table',
    weight: 2,
    take: ({ scheduler, report, dice }, site) => {
      if (site.table === null) return false;
      const durationMs = dice.between(2000, 25_000);
      report.tell(`the table of ${site.name} stalls for ${durationMs} ms`);
      site.tableStalledUntil = Math.max(site.tableStalledUntil, scheduler.now + durationMs);
      if (durationMs > 15_000) site.cursorLockedUntil = site.tableStalledUntil;
      return true;
    },
  },
];
