/**
 * Measures the latency of a command on PostgreSQL, from a page that is connected to the owner of its name and from one
 * whose connection another process forwards. The baseline is a server on a directory, on the same disk. No page uses
 * the load balancer, whose time would bring the ratios closer to 1.
 */
import { middleOf } from '../../scripts/shared/figures.ts';
import { ServeProcess } from '../../scripts/shared/serve-process.ts';
import { BusyRoom, timeCommand } from '../busy-room.ts';
import { step, temporaryFolder } from '../watchdog.ts';
import type { FailoverRun } from './failover-run.ts';

export async function measureLatency({ fleet, address, report, rounds, isSmallest }: FailoverRun): Promise<void> {
  const commandsPerRound = isSmallest ? 2 : 100;
  const warmUpCommands = 2 * commandsPerRound;
  step('a server to start on a directory');
  const onDirectory = await ServeProcess.start('--data', temporaryFolder(), '--port', '0');
  const [owner = 0, other = 0] = fleet.ports;
  const directly = (port: number): string => address.replace(fleet.host, `127.0.0.1:${port}`);
  const places = [
    { name: 'directory', address: onDirectory.address },
    { name: 'owner', address: directly(owner), owner },
    { name: 'forwarded', address: directly(other), owner },
  ];
  const ways: { readonly name: string; readonly room: BusyRoom; readonly times: number[] }[] = [];
  try {
    step('a room to open on each route');
    for (const place of places) ways.push({ name: place.name, room: await BusyRoom.open(place, 1), times: [] });
    // Alternate the three, so that background load affects them equally.
    for (let i = -warmUpCommands; i < rounds * commandsPerRound; i++) {
      for (const { name, room, times } of ways) {
        step(`a command on the route "${name}"`);
        const ms = await Promise.all(room.pages.map(timeCommand));
        if (i >= 0) times.push(...ms);
      }
    }
    const floor = middleOf(ways[0]?.times ?? []).value;
    for (const [i, { name, times }] of ways.entries()) {
      report({ name: `failover.latency.${name}`, unit: 'ms', ...middleOf(times), ...(i > 0 && { floor }) });
    }
  } finally {
    for (const { room } of ways) room.close();
    await onDirectory.end('SIGKILL');
  }
}
