/**
 * Reports a recovered group that does not admit this browser, while this side continues too (P14). Such sides have no
 * link, so nothing tells us when the other one goes offline. We therefore repeat our request, and see the other side
 * for as long as it keeps denying it.
 */
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { HostId } from '../../ids.ts';
import type { OtherSide } from './admission-gate.ts';
import { tableOf } from './member/access-policy.ts';

const requestIntervalMs = 5000;
/** The number of unanswered requests after which a browser counts as offline. */
const maxUnanswered = 2;

const summary =
  'the group was force-recovered elsewhere and does not admit this browser, so changes made here do not reach it';
const sentence = 'somebody has a separate version of this data, and your changes do not reach it';

export class LeftOutWatch {
  readonly #context: FeatureContext;
  readonly #online = new Map<HostId, { readonly side: OtherSide; readonly stopAsking: () => void }>();
  #isDismissed = false;

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /** The sentence for `status().problem`. A removed user's recovery is no concern of the others. */
  get problem(): string | undefined {
    for (const [browser, { side }] of this.#online) {
      if (tableOf(this.#context.replicas.networked.member)?.wasRemoved(browser) === true) continue;
      return side.isSigned ? `${sentence}: to join it, ask them for a new invite link` : sentence;
    }
    return undefined;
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

  /** See `Group.dismissSplit`. */
  dismiss(): void {
    if (this.problem === undefined) return;
    this.#isDismissed = true;
    for (const browser of this.#online.keys()) this.#forget(browser);
  }

  close(): void {
    for (const { stopAsking } of this.#online.values()) stopAsking();
  }
}
