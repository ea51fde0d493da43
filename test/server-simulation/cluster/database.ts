/** The database that several server processes share, behind an unreliable network. */
import { type FencedTables, leaseMs, Unanswered } from '../../../src/server/stores/leases/fenced-tables.ts';
import type { Report } from '../report.ts';
import type { Network } from '../world/pipes.ts';
import { type Computer, SimProcess } from '../../../toolkit/world/scheduler.ts';
import { MemoryTables } from './memory-tables.ts';

/** The time after which `PostgresTables` gives up on a statement. */
const statementMs = 5000;
/** The same for a heartbeat. */
const heartbeatMs = leaseMs / 2;

export class SimDatabase {
  readonly tables: MemoryTables;
  /** Until then, some statements fail although they have run, or run only after they have failed. */
  flakyUntil = 0;
  /** When a process has last sent a statement. */
  queriedAt = 0;
  /** Until when each computer cannot reach the database, and whether its packets are delayed or rejected. */
  readonly cutOff: Map<Computer, { readonly until: number; readonly isSilent: boolean }> = new Map();
  readonly #network: Network;
  readonly #report: Report;
  readonly #process: SimProcess;

  constructor(network: Network, report: Report) {
    this.#network = network;
    this.#report = report;
    this.#process = new SimProcess(network.scheduler);
    this.#process.computer.latencyMs = 0;
    this.tables = new MemoryTables(() => network.scheduler.now);
  }

  /** Refuses all statements for a while. */
  restart(downMs: number): void {
    this.tables.startedAt = Math.max(this.tables.startedAt, this.#network.scheduler.now + downMs);
  }

  /** Runs a statement on a connection of its own, so it can overtake earlier ones. */
  #run<Result>(client: SimProcess, statement: () => Result, timeoutMs: number): Promise<Result> {
    const network = this.#network;
    const report = this.#report;
    const { scheduler, dice } = network;
    this.queriedAt = scheduler.now;
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(new Unanswered('the connection to the database is broken'));
      const stopTimer = client.after(timeoutMs, fail);
      const answer = (settle: () => void): void =>
        network.pipe(this.#process, client).send(() => {
          stopTimer();
          settle();
        });
      const execute = (): void => {
        const cut = this.cutOff.get(client.computer);
        const cutMs = (cut?.until ?? 0) - scheduler.now;
        if (cutMs > 0 && cut?.isSilent === true) this.#process.after(cutMs + 1, execute);
        else if (cutMs > 0 || scheduler.now < this.tables.startedAt) answer(fail);
        else if (scheduler.now < this.flakyUntil && dice.chance(0.3)) {
          const isLate = dice.chance(0.5);
          report.count(isLate ? 'statement delayed' : 'answer lost');
          this.#process.after(isLate ? dice.duration(5, 6000) : 0, statement);
          answer(fail);
        } else {
          const result = statement();
          answer(() => resolve(result));
        }
      };
      network.pipe(client, this.#process).send(execute);
    });
  }

  connect(client: SimProcess): FencedTables {
    const { tables } = this;
    let isClosed = false;
    const run = <Result>(statement: () => Result, timeoutMs = statementMs): Promise<Result> =>
      isClosed ? Promise.reject(new Unanswered('the connection is closed')) : this.#run(client, statement, timeoutMs);
    return {
      localHost: null,
      serverKey: (first) => run(() => tables.serverKey(first)),
      beat: (process, address) => run(() => tables.beat(process, address), heartbeatMs),
      leave: (process) => run(() => tables.leave(process), heartbeatMs),
      idleList: () => run(() => tables.idleList()),
      addIdle: (entry) => run(() => tables.addIdle(entry)),
      removeIdle: (ids) => run(() => tables.removeIdle(ids)),
      async claim(fence, process, silentMs) {
        const claimed = await run(() => tables.claim(fence, process, silentMs));
        if (claimed === null) throw new Unanswered('the heartbeat of this process is late');
        return claimed;
      },
      ownerOf: (name, process) => run(() => tables.ownerOf(name, process)),
      claimsOf: (process) => run(() => tables.claimsOf(process)),
      write: (fence, number, change) => run(() => tables.write(fence, number, change)),
      read: (name, query) => run(() => tables.read(name, query)),
      release: (fence, how) => run(() => tables.release(fence, how)),
      activeNames: (process) => run(() => tables.activeNames(process)),
      namesToWake: (until, process) => run(() => tables.namesToWake(until, process)),
      nextWakeAt: () => run(() => tables.nextWakeAt()),
      listGroups: () => run(() => tables.listGroups()),
      countGroups: (owner) =>
        run(() => tables.listGroups().filter((entry) => owner === undefined || entry.owner === owner).length),
      close: () => Promise.resolve(void (isClosed = true)),
    };
  }
}
