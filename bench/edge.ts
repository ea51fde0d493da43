/**
 * Measures hibernation in workerd, with the Worker of `examples/edge` and three pages in each name: the messages that
 * an idle page sends in a minute, and the time from a command until it is committed by an object that was evicted.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { middleOf } from '../scripts/shared/figures.ts';
import type { Group } from '../src/group/group.ts';
import { signalingOf } from '../src/identity/invite.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import { countingPage, type CountingPage } from '../test/server/edge/counting-page.ts';
import type { Measure } from './measure.ts';
import { startWorker } from './start-worker.ts';
import { atEnd, step, until, wait } from './watchdog.ts';

const minuteMs = 60_000;
/** workerd evicts an object after 10 s without events. */
const evictedMs = 15_000;

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state: number, added: number) => ({ state: state + added, result: null }),
});

interface Room {
  readonly pages: readonly CountingPage[];
  readonly groups: readonly Group<number, number, null>[];
}

async function openRoom(address: string): Promise<Room> {
  const pages = [await countingPage(), await countingPage(), await countingPage()] as const;
  for (const { host } of pages) atEnd(() => host.close());
  const first = await pages[0].host.create(counter, signalingOf(address));
  await until('the server to host a group', () => first.status().server?.isHosted === true);
  const others = await Promise.all(pages.slice(1).map(({ host }) => host.join(counter, first.invite)));
  await first.propose(1);
  return { pages, groups: [first, ...others] };
}

/** Resolves with the messages that a page of the room sends in a minute, on average. */
async function sentInMinute({ pages }: Room, measuredMs: number): Promise<number> {
  const total = (): number => pages.reduce((sum, { sent }) => sum + sent.length, 0);
  const before = total();
  await sleep(measuredMs);
  return ((total() - before) / pages.length) * (minuteMs / measuredMs);
}

/** Wakes each room by a command. Returns the times until it is committed, and until all pages have it. */
async function wake(rooms: readonly Room[], afterMs: number): Promise<{ commit: number[]; everywhere: number[] }> {
  const commit: number[] = [];
  const everywhere: number[] = [];
  await wait('workerd to evict the objects', afterMs);
  for (const [i, { groups }] of rooms.entries()) {
    step(`a command to wake room ${i + 1}`);
    const start = performance.now();
    await groups[i % groups.length]?.propose(1);
    commit.push(performance.now() - start);
    await until('all pages to have the command', () => groups.every(({ state }) => state === 2), 5);
    everywhere.push(performance.now() - start);
    await wait('the next room, and the end of the idle minute', 1000);
  }
  return { commit, everywhere };
}

export const edge: Measure = async (report, { rounds = 6, isSmallest }) => {
  const measuredMs = isSmallest ? 1000 : minuteMs;
  const workerd = await startWorker({ entry: 'examples/edge/worker.ts' });
  const open = async (name: string): Promise<Room> => openRoom(await workerd.address(`/g/${name}`));
  const [idle, awake, ...woken] = await Promise.all([
    open('idle'),
    open('awake'),
    ...Array.from({ length: rounds }, (_, i) => open(`woken-${i}`)),
  ]);
  // A job keeps an object awake, and sends nothing.
  awake.groups[0]?.runInOneTab(() => undefined);
  const groups = [idle, ...woken].flatMap((room) => room.groups);
  await until('the objects to hibernate', () => groups.every((group) => group.status().server?.isHibernating));
  const [value, floor, times] = await Promise.all([
    sentInMinute(idle, measuredMs),
    sentInMinute(awake, measuredMs),
    wake(woken, isSmallest ? 0 : evictedMs),
  ]);
  report({ name: 'edge.idle-messages', value, floor, unit: '1/min', n: idle.pages.length });
  report({ name: 'edge.first-commit', ...middleOf(times.commit), unit: 'ms' });
  report({ name: 'edge.first-commit-longest', value: Math.max(...times.commit), unit: 'ms', n: rounds });
  report({ name: 'edge.on-all-pages', ...middleOf(times.everywhere), unit: 'ms' });
};
