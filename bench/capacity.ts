/**
 * Measures what one process of `flotilla serve` sustains, on a directory and on PostgreSQL. Each group has its own
 * name and three pages. First every group gets one command per second; then every page proposes without a pause. The
 * pages run in this process and cost more than the server, so on a small machine they limit the throughput; the
 * server's processor time per command does not depend on that. Works on Linux only.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Figure, progress, quantile } from '../scripts/shared/figures.ts';
import { TemporaryPostgres } from '../scripts/shared/postgres.ts';
import { residentMegabytes, treeProcessorMs } from '../scripts/shared/process-usage.ts';
import { compileServe, ServeProcess } from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import { BusyRoom } from './busy-room.ts';
import type { Measure } from './measure.ts';
import { serveOnPostgres } from './postgres-server.ts';

const roomsAtOnce = 20;
const commandIntervalMs = 1000;
const warmUpMs = 4000;
const roundMs = 4000;

interface Run {
  readonly store: string;
  readonly server: ServeProcess;
  /** The process of the database, if it has one. */
  readonly databasePid: number | null;
  readonly count: number;
  readonly measureMs: number;
  readonly report: (figure: Figure) => void;
}

/** Reports the figures of one load. `latencies` grows while the pages write. */
async function measure(run: Run, load: string, latencies: number[]): Promise<void> {
  const { store, server, databasePid, measureMs, report } = run;
  progress(`${store}: ${load}`);
  const pids = { server: server.pid, ...(databasePid !== null && { database: databasePid }) };
  await sleep(warmUpMs);
  latencies.length = 0;
  const begun = performance.now();
  const before = Object.values(pids).map(treeProcessorMs);
  await sleep(measureMs);
  const ms = performance.now() - begun;
  const n = latencies.length;
  const figure = (name: string, value: number, unit: string): void =>
    report({ name: `capacity.${store}.${load}.${name}`, value, unit, n });
  for (const [i, [part, pid]] of Object.entries(pids).entries()) {
    const usedMs = treeProcessorMs(pid) - (before[i] ?? 0);
    figure(`${part}.load`, (100 * usedMs) / ms, '% of a core');
    figure(`${part}.cpu`, usedMs / n, 'ms per command');
  }
  figure('memory', residentMegabytes(server.pid), 'MB');
  figure('commands', (1000 * n) / ms, 'per second');
  figure('latency.median', quantile(latencies, 0.5), 'ms');
  figure('latency.p99', quantile(latencies, 0.99), 'ms');
}

async function measureStore(run: Run): Promise<void> {
  const { store, server, count, report } = run;
  const rooms: BusyRoom[] = [];
  const latencies: number[] = [];
  try {
    report({ name: `capacity.${store}.empty.memory`, value: residentMegabytes(server.pid), unit: 'MB', n: 1 });
    await forEachAtOnce(count, roomsAtOnce, async (i) => {
      progress(`${store}: room ${i} of ${count}`);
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

export const capacity: Measure = async (report, rounds = 2, { rooms: count = 100 } = {}) => {
  await compileServe();
  const common = { count, measureMs: rounds * roundMs, report };
  const data = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  const database = await TemporaryPostgres.create();
  try {
    const onDirectory = await ServeProcess.start('--data', data, '--port', '0');
    await measureStore({ ...common, store: 'directory', server: onDirectory, databasePid: null });
    const onPostgres = await serveOnPostgres(database.url());
    await measureStore({ ...common, store: 'postgres', server: onPostgres, databasePid: database.pid });
  } finally {
    await database.remove();
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  }
};
