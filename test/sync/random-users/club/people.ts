/** What the club's users do in a page. They call only the public API, and press the buttons of notices. */
import type { RaftError } from '../../../../src/errors.ts';
import type { HostId } from '../../../../src/ids.ts';
import type { SyncNotice } from '../../../../src/sync/types.ts';
import { textsOf } from '../list.ts';
import type { Browser } from './browser.ts';
import { buttons } from './buttons.ts';
import type { SavedLink } from './saved-links.ts';
import type { Tab } from './tab.ts';
import type { World } from './world.ts';

const failedMemberChange = /^(Leaving|Removing|Changing) .* was not saved\./;

/** The words with which a notice says that a change is, or may be, another user's. */
const saysOthers = /become yours|before the personal link was opened|is by another member/;

interface SignOutChoice {
  readonly forgetUser: boolean;
  readonly keepUser?: boolean;
  readonly discard: boolean;
}

export class People {
  /** The devices whose data is gone, with the browsers that were connected when they signed out. */
  readonly departures: { readonly device: HostId; readonly witnesses: readonly Browser[] }[] = [];
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Presses a button if the page has it, waits briefly for its result, and resolves with whether it had. */
  async press(tab: Tab, label: RegExp, waitMs = 300): Promise<boolean> {
    const button = tab.isAlive ? tab.button(label) : undefined;
    if (button !== undefined) await this.#world.within(waitMs, tab.press(button));
    return button !== undefined;
  }

  async submit(tab: Tab): Promise<void> {
    const { authors, journal } = this.#world;
    await tab.act(({ sync }, user) => {
      const text = authors.write(tab, user);
      const { error } = sync.submit({ op: 'add', text }, { quiet: true });
      journal.tell(`${tab.name} submits ${text}: ${error?.code ?? 'accepted'}`);
    });
  }

  /** Types into the form, unless it has a draft. */
  async type(tab: Tab): Promise<void> {
    const { authors, journal } = this.#world;
    await tab.act(({ form }, user) => {
      if (tab.typed !== '') return;
      form.set({ text: authors.write(tab, user) });
      journal.tell(`${tab.name} types ${tab.typed}`);
      journal.count('form draft');
    });
  }

  /** Sends the form's draft, and discards it if it is refused. */
  async send(tab: Tab): Promise<void> {
    const { journal } = this.#world;
    await tab.act(({ form }) => {
      const text = tab.typed;
      if (text === '') return;
      const { error } = form.submit({ op: 'add', text }, { quiet: true });
      journal.tell(`${tab.name} sends the form with ${text}: ${error?.code ?? 'accepted'}`);
      if (error === undefined) journal.count('sent form');
      else form.discard();
    });
  }

  /** Makes a change that the page accepts, and that the group then refuses. */
  async getRefused(tab: Tab, other: Tab): Promise<void> {
    const set = (op: 'open' | 'close'): Promise<unknown> =>
      other.act(({ sync }) => void sync.submit({ op }, { quiet: true }));
    this.#world.goOffline(tab.browser, 300);
    await set('close');
    await this.submit(tab);
    await this.#world.scheduler.sleep(700);
    await set('open');
  }

  /** Answers one notice about unsaved work, and resolves with whether there was one. */
  async review(tab: Tab): Promise<boolean> {
    const { dice, journal, authors } = this.#world;
    const { user } = tab;
    if (await this.#dismissFailedMemberChange(tab)) return true;
    const isAboutWork = ({ kind }: SyncNotice): boolean => ['refused', 'lost', 'draft'].includes(kind);
    const notice = dice.pick(tab.status.notices.filter((each) => isAboutWork(each) && each.actions.length > 0));
    if (notice === undefined || user === undefined || tab.club === null) return false;
    const known = textsOf(tab.club.group.optimistic);
    const ticked = notice.choices?.filter(({ label }) => label.startsWith('<') && !known.includes(label));
    const discard = notice.actions.find(({ label }) => label.startsWith('Discard'));
    const discards = ticked?.length === 0 || tab.club.group.me?.role === 'reader' || dice.chance(0.15);
    const action = (discards ? undefined : dice.pick(notice.actions.filter((each) => each !== discard))) ?? discard;
    if (action === undefined) return false;
    if (action !== discard && saysOthers.test(notice.text)) {
      for (const text of ticked?.map(({ label }) => label) ?? [notice.quote]) authors.adopt(text, user);
    }
    journal.count(`[${action.label}]`);
    await this.#world.within(
      300,
      tab.press(
        { notice, action },
        ticked?.map(({ id }) => id),
      ),
    );
    return true;
  }

  /** Such a notice counts as unsaved work. She does not try again, because the checks expect no late removal. */
  async #dismissFailedMemberChange(tab: Tab): Promise<boolean> {
    const notice = tab.status.notices.find(({ kind, text }) => kind === 'error' && failedMemberChange.test(text));
    const action = notice?.actions.find(({ label }) => label === 'Dismiss');
    if (notice === undefined || action === undefined) return false;
    await this.#world.within(300, tab.press({ notice, action }));
    return true;
  }

  /** Answers truthfully whether she has saved the link that the page shows, or still has one. */
  async answerAboutLink(tab: Tab): Promise<void> {
    const { links, journal } = this.#world;
    const fresh = tab.button(buttons.saveLink);
    const button = fresh ?? tab.button(/^I still have it/);
    // During a switch, only the panel shows it.
    if (fresh) links.copyFrom(tab, fresh.notice);
    const shown = links.find(fresh?.notice.quote);
    const meant = shown ? [shown] : links.of(tab.user).filter(({ isDoubted }) => !isDoubted);
    if (button === undefined || meant.length === 0) return;
    links.confirm(tab.browser, meant);
    journal.count(fresh ? 'saved link' : 'confirmed link');
    await tab.press(button);
  }

  async makeLink(tab: Tab): Promise<void> {
    if (await this.press(tab, buttons.makeLink, 4000)) await this.answerAboutLink(tab);
  }

  /** Replaces her link, while the page crashes or loses its connection at one of the group's next changes. */
  async failToReplaceLink(tab: Tab): Promise<void> {
    const world = this.#world;
    const { dice, journal } = world;
    const button = tab.button(buttons.makeLink);
    if (button === undefined || tab.club === null) return;
    const { group, links } = tab.club;
    const before = links.list;
    const crashes = dice.chance(0.4);
    const delayMs = dice.pick([0, 0, dice.between(1, 100)]);
    const interrupt = (): void => (crashes ? tab.crash() : world.goOffline(tab.browser, dice.between(11_000, 20_000)));
    const stop = group.on('status', () => {
      if (links.list === before) return;
      stop();
      if (delayMs === 0 && !crashes) interrupt();
      else tab.window.process.after(delayMs, interrupt);
    });
    const failure = await world.within(15_000, dice.chance(0.4) ? this.#createLink(tab) : tab.press(button));
    stop();
    if (failure !== undefined || !tab.isAlive) journal.count('failed replacement');
    await this.answerAboutLink(tab);
  }

  /** Uses the application's own screen instead of the panel. Resolves with the sentence of a failure. */
  #createLink(tab: Tab): Promise<string | undefined> {
    const { journal, links } = this.#world;
    return tab.act(async (club, user) => {
      journal.tell(`${tab.name} creates a link`);
      try {
        const { link, device } = await club.links.create({ timeoutMs: 5000 });
        links.add(user, link, device);
        return undefined;
      } catch (error) {
        const { userMessage } = error as RaftError;
        journal.tell(`${tab.name} reads: ${userMessage}`);
        return userMessage;
      }
    });
  }

  /** Opens another user's link in a new tab, and accepts the switch. */
  async switchUser(browser: Browser, link: SavedLink): Promise<void> {
    const world = this.#world;
    const tab = world.openTab(browser, { link: link.fragment });
    await world.scheduler.until(() => tab.button(buttons.switchUser) !== undefined, 4000);
    if (!(await this.press(tab, buttons.switchUser, world.dice.pick([100, 5000, 5000])))) return;
    if (await world.scheduler.until(() => tab.user === link.user, 500)) world.journal.count('switch');
  }

  /** Resolves with whether the browser has signed out. */
  async signOut(tab: Tab, { forgetUser, discard, keepUser = false }: SignOutChoice): Promise<boolean> {
    const { id, journal, authors, links } = this.#world;
    const { browser } = tab;
    if (id === null || (forgetUser && !tab.isJudged)) return false;
    const witnesses = discard ? [] : this.#connectedTo(tab);
    const isToday = tab.build === 'today';
    const options = forgetUser ? { forgetUser, discard } : { id, discard, ...(isToday && { keepUser }) };
    journal.tell(`${tab.name} signs out with ${JSON.stringify({ forgetUser, keepUser, discard })}`);
    const error = await tab.run(({ signOut }) =>
      signOut(options).then(
        () => null,
        (thrown: unknown) => thrown as RaftError,
      ),
    );
    journal.tell(`${tab.name}: ${error?.code ?? 'signed out'}`);
    if (error?.code === 'INVALID_ARGUMENT') throw error;
    if (error?.outcome !== 'not-done') {
      links.confirm(browser, []);
      this.#depart(browser, error === null ? witnesses : []);
    }
    if (error === null && (forgetUser || (isToday && !keepUser))) authors.forgetsUser(browser);
    journal.count(error === null ? (forgetUser ? 'sign-out that forgets the user' : 'sign-out') : 'refused sign-out');
    return error === null;
  }

  #connectedTo(tab: Tab): Browser[] {
    const connected = tab.user === undefined ? [] : (tab.club?.group.status().link.connected ?? []);
    return this.#world.browsers.filter(
      ({ shown }) => shown && connected.some((member) => member.startsWith(shown.device)),
    );
  }

  lose(browser: Browser): void {
    const { journal } = this.#world;
    for (const tab of this.#world.tabsOf(browser)) tab.crash();
    journal.tell(`${browser.name} is lost`);
    browser.presence = 'lost';
    this.#depart(browser, []);
  }

  #depart({ shown }: Browser, witnesses: readonly Browser[]): void {
    if (shown !== null) this.departures.push({ device: shown.device, witnesses });
  }

  /** Asks an owner for an invite. */
  async invite(
    owner: Tab | undefined = this.#world.dice.pick(this.#world.tabs.filter(({ isOwner }) => isOwner)),
  ): Promise<string | undefined> {
    return owner?.act(
      ({ group: { invites } }) =>
        invites.linkFor('editor') ?? invites.create({ timeoutMs: 2000 }).catch(() => undefined),
    );
  }
}
