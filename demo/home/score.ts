/**
 * The landing page's score. A boat is acknowledged when its `propose` succeeds. It is lost if a linearizable read that
 * began after that, in any member, lacks it. A member that is cut off or behind cannot finish such a read, so lag never
 * counts as a loss. The score is stored apart from the group, so that it also covers a reload, and the
 * loss of the members' stores.
 */
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import type { Reset } from '../cluster/saved-cluster.ts';
import type { Boats, Move } from '../live-example/boat.ts';
import { browserStorage } from '../shared/page-storage.ts';

interface Tally {
  /** The terms of committed entries. Each had a leader. */
  readonly terms: readonly number[];
  readonly acknowledged: readonly Move[];
  readonly lost: readonly string[];
  /** The acknowledged boats of earlier groups whose stores the browser deleted; null if their number is lost too. */
  readonly deleted: number | null;
}

export interface Totals {
  readonly elections: number;
  readonly acknowledged: number;
  /** The boats that this group has lost. */
  readonly lost: number;
  readonly deleted: Tally['deleted'];
}

interface Readable {
  read(): Promise<{ readonly value: Boats }>;
}

const keyOf = (group: string): string => `flotilla demo score ${group}`;

/** The tallies of this page, which outlast the clearing of site data. */
const tallies = new Map<string, Tally>();

function readTally(group: string): Tally | null {
  try {
    const saved = tallies.get(group) ?? (JSON.parse(browserStorage.getItem(keyOf(group)) ?? '{}') as Partial<Tally>);
    const { terms, acknowledged, lost, deleted = 0 } = saved;
    return [terms, acknowledged, lost].every(Array.isArray) ? ({ terms, acknowledged, lost, deleted } as Tally) : null;
  } catch {
    return null;
  }
}

/** Counts the acknowledged boats that a reset took with it. A visitor who starts over asks for a new score. */
function deletedBy(reset: Reset | null): Tally['deleted'] {
  if (reset === null || reset.cause === 'asked') return 0;
  const earlier = reset.group === null ? null : readTally(reset.group);
  if (earlier === null) return null;
  return earlier.deleted === null ? null : earlier.deleted + earlier.acknowledged.length;
}

export class Score {
  readonly #group: string;
  #tally: Tally;
  readonly #reading = new WeakSet<Readable>();
  /** The situation in which each member was last checked. */
  readonly #checked = new WeakMap<Readable, string>();

  /** @param reset by which the group has replaced an earlier one */
  constructor(group: string, reset: Reset | null) {
    this.#group = group;
    this.#tally = readTally(group) ?? { terms: [], acknowledged: [], lost: [], deleted: deletedBy(reset) };
    this.#update({});
  }

  static delete(group: string): void {
    browserStorage.removeItem(keyOf(group));
  }

  get acknowledged(): readonly Move[] {
    return this.#tally.acknowledged;
  }

  get totals(): Totals {
    const { terms, acknowledged, lost, deleted } = this.#tally;
    // The first leader created the group, and survived nothing.
    return { elections: Math.max(0, terms.length - 1), acknowledged: acknowledged.length, lost: lost.length, deleted };
  }

  acknowledge(move: Move): void {
    this.#update({ acknowledged: [...this.#tally.acknowledged, move] });
  }

  /** Counts a member's elections and missing boats, unless nothing has changed since its last check. */
  async check(group: Readable, { log, commit }: MemberPicture): Promise<void> {
    const { acknowledged, terms } = this.#tally;
    const committed = log.entries.filter(({ index, term }) => index <= commit && term > 0 && !terms.includes(term));
    if (committed.length > 0) this.#update({ terms: [...terms, ...new Set(committed.map(({ term }) => term))] });
    const situation = `${commit} ${acknowledged.length}`;
    if (this.#reading.has(group) || this.#checked.get(group) === situation) return;
    this.#reading.add(group);
    const read = await group.read().catch(() => null);
    this.#reading.delete(group);
    if (read === null) return;
    this.#checked.set(group, situation);
    const missing = acknowledged.filter(({ place, boat }) => read.value[place] !== boat).map(({ boat }) => boat);
    if (missing.length > 0) this.#update({ lost: [...new Set([...this.#tally.lost, ...missing])] });
  }

  #update(change: Partial<Tally>): void {
    this.#tally = { ...this.#tally, ...change };
    tallies.set(this.#group, this.#tally);
    browserStorage.setItem(keyOf(this.#group), JSON.stringify(this.#tally));
  }
}
