/**
 * Checks that each text stays its maker's, who is the user that the page showed when the text was entered. Another user
 * may have it in her form, or be its author, only in these cases:
 *
 * - She has sent it from a notice which says that it is, or may be, somebody else's.
 * - She is the new user that an invite has made of the maker's browser, which is how a removed user returns.
 *
 * It also checks that a browser which has forgotten its user is a new user, until it opens a personal link.
 */
import type { HostId, PersonId } from '../../../../src/ids.ts';
import type { Journal } from '../journal.ts';
import type { Browser } from './browser.ts';
import type { FaultKind } from './faults.ts';
import type { OpenClub, PageView } from './page-view.ts';

interface Written {
  readonly browser: Browser;
  readonly maker: PersonId;
  readonly authors: Set<PersonId>;
}

export class Authors {
  /** The devices that some page has seen leave its list. A recovery can bring them back. */
  readonly removedDevices: Set<HostId> = new Set();
  readonly #listedDevices = new WeakMap<object, readonly HostId[]>();
  readonly #journal: Journal<FaultKind>;
  readonly #written = new Map<string, Written>();
  /** Short names for the story. Its keys are all users that any page has listed. */
  readonly #names = new Map<PersonId, string>();
  /** The users that existed when each browser forgot its user. */
  readonly #earlierUsers = new Map<Browser, ReadonlySet<PersonId>>();
  readonly #browsers = new Map<HostId, Browser>();
  /** The browsers whose last link was an invite. */
  readonly #invited = new Set<Browser>();
  readonly #firstDevices = new Map<PersonId, HostId | undefined>();

  constructor(journal: Journal<FaultKind>) {
    this.#journal = journal;
  }

  nameOf(user: PersonId): string {
    return this.#names.get(user) ?? user;
  }

  /** Returns a new text, which is unique, and no part of another. */
  write({ browser }: PageView, maker: PersonId): string {
    const text = `<text ${this.#written.size + 1}>`;
    this.#written.set(text, { browser, maker, authors: new Set([maker]) });
    return text;
  }

  /** Notes that a user sends a text although she has read that it may be somebody else's. */
  adopt(text: string | undefined, user: PersonId): void {
    this.#written.get(text ?? '')?.authors.add(user);
  }

  forgetsUser(browser: Browser): void {
    this.#earlierUsers.set(browser, new Set(this.#names.keys()));
    browser.shown = null;
  }

  opensPersonalLink(browser: Browser): void {
    this.#earlierUsers.delete(browser);
    this.#invited.delete(browser);
  }

  opensInvite(browser: Browser): void {
    this.#invited.add(browser);
  }

  observe(tab: PageView, { group, sync, form }: OpenClub): void {
    const listed = group.users.list.flatMap(({ devices }) => devices);
    for (const device of this.#listedDevices.get(group) ?? [])
      if (listed.length > 0 && !listed.includes(device)) this.removedDevices.add(device);
    this.#listedDevices.set(group, listed);
    for (const { id, devices } of group.users.list) if (!this.#names.has(id)) this.#addUser(id, devices[0]);
    for (const { text, by } of group.state.items) {
      if (this.#isOthers(text, by as PersonId)) this.#fail('saved as another user', tab, text, by as PersonId);
    }
    const { me } = group;
    if (me === null || tab.user === undefined) return;
    this.#noteUser(tab, me);
    const quotes = sync.getSnapshot().notices.flatMap(({ kind, quote }) => (kind === 'draft' ? (quote ?? []) : []));
    for (const text of [form.getSnapshot().text, ...quotes]) {
      if (this.#isOthers(text, me.id)) this.#fail("in another user's form", tab, text, me.id);
    }
  }

  #addUser(user: PersonId, firstDevice: HostId | undefined): void {
    this.#names.set(user, `user ${this.#names.size + 1}`);
    this.#firstDevices.set(user, firstDevice);
    this.#returnAs(user, firstDevice && this.#browsers.get(firstDevice));
  }

  #returnAs(user: PersonId, browser: Browser | undefined): void {
    if (!browser?.shown) return;
    this.#journal.count('return by an invite');
    for (const written of this.#written.values()) {
      if (written.browser === browser && written.authors.has(browser.shown.id)) written.authors.add(user);
    }
  }

  #noteUser({ name, browser }: PageView, { id, device }: { id: PersonId; device: HostId }): void {
    const earlier = this.#earlierUsers.get(browser);
    if (earlier !== undefined) this.#journal.count('check: the visitor after forgetting');
    if (earlier?.has(id)) this.#journal.fail('not a new user after forgetting', `${name} is ${this.nameOf(id)}`);
    if (browser.shown?.id !== id) {
      this.#journal.tell(`${name} is ${this.nameOf(id)}`);
      // A new user gets the id of one whom a recovery has lost, if both have joined on the same device.
      if (this.#invited.has(browser) && this.#firstDevices.get(id) === device) this.#returnAs(id, browser);
    }
    this.#earlierUsers.delete(browser);
    this.#browsers.set(device, browser);
    browser.shown = { id, device };
  }

  #isOthers(text: string, user: PersonId): boolean {
    const written = this.#written.get(text);
    return written !== undefined && !written.authors.has(user);
  }

  #fail(kind: FaultKind, tab: PageView, text: string, user: PersonId): void {
    const maker = this.#written.get(text)?.maker ?? user;
    this.#journal.fail(kind, `${tab.name} has ${text} of ${this.nameOf(maker)} as that of ${this.nameOf(user)}`);
  }
}
