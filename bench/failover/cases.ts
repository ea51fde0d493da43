/** `npm run bench -- failover`: three processes of `flotilla serve` on a real PostgreSQL, behind a load balancer. */
import { compileServe } from '../../scripts/shared/serve-process.ts';
import { ServerFleet } from '../../scripts/shared/server-fleet.ts';
import type { Measure } from '../measure.ts';
import { serveOnPostgres, startPostgres } from '../postgres-server.ts';
import { atEnd } from '../watchdog.ts';
import type { FailoverRun } from './failover-run.ts';
import { measureLatency } from './latency.ts';
import { measureOverload } from './overload.ts';
import { measurePauses } from './write-pauses.ts';

const processes = 3;

function onFleet(measure: (run: FailoverRun) => Promise<void>): Measure {
  return async (report, { rounds = 4, rooms = 100, isSmallest }) => {
    await compileServe();
    const databaseUrl = (await startPostgres()).url();
    const fleet = await ServerFleet.start(processes, (port, url) => serveOnPostgres(databaseUrl, port, url));
    atEnd(() => fleet.close());
    const address = fleet.processes[0]?.address ?? '';
    await measure({ fleet, databaseUrl, address, report, rounds, rooms, isSmallest });
  };
}

export const latency: Measure = onFleet(measureLatency);
export const sigterm: Measure = onFleet((run) => measurePauses(run, 'sigterm'));
export const sigkill: Measure = onFleet((run) => measurePauses(run, 'sigkill'));
export const sigstop: Measure = onFleet((run) => measurePauses(run, 'sigstop'));
export const overload: Measure = onFleet(measureOverload);
