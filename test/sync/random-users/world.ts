/** The site, the browsers and their tabs in one run of the random test. */
import { Dice } from '../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { BrowserProfile, type StoredItems } from './browser-profile.ts';
import { Ledger } from './ledger.ts';
import type { PageBundle } from './page-bundle.ts';
import { Site } from './site.ts';
import { type PageScript, type Settings, Tab } from './tab.ts';

export class World {
  readonly scheduler: Scheduler;
  readonly page: PageBundle<PageScript>;
  readonly dice: Dice;
  readonly site: Site;
  readonly ledger: Ledger;
  readonly settings: Settings;
  readonly profiles: readonly [BrowserProfile, ...BrowserProfile[]];
  /** The users who are not erased. */
  readonly users: [string, ...string[]] = ['user-1-', 'user-2-', 'user-3-'];
  /** All that were ever opened. */
  readonly tabs: Tab[] = [];

  constructor(scheduler: Scheduler, seed: number, page: PageBundle<PageScript>) {
    const dice = new Dice(seed, 2);
    this.scheduler = scheduler;
    this.page = page;
    this.dice = dice;
    this.site = new Site(scheduler, new Dice(seed, 1));
    this.ledger = new Ledger(scheduler);
    this.settings = {
      hasRetry: dice.chance(0.5),
      comparesStates: dice.chance(0.4),
      opening: {
        outbox: seed % 4 === 3 || undefined,
        earlyCommit: dice.chance(0.8) ? undefined : false,
        ...(dice.chance(0.3) && { snapshots: { threshold: 12, trailingEntries: 2 } }),
      },
    };
    this.profiles = [new BrowserProfile('A', 'user-1-'), new BrowserProfile('B', 'user-2-')];
    for (const { computer } of this.profiles) computer.latencyMs = dice.between(2, 40);
  }

  tabsOf(profile: BrowserProfile): Tab[] {
    return this.tabs.filter((tab) => tab.profile === profile && tab.isAlive);
  }

  /** Returns a page that has not opened the list. */
  newTab(profile: BrowserProfile, hasHistory = false, session: StoredItems = {}): Tab {
    const tab = new Tab(this, `${profile.name}${this.tabs.length + 1}`, profile, hasHistory, session);
    this.tabs.push(tab);
    return tab;
  }

  /** The first browser is the only one whose pages may have `history`, so that the other has no earlier states. */
  openTab(profile: BrowserProfile, hasHistory?: boolean, session?: StoredItems): Tab {
    const tab = this.newTab(profile, hasHistory ?? (profile === this.profiles[0] && this.dice.chance(0.6)), session);
    this.ledger.tell(`${tab.name} opens${tab.hasHistory ? ' with a history' : ''}`);
    tab.open();
    return tab;
  }

  async closeTabs(profile: BrowserProfile): Promise<void> {
    this.ledger.tell(`${profile.name} closes its tabs`);
    for (const tab of this.tabsOf(profile)) await tab.close();
  }

  /** Waits for the end of an offline period. */
  async untilOnline({ computer }: BrowserProfile): Promise<void> {
    await this.scheduler.sleep(Math.max(0, computer.offlineUntil - this.scheduler.now));
  }
}
