/**
 * Counts what Cloudflare would bill for each event in a name with the default options, and prices a month of one room
 * beside a plain Durable Object. The processor time is that of the whole workerd process, and needs Linux.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { countingPage } from '../test/server/edge/counting-page.ts';
import { list } from '../test/server/edge/machines.ts';
import type { Workerd } from '../test/server/edge/workerd.ts';
import type { Measure, Report } from './measure.ts';
import type { Usage } from './metered-worker.ts';
import { startWorker } from './start-worker.ts';
import { atEnd, step, until } from './watchdog.ts';

/** The dollars for one of each on the paid plan. Twenty messages count as a request, and an object as 128 MB. */
const prices = {
  requests: 0.15e-6,
  messages: 0.15e-6 / 20,
  rowsWritten: 1e-6,
  rowsRead: 1e-9,
  seconds: 0.128 * 12.5e-6,
};
const commandEveryMs = 8000;
/** In 22 working days of 8 hours. */
const commandsPerMonth = (22 * 8 * 3_600_000) / commandEveryMs;

/** The longest event is a visit in `hosting-cost.ts`. */
const longestEventMs = 60_000;

const config = {
  durable_objects: {
    bindings: [
      { name: 'GROUPS', class_name: 'GroupObject' },
      { name: 'PLAIN', class_name: 'PlainObject' },
    ],
  },
  migrations: [{ tag: 'v1', new_sqlite_classes: ['GroupObject', 'PlainObject'] }],
};

interface Plan {
  readonly rounds: number;
  /** The number of events in a burst. */
  readonly burst: number;
  /** Scales the pauses between events. */
  readonly pace: number;
}

export class Meter {
  readonly workerd: Workerd;
  readonly #report: Report;
  readonly #benchmark: string;

  constructor(workerd: Workerd, report: Report, benchmark = 'edge-cost') {
    this.workerd = workerd;
    this.#report = report;
    this.#benchmark = benchmark;
  }

  until(awaited: string, holds: (usage: Usage) => boolean): Promise<void> {
    return until(awaited, async () => holds(await this.workerd.act('usage')), 500);
  }

  asleep(): Promise<void> {
    return this.until('the object to hibernate', ({ timers }) => timers === 0);
  }

  /** Reports the usage of one event, on average over `n`, and returns its price. */
  async count(name: string, n: number, event: () => Promise<unknown>): Promise<number> {
    const before = await this.workerd.act<Usage>('usage');
    for (let i = 0; i < n; i++) {
      step(`event ${i + 1} of ${n} of "${name}"`, longestEventMs);
      await event();
    }
    const after = await this.workerd.act<Usage>('usage');
    let dollars = 0;
    for (const [unit, price] of Object.entries(prices) as [keyof Usage, number][]) {
      const value = (after[unit] - before[unit]) / n;
      this.#report({ name: `${this.#benchmark}.${name}.${unit}`, value, unit, n });
      dollars += value * price;
    }
    return dollars;
  }

  /** Counts an event in a sleeping object until it sleeps again, and reports the processor time until its result. */
  async countAlone(name: string, event: () => Promise<unknown>): Promise<void> {
    const cpuMs = (): number => Number.parseInt(readFileSync(`/proc/${this.workerd.pid}/schedstat`, 'utf8')) / 1e6;
    await this.asleep();
    await this.count(name, 1, async () => {
      const before = cpuMs();
      await event();
      this.#report({ name: `${this.#benchmark}.${name}.cpu`, value: cpuMs() - before, unit: 'ms', n: 1 });
      await this.asleep();
    });
  }
}

/** Returns the price of a command in a room of three pages that has one every `commandEveryMs`. */
async function measureRoom(meter: Meter, { rounds, burst, pace }: Plan): Promise<number> {
  const open = (): Promise<string> => meter.workerd.act('open');
  await meter.countAlone('create', open);
  await meter.countAlone('open', open);
  const invite = await open();
  const join = async () => {
    step('a page to join');
    const { host } = await countingPage();
    atEnd(() => host.close());
    const group = await host.join(list, invite);
    await group.barrier();
    return group;
  };
  const page = await join();
  await join();
  await meter.countAlone('join', join);
  await meter.countAlone('waking-command', () => page.propose('item'));
  await page.propose('item');
  await pause(pace * 2000);
  const price = await meter.count('steady', rounds, () =>
    Promise.all([page.propose('item'), pause(pace * commandEveryMs)]),
  );
  await meter.count('relayed-presence', burst, () => {
    page.presence.set(performance.now());
    return pause(100);
  });
  page.presence.set(null);
  await meter.count('command', burst, () => Promise.all([page.propose('item'), pause(50)]));
  await meter.asleep();
  await meter.count('idle', 1, () => pause(pace * 35_000));
  // A later compaction deletes the rows of the command and its receipt, which counts as writing them.
  return price + 2 * prices.rowsWritten;
}

/** Returns the price of a command. */
function measurePlain(meter: Meter, { burst }: Plan): Promise<number> {
  const socket = new WebSocket(meter.workerd.at('/plain'));
  atEnd(() => socket.terminate());
  const command = (): Promise<unknown> => {
    socket.send('item');
    return once(socket, 'message');
  };
  return once(socket, 'open').then(() => meter.count('plain', burst, command));
}

async function measureRetry(meter: Meter): Promise<void> {
  await meter.workerd.act('open');
  await meter.asleep();
  const before = await meter.workerd.act<Usage>('usage');
  await meter.countAlone('failed-retry', () =>
    meter.until('an alarm to retry', ({ requests }) => requests > before.requests),
  );
}

export const edgeCost: Measure = async (report, { rounds = 5, isSmallest }) => {
  const plan = isSmallest ? { rounds, burst: 2, pace: 0.01 } : { rounds, burst: 100, pace: 1 };
  const common = isSmallest ? { HIBERNATE_AFTER_MS: '500' } : {};
  const start = async (vars = {}): Promise<Meter> =>
    new Meter(await startWorker({ entry: 'bench/metered-worker.ts', config, vars: { ...common, ...vars } }), report);
  const meter = await start();
  const floor = commandsPerMonth * (await measurePlain(meter, plan));
  const value = commandsPerMonth * (await measureRoom(meter, plan));
  await measureRetry(await start({ ON_OPEN: 'throws' }));
  report({ name: 'edge-cost.month', value, floor, unit: '$', n: rounds });
};
