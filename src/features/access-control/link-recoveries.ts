/**
 * Recognizes recoveries by personal link in admission tokens (P49). Generations are compared only between admitted
 * hosts, but such a recovery starts in a browser that no member knows. If its source was stale, that browser also lacks
 * the latest group secret (P13). Every member of the recovered group therefore shows the link's signature in its token.
 * Anyone can repeat that signature, so it admits only the browser that the recovery's id names.
 */
import { bufferSource, publicKeyBytes } from '../../identity/crypto.ts';
import type { Generation } from '../../identity/group-generation.ts';
import { hostIdOf } from '../../identity/host-keys.ts';
import { type GroupId, hasLinkMark, type HostId } from '../../ids.ts';
import { namesBrowser } from './link-recovery-id.ts';
import { tableAtLogEndOf } from './member/access-policy.ts';
import { signerOf } from './recovered-by.ts';
import type { ReplicaView } from './replica-view.ts';
import type { AccessTable } from './table/access-table.ts';
import type { SignedRecovery } from './token-fields.ts';

/** How long a member has to follow a recovery, before it reports that it has not. */
const followMs = 10_000;
/** More ids would exceed the length of a token that signaling accepts. */
const maxShownIds = 48;

/** Returns the last recovery of a generation that a personal link has signed, or null. */
export async function lastLinkRecovery(generation: Generation): Promise<SignedRecovery | null> {
  for (const [place, { proof }] of [...generation.entries()].reverse()) {
    if (proof === undefined || !hasLinkMark(await hostIdOf(bufferSource(proof.slice(0, publicKeyBytes))))) continue;
    return { ids: generation.slice(0, place + 1).map(({ id }) => id), proof };
  }
  return null;
}

interface LinkRecoveriesInit {
  readonly group: GroupId;
  readonly replica: ReplicaView;
  readonly generation: () => Generation;
  /** @param isAllowed whether our table lets the link recover, so that only a connection is missing */
  readonly onNotFollowed: ((isAllowed: boolean) => void) | undefined;
}

export class LinkRecoveries {
  /** The links that have signed another side's recovery, although our table has ended them. */
  readonly endedLinks: Set<HostId> = new Set();
  readonly #init: LinkRecoveriesInit;
  readonly #changed: () => void;
  /** The link that vouches for each browser. */
  readonly #vouched = new Map<HostId, HostId>();
  /** The links whose recovery we have seen. */
  readonly #seen = new Set<HostId>();

  constructor(init: LinkRecoveriesInit, changed: () => void) {
    this.#changed = changed;
    this.#init = init;
  }

  /** Returns the recovery to show in our own token. */
  async shown(): Promise<SignedRecovery | null> {
    const recovery = await lastLinkRecovery(this.#init.generation());
    return recovery !== null && recovery.ids.length <= maxShownIds ? recovery : null;
  }

  /** Returns whether a link that may still recover has enrolled `browser` in another generation. */
  vouchesFor(browser: HostId): boolean {
    const link = this.#vouched.get(browser);
    return link !== undefined && this.#table?.mayRecover(link) === true;
  }

  /** Judges the recovery in a browser's token. Resolves to null if the usual admission decides. */
  async check(browser: HostId, recovery: SignedRecovery): Promise<'admit' | 'reject' | null> {
    const { group, replica } = this.#init;
    const id = recovery.ids.at(-1);
    if (id === undefined || this.#isOurs(id)) return null;
    const link = await signerOf(group, recovery);
    if (link === null || !hasLinkMark(link)) return null;
    const isEnrolled = await namesBrowser(id, browser);
    await replica.changes.until(() => this.#table !== null);
    const table = this.#table;
    if (table?.isEnabled !== true || table.backend !== null) return null;
    const isAllowed = table.mayRecover(link);
    // The link, or its user's promotion, may be in entries that we lack. The browser then knows our secret.
    if (!isAllowed && table.mayRecover(link, true)) return null;
    if (table.wasRemoved(link) && !this.endedLinks.has(link)) {
      this.endedLinks.add(link);
      this.#changed();
    }
    void this.#reportUnlessFollowed(id, link, isAllowed);
    if (!isEnrolled || table.wasRemoved(browser)) return null;
    if (!isAllowed) return 'reject';
    this.#vouched.set(browser, link);
    return 'admit';
  }

  /** The table after everything that this browser has stored; null while signatures are being verified. */
  get #table(): AccessTable | null {
    const { replica } = this.#init;
    return tableAtLogEndOf((replica.stale ?? replica).member);
  }

  #isOurs(recovery: GroupId): boolean {
    return this.#init.generation().some(({ id }) => id === recovery);
  }

  async #reportUnlessFollowed(recovery: GroupId, link: HostId, isAllowed: boolean): Promise<void> {
    const { replica, onNotFollowed } = this.#init;
    if (this.#seen.has(link)) return;
    this.#seen.add(link);
    if (isAllowed) await replica.changes.pause(followMs);
    if (this.#isOurs(recovery)) this.#seen.delete(link);
    else if (!replica.changes.isClosed) onNotFollowed?.(isAllowed);
  }
}
