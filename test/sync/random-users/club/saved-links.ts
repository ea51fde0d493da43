/** The personal links that users have been shown, and what they have said and read about them. */
import type { HostId, PersonId } from '../../../../src/ids.ts';
import type { SyncNotice } from '../../../../src/sync/types.ts';
import type { Journal } from '../journal.ts';
import type { Browser } from './browser.ts';
import { buttons } from './buttons.ts';
import type { FaultKind } from './faults.ts';
import type { OpenClub, PageView } from './page-view.ts';

export interface SavedLink {
  readonly name: string;
  readonly fragment: string;
  readonly user: PersonId;
  readonly device: HostId | undefined;
  /** Whether a sync status has told its user that it has ended. */
  isKnownEnded: boolean;
  /** Whether she has read anything after which she would not say that she still has a link. */
  isDoubted: boolean;
}

const saysEnded = /personal link.* no longer works/;
const saysInterrupted = 'personal link was interrupted';

export const isListed = ({ club }: PageView, link: SavedLink): boolean =>
  club?.links.list.some(({ device }) => device === link.device) === true;

export class SavedLinks {
  /** Oldest first. A user copies each link as soon as she sees it, and keeps them all. */
  readonly all: SavedLink[] = [];
  readonly #journal: Journal<FaultKind>;
  /** The link that a user has last said that she has, in each browser. */
  readonly #confirmed = new Map<Browser, readonly SavedLink[]>();

  constructor(journal: Journal<FaultKind>) {
    this.#journal = journal;
  }

  find(address: string | undefined): SavedLink | undefined {
    return this.all.find(({ fragment }) => address?.endsWith(fragment));
  }

  of(user: PersonId | undefined): SavedLink[] {
    return this.all.filter((link) => link.user === user);
  }

  nameOf(fragment: string): string {
    return this.find(fragment)?.name ?? 'an invite';
  }

  withoutSecrets(words: string): string {
    return words.replaceAll(/https:\S+/g, (address) => `(${this.nameOf(address)})`);
  }

  /** @param links those that she can mean. A question whether she still has her link names none. */
  confirm(browser: Browser, links: readonly SavedLink[]): void {
    this.#confirmed.set(browser, links);
  }

  confirmedIn({ browser, user }: PageView): SavedLink[] {
    return (this.#confirmed.get(browser) ?? []).filter((link) => link.user === user);
  }

  /** @param device the link's entry in the group's list of links */
  add(user: PersonId, fragment: string, device: HostId | undefined): void {
    this.all.push({
      name: `link ${this.all.length + 1}`,
      fragment,
      user,
      device,
      isKnownEnded: false,
      isDoubted: false,
    });
  }

  /** Copies a new link that a notice shows. */
  copyFrom({ user, club }: PageView, { quote, actions }: SyncNotice): void {
    const isNew = quote !== undefined && !this.find(quote) && actions.some(({ label }) => buttons.saveLink.test(label));
    if (isNew && user !== undefined)
      this.add(user, new URL(quote).hash, club?.links.list.findLast((entry) => entry.user === user)?.device);
  }

  observe(tab: PageView, { sync }: OpenClub): void {
    const { user } = tab;
    if (user === undefined) return;
    // A browser keeps the answers of one user.
    this.confirm(tab.browser, this.confirmedIn(tab));
    for (const notice of sync.getSnapshot().notices) {
      const { text } = notice;
      if (saysEnded.test(text)) {
        this.#journal.count('notice of an ended link');
        for (const link of this.confirmedIn(tab)) link.isKnownEnded ||= !isListed(tab, link);
      }
      if (saysEnded.test(text) || text.includes(saysInterrupted)) {
        for (const link of this.of(user)) link.isDoubted ||= !isListed(tab, link);
      }
      this.copyFrom(tab, notice);
    }
  }
}
