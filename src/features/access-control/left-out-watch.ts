/**
 * Reports a recovered group that does not admit this browser, while this side continues too (P14). Such sides have no
 * link, so nothing tells us when the other one goes offline. We therefore repeat our request, and see the other side
 * for as long as it keeps denying it. Also reports what a recovery by personal link has left unresolved (P49, P50).
 */
import { RaftError } from '../../errors.ts';
import { separateSideSentences } from '../../group/split.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { HostId } from '../../ids.ts';
import type { AccessControl } from './access-control.ts';
import type { OtherSide } from './admission-gate.ts';
import { tableOf } from './member/access-policy.ts';

const requestIntervalMs = 5000;
/** The number of unanswered requests after which a browser counts as offline. */
const maxUnanswered = 2;

const summary =
  'the group was force-recovered elsewhere and does not admit this browser, so changes made here do not reach it';
const sentence = separateSideSentences.unresolved;

type Knowledge = Pick<AccessControl, 'recovery' | 'otherSides' | 'linkRecoveries'>;

export class LeftOutWatch {
  readonly #context: FeatureContext;
  readonly #online = new Map<HostId, { readonly side: OtherSide; readonly stopAsking: () => void }>();
  readonly #access: () => Knowledge;
  /** Whether this member has not followed a valid recovery by personal link. */
  #isLeftBehind = false;
  #isDismissed = false;

  constructor(context: FeatureContext, access: () => Knowledge) {
    this.#access = access;
    this.#context = context;
  }

  /** The sentence for `status().problem`. A removed user's recovery is no concern of the others. */
  get problem(): string | undefined {
    for (const [browser, { side }] of this.#online) {
      if (tableOf(this.#context.replicas.networked.member)?.wasRemoved(browser) === true) continue;
      return side.isSigned ? `${sentence}: to join it, ask them to create a new invite link` : sentence;
    }
    if (this.#isDismissed) return undefined;
    const { recovery, otherSides, linkRecoveries } = this.#access();
    // `Group.split` says more, and has its own way out.
    if (this.#isLeftBehind && this.#context.group.split === null) {
      const isOwnerOnline = otherSides.browsers.some((browser) => linkRecoveries.vouchesFor(browser));
      return isOwnerOnline ? sentence : `${sentence}: ask an owner to open it while you are online`;
    }
    const names = recovery.returnedUsers.join(', ');
    if (names === '') return undefined;
    return `a removed device of ${names} has access again, because older data was restored: ask an owner to remove it`;
  }

  /** See `LinkRecoveriesInit.onNotFollowed`. The holder of an ended link can cause this, so it suggests no deletion. */
  notFollowed(isAllowed: boolean): void {
    const { group, replicas } = this.#context;
    if (replicas.isStopped() || group.split !== null) return;
    const message = isAllowed
      ? 'an owner has recovered the group by personal link: this browser follows when it meets hers, or a member it knows'
      : "the group was recovered elsewhere by a personal link that has ended or is no longer an owner's: this browser does not follow";
    // `OtherSides` shows a rejected recovery for as long as its side is online.
    if (isAllowed) this.#isLeftBehind = true;
    group.control.reportConflict(group.id, new RaftError('RECOVERED_TWICE', message));
    group.control.changed();
  }

  deniedBy(side: OtherSide): void {
    const { group, machine, platform, replicas } = this.#context;
    const remedy = side.isSigned
      ? 'open a new invite of the recovered group'
      : 'export what you need, call forgetGroup, and join again with a valid invite';
    group.control.reportConflict(group.id, new RaftError('RECOVERED_TWICE', `${summary}: ${remedy}`));
    // A log-only member has no user to tell.
    if (this.#isDismissed || replicas.isStopped() || machine.hasPeople === undefined) return;
    const known = this.#online.get(side.browser);
    known?.stopAsking();
    let unanswered = 0;
    const stopAsking = platform.clock.every(requestIntervalMs, () => {
      if (unanswered++ < maxUnanswered) side.askAgain();
      else this.#forget(side.browser);
    });
    this.#online.set(side.browser, { side, stopAsking });
    if (known === undefined) group.control.changed();
  }

  #forget(browser: HostId): void {
    this.#online.get(browser)?.stopAsking();
    this.#online.delete(browser);
    this.#context.group.control.changed();
  }

  /**
   * See `Group.dismissSplit`.
   * @param isShownElsewhere whether the user has dismissed the same sentence about a known side
   */
  dismiss(isShownElsewhere: boolean): void {
    if (this.problem === undefined && !isShownElsewhere) return;
    this.#isDismissed = true;
    for (const browser of this.#online.keys()) this.#forget(browser);
    this.#context.group.control.changed();
  }

  close(): void {
    for (const { stopAsking } of this.#online.values()) stopAsking();
  }
}
