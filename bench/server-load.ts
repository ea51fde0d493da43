/**
 * Measures what rooms of three pages cost `flotilla serve`: while they join, and with two commands
 * per second in each. The baseline is the server of y-websocket with its LevelDB persistence, which does not sync its
 * writes. All pages run in this process, and reach only the server. Works on Linux only.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { compileServe } from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import { type LoadedServer, type Room, startFlotilla, startYjs } from './loaded-servers.ts';
import type { Measure } from './measure.ts';
import { step, temporaryFolder, until, wait } from './watchdog.ts';

const pagesPerRoom = 3;
const commandIntervalMs = 500;
const roomsAtOnce = 10;

interface Plan {
  readonly rooms: number;
  /** Lets the rooms become idle after joining, and the JIT compiler warm up under load. */
  readonly settleMs: number;
  /** A round covers one interval of the server's slow heartbeats. */
  readonly roundMs: number;
  readonly rounds: number;
}

interface Costs {
  readonly joinMs: number;
  readonly commandMs: number;
  readonly commands: number;
  readonly frames: number;
  readonly syncedWrites: number;
}

/** Returns the processor time that all threads of a process have used, in milliseconds. */
export function processorMs(pid: number): number {
  const tasks = `/proc/${pid}/task`;
  const nanoseconds = (task: string): number => Number.parseInt(readFileSync(`${tasks}/${task}/schedstat`, 'utf8'), 10);
  return readdirSync(tasks).reduce((sum, task) => sum + nanoseconds(task), 0) / 1e6;
}

/** Writes in the given rooms, evenly spread over time, and returns the server's costs per command. */
async function underLoad(server: LoadedServer, rooms: readonly Room[], warmUpMs: number, measureMs: number) {
  let commands = 0;
  let isOver = false;
  const writing = rooms.map(async (room, i) => {
    const startAt = performance.now() + (i * commandIntervalMs) / rooms.length;
    const writes: Promise<unknown>[] = [];
    for (let turn = 0; ; turn++) {
      await sleep(Math.max(0, startAt + turn * commandIntervalMs - performance.now()));
      if (isOver) return Promise.all(writes);
      writes.push(room.write(turn).then(() => commands++));
    }
  });
  const sample = async () => ({
    syncedWrites: await server.syncedWrites(),
    commands,
    frames: rooms.reduce((sum, room) => sum + room.frames(), 0),
    ms: processorMs(server.pid),
  });
  await wait('the warm-up', warmUpMs);
  const before = await sample();
  await wait('the end of the measurement', measureMs);
  await until('a command to be committed', () => commands > before.commands);
  const after = await sample();
  isOver = true;
  step('the last commands');
  await Promise.all(writing);
  const done = after.commands - before.commands;
  const each = (name: keyof typeof before): number => (after[name] - before[name]) / done;
  return { commands: done, commandMs: each('ms'), frames: each('frames'), syncedWrites: each('syncedWrites') };
}

async function costsOf(name: string, start: typeof startYjs, plan: Plan): Promise<Costs> {
  const { rooms: count, settleMs, roundMs, rounds } = plan;
  step(`${name} to start`);
  const server = await start(temporaryFolder());
  const rooms: Room[] = [];
  try {
    // Concurrent rooms share their syncs, so count those in one room alone.
    step(`the first room of ${name} to open`);
    const first = await server.openRoom(count, pagesPerRoom);
    const { syncedWrites } = await underLoad(server, [first], roundMs, roundMs).finally(() => first.close());

    const beforeJoining = processorMs(server.pid);
    await forEachAtOnce(count, roomsAtOnce, async (i) => {
      step(`room ${i + 1} of ${count} of ${name} to open`);
      rooms.push(await server.openRoom(i, pagesPerRoom));
    });
    const joinMs = (processorMs(server.pid) - beforeJoining) / (count * pagesPerRoom);

    await wait('the rooms to settle', settleMs);
    const busy = await underLoad(server, rooms, settleMs, rounds * roundMs);
    return { ...busy, joinMs, syncedWrites };
  } finally {
    for (const room of rooms) room.close();
    await server.end();
  }
}

export const serverLoad: Measure = async (report, { rounds = 3, rooms = 100, isSmallest }) => {
  const plan = { rooms, rounds, settleMs: isSmallest ? 0 : 8000, roundMs: isSmallest ? commandIntervalMs : 4000 };
  await compileServe();
  const floor = await costsOf('y-websocket', startYjs, plan);
  const ours = await costsOf('flotilla', startFlotilla, plan);
  const compare = (name: string, cost: keyof Costs, unit: string, n: number): void =>
    report({ name: `server-load.${name}`, value: ours[cost], unit, n, floor: floor[cost] });
  compare('command.frames', 'frames', 'frames', ours.commands);
  report({
    name: 'server-load.command.syncs',
    value: ours.syncedWrites,
    unit: 'synced writes',
    n: plan.roundMs / commandIntervalMs,
  });
  compare('command.cpu', 'commandMs', 'ms', ours.commands);
  compare('join.cpu', 'joinMs', 'ms', rooms * pagesPerRoom);
};
