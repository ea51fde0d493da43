/** A test cluster in real tabs: the members' pages, and the servers and browsers that they need. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BrowserContext, CDPSession, Frame, Page } from 'playwright';
import { flag, invalid, object } from '../../src/arguments.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import type { HostId } from '../../src/ids.ts';
import {
  type AppliedState,
  bandwidthOf,
  Cluster,
  type ClusterServer,
  type PathFault,
  type Undo,
} from '../testing/cluster.ts';
import type { LinkFaults } from '../testing/faulty-link.ts';
import { Interruptions } from '../testing/interruptions.ts';
import { namesOf } from '../testing/member-queries.ts';
import { PageErrors } from './page-errors.ts';
import { timelineOf } from '../testing/timeline.ts';
import { voterOptionValidators } from '../testing/voter-options.ts';
import type { BrowserProfile } from './browser.ts';
import { BuildProxy, readBuilds } from './build-proxy.ts';
import { type ClusterRecord, formatTrace, recordOf } from './cluster-record.ts';
import { beforeDeadline, pageTimeoutMs } from './deadline.ts';
import { checkLoadOptions, TabMember } from './member.ts';
import { PageGroups, validateSelector } from './page-groups.ts';
import {
  announceName,
  type PageFaults,
  type ReportedGroup,
  reportName,
  traceName,
  type TracePart,
} from './pages/protocol.ts';
import {
  applicationUrl,
  type ClusterOptions,
  type ClusterSurroundings,
  inMemoryWarnings,
  isLocalhost,
  type JoinOptions,
  onSubdomain,
  ownPageWarnings,
  type PageAddress,
} from './options.ts';
import { configureContext, configurePage, emulatePhone, resolveUrlsAgainst } from './project-options.ts';
import { reportedAs } from './reporting.ts';
import { readServerOption } from './server-options.ts';
import { ServerProcess } from './server-process.ts';
import { type PageServer, readScript, servePage, SignalingUnderTest } from './servers.ts';
import { SharedHosts } from './shared-hosts.ts';
import { applyStorageState, omittedParts, readStorageState } from './storage-state.ts';
import { checkServerOf, TabServer } from './tab-server.ts';
import { printWarning } from './warnings.ts';

/**
 * The range of the polling interval, in milliseconds. The interval backs off, because each poll uses CPU in the pages.
 */
const pausesMs = { shortest: 25, longest: 250 };

/** A member of a `TabCluster`. */
type Member<State, Command, Result> = TabMember<State, Command, Result>;

/** A `Cluster` whose members run in real Chromium tabs. Created by the `cluster` fixture. */
export class TabCluster<State, Command, Result> extends Cluster<
  State,
  Command,
  Result,
  TabMember<State, Command, Result>
> {
  /** The timeout of every wait, and the default timeout of members' calls, in milliseconds. */
  override timeoutMs: number;
  /** The test's signaling server. Use `url` to connect Node members or to open rooms, and `down()` to stop it. */
  declare readonly signaling: Cluster<State, Command, Result>['signaling'] & { readonly url: string };
  /** The server that hosts the group, if it has one. Network faults accept it in place of a member. */
  readonly server: TabServer;
  /** @internal */
  readonly pageErrors: PageErrors;
  /** Null if the members share no browser, or are meant to be one user. */
  readonly #sharedHosts: SharedHosts | null;
  readonly #process: ServerProcess | null;
  readonly #options: ClusterOptions<State, Command, Result>;
  readonly #surroundings: ClusterSurroundings;
  readonly #signaling: SignalingUnderTest;
  readonly #pages: PageServer | null;
  readonly #builds: BuildProxy | null;
  readonly #hook: string;
  readonly #profiles: BrowserProfile[] = [];
  /** The members that are disconnected from all hosts. A member is listed once per active fault. */
  readonly #isolated: (Member<State, Command, Result> | ClusterServer)[] = [];
  /** Once the group has formed, each step disturbs it or ends a disturbance. */
  #hasBegun = false;

  private constructor(
    options: ClusterOptions<State, Command, Result>,
    surroundings: ClusterSurroundings,
    parts: {
      readonly signaling: SignalingUnderTest;
      readonly pages: PageServer | null;
      readonly builds: BuildProxy | null;
      readonly hook: string;
      readonly process: ServerProcess | null;
    },
  ) {
    super();
    this.#options = options;
    this.serverLinkFaults = options.serverLinkFaults ?? true;
    this.timeoutMs = options.timeoutMs ?? surroundings.timeoutMs;
    this.#surroundings = surroundings;
    this.#signaling = parts.signaling;
    this.#pages = parts.pages;
    this.#builds = parts.builds;
    this.#hook = parts.hook;
    this.#process = parts.process;
    const { failOnPageErrors = false, isolation = 'tab', storageState } = options;
    this.pageErrors = new PageErrors({ failsTest: failOnPageErrors, timeline: timelineOf(this), print: printWarning });
    const mayShareSignIn = isolation === 'tab' && storageState !== true;
    this.#sharedHosts = mayShareSignIn ? new SharedHosts((message) => surroundings.warn?.(message)) : null;
    this.server = new TabServer({
      process: parts.process,
      timeoutMs: () => this.timeoutMs,
      strike: (what, act) => this.step(what, act),
      inflict: (what, begin) => this.inflict(what, begin),
    });
    Object.assign(this.signaling, { url: parts.signaling.url });
  }

  /** Starts the signaling and page servers. Call `begin` next, and always call `end` afterwards. */
  static async prepare<State, Command, Result>(
    options: ClusterOptions<State, Command, Result>,
    surroundings: ClusterSurroundings,
  ): Promise<TabCluster<State, Command, Result>> {
    if (options.group !== undefined) validateSelector(options.group, 'group');
    object(voterOptionValidators)({ voterPolicy: options.voterPolicy, phones: options.phones });
    if (options.earlyCommit !== undefined) flag(options.earlyCommit, 'earlyCommit');
    if (options.serverLinkFaults !== undefined) flag(options.serverLinkFaults, 'serverLinkFaults');
    if (options.failOnPageErrors !== undefined) flag(options.failOnPageErrors, 'failOnPageErrors');
    const server = readServerOption(options.server);
    const builds = options.builds === undefined ? null : readBuilds(options.builds);
    const servesPage = builds !== null || (server !== null && ('command' in server || server.files !== undefined));
    if (options.server === 'external' && options.url === undefined && builds === null) {
      throw invalid("{ server: 'external' } needs the `url` of a page that uses that server");
    }
    const isBuiltIn = options.url === undefined && !servesPage;
    if (!isBuiltIn) for (const warning of ownPageWarnings(options)) surroundings.warn?.(warning);
    const { machines } = options as { readonly machines?: unknown };
    for (const warning of inMemoryWarnings('cluster', { machines })) surroundings.warn?.(warning);
    const [signaling, pages, hook] = await Promise.all([
      SignalingUnderTest.start(),
      isBuiltIn ? servePage() : null,
      readScript('hook'),
    ]);
    return new TabCluster(options, surroundings, {
      signaling,
      pages,
      builds: builds && (await BuildProxy.start(builds)),
      hook,
      process: server && new ServerProcess(server),
    });
  }

  /** Starts the server, opens the initial members, and resolves when they all follow one leader. */
  async begin(): Promise<void> {
    await this.step('open the group', async () => {
      const { members: count = 3, server, voterPolicy } = this.#options;
      await this.#process?.start(this.timeoutMs);
      const [first, ...others] = Array.from({ length: count }, () => this.addMember());
      if (first === undefined) return;
      await first.reopen();
      if (server !== undefined) checkServerOf(this.#invite ?? '', this.server.address);
      await Promise.all(others.map((member) => member.reopen()));
      await this.#sharedHosts?.checkCookies();
      await this.untilFormed(server !== undefined, voterPolicy);
    });
    this.#hasBegun = true;
  }

  /**
   * Adds a member, and resolves when it has joined.
   * @param entry overrides the invite, the build or the `enter` function for this member
   */
  override async join(entry: JoinOptions = {}): Promise<Member<State, Command, Result>> {
    checkLoadOptions('join', entry, { builds: this.#builds, warn: (message) => this.#surroundings.warn?.(message) });
    const member = this.addMember();
    member.entry = entry;
    return this.admit(member).finally(() => this.#sharedHosts?.checkCookies());
  }

  protected override newMember(name: string): Member<State, Command, Result> {
    const { enter = () => Promise.resolve(), group: selector = {}, machine } = this.#options;
    const interruptions = new Interruptions();
    const member: Member<State, Command, Result> = new TabMember({
      name,
      browser: () => this.#profileOf(member).open(),
      group: () => ({
        signaling: this.#signaling.url,
        invite: this.#invite,
        ...(this.server.address && { server: this.server.address }),
      }),
      address: (to) => this.#urlOf(member, this.#applicationUrl(to)).href,
      builds: this.#builds,
      groups: new PageGroups({
        selector,
        preferredMachine: machine?.name,
        isShared: (id) => this.members.some((other) => other !== member && other.groups.hasOpened(id)),
      }),
      preferredMachine: selector.machine === undefined ? machine?.name : undefined,
      configure: (page, session) => this.#configure(member, page, session),
      signIn: (page, to) => this.#signIn(member, page, to),
      warn: (message) => this.#surroundings.warn?.(message),
      timeoutMs: () => this.timeoutMs,
      enter,
      interruptions,
      timeline: timelineOf(this),
      strike: (what, act) => interruptions.during(() => this.step(what, act)),
      inflict: (what, begin) => this.inflict(what, begin),
      disconnect: () => this.disconnect(member),
    });
    return member;
  }

  /** The project's `baseURL`. Like Playwright, the cluster ignores one that is not a URL, such as an empty string. */
  get #baseUrl(): string | undefined {
    const given = this.#surroundings.contextOptions?.baseURL;
    return given !== undefined && URL.canParse(given) ? given : this.#builds?.serverOf().href;
  }

  #applicationUrl(to: PageAddress): URL {
    const served = this.#pages === null && {
      url: this.#builds?.serverOf().href ?? `http://localhost:${this.#process?.port}/`,
    };
    const options = { ...this.#options, ...(this.#options.url === undefined && served) };
    return applicationUrl(options as ClusterOptions<never, never, never>, this.#pages?.url ?? '', this.#baseUrl, to);
  }

  /** Moves a URL of the application to the origin of a member. */
  #urlOf(member: Member<State, Command, Result>, url: URL): URL {
    const { isolation } = this.#options;
    if (isolation === 'browser' && this.#builds === null) return url;
    // The server of the builds tells the members apart by their subdomains.
    const address = this.#builds === null ? url : new URL(this.#builds.origin + url.pathname + url.search + url.hash);
    return onSubdomain(address, `${isolation === 'none' ? 'all' : member.name}-${this.#profileOf(member).uses}`);
  }

  /** Watches a member's new page, and applies the project's options to it. */
  async #configure(member: Member<State, Command, Result>, page: Page, session: CDPSession): Promise<void> {
    const { contextOptions, pageOpened } = this.#surroundings;
    pageOpened?.(page);
    page.on('pageerror', (error) => this.pageErrors.add(member.name, error));
    this.#sharedHosts?.watch(member.origin, page);
    await reportedAs(page, null, async () => {
      if (contextOptions !== undefined) await configurePage(page, session, contextOptions);
      if (this.#isPhone(member)) await emulatePhone(session, contextOptions);
    });
    if (this.#baseUrl === undefined) return;
    const base = new URL(this.#baseUrl);
    resolveUrlsAgainst(page, (isLocalhost(base) ? this.#urlOf(member, base) : base).href);
  }

  #isPhone({ name }: Member<State, Command, Result>): boolean {
    const { phones = [], isolation } = this.#options;
    return isolation === 'none' ? phones.length > 0 : phones.includes(name);
  }

  /** Applies the project's `storageState` to a member's blank page, if the test has asked for that. */
  async #signIn(member: Member<State, Command, Result>, page: Page, to: PageAddress): Promise<void> {
    if (this.#options.storageState !== true) return;
    const { contextOptions, warn } = this.#surroundings;
    const state = readStorageState(contextOptions?.storageState);
    for (const part of omittedParts(state)) warn?.(`the \`${part}\` of \`storageState\` does not apply to members`);
    const url = this.#applicationUrl(to);
    await reportedAs(page, null, () => applyStorageState(page, state, url, this.#urlOf(member, url)));
  }

  /** The recent output of the server; undefined if the cluster has not started one. @internal */
  get serverLog(): string | undefined {
    return this.#process?.log;
  }

  /** @internal */
  protected override awakeServer(): ClusterServer | null {
    return this.server.isAwake ? this.server : null;
  }

  /** The group's invite; null until the first member has opened the group. */
  get #invite(): string | null {
    return this.members.find(({ group }) => group !== null)?.invite ?? null;
  }

  protected override step(name: string, act: () => Promise<void>): Promise<void> {
    if (this.#hasBegun) timelineOf(this).record('fault', null, name);
    return this.#surroundings.step(name, act);
  }

  /** Returns a member's browser profile. All members share one, unless `isolation` is `browser`. */
  #profileOf(member: Member<State, Command, Result>): BrowserProfile {
    const place = this.#isReusing ? 0 : this.members.indexOf(member);
    const { browsers } = this.#surroundings;
    this.#profiles[place] ??= (this.#isReusing ? browsers.take() : browsers.create()).assign(({ context }) =>
      this.#prepare(context),
    );
    return this.#profiles[place];
  }

  /** Sets up a new connection to a browser: injects the test hook, and applies the project's options. */
  async #prepare(context: BrowserContext): Promise<void> {
    const { contextOptions = {}, pageOpened } = this.#surroundings;
    for (const blank of context.pages()) pageOpened?.(blank);
    await context.exposeBinding(announceName, ({ frame }, host: HostId) => this.#announced(frame, host));
    await context.exposeBinding(reportName, ({ page, frame }, groups: readonly ReportedGroup[]) => {
      this.members.find((member) => member.isPage(page))?.reported(frame, groups);
    });
    await context.exposeBinding(traceName, ({ page, frame }, part: TracePart) => {
      this.members.find((member) => member.isPage(page))?.traced(frame, part);
    });
    await context.addInitScript({ content: this.#hook });
    await configureContext(context, contextOptions);
  }

  /** Whether the cluster uses a pooled browser. Reuse is safe because each cluster gets its own origins. */
  get #isReusing(): boolean {
    return this.#options.isolation !== 'browser';
  }

  /**
   * Records the host id of a page that is about to open links, updates the faults of all other pages first, and returns
   * this page's faults.
   */
  async #announced(frame: Frame, host: HostId): Promise<PageFaults> {
    const member = this.members.find((one) => one.isPage(frame.page()));
    if (member === undefined) return { links: {}, clockMs: 0, seed: 0 };
    member.hostOpened(frame, host);
    await this.networkChanged(member);
    return member.announced(() => this.#faultsOf(member));
  }

  /** Computes the faults that a member's page must apply. Each end of a link simulates its faults locally. */
  #faultsOf(member: Member<State, Command, Result>): PageFaults {
    const { seed = 1 } = this.#options;
    const links: Record<HostId, LinkFaults> = {};
    for (const other of this.members) {
      if (other === member) continue;
      const faults = linkFaults(this.faultsBetween(member, other), this.faultsBetween(other, member));
      for (const host of other.hosts) links[host] = faults;
    }
    const isIsolated = this.#isolated.includes(member);
    const server = linkFaults(this.faultsBetween(member, this.server), this.faultsBetween(this.server, member));
    return { links, server, isIsolated, clockMs: member.clockMs, seed: seed + this.members.indexOf(member) };
  }

  /**
   * Disconnects a member from all other members, and also from processes outside the cluster, such as a server.
   * @internal
   */
  protected override async disconnect(member: Member<State, Command, Result> | ClusterServer): Promise<Undo> {
    this.#isolated.push(member);
    const undo = await super.disconnect(member);
    return async () => {
      this.#isolated.splice(this.#isolated.indexOf(member), 1);
      await undo();
    };
  }

  protected override async networkChanged(except?: Member<State, Command, Result>): Promise<void> {
    const others = this.members.filter((member) => member !== except);
    await Promise.all(others.map((member) => member.setFaults(this.#faultsOf(member))));
  }

  protected override stopSignaling(): Undo {
    this.#signaling.takeDown();
    return () => {
      this.#signaling.isDown = false;
    };
  }

  /**
   * Kills the browser process of a member, including every other member in that browser. `reopen` restarts a member
   * from its persisted data.
   */
  override async kill(member: Member<State, Command, Result>): Promise<void> {
    const { isolation = 'tab' } = this.#options;
    const killed = isolation === 'browser' ? [member] : this.members;
    await this.step(`kill the browser of ${namesOf(killed)}`, async () => {
      for (const one of killed) one.gone();
      await this.#profileOf(member).kill();
    });
  }

  protected override async statusOf(member: Member<State, Command, Result>): Promise<GroupStatus> {
    const status = await Promise.race([member.status(), sleep(pageTimeoutMs, null, { ref: false })]);
    if (status === null) throw new Error(`the page did not report its status within ${pageTimeoutMs} ms`);
    return status;
  }

  protected override appliedStateOf(member: Member<State, Command, Result>): Promise<AppliedState<State>> {
    return member.view();
  }

  protected override async poll(holds: () => Promise<boolean>, timeoutMs: number = this.timeoutMs): Promise<boolean> {
    const end = performance.now() + timeoutMs;
    const rest = (): number => Math.max(0, end - performance.now());
    let pauseMs = pausesMs.shortest;
    while (!(await beforeDeadline(holds(), rest(), () => false))) {
      if (rest() === 0) return false;
      await sleep(pauseMs);
      pauseMs = Math.min(1.5 * pauseMs, pausesMs.longest);
    }
    return true;
  }

  /**
   * Returns the recent trace events of all members in time order, as JSON lines in the format of
   * `npm run simulate -- --trace`.
   */
  async trace(): Promise<string> {
    return formatTrace((await this.record()).traced);
  }

  /** Returns the trace together with the commands, faults and leaders, and what is missing. @internal */
  async record(): Promise<ClusterRecord> {
    return recordOf(await Promise.all(this.members.map((member) => member.recorded())), timelineOf(this));
  }

  /** Closes all pages and stops the servers. */
  async end(): Promise<void> {
    const { browsers } = this.#surroundings;
    const origins = [...new Set(this.members.flatMap(({ usedOrigins }) => [...usedOrigins]))];
    for (const member of this.members) member.end();
    try {
      await this.#sharedHosts?.checkCookies();
      await Promise.all(
        this.#profiles.map((profile) => (this.#isReusing ? browsers.giveBack(profile, origins) : profile.remove())),
      );
    } finally {
      this.#pages?.close();
      this.#builds?.close();
      await Promise.all([this.#signaling.close(), this.#process?.remove()]);
    }
  }
}

/** Combines the faults on both directions of a path into the `LinkFaults` of one end. */
function linkFaults(sending: readonly PathFault[], receiving: readonly PathFault[]): LinkFaults {
  return {
    isSendingCut: sending.some(({ isCut }) => isCut),
    isReceivingCut: receiving.some(({ isCut }) => isCut),
    delayMs: sending.reduce((sum, { delayMs = 0 }) => sum + delayMs, 0),
    loss: 1 - sending.reduce((rest, { loss = 0 }) => rest * (1 - loss), 1),
    bytesPerSecond: bandwidthOf(sending),
  };
}
