/** A cluster member in a real tab: manages the page, forwards group calls to it, and injects page faults. */
import { isDeepStrictEqual } from 'node:util';
import type { CDPSession, Frame, Page } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import type { GroupMetrics } from '../../src/group/metrics.ts';
import type { CommandOptions } from '../../src/group/proposing.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import type { HostId } from '../../src/ids.ts';
import type { AppliedState, ClusterMember, Fault, Undo } from '../testing/cluster.ts';
import { callGroup, readTrace, setPageFaults } from './agent.ts';
import { clearStorage, crashRenderer, type TestBrowser } from './browser.ts';
import { beforeDeadline, pageTimeoutMs, waitUntil } from './deadline.ts';
import type { Enter, JoinOptions, PageAddress } from './options.ts';
import type { PageGroup, PageGroups } from './page-groups.ts';
import type { GroupCalls, MembersCall, OpenedGroup, PageFaults, ReportedGroup } from './pages/protocol.ts';
import { fillStorage, limitStorage } from './quota.ts';
import { reportedAs } from './reporting.ts';

/** The dependencies that a `TabMember` receives from its cluster. */
export interface TabMemberInit {
  readonly name: string;
  /** Returns this member's browser, relaunching it if it was killed. */
  readonly browser: () => Promise<TestBrowser>;
  /** Returns the signaling URL and invite of the group under test. */
  readonly group: () => PageAddress;
  /** Returns the URL of the member's page for the given group. */
  readonly address: (to: PageAddress) => string;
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

/** A member of a `TabCluster`: one real browser tab. */
export class TabMember<State, Command, Result> implements ClusterMember<State, Command, Result> {
  readonly name: string;
  readonly #init: TabMemberInit;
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
  #isOffline = false;
  #clockMs = 0;
  #sent: PageFaults | null = null;
  #trace: readonly string[] = [];
  /** The invite and `enter` function that this member's page uses. Changes take effect at the next page load. */
  entry: JoinOptions = {};
  /** The member's host id, as other members see it in `diagnose()`. It may change when the page reloads. */
  host: HostId | null = null;
  /** The ids of all hosts of the page. Its frames and groups may each have their own. @internal */
  readonly hosts: Set<HostId> = new Set();
  /** The origins at which the member's pages may have stored data. @internal */
  readonly usedOrigins: Set<string> = new Set();

  constructor(init: TabMemberInit) {
    this.name = init.name;
    this.#init = init;
  }

  get isOpen(): boolean {
    return this.#open !== null;
  }

  get isAwake(): boolean {
    return this.isOpen && !this.#isFrozen;
  }

  /**
   * The member's Playwright page.
   * @throws RaftError CLOSED while the member is closed
   */
  get page(): Page {
    return this.#opened.page;
  }

  get #opened(): OpenPage {
    if (this.#open === null) throw new RaftError('CLOSED', `member ${this.name} is closed: reopen it first`);
    return this.#open;
  }

  /** The group's invite and this member's id; null until the page has opened a group. */
  get group(): OpenedGroup | null {
    const group = this.#candidates.at(-1);
    return group === undefined ? null : { invite: group.invite, memberId: group.memberId };
  }

  /** The invite for further members. Once one has joined with it, all calls go to that group. @internal */
  get invite(): string | null {
    return this.#candidates[0]?.invite ?? null;
  }

  /** @internal */
  get groups(): PageGroups {
    return this.#init.groups;
  }

  get #candidates(): readonly PageGroup[] {
    const { candidates } = this.groups;
    return candidates.length > 0 ? candidates : this.#lastCandidates;
  }

  /** Called by the cluster when the groups of a frame have changed. @internal */
  reported(frame: Frame, groups: readonly ReportedGroup[]): void {
    this.groups.report(frame, groups);
    this.#lastCandidates = this.#candidates;
  }

  /** Called by the cluster when a frame opens a host. @internal */
  hostOpened(frame: Frame, host: HostId): void {
    this.host = host;
    this.hosts.add(host);
    this.#open?.hostFrames.add(frame);
  }

  /** The signaling URL and invite that the page uses at its next load. */
  get #destination(): PageAddress {
    const group = this.#init.group();
    return { ...group, invite: this.entry.invite ?? group.invite };
  }

  get #address(): string {
    return this.#init.address(this.#destination);
  }

  /** The origin of the member's page. */
  get origin(): string {
    return new URL(this.#address).origin;
  }

  /** How far `jumpClock` has moved the page's wall clock ahead, in milliseconds. */
  get clockMs(): number {
    return this.#clockMs;
  }

  /** Returns whether `page` is this member's current page. */
  isPage(page: Page): boolean {
    return this.#open?.page === page;
  }

  /** Called by the cluster before the page's host opens connections. Returns the faults that the page must apply. */
  async announced(faults: () => PageFaults): Promise<PageFaults> {
    if (this.#isOffline) await this.#emulateOffline(true);
    this.#sent = faults();
    return this.#sent;
  }

  /** Sends the active faults to the page. A page that is still loading fetches them itself. */
  async setFaults(faults: PageFaults): Promise<void> {
    if (this.#open === null || isDeepStrictEqual(this.#sent, faults)) return;
    this.#sent = faults;
    const { page, hostFrames } = this.#open;
    const frames = page.frames().filter((frame) => frame === page.mainFrame() || hostFrames.has(frame));
    const sent = Promise.all(frames.map((frame) => setPageFaults(frame, faults)));
    await this.#responds(`the page of ${this.name} has applied the faults`, sent);
  }

  /** Opens the page and waits until it has opened its group. Concurrent calls share one attempt. */
  #start(): Promise<void> {
    this.#starting ??= this.#openPage().finally(() => (this.#starting = null));
    return this.#starting;
  }

  async #openPage(): Promise<void> {
    // A test that has timed out keeps running, and would launch a browser that nobody closes.
    if (this.#hasEnded) throw new RaftError('CLOSED', 'the test has ended');
    const browser = await this.#responds(`the browser of ${this.name} has started`, this.#init.browser());
    await this.#responds(`the window of ${this.name} has opened`, this.#openWindow(browser));
    const { page } = this;
    await this.#load(() => page.goto(this.#address));
  }

  async #openWindow(browser: TestBrowser): Promise<void> {
    this.usedOrigins.add(this.origin);
    await limitStorage(browser, this.origin);
    const page = await browser.openWindow();
    const session = await browser.context.newCDPSession(page);
    this.groups.watch(page);
    page.on('pageerror', (error) => (this.#lastPageError = error));
    this.#open = { page, session, hostFrames: new Set() };
    await this.#init.configure(page, session);
    if (this.#signedIn !== browser) await this.#init.signIn(page, this.#destination);
    this.#signedIn = browser;
  }

  async #load(load: () => Promise<unknown>): Promise<void> {
    const { page } = this.#opened;
    const { name } = this;
    const loading = async (): Promise<void> => {
      this.#sent = null;
      this.#lastPageError = null;
      this.hosts.clear();
      await waitUntil(`the page of ${name} has loaded from ${this.origin}`, load(), this.#init.timeoutMs());
      const entering = (this.entry.enter ?? this.#init.enter)(page, this.#destination);
      await waitUntil(`\`enter\` has finished for ${name}`, Promise.resolve(entering), this.#init.timeoutMs());
      await this.#untilGroup();
      await this.#untilPreferredGroup();
    };
    const ready = loading();
    this.#ready = ready.catch(() => undefined);
    await ready;
  }

  /** Waits until the page has a candidate that satisfies `holds`, and returns the most recently opened one. */
  async #findGroup(holds: (group: PageGroup) => boolean = () => true): Promise<PageGroup> {
    const { page } = this;
    while (!page.isClosed()) {
      const group = this.groups.candidates.findLast(holds);
      if (group !== undefined) return group;
      await this.groups.changed();
    }
    throw new RaftError('CLOSED', `the page of member ${this.name} has closed`);
  }

  /** Waits until the page has opened the group under test. */
  #untilGroup(): Promise<PageGroup> {
    const what = (): string => {
      const error = this.#lastPageError === null ? '' : `\nIts last uncaught error: ${this.#lastPageError.message}`;
      return `${this.name} has opened ${this.groups.wanted}\n\nThe page has opened ${this.groups.describe()}.${error}`;
    };
    return waitUntil(what, this.#findGroup(), this.#init.timeoutMs());
  }

  /** Gives a page that has opened another group first the time to open the group of the test's machine. */
  async #untilPreferredGroup(): Promise<void> {
    const { preferredMachine, timeoutMs, warn } = this.#init;
    if (preferredMachine === undefined) return;
    const found = this.#findGroup(({ machine = preferredMachine }) => machine === preferredMachine);
    await beforeDeadline(found, Math.min(timeoutMs(), pageTimeoutMs), () =>
      warn(`the test's machine is "${preferredMachine}", but the page has opened ${this.groups.describe()}`),
    );
  }

  /** Waits for work that takes a healthy browser only a moment. A very short `timeoutMs` is not meant for that. */
  #responds<Value>(what: string, work: Promise<Value>): Promise<Value> {
    return waitUntil(what, work, Math.max(this.#init.timeoutMs(), pageTimeoutMs));
  }

  /**
   * Waits until the page has loaded and is not frozen.
   * @param callTimeoutMs the timeout of the call that waits, which applies if it exceeds the cluster's
   * @throws RaftError TIMEOUT
   */
  async #untilReady(callTimeoutMs = 0): Promise<void> {
    const timeoutMs = Math.max(callTimeoutMs, this.#init.timeoutMs());
    await beforeDeadline(this.#ready, timeoutMs, () => {
      // A call that its test has left behind must not fail a later test.
      if (this.#hasEnded) return new Promise(() => undefined);
      const what = this.#isFrozen ? 'is no longer frozen' : 'has opened its group';
      throw new RaftError('TIMEOUT', `timed out after ${timeoutMs} ms waiting until ${this.name} ${what}`);
    });
  }

  /**
   * Calls the group under test.
   * @param callTimeoutMs the timeout that the page itself enforces, unless it hangs
   * @throws RaftError as the call does; TIMEOUT with outcome `unknown` if the page does not respond
   */
  async #call<Name extends keyof GroupCalls>(
    callTimeoutMs: number,
    call: Name,
    ...given: Parameters<GroupCalls[Name]>
  ): Promise<ReturnType<GroupCalls[Name]>> {
    const group = await this.#untilGroup();
    if (this.groups.candidates.some(({ id }) => id !== group.id)) {
      this.#init.warn(
        `a page has opened ${this.groups.describe()}. Select one with the \`group\` option of \`cluster\``,
      );
    }
    const timeoutMs = Math.max(callTimeoutMs + pageTimeoutMs, this.#init.timeoutMs());
    return beforeDeadline(callGroup(this.name, group, call, ...given), timeoutMs, () => {
      const message = `timed out after ${timeoutMs} ms waiting until the page of ${this.name} responds to \`${call}\``;
      throw new RaftError('TIMEOUT', message, { outcome: 'unknown' });
    });
  }

  /** Runs a one-off action on the page as a step of the report. */
  #strike(name: string, act: () => Promise<void>): Promise<void> {
    return this.#init.strike(name, () => this.#responds(`"${name}" is done`, act()));
  }

  /** Injects a lasting fault into the page as a step of the report. */
  #inflict(name: string, begin: () => Promise<Undo>): Promise<Fault> {
    return this.#init.inflict(name, async () => {
      const undo = await this.#responds(`"${name}" has taken effect`, begin());
      return () => this.#responds(`"${name}" is undone`, Promise.resolve(undo()));
    });
  }

  /**
   * Adds the cluster's timeout to call options. Flotilla's default is too short for several browsers on a busy machine.
   */
  #within<Options extends { readonly timeoutMs?: number | undefined }>(
    options: Options,
  ): Options & { readonly timeoutMs: number } {
    return { ...options, timeoutMs: options.timeoutMs ?? this.#init.timeoutMs() };
  }

  async propose(command: Command, options: Omit<CommandOptions, 'signal'> = {}): Promise<Result> {
    const timed = this.#within(options);
    await this.#untilReady(timed.timeoutMs);
    return (await this.#call(timed.timeoutMs, 'propose', command, timed)) as Result;
  }

  async read(options: { readonly timeoutMs?: number } = {}): Promise<State> {
    const timed = this.#within(options);
    await this.#untilReady(timed.timeoutMs);
    return (await this.#call(timed.timeoutMs, 'read', timed)) as State;
  }

  async state(): Promise<State> {
    return (await this.view()).state;
  }

  /** Returns the member's state together with its applied log index. */
  async view(): Promise<AppliedState<State>> {
    return (await this.#call(0, 'view')) as AppliedState<State>;
  }

  status(): Promise<GroupStatus> {
    return this.#call(0, 'status');
  }

  metrics(): Promise<GroupMetrics> {
    return this.#call(0, 'metrics');
  }

  /** For `runChaos`. @internal */
  logExcerpt(from: number | null): Promise<unknown> {
    return this.#call(0, 'logExcerpt', from);
  }

  /**
   * Runs a function in the page, passing it the page's `Group`. As with Playwright's `page.evaluate`, the function
   * cannot access the test's variables, and both `given` and the result are serialized, and it has no timeout.
   * @throws RaftError with the original code and outcome, if the function throws one
   */
  async evaluate<Value, Given = undefined>(
    run: (group: Group<State, Command, Result>, given: Given) => Value | Promise<Value>,
    given?: Given,
  ): Promise<Value> {
    await this.#untilReady();
    const { frame } = await this.#untilGroup();
    const compiled = reportedAs(this.page, null, () => frame.evaluateHandle(`(${String(run)})`));
    const act = await this.#responds(`the page of ${this.name} responds to \`evaluate\``, compiled);
    return (await this.#call(Infinity, 'run', act as never, given)) as Value;
  }

  promote(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('promote', member);
  }

  demote(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('demote', member);
  }

  remove(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('remove', member);
  }

  transferLeadership(to: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('transferLeadership', to);
  }

  async #change(call: MembersCall, member: ClusterMember<State, Command, Result>): Promise<void> {
    await this.#untilReady();
    const { group } = member as typeof member & Pick<TabMember<State, Command, Result>, 'group'>;
    if (group === null) throw new RaftError('NOT_A_MEMBER', `${member.name} has not joined yet`);
    const timed = this.#within({});
    await this.#call(timed.timeoutMs, 'change', call, group.memberId, timed);
  }

  reload(): Promise<void> {
    return this.#init.strike(`reload ${this.name}`, async () => {
      await this.#keepTrace();
      const { page } = this;
      await this.#load(async () => {
        // Navigate instead of reloading: the URL may now include the group's invite.
        await page.goto('about:blank');
        await page.goto(this.#address);
      });
    });
  }

  close(): Promise<void> {
    return this.#strike(`close ${this.name}`, () => this.#leave());
  }

  async #leave(): Promise<void> {
    const { page } = this;
    await this.#keepTrace();
    this.gone();
    await page.close();
  }

  /** Crashes the page's renderer process. */
  crash(): Promise<void> {
    return this.#strike(`crash ${this.name}`, async () => {
      const { page } = this;
      await this.#keepTrace();
      await crashRenderer(page);
      this.gone();
      await page.close();
    });
  }

  /** Marks the member as closed. Called by the cluster when the page no longer exists. */
  gone(): void {
    this.#open = null;
    this.#isFrozen = false;
  }

  /** Called by the cluster when the test is over. @internal */
  end(): void {
    this.#hasEnded = true;
  }

  reopen(): Promise<void> {
    return this.#init.strike(`open ${this.name}`, async () => {
      if (!this.isOpen || this.#starting !== null) await this.#start();
    });
  }

  freeze(): Promise<Fault> {
    return this.#inflict(`freeze ${this.name}`, async () => {
      const { page, session } = this.#opened;
      // Chromium freezes hidden pages only.
      const show = await this.#minimize();
      await session.send('Page.setWebLifecycleState', { state: 'frozen' });
      this.#isFrozen = true;
      let awake = (): void => undefined;
      this.#ready = new Promise<void>((resolve) => (awake = resolve));
      return async () => {
        if (this.isPage(page)) {
          await session.send('Page.setWebLifecycleState', { state: 'active' });
          await show();
          this.#isFrozen = false;
        }
        awake();
      };
    });
  }

  hide(): Promise<Fault> {
    return this.#inflict(`hide ${this.name}`, () => this.#minimize());
  }

  async #minimize(): Promise<() => Promise<void>> {
    const { page, session } = this.#opened;
    const { windowId, bounds } = await session.send('Browser.getWindowForTarget');
    const { windowState = 'normal' } = bounds;
    await session.send('Browser.setWindowBounds', { windowId, bounds: { windowState: 'minimized' } });
    return async () => {
      if (this.isPage(page)) await session.send('Browser.setWindowBounds', { windowId, bounds: { windowState } });
    };
  }

  offline(): Promise<Fault> {
    return this.#inflict(`${this.name} offline`, async () => {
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
    const { session } = this.#open ?? {};
    const noLimit = { latency: 0, downloadThroughput: -1, uploadThroughput: -1 };
    await session?.send('Network.enable');
    await session?.send('Network.emulateNetworkConditions', { offline, ...noLimit });
  }

  wipeStorage(): Promise<void> {
    return this.#init.strike(`wipe the storage of ${this.name}`, async () => {
      if (this.isOpen) await this.#responds(`the page of ${this.name} has closed`, this.#leave());
      const cleared = this.#init.browser().then((browser) => clearStorage(browser, this.origin));
      await this.#responds(`the storage of ${this.name} is wiped`, cleared);
      this.#signedIn = null;
      await this.#start();
    });
  }

  fillStorage(): Promise<Fault> {
    return this.#inflict(`fill the storage of ${this.name}`, async () => {
      const browser = await this.#init.browser();
      await fillStorage(browser, this.origin, this.page);
      return () => limitStorage(browser, this.origin);
    });
  }

  jumpClock(milliseconds: number): Promise<Fault> {
    return this.#inflict(`move the clock of ${this.name} by ${milliseconds} ms`, async () => {
      await this.#moveClock(milliseconds);
      return () => this.#moveClock(-milliseconds);
    });
  }

  async #moveClock(milliseconds: number): Promise<void> {
    this.#clockMs += milliseconds;
    if (this.#sent !== null) await this.setFaults({ ...this.#sent, clockMs: this.#clockMs });
  }

  async #keepTrace(): Promise<void> {
    // A hung page must not prevent its own crash or reload.
    this.#trace = await beforeDeadline(
      this.trace(),
      Math.max(this.#init.timeoutMs(), pageTimeoutMs) / 2,
      () => this.#trace,
    );
  }

  /** Returns this member's recent trace events as JSON lines, including those from before a reload. */
  async trace(): Promise<readonly string[]> {
    if (this.#open === null) return this.#trace;
    const frame = this.groups.candidates.at(-1)?.frame ?? this.#open.page.mainFrame();
    return [...this.#trace, ...(await readTrace(frame))];
  }
}
