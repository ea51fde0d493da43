/** The site, the browsers and their tabs in one run of the club's test. */
import type { GroupId } from '../../../../src/ids.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { noSizeLimit } from '../../../server-simulation/plan.ts';
import { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import { Report } from '../../../server-simulation/report.ts';
import { SimServer } from '../../../server-simulation/server.ts';
import { Network } from '../../../server-simulation/world/pipes.ts';
import { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import { Journal } from '../journal.ts';
import { Authors } from './authors.ts';
import { Browser, type Build } from './browser.ts';
import type { FaultKind } from './faults.ts';
import { SavedLinks } from './saved-links.ts';
import { type Pages, type Settings, Tab, type Visit } from './tab.ts';

export function hostingServer(network: Network): SimServer {
  const backups = { backupEveryMs: 60_000, backupsKept: 2 };
  const plan = { ...backups, closeAfterMs: 10_000, forgetAfterMs: null, keepsVote: true, maxGroupBytes: noSizeLimit };
  return new SimServer(network, plan, new Report(() => network.scheduler.now));
}

export class World {
  readonly scheduler: Scheduler;
  readonly pages: Pages;
  readonly dice: Dice;
  readonly settings: Settings;
  readonly server: SimServer | PlainSignaling;
  readonly webRtc: SimWebRtc;
  readonly journal: Journal<FaultKind>;
  readonly authors: Authors;
  readonly links: SavedLinks;
  /** Null until the first page has created the group. */
  id: GroupId | null = null;
  readonly #browsers: Browser[] = [];
  readonly #tabs: Tab[] = [];
  #isDeployed: boolean;

  constructor(scheduler: Scheduler, seed: number, pages: Pages) {
    const dice = new Dice(seed, 2);
    const network = new Network(scheduler, new Dice(seed, 1));
    this.scheduler = scheduler;
    this.pages = pages;
    this.dice = dice;
    this.settings = {
      hasServer: seed % 4 === 0,
      isMixed: seed % 5 === 0,
      offerLinks: dice.chance(0.5),
      opening: {
        // Pages of an earlier release keep no change without the option.
        outbox: seed % 5 === 0 || undefined,
        earlyCommit: dice.chance(0.8) ? undefined : false,
        snapshots: {
          newcomersSkipLog: dice.chance(0.6),
          ...(dice.chance(0.2) && { threshold: 12, trailingEntries: 2 }),
        },
      },
    };
    this.server = this.settings.hasServer ? hostingServer(network) : new PlainSignaling(network);
    this.webRtc = new SimWebRtc(network);
    this.journal = new Journal(scheduler);
    this.authors = new Authors(this.journal);
    this.links = new SavedLinks(this.journal);
    this.#isDeployed = !this.settings.isMixed;
  }

  /** Those that are not lost. */
  get browsers(): Browser[] {
    return this.#browsers.filter(({ presence }) => presence !== 'lost');
  }

  get tabs(): Tab[] {
    return this.#tabs.filter(({ isAlive }) => isAlive);
  }

  get isDeployed(): boolean {
    return this.#isDeployed;
  }

  /** Open pages keep their code. */
  deploy(): void {
    this.journal.tell("the site deploys today's code");
    this.#isDeployed = true;
    for (const browser of this.#browsers) browser.build = 'today';
  }

  newBrowser(build: Build = this.#isDeployed || this.dice.chance(0.5) ? 'today' : 'released'): Browser {
    const browser = new Browser(String.fromCodePoint(65 + this.#browsers.length), build);
    browser.computer.latencyMs = this.dice.between(2, 40);
    this.#browsers.push(browser);
    return browser;
  }

  tabsOf(browser: Browser): Tab[] {
    return this.tabs.filter((tab) => tab.browser === browser);
  }

  openTab(browser: Browser, visit: Visit = {}): Tab {
    const tab = new Tab(this, `${browser.name}${this.#tabs.length + 1}`, browser, visit);
    this.#tabs.push(tab);
    browser.presence = 'used';
    tab.open(visit.link);
    return tab;
  }

  async closeTabs(browser: Browser): Promise<void> {
    for (const tab of this.tabsOf(browser)) await tab.close();
  }

  goOffline({ name, computer }: Browser, milliseconds: number): void {
    computer.offlineUntil = Math.max(computer.offlineUntil, this.scheduler.now + milliseconds);
    this.journal.tell(`${name} is offline until ${(computer.offlineUntil / 1000).toFixed(3)}`);
  }

  /** Waits for the end of all offline periods. */
  async untilOnline(): Promise<void> {
    const end = Math.max(...this.browsers.map(({ computer }) => computer.offlineUntil));
    await this.scheduler.sleep(Math.max(0, end - this.scheduler.now));
  }

  /** Returns undefined if `promise` takes longer, as when its tab has ended. */
  within<Result>(milliseconds: number, promise: Promise<Result>): Promise<Result | undefined> {
    return Promise.race([promise, this.scheduler.sleep(milliseconds).then(() => undefined)]);
  }
}
