/**
 * A group of many browsers in virtual time, with exact counts of what each page sends and writes. Used by tests and by
 * `npm run bench -- traffic`. The simulation replaces global timers, so it runs in a worker thread.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Bundle } from '../../../../scripts/simulate/bundle.ts';
import { bundleServerWorker } from '../../../../scripts/simulate-server/bundle.ts';
import { type Counts, difference, noCounts, sumOf } from './counts.ts';
import type { CrowdPlan, PageView, SimulatedCrowd } from './simulated-crowd.ts';
import type { CrowdMethod, CrowdRequest, CrowdResponse } from './worker.ts';

export interface Measurement {
  readonly total: Counts;
  /** By page number. */
  readonly pages: readonly Counts[];
}

/**
 * Virtual time passes only during a call, and only one call may be active at a time. Each browser has one visible page.
 * Pages are numbered from 0, in the order of their arrival, and a closed page keeps its number.
 */
export class Crowd {
  readonly #bundle: Bundle;
  readonly #worker: Worker;

  private constructor(bundle: Bundle) {
    this.#bundle = bundle;
    this.#worker = new Worker(bundle.path, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 192 } });
  }

  /** Starts the worker. That takes seconds, so use one `Crowd` for many groups. */
  static async start(): Promise<Crowd> {
    return new Crowd(await bundleServerWorker(null, new URL('./worker.ts', import.meta.url)));
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
    this.#bundle.remove();
  }

  /** Discards the previous group, and begins one without pages. */
  async begin(plan: CrowdPlan = {}): Promise<void> {
    await this.#request({ method: 'begin', plan });
  }

  /** Lets new browsers join, one after another, until `size` pages are open. Starts a server that is down. */
  grow(size: number): Promise<void> {
    return this.#call('grow', size);
  }

  sleep(milliseconds: number): Promise<void> {
    return this.#call('sleep', milliseconds);
  }

  /** Commits a command, and returns its latency in milliseconds. */
  propose(page: number): Promise<number> {
    return this.#call('propose', page);
  }

  /** Commits one command per second. The open pages take turns. */
  proposeEverySecond(commands: number): Promise<void> {
    return this.#call('proposeEverySecond', commands);
  }

  setPresence(page: number, value: unknown): Promise<void> {
    return this.#call('setPresence', page, value);
  }

  /** Closes a page's host, which notifies its peers. */
  close(page: number): Promise<void> {
    return this.#call('close', page);
  }

  /** Ends a page without notice to its WebRTC peers. */
  crash(page: number): Promise<void> {
    return this.#call('crash', page);
  }

  stopServer(manner: 'shutdown' | 'crash'): Promise<void> {
    return this.#call('stopServer', manner);
  }

  /** Resolves when the server accepts connections again. */
  startServer(): Promise<void> {
    return this.#call('startServer');
  }

  pages(): Promise<PageView[]> {
    return this.#call('pages');
  }

  /** Returns what the pages send and write during `action`. */
  async measure(action: () => Promise<unknown>): Promise<Measurement> {
    const before = await this.pages();
    await action();
    const after = await this.pages();
    const pages = after.map(({ counts }, page) => difference(counts, before[page]?.counts ?? noCounts()));
    return { total: sumOf(pages), pages };
  }

  async #call<Method extends CrowdMethod>(
    method: Method,
    ...args: Parameters<SimulatedCrowd[Method]>
  ): Promise<Awaited<ReturnType<SimulatedCrowd[Method]>>> {
    return (await this.#request({ method, args })) as Awaited<ReturnType<SimulatedCrowd[Method]>>;
  }

  async #request(request: CrowdRequest): Promise<unknown> {
    this.#worker.postMessage(request);
    const [response] = (await once(this.#worker, 'message')) as [CrowdResponse];
    if ('error' in response) throw new Error(`${request.method} failed: ${response.error}`);
    return response.result;
  }
}
