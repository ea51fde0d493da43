/** Everything that takes part in one run. */
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { Build } from './application.ts';
import { Browser } from './browser.ts';
import { focuses, type FocusName, focusOf, withFocus } from './focus.ts';
import type { Link } from './model/rights.ts';
import { Page, type PageContext } from './page.ts';
import {
  drawClockError,
  drawPlan,
  firstAccountSeed,
  firstBackendSeed,
  firstClusterSeed,
  firstHibernationSeed,
  hourMs,
  type Plan,
  withAccounts,
  withBackend,
  withCluster,
  withHibernation,
  withPossibleCreators,
} from './plan.ts';
import { Report } from './report.ts';
import { SimServer } from './server.ts';
import { Site } from './site.ts';
import { Dice } from '../world/dice.ts';
import { Network } from '../world/pipes.ts';
import { Scheduler } from '../world/scheduler.ts';
import { SimWebRtc } from '../world/webrtc.ts';

const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal', 'Ida', 'Jo', 'Kim', 'Lu'];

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
  readonly #webRtc: SimWebRtc;

  constructor(seed: number) {
    this.dice = new Dice(seed, 1);
    this.focus = focusOf(seed);
    const drawn = drawPlan(this.dice);
    const plan = seed < firstBackendSeed ? drawn : withBackend(drawn, new Dice(seed, 3));
    const focused = this.focus === null ? plan : withFocus(plan, focuses[this.focus]);
    if (seed >= firstHibernationSeed) {
      const hosted = withHibernation(focused, new Dice(seed, 4));
      this.plan = withPossibleCreators(seed % 4 === 0 ? withAccounts(hosted) : hosted);
    } else if (seed >= firstClusterSeed) this.plan = withPossibleCreators(withCluster(focused, new Dice(seed, 4)));
    else this.plan = withPossibleCreators(seed < firstAccountSeed ? focused : withAccounts(focused));
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.#webRtc = new SimWebRtc(network);
    this.server = new SimServer(network, this.plan.server, this.report);
    this.sites = this.plan.groups.map((plan) => new Site(plan, this.report));
  }

  async newBrowser(needsWebRtc = false): Promise<Browser> {
    const { dice, browsers, plan } = this;
    const name = names[browsers.length] ?? `Visitor${browsers.length}`;
    const hasWebRtc = dice.chance(plan.webRtcShare) || needsWebRtc;
    const browser = new Browser(name, await makeIdentity(), this.server, this.#webRtc, hasWebRtc);
    browser.computer.latencyMs = dice.duration(2, 60);
    browsers.push(browser);
    this.report.tell(`${name} has a latency of ${browser.computer.latencyMs} ms${hasWebRtc ? '' : ', and no WebRTC'}`);
    if (plan.isFirstClockWrong && browsers.length === 1) this.setWrongClock(browser);
    return browser;
  }

  signIn(browser: Browser, user: string): void {
    this.report.tell(`${user} signs in on ${browser.name}`);
    browser.users.push(user);
    if (browser.tabsOpened > 0) for (const site of this.sites) site.ledger.excuseOutboxes();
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
      pages.some(({ isKept }) => isKept) &&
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
