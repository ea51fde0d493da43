/**
 * Compares the raw contents of all stores with the ledger, in both directions: what must be gone is in no row, and what
 * the group lacks is still in its writer's browser, unless the manual says that it is deleted.
 */
import { findTexts, type RawRow } from '../../storage/raw-search.ts';
import type { BrowserProfile } from './browser-profile.ts';
import type { Erasure, FaultKind, Written } from './ledger.ts';
import { textsOf } from './list.ts';
import type { World } from './world.ts';

const cleanupMs = 3500;

export class Auditor {
  readonly #world: World;
  /** When each browser was seen to have caught up with the group. */
  readonly #caughtUp = new Map<BrowserProfile, number[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Call it while a tab of the browser runs, and has the latest state. */
  async noteCaughtUp(profile: BrowserProfile): Promise<void> {
    const erased = this.#world.ledger.erasures.flatMap(({ isUndone, texts }) => (isUndone ? [] : [...texts]));
    await this.awaitCleanup(profile, erased);
    this.#caughtUp.set(profile, [...(this.#caughtUp.get(profile) ?? []), this.#world.scheduler.now]);
  }

  /** Waits until a browser lacks some texts, but no longer than it may keep a store that it has just replaced. */
  async awaitCleanup(profile: BrowserProfile, texts: readonly string[]): Promise<void> {
    const { scheduler } = this.#world;
    const end = scheduler.now + cleanupMs;
    while (texts.length > 0 && scheduler.now < end && this.present(await profile.rows(), texts).size > 0) {
      await scheduler.sleep(500);
    }
  }

  /** Returns from when on a browser has certainly known of an event at `time`; Infinity if it may not know yet. */
  learnedAt(profile: BrowserProfile, time: number): number {
    return this.#caughtUp.get(profile)?.find((at) => at > time) ?? Infinity;
  }

  expectGone(kind: FaultKind, rows: readonly RawRow[], texts: Iterable<string>, where: string): void {
    const { ledger } = this.#world;
    const wanted = [...texts];
    if (wanted.length > 0) ledger.count(`search: ${kind}`);
    const [found] = findTexts(rows, wanted);
    if (found !== undefined) ledger.fail(kind, `${where} has ${found.text} in ${found.key}`);
  }

  /** Returns those of `texts` that are in some row. */
  present(rows: readonly RawRow[], texts: readonly string[] = this.#world.ledger.texts): Set<string> {
    return new Set(findTexts(rows, texts).map(({ text }) => text));
  }

  /** Returns the texts that a browser answers for, and that the group lacks. */
  async #owedBy(profile: BrowserProfile): Promise<Written[]> {
    const { ledger, site } = this.#world;
    const shared = textsOf(await site.read());
    const own = ledger.all.filter(({ tab, isDurable, released }) => tab.profile === profile && isDurable && !released);
    return own.filter(({ text }) => !shared.includes(text));
  }

  /** Returns those that its pages must show. A replaced store can briefly outlast an erased copy. */
  async toOffer(profile: BrowserProfile): Promise<Written[]> {
    const owed = await this.#owedBy(profile);
    return owed.filter((written) => this.#erasureOf(written) === undefined || !this.#isTold(written));
  }

  release(profile: BrowserProfile, reason: string): void {
    for (const written of this.#world.ledger.all) if (written.tab.profile === profile) written.released ??= reason;
  }

  async auditAll(): Promise<void> {
    const { ledger, site, profiles } = this.#world;
    const erased = ledger.erasures.flatMap(({ isUndone, texts }) => (isUndone ? [] : [...texts]));
    this.expectGone('remains after an erasure on the server', await site.rows(), erased, 'the server');
    await this.#auditState();
    for (const profile of profiles) await this.audit(profile);
  }

  async audit(profile: BrowserProfile): Promise<void> {
    const { ledger } = this.#world;
    const rows = await profile.rows();
    const applied = ledger.erasures.filter((erasure) => this.#hasApplied(profile, erasure));
    const erased = applied.flatMap(({ texts }) => [...texts]);
    this.expectGone('remains after an erasure in a browser', rows, erased, profile.name);

    // The state is read last, so it has a command that has left the outbox meanwhile.
    const stored = this.present(rows);
    for (const written of await this.#owedBy(profile)) {
      if (stored.has(written.text)) ledger.count('unsaved text is still stored');
      else this.#explainLoss(written);
    }
  }

  #hasApplied(profile: BrowserProfile, { isUndone, endedAt }: Erasure): boolean {
    return !isUndone && this.learnedAt(profile, endedAt) < Infinity;
  }

  /** Only an erasure that a browser has learned of after a text was written may delete it, and must say so. */
  #explainLoss(written: Written): void {
    const { ledger } = this.#world;
    const { text, place, tab } = written;
    const erasure = this.#erasureOf(written);
    const what = `${text} (${place}) of ${tab.name}`;
    written.released = 'it is gone';
    if (erasure === undefined) {
      ledger.fail('deleted without a promise', what);
      return;
    }
    ledger.count('erasure of unsaved work');
    // A draft stays in the field in which it was typed.
    if (place === 'draft' && tab.endedAt > erasure.startedAt) return;
    if (!this.#isTold(written)) ledger.fail('erased without a notice', what);
  }

  #erasureOf({ tab, at }: Written): Erasure | undefined {
    return this.#world.ledger.erasures.find(({ endedAt }) => at < this.learnedAt(tab.profile, endedAt));
  }

  #isTold({ tab, at }: Written): boolean {
    return this.#world.tabs.some(({ profile, toldOfErasureAt }) => profile === tab.profile && toldOfErasureAt >= at);
  }

  async #auditState(): Promise<void> {
    const { ledger, site } = this.#world;
    const seen = new Set<string>();
    for (const { text, by } of (await site.read()).items) {
      const written = ledger.find(text);
      if (written?.senders.has(by) !== true) ledger.fail('sent as another user', `${text} has the author ${by}`);
      if (seen.has(text) && written?.mayRepeat !== true) ledger.fail('applied twice', text);
      seen.add(text);
    }
    const order = [...seen];
    for (const { text, follows } of ledger.all.filter(({ text }) => seen.has(text))) {
      const overtaken = order
        .slice(order.indexOf(text))
        .find((later) => follows.includes(later) && ledger.find(later)?.isResent === false);
      if (overtaken !== undefined) ledger.fail('applied out of order', `${text} precedes ${overtaken}`);
    }
  }
}
