/**
 * Measures how long it takes until many busy names accept writes again, when the one process that owns them all is
 * killed. Each has three pages and one command per second. All pages run in this process and compete with the servers.
 */
import { spawn } from 'node:child_process';
import { middleOf } from '../../scripts/shared/figures.ts';
import { treeProcessorMs } from '../../scripts/shared/process-usage.ts';
import { forEachAtOnce } from '../../scripts/shared/signaling-clients.ts';
import { BusyRoom, timeCommand } from '../busy-room.ts';
import { step, wait } from '../watchdog.ts';
import type { FailoverRun } from './failover-run.ts';

const roomsAtOnce = 20;
const commandIntervalMs = 1000;
/** The timeout of a room's commands. */
const longestPauseMs = 120_000;

/** Starts processes that only use the CPU, and returns a function that ends them. They also end with this process. */
function startBusyLoops(count: number): () => void {
  const program = `while (process.ppid === ${process.pid}) for (let i = 0; i < 1e7; i++);`;
  const loops = Array.from({ length: count }, () => spawn(process.execPath, ['-e', program], { stdio: 'ignore' }));
  return () => loops.forEach((loop) => loop.kill());
}

/** @param busyLoops the number of processes that compete for the CPU during the failover */
async function measureFailover(run: FailoverRun, title: string, busyLoops: number): Promise<void> {
  const { fleet, address, report, rooms: count, isSmallest } = run;
  const [owner = 0, ...survivors] = fleet.ports;
  const rooms: BusyRoom[] = [];
  await forEachAtOnce(count, roomsAtOnce, async (i) => {
    step(`room ${i + 1} of ${count} to open`);
    rooms.push(await BusyRoom.open({ address, name: `${title}-${i}`, owner }));
  });
  for (const room of rooms) room.keepBusy(commandIntervalMs);
  await wait('the rooms to settle', isSmallest ? 0 : 3000);

  const serversMs = (): number => survivors.reduce((sum, port) => sum + treeProcessorMs(fleet.at(port).pid), 0);
  const dials = (): number => rooms.reduce((sum, room) => sum + room.dials, 0);
  const dialsBefore = dials();
  const stopBusyLoops = startBusyLoops(busyLoops);
  const killedAt = performance.now();
  const serversBefore = serversMs();
  step('all pages to write again after the kill', longestPauseMs);
  await fleet.at(owner).end('SIGKILL');
  const resumed = rooms.flatMap(({ pages }) => pages.map((page) => timeCommand(page).then(() => performance.now())));
  const pauses = (await Promise.all(resumed).finally(stopBusyLoops)).map((at) => at - killedAt);

  const name = `failover.${title}`;
  report({ name, unit: 'ms', ...middleOf(pauses) });
  report({ name: `${name}.max`, unit: 'ms', value: Math.max(...pauses), n: pauses.length });
  report({ name: `${name}.servers.cpu`, unit: 'ms', value: serversMs() - serversBefore, n: 1 });
  report({ name: `${name}.dials`, unit: 'dials', value: dials() - dialsBefore, n: 1, floor: pauses.length });
  for (const room of rooms) room.close();
}

export async function measureOverload(run: FailoverRun): Promise<void> {
  const { fleet, isSmallest } = run;
  await measureFailover(run, 'overload-quiet', 0);
  // The second failover must not inherit loaded groups or optimized code.
  for (const server of fleet.processes) await server.end('SIGKILL');
  for (const port of fleet.ports) await fleet.restart(port);
  await measureFailover(run, 'overload-busy', isSmallest ? 1 : 5);
}
