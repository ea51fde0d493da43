/**
 * Tries personal links in fresh browsers.
 *
 * A page that has reached its group calls a link ready. Its browser then goes away, and all others come online. The
 * link must admit its user, or at least greet her while the group lacks a quorum. Once her browser is back, it must
 * admit her, at the latest when only the pages of her side of a split are open. Only these things excuse a failure:
 *
 * - Her page stops calling the link ready once it has met the others, and the link has greeted her, or has ended.
 * - The group is split, and the first attempt has met another side.
 * - The link has needed her own browser because another one's data is gone, which her page could not know.
 */
import type { Browser } from './browser.ts';
import type { People } from './people.ts';
import { agree, type Reunion } from './reunion.ts';
import { isListed, type SavedLink } from './saved-links.ts';
import type { Tab } from './tab.ts';
import type { World } from './world.ts';

interface Attempt {
  /** `not ready`: her page lists the link, but has stopped calling it ready, for example for lack of a quorum. */
  readonly outcome: 'admitted' | 'refused' | 'ended' | 'not ready';
  readonly page?: Tab;
  readonly wasSplit?: boolean;
}

const patienceMs = 60_000;

export const callsLinkReady = (tab: Tab): boolean =>
  tab.isJudged && tab.user !== undefined && tab.panel.some(({ text }) => text.includes('personal link is ready'));

export class LinkChecks {
  readonly #world: World;
  readonly #people: People;
  readonly #reunion: Reunion;

  constructor(world: World, people: People, reunion: Reunion) {
    this.#world = world;
    this.#people = people;
    this.#reunion = reunion;
  }

  /** Returns the link that the page's user takes to be ready, if the page is up to date and says so. */
  async #readyLink(tab: Tab): Promise<SavedLink | undefined> {
    const { links } = this.#world;
    const isCurrent = await tab.act(({ group }) =>
      group.barrier({ timeoutMs: 3000 }).then(
        () => true,
        () => false,
      ),
    );
    if (isCurrent !== true || !callsLinkReady(tab)) return undefined;
    // A browser also takes a link for hers once it has opened it.
    const held = [...links.of(tab.user), ...links.confirmedIn(tab)];
    return held.findLast((link) => isListed(tab, link)) ?? held.at(-1);
  }

  /** Resolves with the fresh browser's page, if the link has admitted it. */
  async tryReadyLink(tab: Tab): Promise<Tab | undefined> {
    const world = this.#world;
    const { journal, dice } = world;
    const { browser } = tab;
    await world.untilOnline();
    const link = await this.#readyLink(tab);
    if (link === undefined) return undefined;
    journal.tell(`${tab.name} calls ${link.name} ready`);
    journal.count('check: a ready link');
    const countsLostCopy = this.#countsLostCopy(tab);
    if (dice.chance(0.5)) await world.closeTabs(browser);
    else for (const each of world.tabsOf(browser)) each.crash();
    for (const other of world.browsers) if (other !== browser && world.tabsOf(other).length === 0) world.openTab(other);

    const visit = world.openTab(world.newBrowser('today'), { link: link.fragment, isPatient: true });
    await this.#reunion.attend(() => !visit.isOpening || visit.questions.length > 0, patienceMs);
    const wasGreeted = visit.questions.length > 0;
    if (wasGreeted && (await this.#admits(visit, link, 3000))) return visit;

    await this.#reunion.gather();
    const isAdmitted = await this.#admits(visit, link, 20_000);
    const attempt: Attempt = isAdmitted ? { outcome: 'admitted' } : await this.#tryAgain(visit, link, browser);
    const { outcome, page = visit, wasSplit = false } = attempt;
    if (outcome !== 'admitted') this.#people.lose(visit.browser);
    if (outcome === 'ended' || wasGreeted) journal.count(`ready link: ${outcome}`);
    else if (wasSplit) journal.count('excused: another side has refused the link');
    else if (countsLostCopy) journal.count('excused: a copy of the link is gone');
    else if (outcome !== 'refused')
      journal.fail('ready link needs its own browser', `${tab.name} has called ${link.name} ready`);
    return outcome === 'admitted' ? page : undefined;
  }

  /** Opens the link again after a reunion, if the browser that has called it ready still does. */
  async #tryAgain({ browser: fresh }: Tab, link: SavedLink, browser: Browser): Promise<Attempt> {
    const world = this.#world;
    await world.closeTabs(fresh);
    const wasSplit = await this.#reunion.check();
    const [own] = world.tabsOf(browser);
    if (own?.user !== link.user) return { outcome: 'ended' };
    if ((await this.#readyLink(own)) !== link)
      return { outcome: isListed(own, link) ? 'not ready' : 'ended', wasSplit };
    for (const other of world.tabs) if (!agree(own, other)) await other.close();
    const page = world.openTab(fresh, { link: link.fragment, isPatient: true });
    if (await this.#admits(page, link, patienceMs)) return { outcome: 'admitted', page, wasSplit };
    world.journal.fail('ready link admits nobody', `${own.name} calls ${link.name} ready, but ${page.describe()}`);
    return { outcome: 'refused', wasSplit };
  }

  /** Whether the page lists a device with write access whose data is gone, and has not been told. */
  #countsLostCopy({ club, browser }: Tab): boolean {
    const writers = club?.group.users.list.flatMap(({ role, devices }) => (role === 'reader' ? [] : devices)) ?? [];
    return this.#people.departures.some(
      ({ device, witnesses }) => writers.includes(device) && !witnesses.includes(browser),
    );
  }

  async #admits(visit: Tab, link: SavedLink, limitMs: number): Promise<boolean> {
    const { journal, authors } = this.#world;
    await this.#reunion.attend(() => visit.user !== undefined || visit.isOut, limitMs);
    const { user } = visit;
    if (user !== undefined && user !== link.user)
      journal.fail('link admits another user', `${visit.name} is ${authors.nameOf(user)}`);
    return user !== undefined;
  }

  /**
   * Call after a reunion. If a user has confirmed her newest link in a browser that she still uses, and that link is
   * refused, then a sync status must have told her.
   */
  async checkEndedLinks(): Promise<void> {
    const world = this.#world;
    const { links, journal } = world;
    for (const tab of world.tabs) {
      const link = links.of(tab.user).at(-1);
      const confirmed = links.confirmedIn(tab);
      if (link === undefined || !tab.isJudged || tab.status.state !== 'saved' || !confirmed.includes(link)) continue;
      if (confirmed.some((each) => isListed(tab, each))) continue;
      journal.count('check: an ended link');
      if (link.isKnownEnded) continue;
      const visit = world.openTab(world.newBrowser('today'), { link: link.fragment, isPatient: true });
      if (!(await this.#admits(visit, link, patienceMs)))
        journal.fail('ended link not reported', `${link.name} in ${tab.describe()}`);
      this.#people.lose(visit.browser);
    }
  }
}
