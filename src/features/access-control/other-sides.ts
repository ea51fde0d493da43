/**
 * Watches the tabs that share a signaling topic with this one, but belong to another generation (P55). Their admission
 * tokens show that, also if they never get a link. A tab counts only until it leaves the topic or connects, so no claim
 * outlasts its author. `SplitWatch` and `KnownSides` remember what must last.
 */
import type { Clock } from '../../clock.ts';
import { type Generation, relationOf } from '../../identity/group-generation.ts';
import type { SideSighting } from '../../identity/known-side.ts';
import { type GroupId, hasLinkMark, type HostId } from '../../ids.ts';
import type { SeparateSide } from '../../transport/messages.ts';
import type { GatedSignal, RefusalNotice } from '../../transport/transport.ts';
import { claimedGeneration } from './admission-token.ts';
import { recoveredBy } from './recovered-by.ts';
import type { RecoveryPolicy } from './recovery-policy.ts';
import type { ReplicaView } from './replica-view.ts';
import { countRecoveries, type TokenFields } from './token-fields.ts';

/** How long a tab has to follow a recovery, or to let us follow one, before it counts as staying apart. */
const followMs = 10_000;

/**
 * What a token says of its sender's generation. `rejected`: it has a signed recovery that our table forbids. `doubted`:
 * the same, but that recovery's log is newer than our table. `other`: any other difference.
 */
export type Verdict = 'same' | 'rejected' | 'doubted' | 'other';

export type Claim = Pick<TokenFields, 'recoveries' | 'lastRecoveries'> & { readonly browser: HostId };

interface Judgement {
  readonly verdict: Verdict;
  readonly signer: HostId | null;
  readonly isSplit: boolean;
}

interface OtherSidesInit {
  readonly group: GroupId;
  readonly clock: Pick<Clock, 'after'>;
  readonly replica: ReplicaView;
  readonly policy: RecoveryPolicy;
  readonly generation: () => Generation;
  readonly changed: () => void;
}

interface Tab {
  /** Ends the wait for it to leave. */
  stopWatching: () => void;
  /** Null until its token has been verified. */
  browser: HostId | null;
  /** The device that has signed its last recovery, if we lack that. */
  signer: HostId | null;
  /** Null unless a token or a link has shown it. */
  generation: Generation | null;
}

/** What keeps a tab apart. */
interface Difference {
  readonly cancelTimer: () => void;
  isOverdue: boolean;
  /** Whether each side has a recovery that the other lacks, so that the tab will not follow us by itself. */
  isSplit: boolean;
  weReject: boolean;
  theyReject: boolean;
}

export class OtherSides {
  readonly #init: OtherSidesInit;
  /** By the id under which each tab connects. */
  readonly #tabs = new Map<HostId, Tab>();
  readonly #differences = new Map<HostId, Difference>();

  constructor(init: OtherSidesInit) {
    this.#init = init;
  }

  /** The most serious side that is online. */
  get seen(): SeparateSide | null {
    let seen: SeparateSide | null = null;
    for (const [id, difference] of this.#differences) {
      const tab = this.#tabs.get(id);
      // A removed user must not be able to undo a dismissal.
      const isRemoved = tab?.browser && this.#init.replica.table?.wasRemoved(tab.browser);
      const side = tab === undefined || isRemoved ? null : this.#sideOf(tab, difference);
      if (side === 'unresolved') return side;
      seen ??= side;
    }
    return seen;
  }

  /** The hosts that are online on another side, and whose generation is known. */
  get sightings(): readonly SideSighting[] {
    return [...this.#differences].flatMap(([id, difference]) => {
      const tab = this.#tabs.get(id);
      const side = tab && this.#sideOf(tab, difference);
      if (!side || tab.browser === null || tab.generation === null) return [];
      return { host: tab.browser, generation: tab.generation, isRejected: side === 'rejected' };
    });
  }

  /** The number of recoveries in the longest generation that is online. */
  get mostRecoveries(): number {
    return Math.max(0, ...[...this.#tabs.values()].map(({ generation }) => generation?.length ?? 0));
  }

  /** The browsers of the tabs that are online, and stay apart. */
  get browsers(): readonly HostId[] {
    return [...this.#differences.keys()].flatMap((id) => this.#tabs.get(id)?.browser ?? []);
  }

  /**
   * A browser that was removed before the split is no concern of the others, and a stranger's recovery only if their
   * device has signed it.
   * A stranger's rejection counts, because a rejected side cannot know who has joined the others since.
   * A reader of ours counts in a split, because its user may write on the other side.
   */
  #sideOf(tab: Tab, { weReject, theyReject, isOverdue, isSplit }: Difference): SeparateSide | null {
    const { browser, signer, generation } = tab;
    const { replica, policy } = this.#init;
    const { table } = replica;
    if (browser === null) return null;
    if (table?.wasRemoved(browser) === true)
      return (theyReject || isSplit) && generation && !policy.ignores(browser, generation) ? 'unresolved' : null;
    if (theyReject) return 'unresolved';
    if (table?.isEnabled !== true) return null;
    const role = table.authorOf(browser)?.role;
    const isEndedLink = signer !== null && hasLinkMark(signer) && table.wasRemoved(signer);
    const isSignerListed = signer !== null && table.authorOf(signer) !== null;
    if (weReject) return role !== undefined || isSignerListed || isEndedLink ? 'rejected' : null;
    const mayWrite = role !== undefined && (role !== 'reader' || isSplit);
    return isOverdue && (mayWrite || (signer !== null && table.mayRecover(signer))) ? 'unresolved' : null;
  }

  /** Starts to watch the sender of a message that has a token. */
  arrived<Path>({ from: { host }, path }: GatedSignal<Path>): void {
    const tab = this.#tabs.get(host) ?? {
      stopWatching: () => undefined,
      browser: null,
      signer: null,
      generation: null,
    };
    tab.stopWatching();
    this.#tabs.set(host, tab);
    tab.stopWatching = path.discovery.whenGone(path, () => {
      this.#tabs.delete(host);
      this.connected(host);
    });
  }

  /**
   * Judges the generation in a verified token, and notes the result.
   * @param isJoining whether the tab has no data yet, so that it enters the generation of whoever it reaches
   */
  async check(linkHost: HostId, claim: Claim, isJoining: boolean): Promise<Verdict> {
    const { verdict, signer, isSplit } = await this.judge(claim);
    const tab = this.#tabs.get(linkHost);
    if (tab === undefined) return verdict;
    tab.browser = claim.browser;
    // A token of an earlier release shows less than its link may have shown.
    if (claim.lastRecoveries !== undefined) tab.signer = signer;
    // A token with an invite omits its recoveries.
    if (!isJoining) tab.generation = claimedGeneration(claim, this.#init.generation()) ?? tab.generation;
    if (verdict === 'rejected') this.#note(linkHost, { weReject: true, isSplit });
    else if (verdict !== 'same' && !isJoining) this.#note(linkHost, isSplit ? { isSplit } : {});
    return verdict;
  }

  /** Notes the generation that a reader has shown on a link. `SplitWatch` gives readers no say. */
  async metReader(linkHost: HostId, browser: HostId, theirs: Generation): Promise<void> {
    await this.check(linkHost, { browser, recoveries: countRecoveries(theirs), lastRecoveries: theirs }, false);
  }

  async judge(claim: Claim): Promise<Judgement> {
    const { group, policy, generation } = this.#init;
    const theirs = claimedGeneration(claim, generation());
    const relation = theirs && relationOf(generation(), theirs);
    if (relation === 'same') return { verdict: 'same', signer: null, isSplit: false };
    const isSplit = relation === 'apart';
    // If the sides have enabled access control apart, neither table has a say over the other's recovery.
    const isSigned = theirs !== null && relation !== 'earlier' && claim.recoveries.unsigned <= generation().length;
    const signer = isSigned ? await recoveredBy(group, theirs) : null;
    if (theirs === null || signer === null || (await policy.acceptsGeneration(theirs, claim.browser)))
      return { verdict: 'other', signer, isSplit };
    return { verdict: policy.isOutdatedBy(theirs) ? 'doubted' : 'rejected', signer, isSplit };
  }

  /** Notes a rejection by either side. A token of an earlier release does not show it. */
  refused({ by, reason, peer }: Pick<RefusalNotice, 'by' | 'reason' | 'peer'>): void {
    if (reason !== 'recovered-twice' || peer === null) return;
    if (by === 'us') this.#note(peer, { weReject: true });
    else if (this.#init.generation().length > 0) this.#note(peer, { theyReject: true });
  }

  connected(linkHost: HostId): void {
    this.#differences.get(linkHost)?.cancelTimer();
    if (this.#differences.delete(linkHost)) this.#init.changed();
  }

  #note(linkHost: HostId, facts: Partial<Difference>): void {
    const { clock, changed } = this.#init;
    if (!this.#tabs.has(linkHost)) return;
    const difference = this.#differences.get(linkHost) ?? {
      cancelTimer: clock.after(followMs, () => this.#note(linkHost, { isOverdue: true })),
      isOverdue: false,
      isSplit: false,
      weReject: false,
      theyReject: false,
    };
    this.#differences.set(linkHost, { ...difference, ...facts });
    changed();
  }

  close(): void {
    for (const { stopWatching } of this.#tabs.values()) stopWatching();
    for (const { cancelTimer } of this.#differences.values()) cancelTimer();
    this.#tabs.clear();
  }
}
