/**
 * The landing page's score. A boat is acknowledged when its `propose` succeeds. It is lost if a linearizable read that
 * began after that, in any member, lacks it. A member that is cut off or behind cannot finish such a read, so lag never
 * counts as a loss. The score is stored apart from the group, so that it also covers a reload.
 */
import type { MemberPicture } from 'flotilla/devtools';
import type { Boats, Move } from '../live-example/boat.ts';

interface Tally {
  /** The terms of committed entries. Each had a leader. */
  readonly terms: readonly number[];
  readonly acknowledged: readonly Move[];
  readonly lost: readonly string[];
}

export interface Totals {
  readonly elections: number;
  readonly acknowledged: number;
  readonly lost: number;
}

interface Readable {
  read(): Promise<{ readonly value: Boats }>;
}

export class Score {
  readonly #key: string;
  #tally: Tally = { terms: [], acknowledged: [], lost: [] };
  readonly #reading = new WeakSet<Readable>();
  /** The situation in which each member was last checked. */
  readonly #checked = new WeakMap<Readable, string>();

  constructor(group: string) {
    this.#key = `flotilla demo score ${group}`;
    ifStorageWorks(() => {
      const saved = JSON.parse(localStorage.getItem(this.#key) ?? '{}') as Tally;
      if ([saved.terms, saved.acknowledged, saved.lost].every(Array.isArray)) this.#tally = saved;
    });
  }

  get totals(): Totals {
    const { terms, acknowledged, lost } = this.#tally;
    // The first leader created the group, and survived nothing.
    return { elections: Math.max(0, terms.length - 1), acknowledged: acknowledged.length, lost: lost.length };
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

  discard(): void {
    ifStorageWorks(() => localStorage.removeItem(this.#key));
  }

  #update(change: Partial<Tally>): void {
    this.#tally = { ...this.#tally, ...change };
    ifStorageWorks(() => localStorage.setItem(this.#key, JSON.stringify(this.#tally)));
  }
}

function ifStorageWorks(use: () => void): void {
  try {
    use();
  } catch {
    // The score then lasts until the page closes.
  }
}
