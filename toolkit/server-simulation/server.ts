/** The server's computer: its disks, which outlive the process, and the faults that the workload causes there. */
import type { RestoreResult } from '../../src/node/serve/restore.ts';
import { pathOfName } from '../../src/server/names.ts';
import type { PageResponse } from '../../src/server/page-requests.ts';
import type { ServerPlan } from './plan.ts';
import { noSizeLimit } from './plan.ts';
import type { Report } from './report.ts';
import type { AccountHooks } from './router.ts';
import { type OnOpen, restoreOffline, ServerProcess, type ServerProcessInit } from './server-process.ts';
import { LevelDisk } from './world/level-disk.ts';
import { MemoryFiles } from './world/memory-files.ts';
import type { Network } from './world/network.ts';
import { Computer, SimProcess, type SimRequest } from './world/scheduler.ts';
import { SimSocket } from './world/web-socket.ts';

const backupWithinMs = 900;

/** Node's `Response` may return to the real event loop while its body is read. */
const responseOf = ({ status, json }: PageResponse): Response =>
  ({ ok: status < 300, status, json: () => Promise.resolve(json) }) as Response;

export class SimServer {
  readonly computer: Computer = new Computer();
  disk: LevelDisk;
  readonly files: MemoryFiles;
  /** What the server had stored at this time must be in a backup, since it has run for a whole interval afterwards. */
  backedUpUntil = -1;
  /** Whether it has run for long enough to copy its keys to the backup folder. */
  hasBackedUpKeys = false;
  /** The process that runs now, or ran last. */
  run: ServerProcess | null = null;
  /** What applications were given at the first start. */
  address = '';
  /** Whether the operator is in the middle of a procedure. */
  isBusy = false;
  /** The application's code in the server. Set it before the first start. */
  onOpen: OnOpen | undefined;
  accounts: AccountHooks | undefined;
  /** How many faults it has had. */
  faults = 0;
  /** Whether an offline restore has the data directory open. */
  #isLocked = false;
  readonly #network: Network;
  readonly #report: Report;
  #plan: ServerPlan;
  /** When the last fault ends or ended. */
  #troubledUntil = 0;

  constructor(network: Network, plan: ServerPlan, report: Report) {
    this.#network = network;
    this.#plan = plan;
    this.#report = report;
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

  replaceDisk(): void {
    this.run?.process.exit();
    this.losePower();
    this.disk = new LevelDisk(this.#network.dice);
  }

  /** The process, if it serves pages. */
  get serving(): ServerProcess | null {
    const { run } = this;
    return run?.process.isAlive === true && run.names !== null && !run.isClosing ? run : null;
  }

  /** Since when it has served without any fault; in the future while there is one. */
  get healthySince(): number {
    const { serving } = this;
    return serving === null ? Infinity : Math.max(serving.servingSince, this.#troubledUntil);
  }

  get isReady(): boolean {
    return this.serving?.readiness.every(({ status }) => status === 'ok') === true;
  }

  /** The unsettled lines of its log. */
  get advice(): ReadonlyMap<string, string> {
    return this.run?.advice ?? new Map();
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
    return this.serving?.describe() ?? 'nothing, because it is down';
  }

  /** Whether a group with files of this size may exceed `--max-group-mb`: the log and two snapshots can hold each. */
  isNearLimit(bytes: number): boolean {
    return this.#plan.maxGroupBytes < noSizeLimit && 3 * bytes > this.#plan.maxGroupBytes;
  }

  /** Notes a fault that lasts for so long. */
  trouble(durationMs: number): void {
    this.faults++;
    this.#troubledUntil = Math.max(this.#troubledUntil, this.#network.scheduler.now + durationMs);
  }

  /** Starts the process, unless it runs. */
  start(): void {
    if (this.run?.process.isAlive === true || this.#isLocked) return;
    const process = new SimProcess(this.#network.scheduler, this.computer);
    this.#report.tell('the server starts');
    this.run = new ServerProcess(this.#initOf(process));
  }

  #initOf(process: SimProcess): ServerProcessInit {
    const { disk, files, onOpen, accounts } = this;
    return { process, disk, files, onOpen, accounts, plan: this.#plan, report: this.#report };
  }

  /** The address of a name, as applications were given it. */
  addressOf(name: string): string {
    return this.address.replace('#', `${pathOfName(name)}#`);
  }

  /** `--restore FOLDER` in a process of its own. Fails if the server runs. */
  async restoreOffline(): Promise<RestoreResult | Error> {
    if (this.run?.process.isAlive === true) return new Error('the server runs');
    this.#isLocked = true;
    const process = new SimProcess(this.#network.scheduler, this.computer);
    const result = await new Promise<RestoreResult | Error>((resolve) => {
      process.later(() => void restoreOffline(this.#initOf(process)).then(resolve, resolve));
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
    this.disk.repair();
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
      return this.serving?.process.isStalled === false;
    };
    if (!(await scheduler.until(isUp, 60_000))) this.#report.fail('liveness', 'the server does not start');
    const address = this.serving?.address('') ?? '';
    this.address ||= address;
    if (address !== this.address) this.#report.fail('liveness', 'the address of the server has changed');
  }

  dial(tab: SimProcess, url: URL): SimSocket {
    const socket = new SimSocket(tab);
    const { run } = this;
    if (run !== null) socket.dial(this.#network, run.process, (upgrade) => run.accept(url, upgrade));
    return socket;
  }

  /** `POST /keep` or `POST /join`. */
  fetch(tab: SimProcess, request: SimRequest, signal: AbortSignal | null): Promise<Response> {
    return new Promise((resolve, reject) => {
      const { run } = this;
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
