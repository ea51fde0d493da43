/** What a user does in a page: writing, pressing the buttons of notices, and reviewing all her unsaved work. */
import type { NoticeAction, SyncNotice } from '../../../src/sync/types.ts';
import type { Auditor } from './auditor.ts';
import type { BrowserProfile } from './browser-profile.ts';
import type { Written } from './ledger.ts';
import { textsOf } from './list.ts';
import { markers, type Tab, wordsOf } from './tab.ts';
import type { World } from './world.ts';

const limitMs = 60_000;
/** How long a browser that has the latest state gets for the writes and deletions that follow. */
const settleMs = 800;
const maxReviewRounds = 40;

const primaryOf = ({ actions }: SyncNotice): NoticeAction | undefined => actions.find(({ tone }) => tone === 'primary');
const discardOf = ({ actions }: SyncNotice): NoticeAction | undefined =>
  actions.find(({ label }) => label.startsWith('Discard'));

export class UserActions {
  readonly #world: World;
  readonly #auditor: Auditor;

  constructor(world: World, auditor: Auditor) {
    this.#world = world;
    this.#auditor = auditor;
  }

  submit(tab: Tab): Promise<void> {
    const { ledger } = this.#world;
    return tab.run(() => {
      const written = ledger.add(tab, 'sending');
      written.follows =
        tab.list?.group.pending.flatMap(({ command }) => (command.op === 'add' ? command.text : [])) ?? [];
      const { error, proposed } = tab.list?.sync.submit({ op: 'add', text: written.text }, { quiet: true }) ?? {};
      ledger.tell(`${tab.name} submits ${written.text}: ${error?.code ?? 'accepted'}`);
      const acknowledge = (): void => void (written.isDurable ||= tab.isAlive);
      proposed?.then(acknowledge, () => undefined);
    });
  }

  /** Types into an empty field, or sends the draft that it has. */
  async type(tab: Tab): Promise<void> {
    const { ledger } = this.#world;
    if (await this.#sendDraft(tab)) return;
    await tab.run(() => {
      const written = ledger.add(tab, 'draft');
      tab.list?.sync.draft('text').type(written.text);
      written.isDurable = Object.values(tab.profile.localStorage).some((item) => item.includes(written.text));
      ledger.tell(`${tab.name} types ${written.text}`);
    });
  }

  /** Resolves with whether the field had a draft. */
  #sendDraft(tab: Tab): Promise<boolean> {
    const { ledger } = this.#world;
    return tab.run(() => {
      const draft = tab.list?.sync.draft('text');
      const written = ledger.find(draft?.getSnapshot());
      if (draft === undefined || written === undefined) return false;
      const { error } = draft.submit({ quiet: true });
      ledger.tell(`${tab.name} sends the draft ${written.text}: ${error?.code ?? 'accepted'}`);
      if (error === undefined) ledger.sendAgain(written, tab);
      return true;
    });
  }

  /**
   * Answers one notice, and resolves with whether there was one.
   * @param discards whether the user gives up her work instead of sending it again
   */
  answer(tab: Tab, discards: boolean): Promise<boolean> {
    return tab.run(() => {
      const answerable = tab.status.notices.filter(({ kind, actions }) => kind !== 'status' && actions.length > 0);
      const notice = this.#world.dice.pick(answerable);
      if (notice === undefined) return false;
      if (notice.kind === 'lost') this.#answerOffer(tab, notice, discards);
      else this.#answerKept(tab, notice, discards);
      return true;
    });
  }

  #answerKept(tab: Tab, notice: SyncNotice, discards: boolean): void {
    const { ledger } = this.#world;
    const written = ledger.find(notice.quote);
    const retry = discards ? undefined : primaryOf(notice);
    if (written !== undefined) {
      ledger.count(retry ? 'retry of a kept change' : 'discarding a kept change');
      written.mayRepeat ||= notice.text === markers.unsure;
      if (retry) ledger.sendAgain(written, tab);
      else written.released ??= 'its user has discarded it';
    }
    this.#press(tab, notice, retry ?? discardOf(notice) ?? notice.actions[0]);
  }

  /** Adds the user's own missing texts, and sometimes another user's. Discards an offer that has none of them. */
  #answerOffer(tab: Tab, notice: SyncNotice, discards: boolean): void {
    const { ledger, dice } = this.#world;
    const known = tab.list === null ? [] : textsOf(tab.list.group.optimistic);
    const missing = (notice.choices ?? []).flatMap(({ id, label }) => {
      const written = ledger.find(label);
      return written === undefined || known.includes(written.text) ? [] : { id, written };
    });
    const isWanted = ({ senders }: Written): boolean => senders.has(tab.user ?? '') || dice.chance(0.15);
    const ticked = discards ? [] : missing.filter(({ written }) => isWanted(written));
    for (const { written } of ticked) {
      ledger.count(written.user === tab.user ? 'adding an own lost command' : "adding another user's lost command");
      ledger.sendAgain(written, tab);
      written.senders.add(tab.user ?? '');
      written.mayRepeat = true;
    }
    if (ticked.length > 0) {
      const ids = ticked.map(({ id }) => id);
      this.#press(tab, notice, primaryOf(notice), ids);
      return;
    }
    ledger.count('discarding a copy');
    // She gives up what the notice lists, and no more, unless it admits that its list is incomplete.
    const isIncomplete = [markers.lostInPart, 'may have changes that are not listed'].some((words) =>
      notice.text.includes(words),
    );
    for (const written of isIncomplete ? ledger.all : missing.map((choice) => choice.written)) {
      const isGivenUp = written.tab.profile === tab.profile && written.place !== 'draft';
      if (isGivenUp) written.released ??= 'its user has discarded the copy';
    }
    this.#press(tab, notice, discardOf(notice));
  }

  #press(tab: Tab, notice: SyncNotice, action: NoticeAction | undefined, ticked?: readonly string[]): void {
    const { ledger } = this.#world;
    ledger.tell(`${tab.name} presses [${action?.label}] with ${ticked?.length ?? 0} ticks at: ${wordsOf(notice)}`);
    void action?.run(ticked).then((failure) => ledger.tell(`${tab.name}: ${failure ?? 'done'}`));
  }

  /** Returns a tab of the signed-in user once the browser has the group's latest state; null if she is erased. */
  async catchUp(profile: BrowserProfile): Promise<Tab | null> {
    const world = this.#world;
    const { ledger, scheduler } = world;
    if (ledger.erasedUsers.has(profile.user)) return null;
    await world.untilOnline(profile);
    const tab = world.dice.pick(world.tabsOf(profile)) ?? world.openTab(profile);
    ledger.tell(`${tab.name} catches up`);
    const hasRead = async (): Promise<boolean> => {
      if (tab.list?.group.status().stopped !== null) tab.open();
      if (tab.isOpening || !tab.isRunning || tab.user !== profile.user) return false;
      return tab.run(() => tab.list?.group.read(undefined, { timeoutMs: 2000 }).then(Boolean, () => false) ?? false);
    };
    const end = scheduler.now + limitMs;
    while (!(await hasRead())) {
      if (scheduler.now > end) throw new Error(`${tab.name} does not catch up`);
      await scheduler.sleep(200);
    }
    await scheduler.sleep(settleMs);
    await this.#auditor.noteCaughtUp(profile);
    this.notePlaces(profile);
    await this.#auditor.audit(profile);
    await this.#checkStatus(tab);
    return tab;
  }

  /** Notes which of a browser's commands have come to rest. */
  notePlaces(profile: BrowserProfile): void {
    const { ledger } = this.#world;
    const tabs = this.#world.tabsOf(profile).filter(({ isRunning }) => isRunning);
    const note = (words: string | undefined, place: 'kept' | 'applied'): void => {
      const written = ledger.find(words);
      if (written?.tab.profile === profile && !written.mayRepeat) Object.assign(written, { place, isDurable: true });
    };
    for (const { list, status } of tabs) {
      for (const text of list === null ? [] : textsOf(list.group.state)) note(text, 'applied');
      for (const { quote, actions } of status.notices) if (actions.length > 0) note(quote, 'kept');
    }
  }

  async #checkStatus(tab: Tab): Promise<void> {
    const { ledger } = this.#world;
    const { state, notices } = tab.status;
    const owed = await this.#auditor.toOffer(tab.profile);
    const lost = owed.find(({ place }) => place === 'applied');
    const unsaved = owed.find(({ place }) => place !== 'draft');
    const offers = notices.filter(({ kind }) => kind === 'lost').map(({ text }) => text);
    if (unsaved && state === 'saved') ledger.fail('falsely saved', `${tab.name} lacks ${unsaved.text}`);
    if (offers.includes(markers.lostUnreadable)) ledger.fail('copy unreadable', tab.name);
    if (lost && offers.length > 0 && offers.every((text) => text === markers.lostNothing)) {
      ledger.fail('copy called empty', `${tab.name} does not offer ${lost.text}`);
    }
  }

  /** Sends every draft, kept change and lost command that the page offers. The group must then have all her texts. */
  async review(profile: BrowserProfile): Promise<Tab | null> {
    const { ledger, site, scheduler } = this.#world;
    if (ledger.erasedUsers.has(profile.user)) return null;
    await site.propose({ op: 'open' });
    await site.inBackend((group) => group.users.setRole(profile.user, 'editor'));
    await this.#world.closeTabs(profile);
    const tab = await this.catchUp(profile);
    if (tab === null) return null;
    for (let round = 0, quiet = 0; quiet < 2; round++) {
      if (round === maxReviewRounds) throw new Error(`${tab.name} has unsaved work that its user cannot finish`);
      await tab.run(() => tab.window.emit('focus'));
      const hasActed = (await this.#sendDraft(tab)) || (await this.answer(tab, false));
      await scheduler.sleep(300);
      quiet = hasActed || tab.status.state !== 'saved' ? 0 : quiet + 1;
    }
    await this.#auditor.audit(profile);
    for (const written of await this.#auditor.toOffer(profile)) {
      ledger.fail('never offered', `${written.text} (${written.place}) of ${written.tab.name}`);
    }
    return tab;
  }
}
