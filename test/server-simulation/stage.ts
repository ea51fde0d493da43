/** Everything that takes part in one run. */
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { Build } from './application.ts';
import { Browser } from './browser.ts';
import { EarlyCommitMix } from './early-commit-mix.ts';
import { focuses, type FocusName, focusOf, withFocus } from './focus.ts';
import { drawRegion } from './model/readings.ts';
import type { Link } from './model/rights.ts';
import { Page, type PageContext } from './page.ts';
import {
  drawClockError,
  drawPlan,
  drawTiming,
  firstAccountSeed,
  firstBackendSeed,
  firstClusterSeed,
  firstHibernationSeed,
  firstMixedSeed,
  firstNodeHibernationSeed,
  hourMs,
  type Plan,
  staysWithServer,
  withAccounts,
  withBackend,
  withCluster,
  withHibernation,
  withMixedFeatures,
  withNodeHibernation,
  withPossibleCreators,
  withSomeCrowd,
  withSomeTimers,
} from './plan.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { Report } from './report.ts';
import { SimServer } from './server.ts';
import { Site } from './site.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import { Network } from './world/pipes.ts';
import { Scheduler } from '../../toolkit/world/scheduler.ts';
import { SimWebRtc } from './world/webrtc.ts';

const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal', 'Ida', 'Jo', 'Kim', 'Lu'];

/** Adds the choices of a seed's range and focus to the plan that every seed draws. */
function planOf(seed: number, drawn: Plan, focus: FocusName | null): Plan {
  const focused = (plan: Plan): Plan => (focus === null ? plan : withFocus(plan, focuses[focus]));
  const dice = new Dice(seed, 4);
  if (seed >= firstMixedSeed) {
    const mixed = withSomeCrowd(withMixedFeatures(focused(drawn), dice), new Dice(seed, 54));
    return withSomeTimers(mixed, new Dice(seed, 55));
  }
  if (seed < firstBackendSeed) return focused(drawn);
  const plan = focused(withBackend(drawn, new Dice(seed, 3)));
  if (seed < firstAccountSeed) return plan;
  if (seed < firstClusterSeed) return withAccounts(plan);
  if (seed < firstHibernationSeed) return withCluster(plan, dice);
  const isNode = seed >= firstNodeHibernationSeed;
  const hosted = (isNode ? withNodeHibernation : withHibernation)(plan, dice);
  if (isNode && seed % 2 === 1) return withCluster(hosted, dice);
  return seed % 4 === 0 ? withAccounts(hosted) : hosted;
}

export class Stage implements PageContext {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly dice: Dice;
  readonly focus: FocusName | null;
  readonly plan: Plan;
  readonly server: SimServer;
  readonly sites: readonly Site[];
  readonly browsers: Browser[] = [];
  readonly pages: Set<Page> = new Set();
  readonly watches: ReadonlyMap<Site, RecoveryWatch>;
  /** How `authorize` fails at the moment; null while it works. */
  authorizeOutage: 'not now' | 'timeout' | null = null;
  readonly outageDice: Dice;
  readonly regionDice: Dice;
  readonly earlyCommits: EarlyCommitMix;
  #browsersMade = 0;
  readonly #webRtc: SimWebRtc;

  constructor(seed: number) {
    this.dice = new Dice(seed, 1);
    this.outageDice = new Dice(seed, 30);
    this.regionDice = new Dice(seed, 60);
    this.earlyCommits = new EarlyCommitMix(seed, this.report);
    this.focus = focusOf(seed);
    this.plan = withPossibleCreators(planOf(seed, drawPlan(this.dice), this.focus));
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.#webRtc = new SimWebRtc(network);
    this.server = new SimServer(network, this.plan.server, this.report);
    this.sites = this.plan.groups.map((plan) => new Site(plan, this.report, staysWithServer(this.plan.server, plan)));
    this.watches = new Map(this.sites.map((site) => [site, new RecoveryWatch(this, site)]));
  }

  async newBrowser(needsWebRtc = false): Promise<Browser> {
    const { dice, browsers, plan } = this;
    const number = this.#browsersMade++;
    const name = names[number] ?? `Visitor${number}`;
    const hasWebRtc = dice.chance(plan.webRtcShare) || needsWebRtc;
    const browser = new Browser(name, await makeIdentity(), this.server, this.#webRtc, hasWebRtc);
    browser.computer.latencyMs = dice.duration(2, 60);
    browser.region = drawRegion(this.regionDice);
    if (plan.hasMixedTiming === true) browser.timing = drawTiming(dice);
    browsers.push(browser);
    this.report.tell(`${name} has a latency of ${browser.computer.latencyMs} ms${hasWebRtc ? '' : ', and no WebRTC'}`);
    if (plan.isFirstClockWrong && number === 0) this.setWrongClock(browser);
    return browser;
  }

  signIn(browser: Browser, user: string): void {
    this.report.tell(`${user} signs in on ${browser.name}`);
    browser.users.push(user);
    if (browser.tabsOpened === 0) return;
    for (const site of this.sites) {
      site.ledger.excuseOutboxes();
      // With `--no-keep-vote`, the member of the previous user or guest may have the server's vote, and never returns.
      const mayHaveVote = !this.plan.server.keepsVote;
      site.mayNeedOperator ||= site.accounts !== null && mayHaveVote && !site.isIndependent;
    }
  }

  /** @param browser null for the server */
  setWrongClock(browser: Browser | null): void {
    const errorMs = drawClockError(this.dice);
    this.report.tell(`the clock of ${browser?.name ?? 'the server'} is off by ${errorMs / hourMs} hours`);
    (browser ?? this.server).computer.clockErrorMs = errorMs;
    for (const site of this.sites) site.distrustClocks();
  }

  /** Whether there is no fault, the server leads the group, and all tabs have it open with no command pending. */
  isQuiet(site: Site): boolean {
    const { server, scheduler } = this;
    const pages = this.pagesOf(site).filter(({ isRefused }) => !isRefused);
    const isIdle = (page: Page): boolean => page.undisturbedSince <= scheduler.now && page.group?.pending.length === 0;
    return (
      !server.isBusy &&
      server.healthySince <= scheduler.now &&
      pages.some(({ isHosted }) => isHosted) &&
      pages.every(isIdle)
    );
  }

  pagesOf(site: Site): readonly Page[] {
    return [...this.pages].filter((page) => page.site === site);
  }

  open(site: Site, browser: Browser, link: Link | null, build?: Build): Page {
    if (site.accounts !== null && link?.text === null && browser.user === null) {
      this.signIn(browser, this.dice.pick(site.accounts.users) ?? site.accounts.register('editor'));
    }
    const page = new Page(this, site, browser, link, build);
    this.pages.add(page);
    return page;
  }

  close(page: Page, manner: 'leaves' | 'crashes' = this.dice.chance(0.7) ? 'leaves' : 'crashes'): void {
    if (this.pages.delete(page)) page.close(manner);
  }

  reload(page: Page): void {
    if (!this.pages.has(page)) return;
    this.close(page, 'leaves');
    this.reopen(page.site, page.browser);
  }

  /** The documented procedure for a browser that a recovery has left out: `forgetGroup`, then an invite. */
  forgetAndRejoin(page: Page): void {
    const { site, browser } = page;
    const id = site.id;
    const visitor = site.visitors.get(browser);
    if (!this.pages.has(page) || id === null || visitor === undefined) return;
    const tab = browser.newTab();
    const forget = async (): Promise<void> => {
      for (const each of this.pagesOf(site)) if (each.browser === browser) this.close(each, 'crashes');
      const host = await browser.openHost(tab);
      await host.forget(id);
      host.close();
      this.report.tell(`${browser.name} has forgotten ${site.name}`);
      site.ledger.excuseOutboxes();
      site.losses.forget(browser.name);
      visitor.admission = null;
      delete visitor.closedAfter;
      this.open(site, browser, visitor.link ?? site.rights.links.find(({ role }) => role === 'owner') ?? null);
    };
    tab.later(() => void forget());
  }

  /** Opens the address that the browser used last. A name is only used where it cannot found a second group. */
  reopen(site: Site, browser: Browser): Page {
    const { link = null, admission = null } = site.visitors.get(browser) ?? {};
    const mayFoundRoom = site.accounts === null && link?.text === null && site.kept === null && admission === null;
    return this.open(site, browser, mayFoundRoom ? null : link);
  }
}
