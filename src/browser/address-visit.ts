/**
 * Keeps an open group remembered at its address. The browser's last group there is the one that it has opened, or that
 * its user has worked in, most recently.
 */
import type { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { offerInvite } from './bare-address.ts';
import { forgetIfExcluded, type RememberedAddress } from './remembered-group.ts';
import { currentTabDatabase } from './tab-database.ts';

export interface VisitedGroup {
  readonly id: GroupId;
  readonly invite: string;
  readonly control: { whenLoaded(waiting: () => void): Promise<unknown> };
  status(): { readonly member: { readonly durability: string } };
  on(event: 'stopped', listener: (reason: RaftError) => void): unknown;
}

export class AddressVisit {
  readonly #address: RememberedAddress;
  readonly #group: VisitedGroup;
  /** Whether the page still shows this group at this address. */
  readonly #isCurrent: () => boolean;
  readonly #tabDatabase = currentTabDatabase();
  readonly #ending = new AbortController();
  #offer: AbortController | null = null;

  constructor(address: RememberedAddress, group: VisitedGroup, isCurrent: () => boolean) {
    this.#address = address;
    this.#group = group;
    this.#isCurrent = isCurrent;
    group.on('stopped', (reason) => this.#end(reason));
    if (isCurrent()) address.rememberInTab(group.id);
    // With `immediate`, the group may never admit this browser, and must not hide the one that has.
    group.control
      .whenLoaded(() => undefined)
      .then(
        () => this.#begin(),
        () => undefined,
      );
  }

  /** Offers the group's current invite to the other tabs, unless they can open this tab's storage. */
  offer(): void {
    const isPrivate = this.#tabDatabase !== null || this.#group.status().member.durability === 'memory';
    if (!isPrivate || this.#ending.signal.aborted) return;
    const earlier = this.#offer;
    this.#offer = new AbortController();
    const withdrawEarlier = (): void => earlier?.abort();
    offerInvite(this.#group.id, this.#group.invite, this.#offer.signal).then(withdrawEarlier, withdrawEarlier);
  }

  #begin(): void {
    const { signal } = this.#ending;
    if (signal.aborted) return;
    this.#remember();
    this.offer();
    for (const type of ['pointerdown', 'keydown']) {
      addEventListener(type, () => this.#remember(), { signal, capture: true, passive: true });
    }
    addEventListener('pagehide', () => this.#leave(), { signal });
    addEventListener('pageshow', () => this.offer(), { signal });
  }

  #remember(): void {
    if (this.#isCurrent()) this.#address.rememberInBrowser(this.#group.id, this.#tabDatabase);
  }

  #leave(): void {
    // A lock would keep the page out of the back-forward cache.
    this.#offer?.abort();
    // Of several tabs that are members, the last to leave has the latest state, and may have the only vote.
    if (this.#address.isLast(this.#group.id)) this.#remember();
  }

  #end(reason: RaftError): void {
    this.#ending.abort();
    this.#offer?.abort();
    forgetIfExcluded(this.#group.id, reason);
  }
}
