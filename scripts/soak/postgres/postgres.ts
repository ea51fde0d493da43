/**
 * `npm run soak -- postgres`: one continuous run of three server processes on a real PostgreSQL, behind a load
 * balancer. After each fault, every client must be served again and the change feed must catch up. At the end, the
 * history of each name must be linearizable and agree with the feed's table. The seed determines the faults, but not
 * their timing relative to the clients.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../../src/core/random.ts';
import { maxSeed } from '../../shared/command-line.ts';
import { quantile } from '../../shared/figures.ts';
import { TemporaryPostgres } from '../../shared/postgres.ts';
import { residentMegabytes, treeProcessorMs } from '../../shared/process-usage.ts';
import { compileProgram, ServeProcess } from '../../shared/serve-process.ts';
import { ServerFleet } from '../../shared/server-fleet.ts';
import { askBackend, Clients } from './clients.ts';
import { type Deployment, type Fault, faults } from './faults.ts';
import { History } from './history.ts';
import { MirrorTable } from './mirror-table.ts';
import { Pace } from './pace.ts';

const names = ['red', 'green', 'blue'];
const processes = 3;
const defaultMinutes = 2;
/** The longest time between the recovery from one fault and the next fault. */
const longestCalmMs = 30_000;
/** How long the recovery from a fault may take. It is generous, because the machine may be busy with other work. */
const recoveryMs = 90_000;

interface SoakOptions {
  readonly minutes: number;
  readonly json: boolean;
}

class Soak {
  readonly #deployment: Deployment;
  readonly #table: MirrorTable;
  readonly #log: (line: string) => void;
  readonly #clients: Clients[] = [];
  /** For each time that a fault was injected, the longest wait of a page. */
  readonly #waits = new Map<Fault, number[]>();
  readonly #begun = performance.now();
  #isOver = false;

  constructor(deployment: Deployment, table: MirrorTable, log: (line: string) => void) {
    this.#deployment = deployment;
    this.#table = table;
    this.#log = log;
  }

  /** Runs until `end`, checks the histories, and returns the summary. */
  async run(end: number): Promise<Record<string, number>> {
    const { fleet, random, pace } = this.#deployment;
    const usedBefore = treeProcessorMs(process.pid);
    const isOver = () => this.#isOver;
    for (const name of names) {
      const answer = await askBackend<string>(fleet.host, `/invite/${name}`);
      if (!('value' in answer)) throw new Error(`the backend has not created ${name}: ${answer.code}`);
      const own = { history: new History(name), random: seededRandom(random.below(maxSeed)) };
      this.#clients.push(new Clients({ ...own, invite: answer.value, host: fleet.host, pace, isOver }));
    }
    await Promise.all([this.#disturb(end), ...this.#clients.map((clients) => clients.run())]);
    await this.#untilMirrored();
    const windows = this.#sum(({ history }) => history.check());
    const usedMs = treeProcessorMs(process.pid) - usedBefore;
    const ofFaults = [...this.#waits].flatMap(([fault, waits]): [string, number][] => [
      [`${fault}: faults`, waits.length],
      [`${fault}: median of the longest waits, ms`, Math.round(quantile(waits, 0.5))],
      [`${fault}: longest wait, ms`, Math.round(Math.max(...waits))],
    ]);
    return {
      seconds: this.#seconds,
      'page visits': this.#sum(({ visits }) => visits),
      'commands acknowledged': this.#sum(({ history }) => history.totals.acknowledged),
      'commands with an unknown outcome': this.#sum(({ history }) => history.totals.unknown),
      'commands not done': this.#sum(({ history }) => history.totals.notDone),
      reads: this.#sum(({ history }) => history.totals.reads),
      'rows in the table': this.#sum(({ history }) => history.mirrored),
      'linearizable windows': windows,
      ...Object.fromEntries(ofFaults),
      '% of a core, without the database': Math.round((100 * usedMs) / (performance.now() - this.#begun)),
      'MB in the largest server': Math.round(Math.max(...fleet.processes.map(({ pid }) => residentMegabytes(pid)))),
    };
  }

  get #seconds(): number {
    return Math.round((performance.now() - this.#begun) / 1000);
  }

  #sum(count: (clients: Clients) => number): number {
    return this.#clients.reduce((sum, clients) => sum + count(clients), 0);
  }

  /** Injects all kinds of faults in a random order, again and again, and ends the clients afterwards. */
  async #disturb(end: number): Promise<void> {
    const { random } = this.#deployment;
    await this.#untilRecovered();
    const next: Fault[] = [];
    while (performance.now() < end) {
      await sleep(random.below(longestCalmMs));
      if (next.length === 0) next.push(...(Object.keys(faults) as Fault[]));
      const [fault = 'kill'] = next.splice(random.below(next.length), 1);
      const atSeconds = this.#seconds;
      const begun = performance.now();
      this.#takeLongestWait();
      await faults[fault](this.#deployment);
      const faultMs = Math.round(performance.now() - begun);
      await this.#untilRecovered().catch((cause: unknown) => {
        throw new Error(`no recovery from the ${fault} at ${atSeconds} s`, { cause });
      });
      const waitMs = Math.round(this.#takeLongestWait());
      this.#waits.set(fault, [...(this.#waits.get(fault) ?? []), waitMs]);
      const acknowledged = this.#sum(({ history }) => history.totals.acknowledged);
      this.#log(`${atSeconds} s: ${fault} for ${faultMs} ms; longest wait ${waitMs} ms; ${acknowledged} commands`);
    }
    this.#isOver = true;
  }

  #takeLongestWait(): number {
    return Math.max(...this.#clients.map((clients) => clients.takeLongestWait()));
  }

  /** Waits until each client has had a new command acknowledged, and the table has those commands. */
  async #untilRecovered(): Promise<void> {
    const since = performance.now();
    this.#deployment.pace.hurry(0);
    await this.#untilNone('clients are not served', () =>
      this.#clients.flatMap((clients) => clients.unservedSince(since)),
    );
    await this.#untilMirrored();
  }

  async #untilMirrored(): Promise<void> {
    const targets = this.#clients.map(({ history }) => ({ history, count: history.latest }));
    await this.#untilNone('the table lacks commands', async () => {
      for (const { history } of targets) await this.#table.readInto(history);
      const lagging = targets.filter(({ history, count }) => history.mirrored < count);
      return lagging.map(({ history, count }) => `${history.name} has ${history.mirrored} of ${count}`);
    });
  }

  async #untilNone(title: string, findProblems: () => readonly string[] | Promise<readonly string[]>): Promise<void> {
    const deadline = performance.now() + recoveryMs;
    for (;;) {
      const failed = this.#deployment.fleet.processes.find(({ hasFailed }) => hasFailed);
      if (failed !== undefined) throw new Error(`the server process ${failed.pid} has ended by itself`);
      const problems = await findProblems();
      if (problems.length === 0) return;
      if (performance.now() > deadline) throw new Error(`${title}:\n${problems.join('\n')}`);
      await sleep(500);
    }
  }
}

export async function playPostgres(seed: number, { minutes, json }: SoakOptions): Promise<void> {
  const backend = await compileProgram('scripts/soak/postgres/backend-process.ts');
  const database = await TemporaryPostgres.create();
  const table = await MirrorTable.create(database.url(), names);
  const fleet = await ServerFleet.start(processes, (port, url) =>
    ServeProcess.run(backend, String(port), url, database.url()),
  );
  try {
    const deployment = { fleet, database, random: seededRandom(seed), pace: new Pace() };
    const soak = new Soak(deployment, table, json ? () => undefined : console.log);
    const summary = await soak.run(performance.now() + 60_000 * (minutes || defaultMinutes));
    if (json) console.log(JSON.stringify({ name: 'soak.postgres', value: 0, unit: 'losses', seed, ...summary }));
    else {
      for (const [what, count] of Object.entries(summary)) console.log(`${String(count).padStart(8)} ${what}`);
      console.log('nothing was lost or repeated, the history is linearizable, and the table is complete and in order');
    }
  } catch (error) {
    for (const { pid, log } of fleet.processes) console.error(`the log of process ${pid}:\n${log.join('\n')}`);
    throw error;
  } finally {
    await fleet.close();
    await table.close();
    await database.remove();
  }
}
