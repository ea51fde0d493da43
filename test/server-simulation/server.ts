/** The server's computers, its storage, which outlives the processes, and the faults that the workload causes there. */
import type { LogOnlyGroup } from '../../src/server/hosting/groups/leadership.ts';
import type { RestoreResult } from '../../src/server/hosting/procedures/restore.ts';
import { pathOfNamespace } from '../../src/server/namespaces/namespaces.ts';
import type { PageResponse } from '../../src/server/namespaces/page-requests.ts';
import { Balancer, type ServerMachine } from './cluster/balancer.ts';
import { SimDatabase } from './cluster/database.ts';
import { type FindPeer, PeerNetwork } from './cluster/peer-network.ts';
import type { ServerPlan } from './plan.ts';
import { noSizeLimit } from './plan.ts';
import type { Report } from './report.ts';
import type { AccountHooks, SimHandshake } from './router.ts';
import { type OnOpen, restoreOffline, ServerProcess, type ServerProcessInit } from './server-process.ts';
import type { SimAlarm } from './sim-alarm.ts';
import { LevelDisk } from '../../toolkit/world/level-disk.ts';
import { MemoryFiles } from './memory-files.ts';
import type { Network } from './world/pipes.ts';
import { Computer, SimProcess, type SimRequest } from '../../toolkit/world/scheduler.ts';
import { SimSocket } from './world/web-socket.ts';

const backupWithinMs = 900;

/** Node's `Response` may return to the real event loop while its body is read. */
const responseOf = ({ status, json }: PageResponse): Response =>
  ({ ok: status < 300, status, json: () => Promise.resolve(json) }) as Response;

export class SimServer {
  readonly computer: Computer = new Computer();
  /** The first has `computer`. There are several only with `database`. */
  readonly machines: readonly [ServerMachine, ...ServerMachine[]];
  /** Replaces `disk` if several processes share it. */
  readonly database: SimDatabase | null;
  disk: LevelDisk;
  readonly files: MemoryFiles;
  /** The problems that all of its processes have logged. */
  readonly journal: string[] = [];
  /** What the server had stored at this time must be in a backup, since it has run for a whole interval afterwards. */
  backedUpUntil = -1;
  /** Whether it has run for long enough to copy its keys to the backup folder. */
  hasBackedUpKeys = false;
  /** What applications were given at the first start. */
  address = '';
  /** Whether the operator is in the middle of a procedure. */
  isBusy = false;
  /** The application's code in the server. Set it before the first start. */
  onOpen: OnOpen | undefined;
  machineOf: ServerProcessInit['machineOf'];
  accounts: AccountHooks | undefined;
  /** Takes effect at the next start. */
  alarm: SimAlarm | undefined;
  /** The last snapshot of the volume, or dump of the database. Restore it only while no process runs. */
  storeCopy: { readonly at: number; readonly restore: () => void } | null = null;
  /** How many faults it has had. */
  faults = 0;
  /** Whether no process can start, as while an offline restore has the data directory open. */
  #isLocked = false;
  readonly #network: Network;
  readonly #report: Report;
  readonly #balancer: Balancer | null;
  #plan: ServerPlan;
  /** When the last fault ends or ended. */
  #troubledUntil = 0;

  constructor(network: Network, plan: ServerPlan, report: Report) {
    this.#network = network;
    this.#plan = plan;
    this.#report = report;
    const { processes } = plan;
    const machine = (i: number, computer: Computer): ServerMachine => ({
      name: processes === undefined ? 'the server' : `process ${i}`,
      address: `http://process-${i}.example.org`,
      computer,
      run: null,
      separatedUntil: 0,
    });
    const others = Array.from({ length: (processes ?? 1) - 1 }, (_, i) => machine(i + 2, new Computer()));
    this.machines = [machine(1, this.computer), ...others];
    this.database = processes === undefined ? null : new SimDatabase(network, report);
    this.#balancer = processes === undefined ? null : new Balancer(network, this.machines);
    this.disk = new LevelDisk(network.dice);
    this.files = new MemoryFiles(network.dice);
    network.scheduler.director.every(1000, () => this.#expectBackups());
  }

  #expectBackups(): void {
    const { scheduler } = this.#network;
    const since = scheduler.now - 1.2 * this.#plan.backupEveryMs;
    const startedAt = scheduler.now;
    // The pass that is due now gets the time to finish.
    scheduler.director.after(backupWithinMs, () => {
      if (this.healthySince <= since && !this.isBusy) this.backedUpUntil = since;
      if (this.healthySince <= startedAt) this.hasBackedUpKeys = true;
    });
  }

  /** Call after the process has exited. */
  losePower(): void {
    this.disk.losePower();
    this.files.losePower();
  }

  copyStore(): void {
    const volume = this.disk.copy();
    const restore = this.database?.tables.dump() ?? ((): void => void (this.disk = volume.copy()));
    this.storeCopy = { at: this.#network.scheduler.now, restore };
  }

  /** Ends all processes, and starts them again after `action`. */
  async whileDown(action: () => Promise<void>): Promise<void> {
    this.#isLocked = true;
    for (const { run } of this.machines) run?.process.exit();
    await action();
    this.#isLocked = false;
    await this.untilServing();
  }

  /** Restarts all processes with another `--forget-after`. */
  setExpiry(forgetAfterMs: number | null): Promise<void> {
    this.#plan = { ...this.#plan, forgetAfterMs };
    return this.whileDown(() => Promise.resolve());
  }

  replaceDisk(): void {
    this.run?.process.exit();
    this.losePower();
    this.disk = new LevelDisk(this.#network.dice);
  }

  /** The process of the first machine that runs now, or ran last. */
  get run(): ServerProcess | null {
    return this.machines[0].run;
  }

  get #allServing(): readonly ServerProcess[] {
    return this.machines.flatMap(({ run }) => (run?.isServing === true ? run : []));
  }

  /** A process that serves pages. Several take turns. */
  get serving(): ServerProcess | null {
    const all = this.#allServing;
    return all[Math.floor(this.#network.scheduler.now / 10) % all.length] ?? null;
  }

  /** The machine whose process the shared database has as the owner of a namespace. */
  ownerOf(name: string): ServerMachine | null {
    const id = this.database?.tables.claimantOf(name) ?? null;
    return this.machines.find(({ run }) => run?.namespaces?.store.cluster?.process === id) ?? null;
  }

  /** The groups that are loaded, except by a previous owner of their namespace. */
  get groups(): readonly LogOnlyGroup[] {
    return this.#allServing.flatMap((run) =>
      (run.namespaces?.servers ?? [])
        .filter(({ name }) => this.database === null || this.ownerOf(name)?.run === run)
        .flatMap(({ core }) => core.groups),
    );
  }

  /** Whether no open namespace has a visitor, a loaded group or a running `onOpen`. */
  get areNamespacesIdle(): boolean {
    return this.#allServing.flatMap(({ namespaces }) => namespaces?.servers ?? []).every(({ isIdle }) => isIdle);
  }

  /** Since when it has served without any fault; in the future while there is one. */
  get healthySince(): number {
    return Math.max(Math.min(...this.#allServing.map(({ servingSince }) => servingSince)), this.#troubledUntil);
  }

  get isReady(): boolean {
    const all = this.#allServing;
    return all.length > 0 && all.every(({ readiness }) => readiness.every(({ status }) => status === 'ok'));
  }

  /** The unsettled lines of its logs. */
  get advice(): ReadonlyMap<string, string> {
    return new Map(this.machines.flatMap(({ run }) => [...(run?.advice ?? [])]));
  }

  /** For how long the running process has known that the disk is full. */
  get refusedWritesForMs(): number {
    const { serving, disk } = this;
    if (serving === null || disk.refusedSince === null) return 0;
    return (
      this.#network.scheduler.now - Math.max(disk.refusedSince, serving.servingSince, serving.process.stalledUntil)
    );
  }

  describe(): string {
    return this.#allServing.map((run) => run.describe()).join(' and ') || 'nothing, because it is down';
  }

  /** Whether a group with files of this size may exceed `--max-group-mb`: the log and two snapshots can hold each. */
  isNearLimit(bytes: number, limit: number = this.#plan.maxGroupBytes): boolean {
    return limit < noSizeLimit && 3 * bytes > limit;
  }

  /** Notes a fault that lasts for so long. */
  trouble(durationMs: number): void {
    this.faults++;
    this.#troubledUntil = Math.max(this.#troubledUntil, this.#network.scheduler.now + durationMs);
  }

  /** Starts the processes that do not run. */
  start(): void {
    for (const machine of this.machines) this.startOn(machine);
  }

  startOn(machine: ServerMachine): void {
    if (machine.run?.process.isAlive === true || this.#isLocked) return;
    const process = new SimProcess(this.#network.scheduler, machine.computer);
    this.#report.tell(`${machine.name} starts`);
    machine.run = new ServerProcess(this.#initOf(process, machine));
  }

  #initOf(process: SimProcess, own: ServerMachine): ServerProcessInit {
    const { name, address } = own;
    const { disk, database, files, onOpen, accounts } = this;
    const find: FindPeer = (wanted) => {
      if (process.trueNow < own.separatedUntil) return null;
      const run = this.machines.find((machine) => machine.address === wanted)?.run;
      return run?.process.isAlive === true && run.router !== null ? { process: run.process, router: run.router } : null;
    };
    return {
      ...{ process, name, address, disk, database, files, onOpen, accounts },
      peers: new PeerNetwork(this.#network, process, find),
      plan: this.#plan,
      alarm: this.alarm,
      journal: this.journal,
      machineOf: this.machineOf,
      report: this.#report,
    };
  }

  /** The address of a namespace, as applications were given it. */
  addressOf(name: string): string {
    return this.address.replace('#', `${pathOfNamespace(name)}#`);
  }

  /** `--restore FOLDER` in a process of its own. Fails if the server runs. */
  async restoreOffline(): Promise<RestoreResult | Error> {
    if (this.run?.process.isAlive === true) return new Error('the server runs');
    this.#isLocked = true;
    const process = new SimProcess(this.#network.scheduler, this.computer);
    const result = await new Promise<RestoreResult | Error>((resolve) => {
      process.later(() => void restoreOffline(this.#initOf(process, this.machines[0])).then(resolve, resolve));
    });
    await this.#network.scheduler.sleep(1);
    process.exit();
    this.#isLocked = false;
    return result;
  }

  async untilIdle(): Promise<void> {
    if (await this.#network.scheduler.until(() => !this.isBusy, 120_000)) return;
    this.#report.fail('liveness', "the operator's command does not end");
  }

  /**
   * Ends all faults, and resolves when the server serves.
   * @param raisesLimit restarts it with a larger `--max-group-mb`, as its log advises
   */
  async heal(raisesLimit: boolean): Promise<void> {
    const { scheduler } = this.#network;
    this.disk.repair();
    if (this.database !== null) await scheduler.sleep(Math.max(0, this.#troubledUntil - scheduler.now));
    if (raisesLimit) {
      this.#report.tell('the operator raises --max-group-mb');
      this.#plan = { ...this.#plan, maxGroupBytes: noSizeLimit };
      this.trouble(0);
      this.run?.terminate();
    }
    await this.untilServing();
  }

  /** Starts the process as often as necessary. */
  async untilServing(): Promise<void> {
    const { scheduler } = this.#network;
    const isUp = (): boolean => {
      this.start();
      return this.machines.every(({ run }) => run?.isServing === true && !run.process.isStalled);
    };
    if (!(await scheduler.until(isUp, 60_000))) this.#report.fail('liveness', 'the server does not start');
    const address = this.serving?.address('') ?? '';
    this.address ||= address;
    if (address !== this.address) this.#report.fail('liveness', 'the address of the server has changed');
  }

  dial(tab: SimProcess, handshake: SimHandshake): SimSocket {
    const socket = new SimSocket(tab);
    const run = this.#balancer?.pick() ?? this.run;
    if (run !== null) socket.dial(this.#network, run.process, (upgrade) => run.accept(handshake, upgrade));
    return socket;
  }

  /** `POST /keep` or `POST /join`. */
  fetch(tab: SimProcess, request: SimRequest, signal: AbortSignal | null): Promise<Response> {
    return new Promise((resolve, reject) => {
      const run = this.#balancer?.pick() ?? this.run;
      const unreachable = (): void => reject(new TypeError('fetch failed'));
      if (run?.process.isAlive !== true) {
        tab.after(5, unreachable);
        return;
      }
      const back = this.#network.pipe(run.process, tab);
      const forget = run.process.atExit(() => back.send(unreachable));
      signal?.addEventListener('abort', unreachable);
      this.#network.pipe(tab, run.process).send(() => {
        void Promise.resolve(run.router?.request(request) ?? null).then((response) => {
          forget();
          back.send(response === null ? unreachable : () => resolve(responseOf(response)));
        });
      });
    });
  }
}
