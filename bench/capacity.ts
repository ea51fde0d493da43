/**
 * Measures what one process of `flotilla serve` sustains, on a directory and on PostgreSQL. Each group has its own
 * name and three pages. First every group gets one command per second; then every page proposes without a pause. The
 * pages run in this process and cost more than the server, so on a small machine they limit the throughput.
 * Works on Linux only.
 */
import { quantile } from '../scripts/shared/figures.ts';
import { residentMegabytes, treeProcessorMs } from '../scripts/shared/process-usage.ts';
import { compileServe, ServeProcess } from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import { BusyRoom } from './busy-room.ts';
import type { Measure, Report } from './measure.ts';
import { serveOnPostgres, startPostgres } from './postgres-server.ts';
import { step, temporaryFolder, until, wait } from './watchdog.ts';

const roomsAtOnce = 20;
const commandIntervalMs = 1000;

interface Run {
  readonly store: string;
  readonly server: ServeProcess;
  /** The process of the database, if it has one. */
  readonly databasePid: number | null;
  readonly count: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  readonly report: Report;
}

/** Reports the figures of one load. `latencies` grows while the pages write. */
async function measure(run: Run, load: string, latencies: number[]): Promise<void> {
  const { store, server, databasePid, warmUpMs, measureMs, report } = run;
  const pids = { server: server.pid, ...(databasePid !== null && { database: databasePid }) };
  await wait(`the warm-up of ${store}.${load}`, warmUpMs);
  latencies.length = 0;
  const begun = performance.now();
  const before = Object.values(pids).map(treeProcessorMs);
  await wait(`the end of ${store}.${load}`, measureMs);
  await until('a command to be committed', () => latencies.length > 0);
  const ms = performance.now() - begun;
  const n = latencies.length;
  const figure = (name: string, value: number, unit: string): void =>
    report({ name: `capacity.${store}.${load}.${name}`, value, unit, n });
  for (const [i, [part, pid]] of Object.entries(pids).entries()) {
    const usedMs = treeProcessorMs(pid) - (before[i] ?? 0);
    figure(`${part}.load`, (100 * usedMs) / ms, '% of a core');
  }
  figure('memory', residentMegabytes(server.pid), 'MB');
  figure('commands', (1000 * n) / ms, 'per second');
  figure('latency.median', quantile(latencies, 0.5), 'ms');
  figure('latency.p99', quantile(latencies, 0.99), 'ms');
}

async function measureStore(run: Run): Promise<void> {
  const { store, server, count } = run;
  const rooms: BusyRoom[] = [];
  const latencies: number[] = [];
  try {
    await forEachAtOnce(count, roomsAtOnce, async (i) => {
      step(`room ${i + 1} of ${count} to open on ${store}`);
      rooms.push(await BusyRoom.open({ address: server.address, name: `room-${i}` }));
    });
    for (const room of rooms) room.keepBusy(commandIntervalMs, (ms) => latencies.push(ms));
    await measure(run, `busy-${count}`, latencies);
    for (const room of rooms) room.writeInTurn(0, (_, ms) => latencies.push(ms));
    await measure(run, 'saturated', latencies);
  } finally {
    for (const room of rooms) room.close();
    await server.end('SIGKILL');
  }
}

export const capacity: Measure = async (report, { rounds = 2, rooms: count = 100, isSmallest }) => {
  await compileServe();
  const roundMs = isSmallest ? 200 : 4000;
  const common = { count, warmUpMs: roundMs, measureMs: rounds * roundMs, report };
  const database = await startPostgres();
  step('the server to start on a directory');
  const onDirectory = await ServeProcess.start('--data', temporaryFolder(), '--port', '0');
  await measureStore({ ...common, store: 'directory', server: onDirectory, databasePid: null });
  const onPostgres = await serveOnPostgres(database.url());
  await measureStore({ ...common, store: 'postgres', server: onPostgres, databasePid: database.pid });
};
