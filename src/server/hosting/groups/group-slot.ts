/** The bookkeeping of one group that is in use on a server: its loading state, its index entry and its problem. */
import type { Generation } from '../../../identity/group-generation.ts';
import type { GroupId } from '../../../ids.ts';
import { Backoff } from '../../../retry.ts';
import type { IndexEntry } from '../catalog/group-index.ts';
import type { GroupProblem, HostedGroup } from './hosted-group.ts';
import type { HostingContext } from './hosting-context.ts';

export type SlotState =
  | { readonly kind: 'loading'; readonly done: Promise<HostedGroup | null> }
  | { readonly kind: 'loaded'; readonly hosted: HostedGroup }
  /**
   * Loading failed or the member stopped. The group is not loaded again before `retryAt`. If it `isDeferred`, it waits
   * for memory instead.
   */
  | { readonly kind: 'failed'; readonly retryAt: number; readonly isDeferred?: true }
  /** A restore, recovery or deletion is changing the group's store. */
  | { readonly kind: 'locked'; readonly done: Promise<unknown> };

/** The delay before a failed load or recovery is retried, and the limit of the backoff after errors. */
export const retryMs = 60_000;
/** The delay after the first error, which may be transient. It doubles with each further error. */
const firstRetryMs = 1000;

/** Stands in for an index entry that is missing or has not been read yet. */
export const noEntry: IndexEntry = { owner: null, usedAt: null, topics: [] };

export class GroupSlot {
  readonly id: GroupId;
  readonly #context: HostingContext;
  state: SlotState;
  entry: IndexEntry;
  problem: GroupProblem | null = null;
  /** The generation that the member has adopted since it was opened; null if that of its record still applies. */
  generation: Generation | null = null;
  visitedAt: number;
  /** Whether the server's member has had a quorum, with all committed entries applied, since the group was loaded. */
  hasJoined = false;
  /** No automatic recovery is retried before this time. */
  recoverAt: number = Number.NEGATIVE_INFINITY;
  /** When a backend's write first waited for the group's recovery; null if none has. */
  writeRequestedAt: number | null = null;
  /** Until when a page may repeat a sign-in that needs the group's recovery. */
  signInExpectedUntil = 0;
  /** When a page first waited to sign in; null if none has. */
  firstSignInAt: number | null = null;
  /** The delays after consecutive errors. The slot of a retry inherits them. */
  retryDelays: Backoff = new Backoff(firstRetryMs, retryMs);
  readonly #createdAt: number;

  constructor(context: HostingContext, id: GroupId, entry: IndexEntry = noEntry) {
    const now = context.deps.clock.now();
    this.id = id;
    this.#context = context;
    this.state = { kind: 'failed', retryAt: now };
    this.entry = entry;
    this.visitedAt = this.#createdAt = now;
  }

  /** The number of pages and backends in the group's own topic. */
  get clients(): number {
    return this.#context.deps.topics.clients(this.entry.topics[0] ?? '');
  }

  /** Whether a page, as opposed to a backend, is in one of the group's topics. */
  get hasPages(): boolean {
    const { topics } = this.#context.deps;
    return this.entry.topics.some((topic) => topics.clients(topic) > topics.backendsIn(topic).length);
  }

  /** Whether a page or a backend is in one of the group's topics or connected to it. */
  get isVisited(): boolean {
    const isInTopic = this.entry.topics.some((topic) => this.#context.deps.topics.clients(topic) > 0);
    return isInTopic || (this.state.kind === 'loaded' && this.state.hosted.hasPeers);
  }

  /** Whether the group waits for memory. See `MemoryBudget`. */
  get isDeferred(): boolean {
    return this.state.kind === 'failed' && this.state.isDeferred === true;
  }

  /** Sets or clears the group's problem, and logs it. Without one, it logs `warning`. */
  report(problem: GroupProblem | null, warning: string | null = null): void {
    this.problem = problem;
    this.#context.deps.settings.logProblem(`group ${this.id}`, problem?.logLine ?? problem?.advice ?? warning);
  }

  /** Reports a problem, and prevents the group from being loaded again for `delayMs`. */
  fail(problem: GroupProblem, delayMs: number = retryMs): null {
    this.state = { kind: 'failed', retryAt: this.#context.deps.clock.now() + delayMs };
    if (!this.#context.isClosing) this.report(problem);
    return null;
  }

  /** Counts an error, and returns the delay before the next attempt. A run of `retryMs` resets the count. */
  backOff(): number {
    const ageMs = this.#context.deps.clock.now() - this.#createdAt;
    if (this.state.kind === 'loaded' && ageMs >= retryMs) this.retryDelays.reset();
    return this.retryDelays.next();
  }

  /** Records in the index that the group was in use until now. */
  markUnloaded(): Promise<unknown> {
    const { index, clock } = this.#context.deps;
    return index.update(this.id, { usedAt: Math.max(0, Math.floor(clock.wallTime())) });
  }
}
