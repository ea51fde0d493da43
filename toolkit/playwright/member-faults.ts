/** Injects the lasting faults of a `TabMember` into its page, and undoes them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Frame, Page } from 'playwright';
import type { Fault, Undo } from '../testing/cluster.ts';
import { isRunning, setPageFaults } from './agent.ts';
import { pageTimeoutMs } from './deadline.ts';
import type { MemberPage, TabMemberInit } from './member-page.ts';
import type { PageFaults } from './pages/protocol.ts';
import { fillStorage, limitStorage } from './quota.ts';

const pollMs = 25;

/** Freezing and hiding end with the page. The other faults also apply to the member's later pages. */
export class MemberFaults {
  readonly #init: TabMemberInit;
  readonly #page: MemberPage;
  #isOffline = false;
  #clockMs = 0;

  constructor(init: TabMemberInit, page: MemberPage) {
    this.#init = init;
    this.#page = page;
  }

  get clockMs(): number {
    return this.#clockMs;
  }

  async announced(faults: () => PageFaults): Promise<PageFaults> {
    if (this.#isOffline) await this.#emulateOffline(true);
    this.#page.sentFaults = faults();
    return this.#page.sentFaults;
  }

  /** Lets an offline member download its page, as a reopened one can. `announced` takes it offline again. */
  async allowDownload(): Promise<void> {
    if (this.#isOffline) await this.#emulateOffline(false);
  }

  async setFaults(faults: PageFaults): Promise<void> {
    if (!this.#page.isOpen || isDeepStrictEqual(this.#page.sentFaults, faults)) return;
    this.#page.sentFaults = faults;
    const sent = Promise.all(this.#frames.map((frame) => setPageFaults(frame, faults)));
    await this.#page.responds(`the page of ${this.#init.name} has applied the faults`, sent);
  }

  /** The main frame, and the frames that run a host. */
  get #frames(): readonly Frame[] {
    const { page, hostFrames } = this.#page.opened;
    return page.frames().filter((frame) => frame === page.mainFrame() || hostFrames.has(frame));
  }

  /** Injects a lasting fault into the page as a step of the report. */
  #inflict(name: string, begin: () => Promise<Undo>): Promise<Fault> {
    return this.#init.inflict(name, async () => {
      const undo = await this.#page.responds(`"${name}" has taken effect`, begin());
      return () => this.#page.responds(`"${name}" is undone`, Promise.resolve(undo()));
    });
  }

  freeze(): Promise<Fault> {
    return this.#inflict(`freeze ${this.#init.name}`, async () => {
      const { page, session } = this.#page.opened;
      // Chromium freezes hidden pages only.
      const show = await this.#minimize();
      await session.send('Page.setWebLifecycleState', { state: 'frozen' });
      const awake = this.#page.markFrozen(page);
      const resume = async (): Promise<void> => {
        if (this.#page.isPage(page)) {
          await session.send('Page.setWebLifecycleState', { state: 'active' });
          await show();
        }
        awake();
      };
      if (await this.#confirmFreeze(page)) return resume;
      await resume();
      throw new Error(
        `the browser did not freeze the page of ${this.#init.name}. ` +
          'Focus emulation or a screen capture may keep the page visible: turn it off',
      );
    });
  }

  /** Returns whether `page` stops running. Chromium acknowledges the command even if it does not freeze the page. */
  async #confirmFreeze(page: Page): Promise<boolean> {
    const end = performance.now() + pageTimeoutMs;
    while (this.#page.isPage(page)) {
      const isLastAttempt = performance.now() > end;
      const running = await Promise.all(this.#frames.map(isRunning));
      if (!running.includes(true)) break;
      if (isLastAttempt) return false;
      await sleep(pollMs);
    }
    return true;
  }

  hide(): Promise<Fault> {
    return this.#inflict(`hide ${this.#init.name}`, () => this.#minimize());
  }

  async #minimize(): Promise<() => Promise<void>> {
    const { page, session } = this.#page.opened;
    const { windowId, bounds } = await session.send('Browser.getWindowForTarget');
    const { windowState = 'normal' } = bounds;
    // A hidden page draws no frames, which Playwright's actions wait for.
    const resume = this.#init.interruptions.begin();
    await session.send('Browser.setWindowBounds', { windowId, bounds: { windowState: 'minimized' } });
    return async () => {
      if (this.#page.isPage(page)) await session.send('Browser.setWindowBounds', { windowId, bounds: { windowState } });
      resume();
    };
  }

  offline(): Promise<Fault> {
    return this.#inflict(`${this.#init.name} offline`, async () => {
      const connect = await this.#init.disconnect();
      this.#isOffline = true;
      await this.#emulateOffline(true);
      return async () => {
        this.#isOffline = false;
        await this.#emulateOffline(false);
        await connect();
      };
    });
  }

  /**
   * Switches Chromium's offline emulation, which blocks the page's requests and WebSockets but not its data channels.
   */
  async #emulateOffline(offline: boolean): Promise<void> {
    if (!this.#page.isOpen) return;
    const { session } = this.#page.opened;
    const noLimit = { latency: 0, downloadThroughput: -1, uploadThroughput: -1 };
    await session.send('Network.enable');
    await session.send('Network.emulateNetworkConditions', { offline, ...noLimit });
  }

  fillStorage(): Promise<Fault> {
    return this.#inflict(`fill the storage of ${this.#init.name}`, async () => {
      const browser = await this.#init.browser();
      await fillStorage(browser, this.#page.origin, this.#page.opened.page);
      return () => limitStorage(browser, this.#page.origin);
    });
  }

  jumpClock(milliseconds: number): Promise<Fault> {
    return this.#inflict(`move the clock of ${this.#init.name} by ${milliseconds} ms`, async () => {
      await this.#moveClock(milliseconds);
      return () => this.#moveClock(-milliseconds);
    });
  }

  async #moveClock(milliseconds: number): Promise<void> {
    this.#clockMs += milliseconds;
    if (this.#page.sentFaults !== null) await this.setFaults({ ...this.#page.sentFaults, clockMs: this.#clockMs });
  }
}
