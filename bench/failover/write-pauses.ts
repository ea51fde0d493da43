/**
 * Measures how long pages cannot write when the process that owns their name fails. Each fault hits two groups: a new
 * one, whose pages have not seen a fault, and one that has been through all earlier faults, a few seconds apart. The
 * pause of a page is the longest latency of its commands, which it proposes one after another.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { middleOf } from '../../scripts/shared/figures.ts';
import { BusyRoom } from '../busy-room.ts';
import { step } from '../watchdog.ts';
import type { FailoverRun } from './failover-run.ts';

const betweenCommandsMs = 50;
/** How long the pages write before a fault. A random part of a second is added, so that faults miss the heartbeat. */
const calmMs = 500;

class Writers {
  readonly room: BusyRoom;
  /** For each page, its longest latency since the last fault, and when it proposed its latest acknowledged command. */
  readonly #pages: { longestMs: number; proposedAt: number }[];

  constructor(room: BusyRoom) {
    this.room = room;
    this.#pages = room.pages.map(() => ({ longestMs: 0, proposedAt: 0 }));
    room.writeInTurn(betweenCommandsMs, (index, ms) => {
      const longestMs = Math.max(ms, this.#pages[index]?.longestMs ?? 0);
      this.#pages[index] = { longestMs, proposedAt: performance.now() - ms };
    });
  }

  reset(): void {
    for (const page of this.#pages) page.longestMs = 0;
  }

  /** Returns the pause of each page, once it has had a command acknowledged that it proposed after this call. */
  async pauses(): Promise<readonly number[]> {
    const since = performance.now();
    while (this.#pages.some(({ proposedAt }) => proposedAt < since)) await sleep(betweenCommandsMs);
    return this.#pages.map(({ longestMs }) => longestMs);
  }
}

async function ownerOf(name: string, databaseUrl: string): Promise<number> {
  const client = new pg.Client(databaseUrl);
  await client.connect();
  try {
    const select =
      'SELECT address FROM flotilla.flotilla_names JOIN flotilla.flotilla_processes ON id = process WHERE name = $1';
    const { rows } = await client.query<{ address: string }>(select, [name]);
    return Number(new URL(rows[0]?.address ?? '').port);
  } finally {
    await client.end();
  }
}

export async function measurePauses(run: FailoverRun, fault: 'sigterm' | 'sigkill' | 'sigstop'): Promise<void> {
  const { fleet, databaseUrl, address, report, rounds } = run;
  const pauses = { first: [] as number[], repeated: [] as number[] };
  step('the first room to open');
  const veterans = new Writers(await BusyRoom.open({ address, name: fault }));
  for (let round = 0; round < rounds; round++) {
    step(`the new room of round ${round + 1} of ${rounds} to open`);
    const owner = await ownerOf(fault, databaseUrl);
    const newcomers = new Writers(await BusyRoom.open({ address, name: `${fault}-${round}`, owner }));
    await sleep(calmMs + 1000 * Math.random());
    newcomers.reset();
    veterans.reset();
    step(`all pages to write again after ${fault}`);
    const server = fleet.at(owner);
    if (fault === 'sigstop') server.freeze();
    else await server.end(fault === 'sigterm' ? 'SIGTERM' : 'SIGKILL');
    const [first, repeated] = await Promise.all([newcomers.pauses(), veterans.pauses()]);
    pauses.first.push(...first);
    pauses[round === 0 ? 'first' : 'repeated'].push(...repeated);
    newcomers.room.close();
    await server.end('SIGKILL');
    await fleet.restart(owner);
  }
  veterans.room.close();
  for (const [kind, samples] of Object.entries(pauses)) {
    if (samples.length === 0) continue;
    const name = `failover.${fault}.${kind}`;
    report({ name, unit: 'ms', ...middleOf(samples) });
    report({ name: `${name}.max`, unit: 'ms', value: Math.max(...samples), n: samples.length });
  }
}
