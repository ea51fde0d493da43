/**
 * Launches Chromium with an on-disk profile and connects without Playwright's defaults, which keep every page visible
 * and so prevent hiding or freezing it. Each page gets its own window, so that it is visible until a test hides it.
 *
 * Launching Chromium takes as long as a short test, so consecutive tests reuse one process, each with a new connection.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BrowserContext, CDPSession, Page } from 'playwright';
import { ChromiumProcess } from './chromium-process.ts';
import { beforeDeadline, waitUntil } from './deadline.ts';
import { type ExecutableOptions, findExecutable } from './executable.ts';
import { playwright } from './installed-playwright.ts';

export interface BrowserOptions extends ExecutableOptions {
  /** Whether to enable Chromium's sandbox, which many containers and CI runners cannot provide. Default: false. */
  readonly chromiumSandbox?: boolean | undefined;
  /** The browser's environment variables. Default: those of this process. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Additional command-line arguments for Chromium. */
  readonly args?: readonly string[] | undefined;
}

const baseArguments = [
  '--remote-debugging-port=0',
  '--no-first-run',
  '--no-default-browser-check',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
  // A container's `/dev/shm` is too small for several pages.
  '--disable-dev-shm-usage',
  // Otherwise a window that is covered by other windows counts as hidden.
  '--disable-backgrounding-occluded-windows',
  // mDNS ICE candidates need a network on which their names can be resolved.
  '--disable-features=WebRtcHideLocalIpsWithMdns',
  '--password-store=basic',
  '--use-mock-keychain',
];

/** The timeout for saving a trace, in milliseconds. It is long, because a truncated part ruins the whole trace. */
const traceTimeoutMs = 120_000;

/** Launches Chromium with the profile directory `profile`. */
async function startChromium(profile: string, options: BrowserOptions): Promise<ChromiumProcess> {
  const { headless = true, chromiumSandbox = false, args = [], env } = options;
  return new ChromiumProcess({
    executable: await findExecutable(options),
    args: [
      ...baseArguments,
      ...(headless ? ['--headless=new'] : []),
      ...(chromiumSandbox ? [] : ['--no-sandbox']),
      `--user-data-dir=${profile}`,
      ...args,
      'about:blank',
    ],
    env,
  });
}

/** A DevTools connection to a Chromium process. Settings such as init scripts last only as long as the connection. */
export class TestBrowser {
  /** The browser's default context, in which members' pages are opened. */
  readonly context: BrowserContext;
  /** A DevTools session for managing the storage of any origin. It stays open, because quota overrides end with it. */
  readonly storage: CDPSession;
  readonly #session: CDPSession;
  readonly #firstPage: Page;
  #opening: Promise<unknown> = Promise.resolve();

  private constructor(firstPage: Page, session: CDPSession, storage: CDPSession) {
    this.context = firstPage.context();
    this.storage = storage;
    this.#session = session;
    this.#firstPage = firstPage;
  }

  /**
   * Connects to a running Chromium.
   * @param address the browser's DevTools endpoint
   */
  static async connect(address: string): Promise<TestBrowser> {
    const browser = await playwright.chromium.connectOverCDP(address, { noDefaults: true, isLocal: true });
    const [page] = browser.contexts()[0]?.pages() ?? [];
    if (page === undefined) throw new Error('the browser has no open page');
    const storage = await page.context().newCDPSession(page);
    return new TestBrowser(page, await browser.newBrowserCDPSession(), storage);
  }

  /** Opens an empty page in a new window. */
  openWindow(): Promise<Page> {
    const open = async (): Promise<Page> => {
      const [page] = await Promise.all([
        this.context.waitForEvent('page'),
        this.#session.send('Target.createTarget', { url: 'about:blank', newWindow: true }),
      ]);
      await endFocusEmulation(page);
      return page;
    };
    // Open windows one at a time: the `page` event does not identify the call that caused it.
    const opened = this.#opening.then(open, open);
    this.#opening = opened;
    return opened;
  }

  /** Closes all test pages and deletes all cookies and permissions, and the stored data of the given origins. */
  async clear(origins: readonly string[]): Promise<void> {
    const opened = this.context.pages().filter((page) => page !== this.#firstPage);
    await Promise.all(opened.map((page) => page.close()));
    const clearing = origins.map((origin) => clearStorage(this, origin));
    await Promise.all([...clearing, this.context.clearCookies(), this.context.clearPermissions()]);
  }

  /**
   * Closes the connection and leaves the browser running. Unlike `browser.close()`, closing the default context makes
   * Playwright save its part of the test's trace first.
   */
  disconnect(): Promise<void> {
    return waitUntil('Playwright has saved the trace', this.context.close(), traceTimeoutMs);
  }
}

/** The internal members that lead to the DevTools session with which Playwright itself controls a page. */
interface PageInternals {
  readonly _connection?: {
    toImpl?(page: Page): { delegate?: { _mainFrameSession?: { _client?: Pick<CDPSession, 'send'> } } } | undefined;
  };
}

/**
 * Since version 1.66, Playwright emulates focus despite `noDefaults`, which keeps a page visible. Only the session that
 * began the emulation can end it. If these members are missing, `freeze` reports that the page keeps running.
 */
async function endFocusEmulation(page: Page): Promise<void> {
  const session = (page as PageInternals)._connection?.toImpl?.(page)?.delegate?._mainFrameSession?._client;
  await session?.send('Emulation.setFocusEmulationEnabled', { enabled: false });
}

/** Crashes the renderer of a page, which cannot shut down gracefully. Resolves when the browser reports the crash. */
export async function crashRenderer(page: Page): Promise<void> {
  const session = await page.context().newCDPSession(page);
  const crashed = page.waitForEvent('crash');
  // Do not await a response: the renderer that would send it has crashed.
  session.send('Page.crash').catch(() => undefined);
  await crashed;
}

/** Deletes all data that an origin has stored. */
export async function clearStorage({ storage }: TestBrowser, origin: string): Promise<void> {
  await storage.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
}

/** Unregisters the service workers of an origin, and keeps its other data. */
export async function removeServiceWorkers({ storage }: TestBrowser, origin: string): Promise<void> {
  await storage.send('Storage.clearDataForOrigin', { origin, storageTypes: 'service_workers' });
}

/** Sets up each new browser connection before any page is opened. */
type Prepare = (browser: TestBrowser) => Promise<void>;

/** The timeout for resetting a browser, in milliseconds. A browser that exceeds it is not reused. */
const resetTimeoutMs = 10_000;

/** A browser profile directory and the Chromium process that uses it. The directory outlives the process. */
export class BrowserProfile {
  readonly #options: BrowserOptions;
  #prepare: Prepare = () => Promise.resolve();
  #folder: string | null = null;
  #chromium: ChromiumProcess | null = null;
  #connection: Promise<TestBrowser> | null = null;
  #wasKilled = false;
  /** How many clusters have used this profile. Used to give each cluster its own origins. */
  uses = 0;

  constructor(options: BrowserOptions) {
    this.#options = options;
  }

  /** Assigns the profile to a cluster. */
  assign(prepare: Prepare): this {
    this.#prepare = prepare;
    this.uses++;
    return this;
  }

  /** Connects to the profile's browser, launching it if necessary. */
  open(): Promise<TestBrowser> {
    if (this.#chromium?.isRunning === false) this.#forget();
    this.#connection ??= this.#connect().catch((error: unknown) => {
      this.#connection = null;
      throw error;
    });
    return this.#connection;
  }

  #forget(): void {
    this.#chromium = null;
    this.#connection = null;
  }

  async #connect(): Promise<TestBrowser> {
    this.#folder ??= await mkdtemp(join(tmpdir(), 'flotilla-profile-'));
    this.#chromium ??= await startChromium(this.#folder, this.#options);
    const browser = await TestBrowser.connect(await this.#chromium.address);
    await this.#prepare(browser);
    return browser;
  }

  /**
   * Kills the browser's processes with SIGKILL, and resolves once the browser has ended.
   * @throws Error if it keeps running
   */
  async kill(): Promise<void> {
    this.#wasKilled = true;
    // Disconnects first, because the trace is lost with the connection.
    const connecting = Promise.resolve(this.#connection).catch(() => null);
    const connection = await beforeDeadline(connecting, resetTimeoutMs, () => null);
    await connection?.disconnect().catch(() => undefined);
    await this.#chromium?.kill();
    this.#forget();
  }

  /**
   * Resets the browser: closes all pages, deletes the data of the given origins, and discards the test's settings.
   * @returns whether the browser can be reused by another test
   */
  async clear(origins: readonly string[]): Promise<boolean> {
    if (this.#wasKilled || this.#chromium?.isRunning !== true) return false;
    const cleared = this.#connection?.then(async (browser) => {
      await browser.clear(origins);
      return browser;
    });
    if (cleared === undefined) return true;
    const browser = await beforeDeadline(cleared, resetTimeoutMs, () => null).catch(() => null);
    if (browser === null) return false;
    this.#connection = null;
    return browser.disconnect().then(
      () => true,
      () => false,
    );
  }

  /** Kills the browser and deletes the profile directory. */
  async remove(): Promise<void> {
    await this.kill();
    if (this.#folder !== null) await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** A pool of browsers that are reused across the tests of one Playwright worker. */
export class BrowserPool {
  readonly #options: BrowserOptions;
  readonly #free: BrowserProfile[] = [];

  constructor(options: BrowserOptions) {
    this.#options = options;
  }

  /** Returns an idle profile from the pool, or a new one if none is idle. */
  take(): BrowserProfile {
    return this.#free.pop() ?? this.create();
  }

  /** Creates a new profile that no test has used. */
  create(): BrowserProfile {
    return new BrowserProfile(this.#options);
  }

  /**
   * Resets a profile and returns it to the pool, or deletes it if it cannot be reused.
   * @param origins the origins in which the last test stored data
   */
  async giveBack(profile: BrowserProfile, origins: readonly string[]): Promise<void> {
    if (await profile.clear(origins)) this.#free.push(profile);
    else await profile.remove();
  }

  /** Kills the pooled browsers and deletes their profiles. */
  async close(): Promise<void> {
    await Promise.all(this.#free.map((profile) => profile.remove()));
  }
}
