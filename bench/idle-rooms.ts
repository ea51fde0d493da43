/**
 * Measures what idle rooms of three pages cost `flotilla serve` with and without `--hibernate-after`, and how long the
 * first command takes afterwards. Each room has its own name. The baseline is y-websocket. Works on Linux only.
 */
import { middleOf } from '../scripts/shared/figures.ts';
import { compileServe } from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import { type Room, startFlotilla, startYjs } from './loaded-servers.ts';
import type { Measure } from './measure.ts';
import { processorMs } from './server-load.ts';
import { step, temporaryFolder, until, wait } from './watchdog.ts';

const pagesPerRoom = 3;
const roomsAtOnce = 10;
const wokenRooms = 20;

interface Plan {
  readonly rooms: number;
  /** Lets each server collect the garbage of the joins. */
  readonly settleMs: number;
  readonly measureMs: number;
  readonly hibernates: boolean;
}

interface Costs {
  readonly percent: number;
  readonly hibernating: number;
  readonly firstWritesMs: readonly number[];
}

async function costsOf(name: string, start: typeof startYjs, plan: Plan): Promise<Costs> {
  const { rooms: count, settleMs, measureMs, hibernates } = plan;
  step(`${name} to start`);
  const server = await start(temporaryFolder());
  const rooms: Room[] = [];
  try {
    await forEachAtOnce(count, roomsAtOnce, async (i) => {
      step(`room ${i + 1} of ${count} of ${name} to open`);
      rooms.push(await server.openRoom(i, pagesPerRoom));
    });
    await wait('the rooms to settle', settleMs);
    if (hibernates) await until('all rooms to hibernate', () => rooms.every((room) => room.isHibernating?.()));
    const usedMs = processorMs(server.pid);
    const idleAt = performance.now();
    await wait('the end of the measurement', measureMs);
    const percent = (100 * (processorMs(server.pid) - usedMs)) / (performance.now() - idleAt);
    const hibernating = rooms.filter((room) => room.isHibernating?.()).length;
    const firstWritesMs: number[] = [];
    for (const [turn, room] of rooms.slice(0, wokenRooms).entries()) {
      step(`the first command in room ${turn + 1}`);
      const startedAt = performance.now();
      await room.write(turn);
      firstWritesMs.push(performance.now() - startedAt);
      await wait('the next room', 250);
    }
    return { percent, hibernating, firstWritesMs };
  } finally {
    for (const room of rooms) room.close();
    await server.end();
  }
}

export const idleRooms: Measure = async (report, { rounds = 2, rooms = 100, isSmallest }) => {
  await compileServe();
  // A round covers one interval of the liveness probes of both servers.
  const roundMs = isSmallest ? 200 : 30_000;
  const plan = { rooms, settleMs: isSmallest ? 0 : 30_000, measureMs: rounds * roundMs, hibernates: false };
  const { percent: floor } = await costsOf('y-websocket', startYjs, plan);
  for (const mode of ['awake', 'hibernating']) {
    const hibernates = mode === 'hibernating';
    const flags = hibernates ? ['--hibernate-after', isSmallest ? '1' : '5'] : [];
    const start: typeof startYjs = (data) => startFlotilla(data, { flags, hasNames: true });
    const { percent, hibernating, firstWritesMs } = await costsOf(`the ${mode} server`, start, { ...plan, hibernates });
    if (hibernates && hibernating < rooms) throw new Error(`only ${hibernating} rooms hibernate`);
    const name = `idle-rooms.${mode}`;
    report({ name: `${name}.cpu`, value: percent, unit: '% of a core', n: 1, floor });
    report({ name: `${name}.commit`, unit: 'ms', ...middleOf(firstWritesMs) });
    report({ name: `${name}.commit.max`, value: Math.max(...firstWritesMs), unit: 'ms', n: firstWritesMs.length });
  }
};
