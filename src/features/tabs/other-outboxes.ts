/**
 * Implements `group.pendingInOtherTabs`: counts the commands in the outboxes that this tab does not send. It polls the
 * shared database instead of asking the tabs, because a tab may be frozen, closed or of an earlier release. It polls
 * only while the application subscribes.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import type { SharedStores } from '../../host/platform.ts';
import { needsOtherCode, releaseOutbox, takeOutbox } from '../../host/tab-outbox.ts';
import { haveSameHost } from '../../ids.ts';
import { derivedStore, Observable, type ReadableStore } from '../../observable.ts';
import { outboxStore } from '../../storage/cross-tab-database.ts';
import type { TabFailover } from './tab-failover.ts';

/** The pause between two counts while another tab is open, or has left commands. */
const pollIntervalMs = 1000;
/** The pause in a tab that seems to be alone. A tab that it has no link to can still store commands. */
const aloneIntervalMs = 20_000;

interface Count {
  readonly outbox: number;
  readonly commands: number;
  /** Whether the outbox's tab has closed, and this code cannot send its commands. Undefined if that is not known. */
  readonly isStranded: boolean | undefined;
}

export class OtherOutboxes implements GroupFeature {
  readonly store: ReadableStore<number>;
  readonly #context: FeatureContext;
  readonly #stores: SharedStores;
  readonly #failover: Pick<TabFailover, 'sendsOutbox' | 'order'>;
  readonly #total: Observable<number>;
  /** The number of commands in each outbox that another tab had at the last count. */
  #counts: readonly Count[] = [];
  /** Whether the application has asked for the stranded commands, which take a lock and a read to find. */
  #findsStranded = false;
  #subscribers = 0;
  #isCounting = false;
  #cancelPoll: (() => void) | null = null;

  constructor(context: FeatureContext, stores: SharedStores, failover: Pick<TabFailover, 'sendsOutbox' | 'order'>) {
    this.#context = context;
    this.#stores = stores;
    this.#failover = failover;
    this.#total = new Observable(() => this.#sum(), context.platform.clock);
    const { getSnapshot, subscribe } = derivedStore(this.#total, (total) => total);
    this.store = { getSnapshot, subscribe: (listener) => this.#pollUntil(subscribe(listener)) };
  }

  /** Leaves out an outbox that this tab has taken over since the last count, whose commands are now in `pending`. */
  #sum(counts = this.#counts): number {
    return counts.reduce((sum, { outbox, commands }) => sum + (this.#failover.sendsOutbox(outbox) ? 0 : commands), 0);
  }

  /** See `Versions.strandedCommands`. */
  strandedCommands(): number {
    this.#findsStranded = true;
    return this.#stranded;
  }

  get #stranded(): number {
    return this.#sum(this.#counts.filter(({ isStranded }) => isStranded));
  }

  /** Polls for one subscriber. Returns a function that calls `unsubscribe`, and stops polling after the last one. */
  #pollUntil(unsubscribe: () => void): () => void {
    let isSubscribed = true;
    if (++this.#subscribers === 1) void this.#count();
    return () => {
      unsubscribe();
      if (isSubscribed && --this.#subscribers === 0) this.#cancelPoll?.();
      isSubscribed = false;
    };
  }

  /** Counts once before the application gets the group, so that its first render does not claim that all is saved. */
  async whenReady(): Promise<void> {
    if (this.#context.proposals.outboxNumber !== null) await this.#count();
  }

  onGroupChanged(): void {
    if (this.#counts.length > 0) this.#total.changed();
  }

  onPeerConnected(peer: AdmittedLink): void {
    if (this.#subscribers > 0 && this.#isOtherTab(peer)) void this.#count();
  }

  #isOtherTab({ admission }: AdmittedLink): boolean {
    return haveSameHost(admission.member, this.#context.replicas.networked.member.id);
  }

  async #count(): Promise<void> {
    const { record, replicas, platform, group } = this.#context;
    const { database } = this.#stores;
    if (this.#isCounting || replicas.isStopped()) return;
    this.#cancelPoll?.();
    this.#isCounting = true;
    const stranded = this.#stranded;
    try {
      const others = (await database.outboxes(record.group)).filter((outbox) => !this.#failover.sendsOutbox(outbox));
      const counts = await Promise.all(others.map((outbox) => this.#countOne(outbox)));
      await this.#failover.order.read(new Map(counts.map(({ outbox, commands }) => [outbox, commands])));
      this.#counts = counts;
    } catch {
      // The database could not be read. The last count stands until the next poll.
    }
    this.#isCounting = false;
    if (replicas.isStopped()) return;
    this.#total.changed();
    if (this.#stranded !== stranded) group.control.changed();
    if (this.#subscribers === 0) return;
    this.#cancelPoll = platform.clock.after(
      this.#isAlone() ? aloneIntervalMs : pollIntervalMs,
      () => void this.#count(),
    );
  }

  async #countOne(outbox: number): Promise<Count> {
    const { record, machine } = this.#context;
    const store = outboxStore(record.group, outbox);
    const commands = await this.#stores.database.waiting(store, store);
    const before = this.#counts.find((count) => count.outbox === outbox && count.commands === commands);
    // An outbox that has changed since the last count is in use, or about to be taken over.
    if (before === undefined) return { outbox, commands, isStranded: undefined };
    if (before.isStranded !== undefined || !this.#findsStranded) return before;
    const orphan = await takeOutbox(this.#stores, record.group, outbox);
    if (orphan === null) return before;
    const isStranded = needsOtherCode(orphan.storage.outbox.commands, machine);
    releaseOutbox(orphan);
    return { outbox, commands, isStranded };
  }

  #isAlone(): boolean {
    const { replicas } = this.#context;
    const hasLinkToTab = [...replicas.networked.connections.links].some((peer) => this.#isOtherTab(peer));
    return replicas.isPrimary() && !hasLinkToTab && this.#counts.length === 0;
  }

  close(): void {
    this.#cancelPoll?.();
  }
}
