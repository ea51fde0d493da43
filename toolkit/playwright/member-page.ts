/** The lifecycle of the page of a `TabMember`: opens, reloads and ends it, and waits until it has opened its group. */
import type { CDPSession, Frame, Page } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { HostId } from '../../src/ids.ts';
import type { Fault, Undo } from '../testing/cluster.ts';
import type { Interruptions } from '../testing/interruptions.ts';
import type { Timeline } from '../testing/timeline.ts';
import { readTrace } from './agent.ts';
import { clearStorage, crashRenderer, removeServiceWorkers, type TestBrowser } from './browser.ts';
import type { BuildProxy } from './build-proxy.ts';
import { beforeDeadline, pageTimeoutMs, waitUntil } from './deadline.ts';
import { MemberTrace } from './member-trace.ts';
import type { Enter, JoinOptions, PageAddress } from './options.ts';
import type { PageGroup, PageGroups } from './page-groups.ts';
import type { PageFaults, ReportedGroup, TracePart } from './pages/protocol.ts';
import { limitStorage } from './quota.ts';

/** The dependencies that a `TabMember` receives from its cluster. */
export interface TabMemberInit {
  readonly name: string;
  /** Returns this member's browser, relaunching it if it was killed. */
  readonly browser: () => Promise<TestBrowser>;
  /** Returns the signaling URL and invite of the group under test. */
  readonly group: () => PageAddress;
  /** Returns the URL of the member's page for the given group. */
  readonly address: (to: PageAddress) => string;
  /** The server of the cluster's `builds`; null if it has none. */
  readonly builds: BuildProxy | null;
  readonly groups: PageGroups;
  /** The name of the machine whose group the page is expected to open, if known. */
  readonly preferredMachine: string | undefined;
  /** Applies the project's options to a new page. */
  readonly configure: (page: Page, session: CDPSession) => Promise<void>;
  /** Adds the saved sign-in, if any, to the browser of a new page. */
  readonly signIn: (page: Page, to: PageAddress) => Promise<void>;
  readonly warn: (message: string) => void;
  /** Returns the default timeout of a call, in milliseconds. */
  readonly timeoutMs: () => number;
  /** Performs the user steps that precede opening the group, such as signing in. */
  readonly enter: Enter;
  readonly interruptions: Interruptions;
  readonly timeline: Timeline;
  /** Runs a one-off action, such as a crash or reload, as a named step of the test report. */
  readonly strike: (name: string, act: () => Promise<void>) => Promise<void>;
  /** Injects a lasting fault as a named step of the test report. `begin` starts it and returns its undo function. */
  readonly inflict: (name: string, begin: () => Promise<Undo>) => Promise<Fault>;
  /** Cuts the links to all other members, and returns a function that restores them. */
  readonly disconnect: () => Promise<Undo>;
}

interface OpenPage {
  readonly page: Page;
  readonly session: CDPSession;
  /** The frames that run a host, and so must know the faults. */
  readonly hostFrames: Set<Frame>;
}

/** A member has at most one page at a time, which is loading, ready or frozen. Its trace outlasts each page. */
export class MemberPage {
  readonly #name: string;
  readonly #init: TabMemberInit;
  readonly #groups: PageGroups;
  readonly #entry: () => JoinOptions;
  #open: OpenPage | null = null;
  /** The candidates for the group under test when the page last had any. They outlast the page. */
  #lastCandidates: readonly PageGroup[] = [];
  /** The browser that has the member's sign-in; null if none has. */
  #signedIn: TestBrowser | null = null;
  #lastPageError: Error | null = null;
  #hasEnded = false;
  /** Resolves when the page has opened its group and is not frozen. */
  #ready: Promise<unknown> = Promise.resolve();
  #starting: Promise<void> | null = null;
  #isFrozen = false;
  /** The faults that the current document has received; null if it has none yet. */
  sentFaults: PageFaults | null = null;
  readonly trace: MemberTrace = new MemberTrace();
  readonly hosts: Set<HostId> = new Set();
  readonly usedOrigins: Set<string> = new Set();

  /** @param entry returns the invite and the `enter` function for the next page load */
  constructor(init: TabMemberInit, entry: () => JoinOptions) {
    this.#name = init.name;
    this.#init = init;
    this.#groups = init.groups;
    this.#entry = entry;
  }

  get isOpen(): boolean {
    return this.#open !== null;
  }

  get isAwake(): boolean {
    return this.isOpen && !this.#isFrozen;
  }

  /** @throws RaftError CLOSED while the member is closed */
  get opened(): OpenPage {
    if (this.#open === null) throw new RaftError('CLOSED', `member ${this.#name} is closed: reopen it first`);
    return this.#open;
  }

  get candidates(): readonly PageGroup[] {
    const { candidates } = this.#groups;
    return candidates.length > 0 ? candidates : this.#lastCandidates;
  }

  reported(frame: Frame, groups: readonly ReportedGroup[]): void {
    this.#groups.report(frame, groups);
    this.#lastCandidates = this.candidates;
  }

  hostOpened(frame: Frame, host: HostId): void {
    this.hosts.add(host);
    this.#open?.hostFrames.add(frame);
  }

  /** The signaling URL and invite that the page uses at its next load. */
  get #destination(): PageAddress {
    const group = this.#init.group();
    return { ...group, invite: this.#entry().invite ?? group.invite };
  }

  get #address(): string {
    return this.#init.address(this.#destination);
  }

  get origin(): string {
    return new URL(this.#address).origin;
  }

  isPage(page: Page): boolean {
    return this.#open?.page === page;
  }

  /** Opens the page and waits until it has opened its group. Concurrent calls share one attempt. */
  #start(): Promise<void> {
    this.#starting ??= this.#openPage().finally(() => (this.#starting = null));
    return this.#starting;
  }

  async #openPage(): Promise<void> {
    // A test that has timed out keeps running, and would launch a browser that nobody closes.
    if (this.#hasEnded) throw new RaftError('CLOSED', 'the test has ended');
    const browser = await this.responds(`the browser of ${this.#name} has started`, this.#init.browser());
    await this.responds(`the window of ${this.#name} has opened`, this.#openWindow(browser));
    const { page } = this.opened;
    await this.#load(() => this.#navigate(page));
  }

  /** Loads the member's build into a blank page. */
  async #navigate(page: Page): Promise<void> {
    const isOtherBuild = this.#init.builds?.deploy(this.origin, this.#entry().build);
    // A service worker could answer with the previous build, and the test would pass without a deployment.
    if (isOtherBuild === true) await removeServiceWorkers(await this.#init.browser(), this.origin);
    await page.goto(this.#address);
  }

  async #openWindow(browser: TestBrowser): Promise<void> {
    this.usedOrigins.add(this.origin);
    await limitStorage(browser, this.origin);
    const page = await browser.openWindow();
    const session = await browser.context.newCDPSession(page);
    this.#groups.watch(page);
    page.on('pageerror', (error) => (this.#lastPageError = error));
    this.#open = { page, session, hostFrames: new Set() };
    await this.#init.configure(page, session);
    if (this.#signedIn !== browser) await this.#init.signIn(page, this.#destination);
    this.#signedIn = browser;
  }

  async #load(load: () => Promise<unknown>): Promise<void> {
    const { page } = this.opened;
    const { name } = this.#init;
    const loading = async (): Promise<void> => {
      this.sentFaults = null;
      this.#lastPageError = null;
      this.hosts.clear();
      await waitUntil(`the page of ${name} has loaded from ${this.origin}`, load(), this.#init.timeoutMs());
      const entering = (this.#entry().enter ?? this.#init.enter)(page, this.#destination);
      await waitUntil(`\`enter\` has finished for ${name}`, Promise.resolve(entering), this.#init.timeoutMs());
      await this.untilGroup();
      await this.#untilPreferredGroup();
    };
    const ready = loading();
    this.#ready = ready.catch(() => undefined);
    await ready;
  }

  /** Waits until the page has a candidate that satisfies `holds`, and returns the most recently opened one. */
  async #findGroup(holds: (group: PageGroup) => boolean = () => true): Promise<PageGroup> {
    const { page } = this.opened;
    while (!page.isClosed()) {
      const group = this.#groups.candidates.findLast(holds);
      if (group !== undefined) return group;
      await this.#groups.changed();
    }
    throw new RaftError('CLOSED', `the page of member ${this.#name} has closed`);
  }

  /** Waits until the page has opened the group under test. */
  untilGroup(): Promise<PageGroup> {
    const what = (): string => {
      const error = this.#lastPageError === null ? '' : `\nIts last uncaught error: ${this.#lastPageError.message}`;
      return `${this.#name} has opened ${this.#groups.wanted}\n\nThe page has opened ${this.#groups.describe()}.${error}`;
    };
    return waitUntil(what, this.#findGroup(), this.#init.timeoutMs());
  }

  /** Gives a page that has opened another group first the time to open the group of the test's machine. */
  async #untilPreferredGroup(): Promise<void> {
    const { preferredMachine, timeoutMs, warn } = this.#init;
    if (preferredMachine === undefined) return;
    const found = this.#findGroup(({ machine }) => machine === preferredMachine);
    await beforeDeadline(found, Math.min(timeoutMs(), pageTimeoutMs), () =>
      warn(`the test's machine is "${preferredMachine}", but the page has opened ${this.#groups.describe()}`),
    );
  }

  /** Waits for work that takes a healthy browser only a moment. A very short `timeoutMs` is not meant for that. */
  responds<Value>(what: string, work: Promise<Value>): Promise<Value> {
    return waitUntil(what, work, Math.max(this.#init.timeoutMs(), pageTimeoutMs));
  }

  /**
   * Waits until the page has loaded and is not frozen.
   * @param callTimeoutMs the timeout of the call that waits, which applies if it exceeds the cluster's
   * @throws RaftError TIMEOUT
   */
  async untilReady(callTimeoutMs = 0): Promise<void> {
    const timeoutMs = Math.max(callTimeoutMs, this.#init.timeoutMs());
    await beforeDeadline(this.#ready, timeoutMs, () => {
      // A call that its test has left behind must not fail a later test.
      if (this.#hasEnded) return new Promise(() => undefined);
      const what = this.#isFrozen ? 'is no longer frozen' : 'has opened its group';
      throw new RaftError('TIMEOUT', `timed out after ${timeoutMs} ms waiting until ${this.#name} ${what}`);
    });
  }

  /** Runs a one-off action on the page as a step of the report. */
  #strike(name: string, act: () => Promise<void>): Promise<void> {
    return this.#init.strike(name, () => this.responds(`"${name}" is done`, act()));
  }

  /** @param whileBlank runs between the old document and the new one */
  reload(whileBlank?: () => Promise<void>): Promise<void> {
    return this.#init.strike(`reload ${this.#name}`, async () => {
      await this.#keepTrace();
      const { page } = this.opened;
      await this.#load(async () => {
        // Navigate instead of reloading: the URL may now include the group's invite.
        await page.goto('about:blank');
        await whileBlank?.();
        await this.#navigate(page);
      });
    });
  }

  close(): Promise<void> {
    return this.#strike(`close ${this.#name}`, () => this.#leave());
  }

  async #leave(): Promise<void> {
    const { page } = this.opened;
    await this.#keepTrace();
    this.gone();
    await page.close();
  }

  crash(): Promise<void> {
    return this.#strike(`crash ${this.#name}`, async () => {
      const { page } = this.opened;
      await this.#keepTrace();
      await crashRenderer(page);
      this.gone();
      await page.close();
    });
  }

  gone(): void {
    this.#open = null;
    this.#isFrozen = false;
  }

  end(): void {
    this.#hasEnded = true;
  }

  reopen(): Promise<void> {
    return this.#init.strike(`open ${this.#name}`, async () => {
      if (!this.isOpen || this.#starting !== null) await this.#start();
    });
  }

  wipeStorage(): Promise<void> {
    return this.#init.strike(`wipe the storage of ${this.#name}`, async () => {
      if (this.isOpen) await this.responds(`the page of ${this.#name} has closed`, this.#leave());
      const cleared = this.#init.browser().then((browser) => clearStorage(browser, this.origin));
      await this.responds(`the storage of ${this.#name} is wiped`, cleared);
      this.#signedIn = null;
      await this.#start();
    });
  }

  /** Makes calls wait while `page` is frozen. Returns a function that releases them. */
  markFrozen(page: Page): () => void {
    this.#isFrozen = true;
    const { promise, resolve: awake } = Promise.withResolvers<void>();
    this.#ready = promise;
    return () => {
      if (this.isPage(page)) this.#isFrozen = false;
      awake();
    };
  }

  /** Adds a part of the trace that a frame has sent, unless the group under test is in another frame. */
  traced(frame: Frame, part: TracePart): void {
    if ((this.#groups.candidates.at(-1)?.frame ?? frame) === frame) this.trace.add(part);
  }

  /** Completes the trace before the page ends. A hung page must not prevent its own crash or reload. */
  async #keepTrace(): Promise<void> {
    await this.updateTrace(Math.max(this.#init.timeoutMs(), pageTimeoutMs) / 2);
    if (this.trace.isBehind) this.trace.endedAbruptly();
    this.trace.isBehind = false;
  }

  /** Asks the page for the rest of its trace. What arrives within `timeoutMs` is kept, even if it is not all. */
  async updateTrace(timeoutMs: number): Promise<void> {
    if (this.#open === null) return;
    const frame = this.#groups.candidates.at(-1)?.frame ?? this.#open.page.mainFrame();
    this.trace.isBehind = !(await beforeDeadline(readTrace(frame, this.trace), timeoutMs, () => false));
  }
}
