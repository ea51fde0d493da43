/** A tab of a simulated browser, for scripts that call its host directly. */
import type { Host } from '../../../src/host/host.ts';
import type { Browser } from '../browser.ts';
import type { SimProcess } from '../../../toolkit/world/scheduler.ts';

export class Tab {
  readonly #browser: Browser;
  readonly #process: SimProcess;
  #host: Promise<Host> | undefined;

  constructor(browser: Browser) {
    this.#browser = browser;
    this.#process = browser.newTab();
  }

  run<Result>(action: (host: Host) => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#process.later(() => {
        (this.#host ??= this.#browser.openHost(this.#process)).then(action).then(resolve, reject);
      });
    });
  }

  async close(): Promise<void> {
    await this.run((host) => {
      host.close();
      return Promise.resolve();
    });
    this.#process.later(() => this.#process.exit());
  }

  /** Stops running the tab's code, while its sockets stay open. */
  freeze(milliseconds: number): void {
    this.#process.stall(milliseconds);
  }

  crash(): void {
    this.#process.exit();
  }
}
