/** The random steps of one seed. */
import assert from 'node:assert/strict';
import type { PersonId } from '../../../../src/ids.ts';
import { SimServer } from '../../../server-simulation/server.ts';
import type { Browser } from './browser.ts';
import { buttons } from './buttons.ts';
import { callsLinkReady, LinkChecks } from './link-checks.ts';
import type { OpenClub } from './page-view.ts';
import { People } from './people.ts';
import { Reunion } from './reunion.ts';
import type { SavedLink } from './saved-links.ts';
import type { Tab } from './tab.ts';
import type { World } from './world.ts';

interface Step {
  /** Steps that can come to nothing count themselves. */
  readonly name?: string;
  readonly weight: number;
  readonly run: () => unknown;
}

const steps = 36;
const maxBrowsers = 5;
const maxTabs = 2;

const when = (condition: unknown, weight: number): number => (condition ? weight : 0);

export class Workload {
  readonly #world: World;
  readonly #people: People;
  readonly #reunion: Reunion;
  readonly #linkChecks: LinkChecks;

  constructor(world: World) {
    this.#world = world;
    this.#people = new People(world);
    this.#reunion = new Reunion(world, this.#people);
    this.#linkChecks = new LinkChecks(world, this.#people, this.#reunion);
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { dice, journal, scheduler } = world;
    journal.tell(JSON.stringify(world.settings));
    await this.#found();
    for (let i = 0; i < steps; i++) {
      const browser = dice.pick(world.browsers.filter(({ presence }) => presence === 'used'));
      const tab = browser && dice.pick(world.tabsOf(browser));
      const step = dice.weighted([
        ...this.#ofClub(),
        ...(browser ? this.#ofBrowser(browser) : []),
        ...(tab ? this.#ofTab(tab) : []),
      ]);
      if (step?.name !== undefined) journal.count(step.name);
      await step?.run();
      await scheduler.sleep(dice.chance(0.2) ? dice.between(500, 3000) : dice.between(0, 100));
    }
    await this.#reunion.check();
    await this.#linkChecks.checkEndedLinks();
    for (const tab of world.tabs) await this.#people.answerAboutLink(tab);
    const ready = dice.pick(world.tabs.filter(callsLinkReady));
    if (ready !== undefined) await this.#tryLink(ready);
  }

  /** Three or four users meet. Some become owners, and some save a link. */
  async #found(): Promise<void> {
    const world = this.#world;
    const { dice, scheduler, server } = world;
    if (server instanceof SimServer) await server.untilServing();
    const founder = world.openTab(world.newBrowser());
    assert(await scheduler.until(() => founder.isOwner, 10_000), 'the club was not created');
    await this.#people.submit(founder);
    for (let left = dice.between(2, 3); left > 0; left--) await this.#followInvite(world.newBrowser());
    await scheduler.sleep(2000);
    for (const tab of world.tabs) {
      const { user } = tab;
      if (user !== undefined && dice.chance(0.4))
        await this.#manage(founder, 'promotion', user, ({ group }) => group.users.setRole(user, 'owner'));
      if (dice.chance(0.5)) await this.#people.makeLink(tab);
    }
  }

  #ofClub(): Step[] {
    const world = this.#world;
    const { dice, server, browsers, links } = world;
    const hasRoom = browsers.length < maxBrowsers;
    const owners = world.tabs.filter(({ isOwner }) => isOwner);
    const owner = dice.pick(owners);
    const away = browsers.filter(({ presence }) => presence === 'away');
    const isHosted = server instanceof SimServer;
    const returning = dice.pick(away) ?? owner?.browser;
    return [
      {
        weight: when(hasRoom && owner, browsers.length < 3 ? 10 : 1),
        run: () => this.#followInvite(world.newBrowser()),
      },
      {
        weight: when(hasRoom && links.all.length > 0, 2),
        run: () => this.#followLink(world.newBrowser(), this.#someLink()),
      },
      { weight: when(owner, away.length === 0 ? 25 : 3), run: () => owner && this.#goAway(owner.browser) },
      { weight: when(!isHosted, away.length > 0 ? 5 : 1), run: () => returning && this.#recoverAlone(returning) },
      { weight: when(!isHosted && owner, 3), run: () => owner && this.#restrictEachOther(owner) },
      { weight: when(owner, 16), run: () => owner && this.#manageUsers(owner) },
      {
        name: "loss of a link's holders",
        weight: when(!isHosted && owner && away.length > 0, 3),
        run: () => owner && this.#loseHolders(owner),
      },
      { name: 'deployment', weight: when(!world.isDeployed, 2), run: () => world.deploy() },
      { name: 'restart of the server', weight: when(isHosted, 2), run: () => isHosted && this.#restart(server) },
    ];
  }

  #ofBrowser(browser: Browser): Step[] {
    const world = this.#world;
    const { dice } = world;
    const tabs = world.tabsOf(browser).length;
    return [
      { weight: when(tabs === 0, 100), run: () => world.openTab(browser) },
      { name: 'second tab', weight: when(tabs > 0 && tabs < maxTabs, 6), run: () => world.openTab(browser) },
      { name: 'offline period', weight: 3, run: () => world.goOffline(browser, dice.duration(500, 12_000)) },
      { name: 'absence', weight: 2, run: () => this.#goAway(browser) },
      {
        name: 'lost browser',
        weight: when(world.links.of(browser.shown?.id).length > 0, 2),
        run: () => this.#replace(browser),
      },
    ];
  }

  #ofTab(tab: Tab): Step[] {
    const world = this.#world;
    const { dice, links } = world;
    const people = this.#people;
    const ends = [
      { name: 'crash', weight: 3, run: () => tab.crash() },
      { name: 'closing a tab', weight: 3, run: () => tab.close() },
      { name: 'reload', weight: 3, run: () => tab.reload() },
    ];
    if (tab.isOut) return [...ends, { weight: 100, run: () => this.#comeBack(tab) }];
    if (tab.user === undefined) return [...ends, { weight: when(!tab.isOpening, 100), run: () => tab.open() }];
    const hasLink = links.of(tab.user).length > 0;
    const othersLink = this.#someLink(tab.user);
    return [
      ...ends,
      { name: 'submission', weight: 8, run: () => people.submit(tab) },
      { weight: tab.typed === '' ? 16 : 4, run: () => (tab.typed === '' ? people.type(tab) : people.send(tab)) },
      {
        weight: 5,
        run: () =>
          people.getRefused(tab, dice.pick(world.tabs.filter(({ browser }) => browser !== tab.browser)) ?? tab),
      },
      { weight: when(tab.button(/^Discard/), 15), run: () => people.review(tab) },
      { weight: when(tab.button(buttons.makeLink), hasLink ? 4 : 10), run: () => people.makeLink(tab) },
      { weight: when(hasLink, 6), run: () => people.failToReplaceLink(tab) },
      { weight: when(tab.button(/^I (still )?have/), 20), run: () => people.answerAboutLink(tab) },
      { weight: when(callsLinkReady(tab), 2), run: () => this.#tryLink(tab) },
      { weight: when(othersLink, 14), run: () => othersLink && people.switchUser(tab.browser, othersLink) },
      { weight: 6, run: () => this.#signOut(tab, dice.chance(0.6)) },
      {
        name: 'removal of her other browsers',
        weight: when(tab.button(buttons.removeBrowsers), 10),
        run: () => people.press(tab, buttons.removeBrowsers),
      },
      { weight: when(tab.button(buttons.recover), 15), run: () => this.#recover(tab) },
      { weight: when(tab.button(buttons.join), 15), run: () => people.press(tab, buttons.join) },
      { weight: when(tab.button(buttons.joinOther), 8), run: () => people.press(tab, buttons.joinOther) },
      { weight: when(tab.button(buttons.cancelJoin), 8), run: () => people.press(tab, buttons.cancelJoin) },
    ];
  }

  /** Returns a link that is usually its user's newest. */
  #someLink(except?: PersonId): SavedLink | undefined {
    const { dice, links } = this.#world;
    const link = dice.pick(links.all.filter(({ user }) => user !== except));
    return dice.chance(0.2) ? link : links.of(link?.user).at(-1);
  }

  async #follow(browser: Browser, link: string | undefined): Promise<Tab | undefined> {
    if (link === undefined) return undefined;
    const tab = this.#world.openTab(browser, { link });
    await this.#world.scheduler.until(() => !tab.isOpening, 8000);
    return tab;
  }

  async #followInvite(browser: Browser): Promise<void> {
    await this.#follow(browser, await this.#people.invite());
  }

  async #followLink(browser: Browser, link: SavedLink | undefined): Promise<void> {
    const tab = await this.#follow(browser, link?.fragment);
    if (tab?.user !== undefined && tab.questions.length > 0) this.#world.journal.count('admission by a personal link');
  }

  /** A browser that is no member gets its user's link, another user's, or an invite. */
  async #comeBack(tab: Tab): Promise<void> {
    const { dice, links } = this.#world;
    const { browser } = tab;
    const user = browser.shown?.id;
    const link = dice.pick([links.of(user).at(-1), this.#someLink(user), this.#someLink(user), undefined]);
    if (dice.chance(0.7)) await this.#world.closeTabs(browser);
    await (link === undefined ? this.#followInvite(browser) : this.#followLink(browser, link));
  }

  /** Its user loses the browser, and opens her link in another. */
  async #replace(browser: Browser): Promise<void> {
    const world = this.#world;
    this.#people.lose(browser);
    await this.#followLink(world.newBrowser(), world.links.of(browser.shown?.id).at(-1));
  }

  async #goAway(browser: Browser): Promise<void> {
    const world = this.#world;
    await world.closeTabs(browser);
    world.journal.tell(`${browser.name} stays away`);
    browser.presence = 'away';
    await world.scheduler.sleep(1500);
  }

  /** The others leave, some with unsent work. The browser then finds nobody online, and continues without them. */
  async #recoverAlone(browser: Browser): Promise<void> {
    const world = this.#world;
    const { dice, scheduler } = world;
    await world.closeTabs(browser);
    for (const tab of world.tabs) {
      if (dice.chance(0.5)) {
        world.goOffline(tab.browser, 1000);
        await this.#people.submit(tab);
        await this.#people.type(tab);
        await scheduler.sleep(100);
      }
      if (dice.chance(0.7)) await tab.close();
      else tab.crash();
      await scheduler.sleep(dice.pick([0, 1500]));
    }
    const alone = world.openTab(browser);
    if (await scheduler.until(() => alone.button(buttons.recover) !== undefined, 12_000)) await this.#recover(alone);
  }

  /** Two owners each work without the other, demote or remove her, and meet again. */
  async #restrictEachOther(owner: Tab): Promise<void> {
    const world = this.#world;
    const { dice, scheduler } = world;
    const other = dice.pick(world.tabs.filter(({ user }) => user !== undefined && user !== owner.user));
    const first = owner.user;
    const second = other?.user;
    if (other === undefined || first === undefined || second === undefined) return;
    await this.#manage(owner, 'promotion', second, ({ group }) => group.users.setRole(second, 'owner'));
    await scheduler.sleep(1500);
    for (const tab of world.tabs) tab.crash();
    const turns = [
      { browser: owner.browser, absent: second },
      { browser: other.browser, absent: first },
    ];
    let restrictions = 0;
    for (const { browser, absent } of turns) {
      await this.#recoverAlone(browser);
      const [tab] = world.tabsOf(browser);
      if (tab?.isOwner !== true) continue;
      const role = dice.pick(['editor', 'editor', 'reader', undefined]);
      const isDone = await this.#manage(tab, role ? 'demotion' : 'removal', absent, ({ group: { users } }) =>
        role ? users.setRole(absent, role) : users.remove(absent),
      );
      if (isDone) restrictions++;
      await this.#people.submit(tab);
      await scheduler.sleep(500);
    }
    if (restrictions === turns.length) world.journal.count('owners who restrict each other');
    world.openTab(owner.browser);
    await scheduler.sleep(2000);
  }

  async #recover(tab: Tab): Promise<void> {
    const world = this.#world;
    const button = tab.button(buttons.recover);
    if (
      button === undefined ||
      (await world.within(
        5000,
        tab.press(button).then((failure) => failure === undefined),
      )) !== true
    )
      return;
    world.journal.count('recovery');
    await world.scheduler.sleep(1000);
  }

  /** Changes a user, who is often one who is away, and so does not learn of it. */
  async #manageUsers(owner: Tab): Promise<void> {
    const world = this.#world;
    const { dice } = world;
    const others = owner.club?.group.users.list.filter(({ id, role }) => id !== owner.user && role !== 'server') ?? [];
    const away = others.filter(({ id }) =>
      world.browsers.some(({ presence, shown }) => presence === 'away' && shown?.id === id),
    );
    const other = (dice.chance(0.4) ? dice.pick(away) : undefined) ?? dice.pick(others);
    if (other === undefined) return;
    const { id, role, devices } = other;
    const device = dice.pick(devices);
    const setRole = (name: string, to: string) => () =>
      this.#manage(owner, name, id, ({ group }) => group.users.setRole(id, to));
    const step = dice.weighted([
      { weight: when(role !== 'owner', 3), run: setRole('promotion', role === 'reader' ? 'editor' : 'owner') },
      { weight: when(role === 'owner', 6), run: setRole('demotion', 'editor') },
      { weight: when(role !== 'reader', 1.5), run: setRole('demotion', 'reader') },
      { weight: 3, run: () => this.#manage(owner, 'removal', id, ({ group }) => group.users.remove(id)) },
      {
        weight: 1.5,
        run: () =>
          device && this.#manage(owner, 'removal of a device', id, ({ group }) => group.users.removeDevice(device)),
      },
    ]);
    await step?.run();
  }

  /** An owner saves a link while somebody is away. Those who know it then lose their rights, or sign out. */
  async #loseHolders(owner: Tab): Promise<void> {
    const world = this.#world;
    const { dice, scheduler } = world;
    await this.#people.makeLink(owner);
    await scheduler.sleep(1000);
    for (const tab of world.tabs) {
      const { user } = tab;
      if (user === undefined || user === owner.user) continue;
      await dice.pick([
        () => this.#manage(owner, 'removal', user, ({ group }) => group.users.remove(user)),
        () => this.#manage(owner, 'demotion', user, ({ group }) => group.users.setRole(user, 'reader')),
        () => this.#people.signOut(tab, { forgetUser: false, discard: false }),
      ])();
    }
    await scheduler.sleep(1000);
    await this.#tryLink(owner);
  }

  /** Resolves with whether the change was made. */
  async #manage(
    owner: Tab,
    name: string,
    user: PersonId,
    call: (club: OpenClub) => Promise<unknown>,
  ): Promise<boolean> {
    const world = this.#world;
    const { journal, authors } = world;
    const outcome = await world.within(
      3000,
      owner.act((club) => call(club).then(() => 'done', String)),
    );
    journal.tell(`${owner.name}: ${name} of ${authors.nameOf(user)}: ${outcome ?? 'no answer yet'}`);
    if (outcome === 'done') journal.count(name);
    return outcome === 'done';
  }

  /** After a sign-out, the next visitor often follows an invite, in a new page or in the same one. */
  async #signOut(tab: Tab, forgetUser: boolean): Promise<void> {
    const { dice } = this.#world;
    const people = this.#people;
    if (
      !(await people.signOut(tab, { forgetUser, discard: dice.chance(0.3), keepUser: dice.chance(0.3) })) ||
      dice.chance(0.3)
    )
      return;
    const invite = await people.invite();
    if (invite !== undefined && dice.chance(0.4)) tab.open(invite);
    else await this.#follow(tab.browser, invite);
  }

  /** The fresh browser stays as another device, or was only borrowed. */
  async #tryLink(tab: Tab): Promise<void> {
    const world = this.#world;
    const visit = await this.#linkChecks.tryReadyLink(tab);
    if (visit === undefined || world.browsers.length <= maxBrowsers) return;
    await this.#people.signOut(visit, { forgetUser: true, discard: false });
    await visit.close();
    visit.browser.presence = 'lost';
  }

  #restart(server: SimServer): Promise<void> {
    const { journal, scheduler, dice } = this.#world;
    journal.tell('the server restarts');
    return server.whileDown(() => scheduler.sleep(dice.between(100, 3000)));
  }
}
