/**
 * Reconnects everybody, and checks that nobody reads "saved" while members stay apart. Each browser first finishes its
 * unsaved work and writes a new text, so that separate sides differ. A page *claims agreement* if its state is `saved`,
 * and it reports no separate version. After at most `patienceMs`:
 *
 * - All pages that claim agreement have the same state.
 * - No such page lacks a text that another open page has applied, if it lists that page's device, or if that page says
 *   that somebody is asked to join it.
 *
 * A page need not know of a device that its side has removed, nor of a page that reports the split itself and is no
 * voter, because only voters meet another side. `docs/guides/guarantees.md` has both as known exceptions.
 *
 * The users then take the ways out that their pages offer: they agree on a side that has an owner, the others give
 * theirs up, and that owner sends an invite to each page that asks for one. If an owner whom the others do not ignore
 * is among them, each page must end up saved with the same state, or learn that it is out.
 */
import { textsOf } from '../list.ts';
import type { Browser } from './browser.ts';
import { buttons } from './buttons.ts';
import type { FaultKind } from './faults.ts';
import type { People } from './people.ts';
import type { Tab } from './tab.ts';
import type { World } from './world.ts';

const patienceMs = 90_000;
const roundMs = 500;
const maxWaysOut = 16;

const itemsOf = ({ club }: Tab): string[] => (club === null ? [] : textsOf(club.group.state));
export const agree = (one: Tab, other: Tab): boolean => itemsOf(one).join() === itemsOf(other).join();
const saysSaved = (tab: Tab): boolean => tab.status.state === 'saved';
const lineOf = (tab: Tab): string => tab.status.notices[0]?.text ?? '';
const reportsSplit = (tab: Tab): boolean => /separate|other version/.test(lineOf(tab));
/** Whether a page's side accepts changes. */
const works = ({ club }: Tab): boolean =>
  club?.group.status().quorum.reached === true && club.group.status().phase === 'running';
const lists = ({ club }: Tab, { browser: { shown } }: Tab): boolean =>
  shown !== null && club?.group.users.list.some(({ devices }) => devices.includes(shown.device)) === true;
const isVoter = ({ club }: Tab): boolean =>
  club?.group.members.list.some(({ id, kind }) => id === club.group.memberId && kind === 'voter') === true;

export class Reunion {
  readonly #world: World;
  readonly #people: People;
  /** The pages whose refused recovery has told their user to close the other pages, if those offer none. */
  readonly #refused = new Set<Tab>();
  /** The browser of the owner whose side the users have agreed to keep. */
  #kept: Browser | undefined;

  constructor(world: World, people: People) {
    this.#world = world;
    this.#people = people;
  }

  get #members(): Tab[] {
    return this.#world.tabs.filter(({ isOut }) => !isOut);
  }

  get #agree(): boolean {
    return new Set(this.#members.map((tab) => itemsOf(tab).join())).size <= 1;
  }

  get #isSettled(): boolean {
    return this.#members.every(saysSaved) && this.#agree;
  }

  /** Gives each browser one page. */
  async gather(): Promise<void> {
    const world = this.#world;
    await world.untilOnline();
    for (const browser of world.browsers) {
      const [first, ...others] = world
        .tabsOf(browser)
        .toSorted((one, other) => Number(one.isOut) - Number(other.isOut));
      for (const tab of others) await tab.close();
      if (first === undefined) world.openTab(browser);
      else if (first.isOut) await first.reload();
    }
  }

  /** Lets the users reopen their pages and finish their work, until `isDone`. Resolves with false after the limit. */
  async attend(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const { scheduler } = this.#world;
    const people = this.#people;
    const end = scheduler.now + limitMs;
    while (scheduler.now < end) {
      await scheduler.sleep(roundMs);
      if (isDone()) return true;
      for (const tab of this.#members) {
        if (tab.failure !== null) tab.open();
        await people.press(tab, /^(Open again|Reload)/, 0);
        await tab.act(({ group, sync }) => group.optimistic.isOpen || sync.submit({ op: 'open' }, { quiet: true }));
        await people.send(tab);
        await people.review(tab);
      }
    }
    return false;
  }

  /** Resolves with whether the members were split. */
  async check(): Promise<boolean> {
    const { journal } = this.#world;
    journal.tell('everybody reconnects');
    await this.gather();
    await this.#checkAgreement();
    if (this.#isSettled) return false;
    const isSplit = !this.#agree;
    await this.#takeWaysOut();
    await this.#checkAgreement();
    return isSplit;
  }

  async #checkAgreement(): Promise<void> {
    const { journal } = this.#world;
    await this.attend(() => this.#isSettled, 10_000);
    for (const tab of this.#members) await this.#people.submit(tab);
    await this.attend(() => this.#isSettled, 10_000);
    await this.attend(() => this.#disagreement() === null, patienceMs);
    const found = this.#disagreement();
    if (found !== null)
      journal.fail(found.kind, found.tabs.map((tab) => `${tab.describe()} ${itemsOf(tab).join('')}`).join('\n'));
    if (this.#members.filter(saysSaved).length > 1) journal.count('check: agreement');
  }

  #hasRemoved(tab: Tab, other: Tab): boolean {
    const { shown } = other.browser;
    return shown !== null && !lists(tab, other) && this.#world.authors.removedDevices.has(shown.device);
  }

  /** Whether all pages of other sides have removed a page's device, and so do not report its side. */
  #isIgnored(tab: Tab): boolean {
    const others = this.#members.filter((other) => !agree(tab, other));
    return others.length > 0 && others.every((other) => this.#hasRemoved(other, tab) && !reportsSplit(other));
  }

  #disagreement(): { readonly kind: FaultKind; readonly tabs: readonly Tab[] } | null {
    const open = this.#members.filter(({ user }) => user !== undefined);
    const claiming = open.filter((tab) => tab.isJudged && saysSaved(tab) && !reportsSplit(tab));
    for (const tab of claiming) {
      const items = itemsOf(tab);
      const owed = open.filter((other) => !this.#hasRemoved(tab, other) && (isVoter(other) || !reportsSplit(other)));
      const different = owed.find(
        (other) =>
          claiming.includes(other) && !agree(tab, other) && (lists(tab, other) || !this.#hasRemoved(other, tab)),
      );
      if (different !== undefined) return { kind: 'saved but different', tabs: [tab, different] };
      const isAhead = (other: Tab): boolean => itemsOf(other).some((text) => !items.includes(text));
      const ahead = owed.find(
        (other) => isAhead(other) && (lists(tab, other) || lineOf(other).includes('asked to join')),
      );
      if (ahead !== undefined) return { kind: 'saved but apart', tabs: [tab, ahead] };
    }
    return null;
  }

  /** Each round takes the mildest step that some page offers. */
  async #takeWaysOut(): Promise<void> {
    const world = this.#world;
    const { journal } = world;
    if (!world.isDeployed) world.deploy();
    for (const tab of world.tabs) if (!tab.isJudged) await tab.reload();
    const tried = new Set<Browser>();
    for (let round = 0; round < maxWaysOut; round++) {
      if (await this.attend(() => this.#isSettled, round === 0 ? 3000 : 12_000)) return;
      const hasActed =
        (await this.#join()) ||
        (await this.#inviteStranded()) ||
        (await this.#giveUp()) ||
        (await this.#recover(tried)) ||
        (await this.#dismiss());
      if (!hasActed && round > 0 && !(await this.#cancel()) && !(await this.#recoverAlone())) break;
    }
    // A page without current data may not know that its owner was removed. She cannot help anybody.
    const isRemoved = ({ browser: { shown } }: Tab): boolean =>
      shown !== null && world.authors.removedDevices.has(shown.device);
    const owners = this.#members.filter(
      (tab) => tab.isOwner && (works(tab) || !isRemoved(tab)) && !this.#isIgnored(tab),
    );
    if (owners.length === 0) {
      journal.count('no working side with an owner');
      return;
    }
    if (await this.attend(() => this.#isSettled, 60_000)) return;
    journal.fail('no way out', this.#members.map((tab) => tab.describe()).join('\n'));
  }

  async #join(): Promise<boolean> {
    const asked = this.#members.filter((tab) => tab.button(buttons.join));
    for (const tab of asked) await this.#people.press(tab, buttons.join);
    if (asked.length > 0) this.#world.journal.count('joining the other side');
    return asked.length > 0;
  }

  /** The users keep their choice for as long as a page of another side can join it. */
  async #giveUp(): Promise<boolean> {
    const { dice, journal } = this.#world;
    const joining = (owner: Tab): Tab[] =>
      this.#members.filter((tab) => !agree(tab, owner) && tab.button(buttons.joinOther));
    const owners = this.#members.filter((tab) => tab.isOwner && works(tab) && joining(tab).length > 0);
    const owner = owners.find(({ browser }) => browser === this.#kept) ?? dice.pick(owners);
    if (owner === undefined) return false;
    this.#kept = owner.browser;
    for (const tab of joining(owner)) await this.#people.press(tab, buttons.joinOther);
    journal.count('giving up a side');
    return true;
  }

  /** Nobody is left on the other side who could admit those who still wait. */
  async #cancel(): Promise<boolean> {
    const waiting = this.#members.filter((tab) => tab.button(buttons.cancelJoin));
    for (const tab of waiting) await this.#people.press(tab, buttons.cancelJoin);
    return waiting.length > 0;
  }

  /** Each browser tries once. */
  async #recover(tried: Set<Browser>): Promise<boolean> {
    const tab = this.#world.dice.pick(
      this.#members.filter((each) => each.button(buttons.recover) && !tried.has(each.browser)),
    );
    if (tab === undefined) return false;
    tried.add(tab.browser);
    if ((await this.#pressRecover(tab))?.includes('close this page on the other devices')) this.#refused.add(tab);
    return true;
  }

  /** Resolves with the sentence of a refusal. */
  async #pressRecover(tab: Tab): Promise<string | undefined> {
    const button = tab.isAlive ? tab.button(buttons.recover) : undefined;
    return button && this.#world.within(5000, tab.press(button));
  }

  /** The last resort, which a refusal names. The others return afterwards. */
  async #recoverAlone(): Promise<boolean> {
    const world = this.#world;
    const tab = this.#members.find((each) => this.#refused.has(each) && each.button(buttons.recover));
    if (tab === undefined) return false;
    this.#refused.clear();
    const others = this.#members.filter((other) => other !== tab);
    for (const other of others) await other.close();
    await world.scheduler.sleep(5000);
    await this.#pressRecover(tab);
    world.journal.count('recovery after closing the other pages');
    for (const { browser, window } of others) world.openTab(browser, { session: window.session });
    return true;
  }

  /**
   * A report of another side can outlast it, and a restriction can wait for a device that is gone. Nobody dismisses
   * either while the members differ, nor the restriction while another writer could learn of it.
   */
  async #dismiss(): Promise<boolean> {
    const isAlone = this.#members.filter(({ club }) => club?.group.me?.role !== 'reader').length === 1;
    const isOutdated = (tab: Tab): boolean => {
      const notice = tab.button(/^Dismiss/)?.notice;
      return notice?.kind === 'status' || (isAlone && notice?.id === 'not-in-force');
    };
    const reporting = this.#agree ? this.#members.filter(isOutdated) : [];
    for (const tab of reporting) await this.#people.press(tab, /^Dismiss/);
    return reporting.length > 0;
  }

  /** An owner creates an invite, and sends it to each page that asks for one. */
  async #inviteStranded(): Promise<boolean> {
    const asking = this.#members.filter((tab) => lineOf(tab).includes('invite link'));
    const owners = this.#members.filter((tab) => tab.isOwner && works(tab) && !asking.includes(tab));
    const owner = this.#world.dice.pick(owners.filter((each) => asking.some((tab) => !agree(tab, each))));
    if (owner === undefined) return false;
    const stranded = asking.filter((tab) => !agree(tab, owner));
    const link = await owner.act(({ group }) => group.invites.create({ timeoutMs: 2000 }).catch(() => undefined));
    if (link === undefined) return false;
    this.#world.journal.count('invite for the other side');
    for (const tab of stranded) {
      await tab.close();
      this.#world.openTab(tab.browser, { link });
    }
    return true;
  }
}
