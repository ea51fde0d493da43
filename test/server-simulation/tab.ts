/** One tab of a simulated browser: its process, and the host that runs in it. */
import type { Host } from '../../src/host/host.ts';
import type { Browser } from './browser.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';

export type CloseManner = 'leaves' | 'crashes';

export class Tab {
  readonly process: SimProcess;
  readonly #browser: Browser;
  /** Null while the page loads. */
  host: Host | null = null;

  constructor(browser: Browser) {
    this.#browser = browser;
    this.process = browser.newTab();
  }

  /** Call it in an event of the tab. */
  async openHost(): Promise<Host> {
    this.host = await this.#browser.openHost(this.process);
    return this.host;
  }

  /** Runs `action` in an event of the tab. Never settles if the tab ends first. */
  run<Result>(action: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve) => this.process.later(() => resolve(action())));
  }

  /** Closes the host in the tab's last event, as a page does when the user leaves it. */
  leave(): void {
    this.process.later(() => this.host?.close());
    this.process.later(() => this.process.exit());
  }
}
