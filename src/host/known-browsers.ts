/**
 * Persists when this store first had each browser as a member, so that a leader can give lasting votes to browsers that
 * return (V14). Every member keeps the list, because any of them may lead the next meeting. Only `minVoters` needs it.
 */
import type { Clock } from '../clock.ts';
import { membersOf } from '../core/configuration.ts';
import type { Configuration, NodeId } from '../core/types.ts';
import { hostOf } from '../ids.ts';
import type { GroupRecord } from '../storage/database.ts';

/** Longer than a usual meeting, and shorter than the time to the next one. */
export const knownAfterMs: number = 4 * 3_600_000;

/** A replica that catches up passes through old configurations, so an absent browser is not forgotten at once. */
const maxFormerMembers = 64;

interface KnownBrowsersInit {
  readonly clock: Pick<Clock, 'wallTime'>;
  readonly record: Pick<GroupRecord, 'memberSince' | 'seen'>;
  readonly save: (memberSince: Readonly<Record<string, number>>) => void;
}

export class KnownBrowsers {
  readonly #init: KnownBrowsersInit;
  /** Wall-clock times by host id, in the order in which the browsers were added. */
  readonly #since: Map<string, number>;
  #reviewed: Configuration | null = null;

  constructor(init: KnownBrowsersInit) {
    this.#init = init;
    this.#since = new Map(Object.entries(init.record.memberSince ?? {}));
  }

  has(member: NodeId): boolean {
    const { clock, record } = this.#init;
    const wasInMemory = record.seen?.[member]?.kept === -1;
    return !wasInMemory && clock.wallTime() - this.#memberSince(member) >= knownAfterMs;
  }

  /** A sighting covers the meetings of earlier releases. A time in the future comes from a wrong clock. */
  #memberSince(member: NodeId): number {
    const { clock, record } = this.#init;
    const now = Math.max(0, Math.floor(clock.wallTime()));
    return Math.min(now, this.#since.get(hostOf(member)) ?? record.seen?.[member]?.at ?? now);
  }

  /** Records the browsers that are new in `configuration`. */
  review(configuration: Configuration): void {
    if (configuration === this.#reviewed) return;
    this.#reviewed = configuration;
    const members = membersOf(configuration);
    const changed = members.filter((member) => this.#since.get(hostOf(member)) !== this.#memberSince(member));
    if (changed.length === 0) return;
    for (const member of changed) this.#since.set(hostOf(member), this.#memberSince(member));
    const current = new Set<string>(members.map(hostOf));
    const former = [...this.#since.keys()].filter((browser) => !current.has(browser));
    for (const browser of former.slice(maxFormerMembers)) this.#since.delete(browser);
    this.#init.save(Object.fromEntries(this.#since));
  }
}
