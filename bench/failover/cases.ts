/** `npm run bench -- failover`: three processes of `flotilla serve` on a real PostgreSQL, behind a load balancer. */
import { progress } from '../../scripts/shared/figures.ts';
import { TemporaryPostgres } from '../../scripts/shared/postgres.ts';
import { compileServe } from '../../scripts/shared/serve-process.ts';
import { ServerFleet } from '../../scripts/shared/server-fleet.ts';
import type { Measure } from '../measure.ts';
import { serveOnPostgres } from '../postgres-server.ts';
import type { FailoverRun } from './failover-run.ts';
import { measureLatency } from './latency.ts';
import { measureManyNames } from './many-names.ts';
import { measurePauses } from './write-pauses.ts';

const processes = 3;

export const failoverCases: Readonly<Record<string, readonly [about: string, (run: FailoverRun) => Promise<void>]>> = {
  latency: ['a command at the owner of its namespace, and forwarded to it; floor: on a directory', measureLatency],
  sigterm: ['the pause of writes when the owner is shut down', (run) => measurePauses(run, 'sigterm')],
  sigkill: ['the same when it is killed', (run) => measurePauses(run, 'sigkill')],
  sigstop: ['the same when it freezes', (run) => measurePauses(run, 'sigstop')],
  'many-names': [
    'the same for 100 busy names with one page each, whose owner is killed',
    (run) => measureManyNames(run, 'many-names', 1),
  ],
  'many-pages': ['the same with three pages each', (run) => measureManyNames(run, 'many-pages', 3)],
  overload: [
    'many-pages on quiet cores, and then beside five busy loops',
    async (run) => {
      await measureManyNames(run, 'overload-quiet', 3);
      await measureManyNames(run, 'overload-busy', 3, 5);
    },
  ],
};

export const failover: Measure = async (report, rounds = 4, { rooms = 100, only } = {}) => {
  await compileServe();
  const database = await TemporaryPostgres.create();
  try {
    const fleet = await ServerFleet.start(processes, (port, url) => serveOnPostgres(database.url(), port, url));
    const run = {
      fleet,
      databaseUrl: database.url(),
      address: fleet.processes[0]?.address ?? '',
      report,
      rounds,
      rooms,
    };
    try {
      for (const [name, [, measure]] of Object.entries(failoverCases)) {
        progress(name);
        if (only === undefined || only === name) await measure(run);
      }
    } finally {
      await fleet.close();
    }
  } finally {
    await database.remove();
  }
};
