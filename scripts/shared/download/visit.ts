/**
 * Opens a page in Chromium, and records the scripts that it downloads. Requests are held, and released together when
 * the page is idle. Each release is a round: on a real network, it would cost a round trip.
 */
import { EventEmitter, once } from 'node:events';
import type { BrowserContext, CDPSession, Page } from 'playwright';
import type { Milestone } from './pages/milestones.ts';

export interface Download {
  readonly file: string;
  /** The size of the compressed body. */
  readonly bytes: number;
  /** 1 for the scripts that the HTML names. */
  readonly round: number;
}

export interface Visit {
  readonly page: Page;
  readonly downloads: readonly Download[];
  /** The rounds that had been released when the page showed its first state. */
  readonly roundsToState: number;
}

const timeoutMs = 120_000;

class Recorder {
  readonly downloads: Download[] = [];
  /** The round in which the page reached each milestone. */
  readonly milestones = new Map<Milestone, number>();
  readonly #session: CDPSession;
  readonly #events = new EventEmitter();
  readonly #signal = AbortSignal.timeout(timeoutMs);
  /** The scripts that the page has requested and not yet received, by their network ids. */
  readonly #outstanding = new Set<string>();
  /** The interception ids of the held responses, by their network ids. */
  readonly #held = new Map<string, { readonly requestId: string; readonly file: string; readonly bytes: number }>();
  #round = 0;
  #failure: Error | null = null;

  constructor(page: Page, session: CDPSession) {
    this.#session = session;
    page.on('pageerror', (error) => this.#update(() => (this.#failure = error)));
    session.on('Runtime.bindingCalled', ({ payload }) => {
      const milestone = payload as Milestone;
      if (!this.milestones.has(milestone)) this.#update(() => this.milestones.set(milestone, this.#round));
    });
    session.on('Network.requestWillBeSent', ({ requestId, request }) => {
      if (request.url.endsWith('.js')) this.#update(() => this.#outstanding.add(requestId));
    });
    session.on('Network.loadingFinished', ({ requestId }) => this.#update(() => this.#outstanding.delete(requestId)));
    session.on('Network.loadingFailed', ({ errorText }) => this.#update(() => (this.#failure = new Error(errorText))));
    session.on('Fetch.requestPaused', ({ requestId, networkId = '', request, responseHeaders = [] }) => {
      const file = request.url.slice(request.url.lastIndexOf('/') + 1);
      const bytes = Number(responseHeaders.find(({ name }) => name.toLowerCase() === 'content-length')?.value);
      this.#update(() => this.#held.set(networkId, { requestId, file, bytes }));
    });
  }

  async start(): Promise<void> {
    await this.#session.send('Runtime.enable');
    await this.#session.send('Runtime.addBinding', { name: 'onMilestone' });
    await this.#session.send('Network.enable');
    await this.#session.send('Fetch.enable', { patterns: [{ urlPattern: '*.js', requestStage: 'Response' }] });
  }

  /** Releases rounds until the page is done, and requests nothing more. */
  async run(): Promise<void> {
    for (;;) {
      await this.#until(() => this.#outstanding.size > 0 || this.milestones.has('done'));
      await this.#untilIdle();
      if (this.#held.size > 0) await this.#releaseRound();
      else if (this.milestones.has('done')) return;
    }
  }

  /** Waits until the page has nothing to run, and all of its requests are held. */
  async #untilIdle(): Promise<void> {
    const expression = 'new Promise((resolve) => requestIdleCallback(() => resolve()))';
    const areAllHeld = (): boolean => [...this.#outstanding].every((id) => this.#held.has(id));
    do {
      await this.#until(areAllHeld);
      await this.#session.send('Runtime.evaluate', { expression, awaitPromise: true });
    } while (!areAllHeld());
  }

  async #releaseRound(): Promise<void> {
    const released = new Map(this.#held);
    this.#held.clear();
    this.#round++;
    for (const { requestId, file, bytes } of released.values()) {
      this.downloads.push({ file, bytes, round: this.#round });
      await this.#session.send('Fetch.continueRequest', { requestId });
    }
    await this.#until(() => [...released.keys()].every((id) => !this.#outstanding.has(id)));
  }

  #update(change: () => unknown): void {
    change();
    this.#events.emit('change');
  }

  async #until(condition: () => boolean): Promise<void> {
    while (this.#failure === null && !condition()) await once(this.#events, 'change', { signal: this.#signal });
    if (this.#failure !== null) throw this.#failure;
  }
}

/** Resolves when the page is done. The page stays open. */
export async function visit(browser: BrowserContext, url: string): Promise<Visit> {
  const page = await browser.newPage();
  const session = await browser.newCDPSession(page);
  const recorder = new Recorder(page, session);
  await recorder.start();
  await page.goto(url, { waitUntil: 'commit' });
  await recorder.run();
  // The page may load more code when another browser joins it.
  await session.send('Fetch.disable');
  return { page, downloads: recorder.downloads, roundsToState: recorder.milestones.get('state') ?? Number.NaN };
}
