/**
 * Runs asynchronous code in virtual time. Each event belongs to one process, and all promise callbacks that it causes
 * run before the next event. So `current` always names the process whose code is running, and `globals.ts` can give
 * each process its own timers, clock and network.
 */
import type { Clock } from '../../src/clock.ts';
import { pause } from '../../src/clock.ts';
import { EventQueue } from './event-queue.ts';

/** The true date at which every run starts. */
const epoch = Date.UTC(2025, 0, 6, 9);

/** Node runs a tick that a microtask has queued only after the microtask queue is empty. */
const microtasksDrained = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

export class Scheduler {
  readonly queue: EventQueue = new EventQueue();
  /** The workload and the checkers run here: this process never stalls or ends. */
  readonly director: SimProcess = new SimProcess(this);
  current: SimProcess = this.director;
  events = 0;

  get now(): number {
    return this.queue.now;
  }

  /** The true date, in milliseconds since 1970. */
  get date(): number {
    return epoch + this.queue.now;
  }

  sleep(milliseconds: number): Promise<void> {
    return pause(this.director, milliseconds);
  }

  /** Waits for a condition. Returns false if it does not hold within the limit. */
  async until(holds: () => boolean, limitMs: number): Promise<boolean> {
    const end = this.now + limitMs;
    while (!holds()) {
      if (this.now >= end) return false;
      await this.sleep(50);
    }
    return true;
  }

  /** Runs events until `isOver`. */
  async run(isOver: () => boolean): Promise<void> {
    await Promise.resolve();
    do {
      await microtasksDrained();
      this.events++;
    } while (!isOver() && this.queue.step());
  }
}

/** A page's `POST`. */
export interface SimRequest {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** The web APIs that differ from process to process. */
export interface Environment {
  readonly fetch: (request: SimRequest, signal: AbortSignal | null) => Promise<Response>;
  readonly openChannel: (name: string) => Pick<BroadcastChannel, 'postMessage' | 'close'>;
  readonly session: Map<string, string>;
}

/** A tab, or one run of the server. */
export class SimProcess implements Clock {
  readonly #scheduler: Scheduler;
  readonly #startedAt: number;
  readonly #cleanups = new Set<() => void>();
  /** The events that wait for `resume`; null unless the process is suspended. */
  #backlog: (() => void)[] | null = null;
  /** In virtual time. */
  stalledUntil = 0;
  isAlive = true;
  /** The computer that it runs on. */
  readonly computer: Computer;
  environment: Environment | null = null;

  constructor(scheduler: Scheduler, computer: Computer = new Computer()) {
    this.#scheduler = scheduler;
    this.#startedAt = scheduler.now;
    this.computer = computer;
  }

  /** The virtual time that all processes share. */
  get trueNow(): number {
    return this.#scheduler.now;
  }

  get isStalled(): boolean {
    return this.stalledUntil > this.#scheduler.now;
  }

  get isSuspended(): boolean {
    return this.#backlog !== null;
  }

  now(): number {
    return this.#scheduler.now - this.#startedAt;
  }

  wallTime(): number {
    return Math.floor(this.#scheduler.date + this.computer.clockErrorMs);
  }

  /** Schedules an event of this process. The returned function cancels it. */
  after(milliseconds: number, action: () => void): () => void {
    const scheduler = this.#scheduler;
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled || !this.isAlive) return;
      if (this.#backlog !== null) {
        this.#backlog.push(fire);
        return;
      }
      if (this.isStalled) {
        scheduler.queue.after(this.stalledUntil - scheduler.now, fire);
        return;
      }
      scheduler.current = this;
      action();
    };
    scheduler.queue.after(milliseconds, fire);
    return () => void (isCancelled = true);
  }

  every(milliseconds: number, callback: () => void): () => void {
    const tick = (): void => {
      cancel = this.after(milliseconds, tick);
      callback();
    };
    let cancel = this.after(milliseconds, tick);
    return () => cancel();
  }

  /** `globals.ts` draws this from the run's seed. */
  random(): number {
    return Math.random();
  }

  defer(callback: () => void): void {
    void Promise.resolve().then(callback);
  }

  later(callback: () => void): void {
    this.after(0, callback);
  }

  pause(milliseconds: number): Promise<void> {
    return pause(this, milliseconds);
  }

  /** Runs nothing for a while, like a frozen tab or a process in a long garbage collection. */
  stall(milliseconds: number): void {
    this.stalledUntil = Math.max(this.stalledUntil, this.#scheduler.now + milliseconds);
  }

  /** Runs nothing until `resume`, like a tab on a laptop whose lid is closed. */
  suspend(): void {
    this.#backlog ??= [];
  }

  resume(): void {
    for (const fire of this.#backlog ?? []) this.#scheduler.queue.after(0, fire);
    this.#backlog = null;
  }

  /** Registers what the operating system releases when the process ends. The returned function unregisters it. */
  atExit(cleanup: () => void): () => void {
    this.#cleanups.add(cleanup);
    return () => void this.#cleanups.delete(cleanup);
  }

  /** Drops all further events: the promises that the process waits for never settle. */
  exit(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    for (const cleanup of [...this.#cleanups]) cleanup();
  }
}

/** What the processes of one computer share. */
export class Computer {
  /** How far its wall clock is ahead. */
  clockErrorMs = 0;
  /** One way, to the middle of the network. */
  latencyMs = 1;
  /** No packet arrives or leaves before this virtual time. */
  offlineUntil = 0;
  /** Counts its changes of network. A connection from an earlier network delivers nothing, and never closes. */
  network = 0;
  /** Whether its WebRTC packets are lost, as behind a firewall. Its WebSockets still work. */
  blocksWebRtc = false;
}
