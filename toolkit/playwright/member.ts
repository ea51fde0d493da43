/** A cluster member in a real tab: manages the page, forwards group calls to it, and injects page faults. */
import { isDeepStrictEqual } from 'node:util';
import type { CDPSession, Page } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import type { GroupMetrics } from '../../src/group/metrics.ts';
import type { CommandOptions } from '../../src/group/proposing.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import type { HostId } from '../../src/ids.ts';
import type { AppliedState, ClusterMember, Fault, Undo } from '../testing/cluster.ts';
import { callGroup, readTrace, setPageFaults, untilOpened } from './agent.ts';
import { clearStorage, crashRenderer, type TestBrowser } from './browser.ts';
import type { Enter, JoinOptions, PageAddress } from './options.ts';
import type { MembersCall, OpenedGroup, PageFaults } from './pages/protocol.ts';
import { fillStorage, limitStorage } from './quota.ts';

/** The dependencies that a `TabMember` receives from its cluster. */
export interface TabMemberInit {
  readonly name: string;
  /** Returns this member's browser, relaunching it if it was killed. */
  readonly browser: () => Promise<TestBrowser>;
  /** Returns the signaling URL and invite of the group under test. */
  readonly group: () => PageAddress;
  /** Returns the URL of the member's page for the given group. */
  readonly address: (to: PageAddress) => string;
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
}

/** A member of a `TabCluster`: one real browser tab. */
export class TabMember<State, Command, Result> implements ClusterMember<State, Command, Result> {
  readonly name: string;
  readonly #init: TabMemberInit;
  #open: OpenPage | null = null;
  #group: OpenedGroup | null = null;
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
    return this.#group;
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
    await setPageFaults(this.#open.page, faults);
  }

  /** Opens the page and waits until it has opened its group. Concurrent calls share one attempt. */
  #start(): Promise<void> {
    this.#starting ??= this.#openPage().finally(() => (this.#starting = null));
    return this.#starting;
  }

  async #openPage(): Promise<void> {
    const browser = await this.#init.browser();
    await limitStorage(browser, this.origin);
    const page = await browser.openWindow();
    this.#open = { page, session: await browser.context.newCDPSession(page) };
    await this.#load(async () => {
      await page.goto(this.#address);
    });
  }

  async #load(load: () => Promise<void>): Promise<void> {
    const { page } = this.#opened;
    const loading = async (): Promise<void> => {
      this.#sent = null;
      await load();
      await (this.entry.enter ?? this.#init.enter)(page, this.#destination);
      this.#group = await untilOpened(page);
    };
    const ready = loading();
    this.#ready = ready.catch(() => undefined);
    await ready;
  }

  /**
   * Adds the cluster's timeout to call options. Flotilla's default is too short for several browsers on a busy machine.
   */
  #within<Options>(options: Options): Options & { readonly timeoutMs: number } {
    return { timeoutMs: this.#init.timeoutMs(), ...options };
  }

  async propose(command: Command, options: Omit<CommandOptions, 'signal'> = {}): Promise<Result> {
    await this.#ready;
    return (await callGroup(this, 'propose', command, this.#within(options))) as Result;
  }

  async read(options: { readonly timeoutMs?: number } = {}): Promise<State> {
    await this.#ready;
    return (await callGroup(this, 'read', this.#within(options))) as State;
  }

  async state(): Promise<State> {
    return (await this.view()).state;
  }

  /** Returns the member's state together with its applied log index. */
  async view(): Promise<AppliedState<State>> {
    return (await callGroup(this, 'view')) as AppliedState<State>;
  }

  status(): Promise<GroupStatus> {
    return callGroup(this, 'status');
  }

  metrics(): Promise<GroupMetrics> {
    return callGroup(this, 'metrics');
  }

  /** For `runChaos`. @internal */
  logExcerpt(from: number | null): Promise<unknown> {
    return callGroup(this, 'logExcerpt', from);
  }

  /**
   * Runs a function in the page, passing it the page's `Group`. As with Playwright's `page.evaluate`, the function
   * cannot access the test's variables, and both `given` and the result are serialized.
   * @throws RaftError with the original code and outcome, if the function throws one
   */
  async evaluate<Value, Given = undefined>(
    run: (group: Group<State, Command, Result>, given: Given) => Value | Promise<Value>,
    given?: Given,
  ): Promise<Value> {
    await this.#ready;
    const act = await this.page.evaluateHandle(`(${String(run)})`);
    return (await callGroup(this, 'run', act as never, given)) as Value;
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
    await this.#ready;
    const { group } = member as typeof member & Pick<TabMember<State, Command, Result>, 'group'>;
    if (group === null) throw new RaftError('NOT_A_MEMBER', `${member.name} has not joined yet`);
    await callGroup(this, 'change', call, group.memberId, this.#within({}));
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
    return this.#init.strike(`close ${this.name}`, () => this.#leave());
  }

  async #leave(): Promise<void> {
    const { page } = this;
    await this.#keepTrace();
    this.gone();
    await page.close();
  }

  /** Crashes the page's renderer process. */
  crash(): Promise<void> {
    return this.#init.strike(`crash ${this.name}`, async () => {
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

  reopen(): Promise<void> {
    return this.#init.strike(`open ${this.name}`, async () => {
      if (!this.isOpen || this.#starting !== null) await this.#start();
    });
  }

  freeze(): Promise<Fault> {
    return this.#init.inflict(`freeze ${this.name}`, async () => {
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
    return this.#init.inflict(`hide ${this.name}`, () => this.#minimize());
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
    return this.#init.inflict(`${this.name} offline`, async () => {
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
      if (this.isOpen) await this.#leave();
      await clearStorage(await this.#init.browser(), this.origin);
      await this.#start();
    });
  }

  fillStorage(): Promise<Fault> {
    return this.#init.inflict(`fill the storage of ${this.name}`, async () => {
      const browser = await this.#init.browser();
      await fillStorage(browser, this.origin, this.page);
      return () => limitStorage(browser, this.origin);
    });
  }

  jumpClock(milliseconds: number): Promise<Fault> {
    return this.#init.inflict(`move the clock of ${this.name} by ${milliseconds} ms`, async () => {
      await this.#moveClock(milliseconds);
      return () => this.#moveClock(-milliseconds);
    });
  }

  async #moveClock(milliseconds: number): Promise<void> {
    this.#clockMs += milliseconds;
    if (this.#sent !== null) await this.setFaults({ ...this.#sent, clockMs: this.#clockMs });
  }

  async #keepTrace(): Promise<void> {
    this.#trace = await this.trace();
  }

  /** Returns this member's recent trace events as JSON lines, including those from before a reload. */
  async trace(): Promise<readonly string[]> {
    return this.#open === null ? this.#trace : [...this.#trace, ...(await readTrace(this.#open.page))];
  }
}
