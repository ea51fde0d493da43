/**
 * Measures the latency of a command on PostgreSQL, from a page that is connected to the owner of its name and from one
 * whose connection another process forwards. The baseline is a server on a directory, on the same disk. No page uses
 * the load balancer, whose time would bring the ratios closer to 1.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { middleOf } from '../../scripts/shared/figures.ts';
import { ServeProcess } from '../../scripts/shared/serve-process.ts';
import { BusyRoom, timeCommand } from '../busy-room.ts';
import type { FailoverRun } from './failover-run.ts';

const commandsPerRound = 100;
const warmUpCommands = 200;

export async function measureLatency({ fleet, address, report, rounds }: FailoverRun): Promise<void> {
  const data = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  const onDirectory = await ServeProcess.start('--data', data, '--port', '0');
  const [owner = 0, other = 0] = fleet.ports;
  const directly = (port: number): string => address.replace(fleet.host, `127.0.0.1:${port}`);
  const places = [
    { name: 'directory', address: onDirectory.address },
    { name: 'owner', address: directly(owner), owner },
    { name: 'forwarded', address: directly(other), owner },
  ];
  const ways: { readonly name: string; readonly room: BusyRoom; readonly times: number[] }[] = [];
  try {
    for (const place of places) ways.push({ name: place.name, room: await BusyRoom.open(place, 1), times: [] });
    // Alternate the three, so that background load affects them equally.
    for (let i = -warmUpCommands; i < rounds * commandsPerRound; i++) {
      for (const { room, times } of ways) {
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
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  }
}
