/**
 * Measures how long it takes until many busy names accept writes again, when the one process that owns them all is
 * killed. Each has one command per second. All pages run in this process and compete with the servers,
 * so the processor time of both sides is reported too.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { middleOf, progress } from '../../scripts/shared/figures.ts';
import { treeProcessorMs } from '../../scripts/shared/process-usage.ts';
import { forEachAtOnce } from '../../scripts/shared/signaling-clients.ts';
import { BusyRoom, timeCommand } from '../busy-room.ts';
import type { FailoverRun } from './failover-run.ts';

const roomsAtOnce = 20;
const commandIntervalMs = 1000;
const settleMs = 3000;

export async function measureManyNames(run: FailoverRun, title: string, pagesPerName: number): Promise<void> {
  const { fleet, address, report, rooms: count } = run;
  const [owner = 0, ...survivors] = fleet.ports;
  const rooms: BusyRoom[] = [];
  await forEachAtOnce(count, roomsAtOnce, async (i) => {
    progress(`${title}: room ${i} of ${count}`);
    rooms.push(await BusyRoom.open({ address, name: `${title}-${i}`, owner }, pagesPerName));
  });
  for (const room of rooms) room.keepBusy(commandIntervalMs);
  await sleep(settleMs);

  const serversMs = (): number => survivors.reduce((sum, port) => sum + treeProcessorMs(fleet.at(port).pid), 0);
  const killedAt = performance.now();
  const serversBefore = serversMs();
  const pagesBefore = process.cpuUsage();
  await fleet.at(owner).end('SIGKILL');
  const resumed = rooms.flatMap(({ pages }) => pages.map((page) => timeCommand(page).then(() => performance.now())));
  const pauses = (await Promise.all(resumed)).map((at) => at - killedAt);
  const { user, system } = process.cpuUsage(pagesBefore);

  const name = `failover.${title}`;
  report({ name, unit: 'ms', ...middleOf(pauses) });
  report({ name: `${name}.max`, unit: 'ms', value: Math.max(...pauses), n: pauses.length });
  report({ name: `${name}.servers.cpu`, unit: 'ms', value: serversMs() - serversBefore, n: 1 });
  report({ name: `${name}.pages.cpu`, unit: 'ms', value: (user + system) / 1000, n: 1 });
  for (const room of rooms) room.close();
  await fleet.restart(owner);
}
